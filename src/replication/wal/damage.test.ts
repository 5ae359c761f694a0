import assert from 'node:assert/strict'
import test from 'node:test'
import {
  createDisk,
  directory,
  endOf,
  entriesAfter,
  firstHeaderBytes,
  logStart,
  newestSegment,
  open,
  overwrite,
  powerCut,
  recordBytes,
  segmentPaths,
  Writer,
} from '../../../test/support/storage/harness.ts'
import { crc32c, isQuorateError, SeededRandom } from '../../base/util/index.ts'
import type { SimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import type { RecoveredGroup, WriteAheadLog } from './log-contract.ts'
import { openWriteAheadLog } from './write-ahead-log.ts'

const hardStatePath = `${directory}/hard-state`

async function written(
  disk: SimulatedDisk,
  batches: readonly number[],
  options: Parameters<typeof open>[1] = {},
): Promise<{ writer: Writer; log: WriteAheadLog }> {
  const log = await open(disk.mount(), options)
  const writer = new Writer(log)
  for (const count of batches) await writer.append(count)
  return { writer, log }
}

async function refusal(
  disk: SimulatedDisk,
  code: Parameters<typeof isQuorateError>[1],
  text: RegExp,
): Promise<void> {
  await assert.rejects(open(disk.mount()), (error) => {
    assert.ok(isQuorateError(error, code ?? 'data-damaged'), String(error))
    assert.match(error.message, text)
    return true
  })
  assert.equal(disk.openFiles, 0, 'a failed open closes all files')
}

test('the open reports a flipped byte before the last batch as corruption, with file and bytes', async () => {
  for (let offset = 0; offset < recordBytes; offset++) {
    const disk = createDisk(offset)
    await written(disk, [3, 1])
    powerCut(disk)
    const first = firstHeaderBytes + recordBytes
    const path = newestSegment(disk)
    disk.rot(path, { first: first + offset, end: first + offset + 1 })
    await refusal(
      disk,
      'data-damaged',
      new RegExp(`${path}, bytes \\[${first}, ${first + recordBytes}\\).*backup`),
    )
  }
})

test('a flipped byte in the last batch is cut as a torn tail, and the end before the cut is kept', async () => {
  const disk = createDisk()
  const { writer } = await written(disk, [3, 4])
  powerCut(disk)
  const at = firstHeaderBytes + 5 * recordBytes
  disk.rot(newestSegment(disk), { first: at, end: at + 1 })
  const [group] = (await open(disk.mount())).recovered
  assert.deepEqual(group?.end, endOf(writer.entries.slice(0, 5)))
  assert.ok((group?.endBeforeCut ?? 0) >= 7)
})

test('a flipped byte in the last batch is corruption once a hard state was saved after it', async () => {
  for (const later of ['close', 'vote'] as const) {
    const disk = createDisk()
    const { log } = await written(disk, [3, 4])
    if (later === 'close') await log.close()
    else {
      const hardState = { term: 2, vote: 3n, commit: 0 }
      await log.write({ group: 0, hardState, truncateAfter: undefined, entries: [] })
    }
    powerCut(disk)
    const at = firstHeaderBytes + 5 * recordBytes
    disk.rot(newestSegment(disk), { first: at, end: at + 1 })
    await refusal(disk, 'data-damaged', /durable/)
  }
})

test('damage in the records of one group is corruption even if another group wrote last', async () => {
  const disk = createDisk()
  const log = await open(disk.mount())
  const [one, other] = [new Writer(log, 1), new Writer(log, 2)]
  await Promise.all([one.append(3), other.append(3)])
  await other.append(1)
  powerCut(disk)
  disk.rot(newestSegment(disk), { first: firstHeaderBytes + 10, end: firstHeaderBytes + 11 })
  await refusal(disk, 'data-damaged', /durable/)
})

test('damage anywhere in a closed segment is corruption', async () => {
  const options = { segmentBytesMax: 1024 }
  const size = firstHeaderBytes + 14 * recordBytes
  const random = new SeededRandom(7)
  for (let run = 0; run < 60; run++) {
    const disk = createDisk(run)
    const { log } = await written(disk, new Array(30).fill(1), options)
    assert.ok(log.gauges.segments >= 2)
    powerCut(disk)
    const [path = ''] = segmentPaths(disk)
    const at = random.between(0, size)
    disk.rot(path, { first: at, end: at + 1 })
    await refusal(disk, 'data-damaged', new RegExp(path))
  }
})

test('a missing last record of a closed segment is corruption', async () => {
  const disk = createDisk()
  await written(disk, new Array(30).fill(1), { segmentBytesMax: 1024 })
  powerCut(disk)
  const [path = ''] = segmentPaths(disk)
  await overwrite(disk, path, firstHeaderBytes + 13 * recordBytes, new Uint8Array(recordBytes))
  await refusal(disk, 'data-damaged', /closed segment/)
})

test('the open reports a missing segment: the first, one in the middle, or the newest', async () => {
  for (const which of [0, 1, 2]) {
    const disk = createDisk()
    const { log } = await written(disk, new Array(30).fill(1), { segmentBytesMax: 1024 })
    assert.equal(log.gauges.segments, 3)
    await log.close()
    await disk.remove(segmentPaths(disk)[which] ?? '')
    await disk.syncDirectory(directory)
    await refusal(disk, 'data-damaged', /missing/)
  }
})

test('the open reports missing segments and a missing hard-state file', async () => {
  const disk = createDisk()
  const { log } = await written(disk, [3])
  await log.close()
  const segment = newestSegment(disk)
  const votes = disk.durableBytes(hardStatePath) ?? new Uint8Array(0)
  await disk.remove(hardStatePath)
  await refusal(disk, 'data-damaged', /hard-state.*missing/)
  const file = await disk.open(hardStatePath, { create: true, durableWrites: true })
  await file.write(0, [votes])
  await file.close()
  await disk.remove(segment)
  await refusal(disk, 'data-damaged', /segments/)
})

test('the scrub puts back a hard-state file that was removed while the log is open', async () => {
  const disk = createDisk()
  const { log } = await written(disk, [3])
  const hardState = { term: 2, vote: 3n, commit: 0 }
  await log.write({ group: 0, hardState, truncateAfter: undefined, entries: [] })
  await disk.remove(hardStatePath)
  const part = log.damage.parts().find(({ name }) => name === hardStatePath)
  assert.equal(await part?.check(async () => undefined), 'repaired')
  await log.write({ group: 0, hardState: { ...hardState, term: 3 }, truncateAfter: undefined, entries: [] })
  powerCut(disk)
  assert.deepEqual((await open(disk.mount())).recovered[0]?.hardState, { ...hardState, term: 3 })
})

test('the open rejects a segment of another log or with the name of another segment', async () => {
  const disk = createDisk()
  await written(disk, new Array(30).fill(1), { segmentBytesMax: 1024 })
  const [first = '', second = ''] = segmentPaths(disk)
  powerCut(disk)
  const other = createDisk(2)
  const log = await open(other.mount(), { segmentBytesMax: 1024 })
  const writer = new Writer(log)
  for (let i = 0; i < 30; i++) await writer.append(1, { size: 21 })
  await overwrite(disk, second, 0, other.durableBytes(second) ?? new Uint8Array(0))
  await refusal(disk, 'data-damaged', new RegExp(`${first}|${second}`))
  await overwrite(disk, second, 0, disk.durableBytes(first) ?? new Uint8Array(0))
  await refusal(disk, 'data-damaged', /name of another/)
})

test('the open rejects the directory of another cluster or node', async () => {
  const disk = createDisk()
  const { log } = await written(disk, [3])
  await log.close()
  for (const foreign of [{ clusterId: 0xc2n }, { nodeId: 0x0bn }]) {
    await assert.rejects(open(disk.mount(), foreign), (error) => {
      assert.ok(isQuorateError(error, 'data-wrong-cluster'))
      assert.match(error.message, /00000000000000c1/)
      return true
    })
  }
  // Without a hard state, the header of the segment has the identity.
  const fresh = createDisk()
  await (await open(fresh.mount())).close()
  await assert.rejects(open(fresh.mount(), { nodeId: 9n }), (error) =>
    isQuorateError(error, 'data-wrong-cluster'),
  )
})

test('a hard state survives the corruption of one copy, but not of both', async () => {
  const disk = createDisk()
  const { log } = await written(disk, [3])
  await log.write({
    group: 0,
    hardState: { term: 7, vote: 5n, commit: 0 },
    truncateAfter: undefined,
    entries: [],
  })
  await log.close()
  for (const copy of [0, 512]) {
    disk.rot(hardStatePath, { first: copy + 45, end: copy + 46 })
    const again = await open(disk.mount())
    assert.deepEqual(again.recovered[0]?.hardState, { term: 7, vote: 5n, commit: 0 })
    await again.close()
  }
  disk.rot(hardStatePath, { first: 40, end: 41 })
  disk.rot(hardStatePath, { first: 512 + 40, end: 512 + 41 })
  await refusal(disk, 'data-damaged', /both copies/)
})

test('the open rejects a misplaced hard state and a second one for the same group', async () => {
  const disk = createDisk()
  const { log } = await written(disk, [3])
  await log.close()
  const file = await disk.open(hardStatePath, { create: false })
  const pair = new Uint8Array(1024)
  assert.equal(await file.read(0, pair), pair.length)
  await file.close()
  await overwrite(disk, hardStatePath, 1024, pair)
  await refusal(disk, 'data-damaged', /bytes \[1024, 2048\).*both copies/)
  // Correct the number of the pair and the checksum.
  const view = new DataView(pair.buffer)
  for (const copy of [0, 512]) {
    view.setUint32(copy + 8, 1, true)
    view.setUint32(copy + 508, crc32c(pair, 0, copy, copy + 508), true)
  }
  await overwrite(disk, hardStatePath, 1024, pair)
  await refusal(disk, 'data-damaged', /a group has two pairs of copies/)
})

test('a second crash never tears the only whole copy of a hard state', async () => {
  for (const torn of [0, 512]) {
    // The open saves both copies. The power fails during the first write, then during the second.
    for (const nth of [1, 2]) {
      const disk = createDisk()
      const { log } = await written(disk, [3])
      const hardState = { term: 7, vote: 5n, commit: 0 }
      await log.write({ group: 0, hardState, truncateAfter: undefined, entries: [] })
      powerCut(disk)
      await overwrite(disk, hardStatePath, torn + 40, new Uint8Array(100).fill(1))
      await openUntilTornWrite(disk, nth)
      powerCut(disk)
      const { recovered } = await open(disk.mount())
      assert.deepEqual(recovered[0]?.hardState, hardState, `copy at ${torn} torn, then write ${nth}`)
    }
  }
})

/** Opens the log until the nth write to the hard state. Only the first bytes of that write reach the disk. */
async function openUntilTornWrite(disk: SimulatedDisk, nth: number): Promise<void> {
  const mounted = disk.mount()
  let left = nth
  await new Promise<void>((resolve, reject) => {
    const tearing = {
      ...mounted,
      open: async (path: string, options: Parameters<typeof mounted.open>[1]) => {
        const file = await mounted.open(path, options)
        if (path !== hardStatePath) return file
        const write = async (position: number, parts: readonly Uint8Array[]): Promise<void> => {
          left--
          if (left > 0) return file.write(position, parts)
          await file.write(position, [(parts[0] ?? new Uint8Array(0)).subarray(0, 60)])
          await file.write(position + 60, [new Uint8Array(40).fill(2)])
          resolve()
          return new Promise(() => undefined)
        }
        return { ...file, write }
      },
    }
    open(tearing).then(() => reject(new Error('no write was torn')), reject)
  })
}

test('the open rejects a later format of a segment or hard state', async () => {
  const disk = createDisk()
  const { log } = await written(disk, [1])
  await log.close()
  const future = (bytes: Uint8Array, versionAt: number): Uint8Array => {
    const changed = bytes.slice()
    const view = new DataView(changed.buffer)
    view.setUint32(versionAt, 9, true)
    view.setUint32(changed.length - 4, crc32c(changed, 0, 0, changed.length - 4), true)
    return changed
  }
  const header = (disk.durableBytes(newestSegment(disk)) ?? new Uint8Array(0)).slice(0, firstHeaderBytes)
  await overwrite(disk, newestSegment(disk), 0, future(header, 8))
  await refusal(disk, 'format-unsupported', /segment format 9/)
  await overwrite(disk, newestSegment(disk), 0, header)
  const copy = (disk.durableBytes(hardStatePath) ?? new Uint8Array(0)).subarray(0, 512)
  await overwrite(disk, hardStatePath, 0, future(copy, 4))
  await refusal(disk, 'format-unsupported', /hard-state format 9/)
})

test('a read reports damage that appeared after the open, and never returns altered bytes', async () => {
  const disk = createDisk()
  const { log } = await written(disk, [10])
  const at = firstHeaderBytes + 4 * recordBytes + 60
  disk.rot(newestSegment(disk), { first: at, end: at + 1 })
  await assert.rejects(log.read(0, 3, 11, 10_000), (error) => isQuorateError(error, 'data-damaged'))
  const { entries } = await log.read(0, 1, 5, 10_000)
  assert.equal(entries.length, 4)
})

test('a record that is copied to another position is not valid there', async () => {
  const disk = createDisk()
  const { writer } = await written(disk, [2])
  powerCut(disk)
  const path = newestSegment(disk)
  const record = (disk.durableBytes(path) ?? new Uint8Array(0)).slice(
    firstHeaderBytes + recordBytes,
    firstHeaderBytes + 2 * recordBytes,
  )
  // The synced-through position of the copy lies before it. So the test shows that the copy is ignored, not just harmless.
  await overwrite(disk, path, firstHeaderBytes + 5 * recordBytes, record)
  const log = await open(disk.mount())
  assert.deepEqual(log.recovered[0]?.end, writer.end)
  assert.equal(log.recovered[0]?.endBeforeCut, writer.end.index + Math.ceil((4 * recordBytes) / 48))
})

test('random damage in the last batch is rejected, or cut without forgetting how far the log reached', async () => {
  let cut = 0
  for (let seed = 1; seed <= 150; seed++) {
    const random = new SeededRandom(seed)
    const disk = createDisk(seed)
    const log = await open(disk.mount())
    const writers = [new Writer(log, 0), new Writer(log, 1)]
    for (let i = 0; i < 3; i++)
      await Promise.all(writers.map((writer) => writer.append(random.between(1, 6))))
    const path = newestSegment(disk)
    const size = (disk.durableBytes(path) ?? new Uint8Array(0)).findLastIndex((byte) => byte !== 0) + 1
    powerCut(disk)
    const first = random.between(firstHeaderBytes, size)
    const bytes = new Uint8Array(Math.min(size - first, random.between(1, 200)))
    if (random.chance(0.5)) for (let i = 0; i < bytes.length; i++) bytes[i] = random.between(0, 256)
    await overwrite(disk, path, first, bytes)
    const reopened = await open(disk.mount()).catch((error: unknown) => {
      assert.ok(isQuorateError(error, 'data-damaged'), String(error))
      return undefined
    })
    if (reopened === undefined) continue
    for (const [i, writer] of writers.entries()) {
      const { end, endBeforeCut }: Pick<RecoveredGroup, 'end' | 'endBeforeCut'> = reopened.recovered[i] ?? {
        end: logStart,
        endBeforeCut: undefined,
      }
      if (end.index === writer.end.index) continue
      cut++
      assert.ok(
        (endBeforeCut ?? 0) >= writer.end.index,
        `seed ${seed}: the log ended at ${writer.end.index}, end before the cut ${endBeforeCut}`,
      )
    }
  }
  assert.ok(cut > 10, `only ${cut} cuts`)
})

test('a group whose only records stand after a hole keeps the end before the cut too', async () => {
  const disk = createDisk()
  const log = await open(disk.mount())
  const hardState = { term: 1, vote: 1n, commit: 0 }
  const write = (group: number) =>
    log.write({ group, hardState, truncateAfter: undefined, entries: entriesAfter(logStart, 3, { group }) })
  await Promise.all([write(1), write(2)])
  powerCut(disk)
  await overwrite(disk, newestSegment(disk), firstHeaderBytes, new Uint8Array(recordBytes))
  await overwrite(disk, hardStatePath, 0, new Uint8Array(2048))
  const { recovered } = await openWriteAheadLog({
    disk: disk.mount(),
    directory,
    clusterId: 0xc1n,
    nodeId: 0x0an,
    segmentBytesMax: 64 * 1024,
    entryBytesMax: 1024,
    time: {
      monotonicMs: () => 0,
      wallMs: () => 0,
      startTimer: () => ({ cancel: () => undefined }),
      yieldTurn: async () => undefined,
      yieldBulkTurn: async () => undefined,
    },
    logger: { log: () => undefined },
  })
  assert.deepEqual(
    recovered.map(({ group, end, endBeforeCut }) => ({ group, end: end.index, endBeforeCut })),
    [
      { group: 1, end: 0, endBeforeCut: 5 },
      { group: 2, end: 0, endBeforeCut: 5 },
    ],
  )
})
