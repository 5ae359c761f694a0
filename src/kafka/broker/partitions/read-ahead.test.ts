import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError } from '../../../base/util/index.ts'
import { baseOffsetOf, stampBatch, writeBatch } from '../../codec/index.ts'
import { ReadAhead, type ReadSource } from './read-ahead.ts'

const bytesMax = 1024 * 1024

/** Files with ten batches of one record. Each read returns one batch, and adds its offset to `reads`. */
function filesOf(key: string, reads: number[], valueBytes = 1_000_000): ReadSource {
  const batch = writeBatch([{ value: new Uint8Array(valueBytes) }], { timestamp: 1 })
  const read = async (offset: number): Promise<Uint8Array[]> => {
    reads.push(offset)
    return [stampBatch(batch, offset, 1)]
  }
  return { key, read, has: (offset) => offset < 10 }
}

test('a reader that goes on gets batches that were read before it asked, each once', async () => {
  const [readAhead, reads] = [new ReadAhead(), [] as number[]]
  const files = filesOf('a', reads)
  for (const [offset, expected] of [
    [7, [7, 8]],
    [8, [7, 8, 9]],
    [9, [7, 8, 9]],
    [9, [7, 8, 9, 9]],
  ] as const) {
    const batches = await readAhead.read(files, offset, bytesMax)
    assert.deepEqual([batches.map((batch) => baseOffsetOf(batch)), reads], [[offset], expected])
  }
})

test('nothing is read ahead after a small read, and nothing is taken from other files or for another size', async () => {
  const [readAhead, reads] = [new ReadAhead(), [] as number[]]
  await readAhead.read(filesOf('small', reads, 1_000), 0, bytesMax)
  await readAhead.read(filesOf('a', reads), 8, bytesMax)
  await readAhead.read(filesOf('a, compacted', reads), 9, bytesMax)
  await readAhead.read(filesOf('a', reads), 9, 1)
  assert.deepEqual(reads, [0, 8, 9, 9, 9])
})

test('the error of an early read reaches only a reader that asks for these batches', async () => {
  const readAhead = new ReadAhead()
  const intact = filesOf('a', [])
  const read: ReadSource['read'] = (offset) =>
    offset === 1 ? Promise.reject(new QuorateError('data-damaged', 'a bit')) : intact.read(offset, bytesMax)
  assert.equal((await readAhead.read({ ...intact, read }, 0, bytesMax)).length, 1)
  await assert.rejects(readAhead.read({ ...intact, read }, 1, bytesMax), { code: 'data-damaged' })
})

test('early reads have a limit, and make room when their readers have not come back in ten ticks', async () => {
  const [readAhead, reads] = [new ReadAhead(), [] as number[]]
  const files = filesOf('', reads)
  const startReaders = async (name: string): Promise<number> => {
    for (let i = 0; i < 20; i++) await readAhead.read({ ...files, key: name + i }, 0, bytesMax)
    return reads.splice(0).filter((offset) => offset === 1).length
  }
  assert.equal(await startReaders('a'), 16)
  for (let i = 0; i < 9; i++) readAhead.tick()
  assert.equal(await startReaders('b'), 0)
  readAhead.tick()
  assert.equal(await startReaders('c'), 16)
})
