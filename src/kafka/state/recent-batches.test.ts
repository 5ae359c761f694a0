import assert from 'node:assert/strict'
import test from 'node:test'
import { recordBatch } from '../../../test/support/events/batches.ts'
import { concatBytes } from '../../base/util/index.ts'
import { EventLog, encodeEventCommand } from './index.ts'

/** Has memory for about 20 batches, which is used again and again. */
function create(): { readonly log: EventLog; append(count: number): void } {
  const log = new EventLog({ recentBytesMax: 8_000, appended: () => undefined })
  const append = (count: number): void => {
    for (let i = 0; i < count; i++) {
      const batch = recordBatch({ records: 1 })
      const appends = [{ partition: 'a-0', batch, segmentBytesMax: 1_000_000 }]
      const command = encodeEventCommand({ kind: 'append', appends })
      log.apply({ index: log.appliedIndex + 1, term: 1, timeMs: 1, command })
    }
  }
  return { log, append }
}

test('changes of the files keep their batches until they are durable, and the memory is used again after that', () => {
  const { log, append } = create()
  for (let round = 0; round < 5; round++) {
    append(100)
    const batches = log.takeBatch()?.batch.appends.flatMap((segment) => segment.batches) ?? []
    assert.equal(batches.length, 100)
    const before = concatBytes(batches)
    append(100)
    assert.deepEqual(concatBytes(batches), before, 'the write of the files may still be under way')
    log.flushed()
    append(1)
    assert.notDeepEqual(batches[0], before.subarray(0, batches[0]?.length), 'a dropped batch is erased')
    log.takeBatch()
    log.flushed()
  }
})

test('batches that were read stay as they are when their memory is used again', () => {
  const { log, append } = create()
  append(10)
  const read = log.readRecent('a-0', 0, 1_000_000) ?? []
  assert.equal(read.length, 10)
  const before = concatBytes(read)
  for (let round = 0; round < 5; round++) {
    append(100)
    log.takeBatch()
    log.flushed()
  }
  assert.equal(log.readRecent('a-0', 0, 1), undefined, 'they were dropped')
  assert.deepEqual(concatBytes(read), before)
})
