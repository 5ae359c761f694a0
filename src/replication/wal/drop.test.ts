import assert from 'node:assert/strict'
import test from 'node:test'
import {
  createDisk,
  endOf,
  entriesAfter,
  logStart,
  open,
  readAll,
} from '../../../test/support/storage/harness.ts'
import { present } from '../../base/util/index.ts'
import type { RecoveredGroup, WriteAheadLog } from './log-contract.ts'

const tiny = { segmentBytesMax: 1024 }
const hardState = { term: 3, vote: 7n, commit: 4 }
const entries = entriesAfter(logStart, 5, { group: 1, term: 3 })

function stateOf(log: WriteAheadLog): RecoveredGroup {
  return present(
    log.recovered.find(({ group }) => group === 1),
    'the group is known',
  )
}

/** Group 1 has five entries in the first segment. Group 0 fills further segments, and releases them. */
async function fill(log: WriteAheadLog): Promise<void> {
  await log.write({ group: 1, hardState, truncateAfter: undefined, entries })
  await log.release(1, endOf(entries.slice(0, 2)))
  const others = entriesAfter(logStart, 40, { term: 3 })
  for (const entry of others)
    await log.write({ group: 0, hardState, truncateAfter: undefined, entries: [entry] })
  await log.release(0, endOf(others))
}

test('a dropped group keeps its term, its vote and its last entry, and no segment', async () => {
  const disk = createDisk()
  const log = await open(disk.mount(), tiny)
  await fill(log)
  assert.ok(log.gauges.segments > 2)
  await log.beginDrop(1)
  await log.finishDrop(1)
  assert.equal(log.gauges.segments, 1)
  const expected = {
    group: 1,
    hardState: { ...hardState, commit: 0 },
    base: logStart,
    end: logStart,
    endBeforeCut: undefined,
    configurations: [],
    tombstone: { end: endOf(entries), isDropping: false },
  }
  assert.deepEqual(stateOf(log), expected)
  disk.crash()
  assert.deepEqual(stateOf(await open(disk.mount(), tiny)), expected)
})

test('a group that returns starts at index 1, and a second drop keeps the more complete end', async () => {
  const disk = createDisk()
  let log = await open(disk.mount(), tiny)
  await fill(log)
  await log.beginDrop(1)
  await log.finishDrop(1)
  await log.write({ group: 1, hardState: undefined, truncateAfter: undefined, entries: entries.slice(0, 2) })
  disk.crash()
  log = await open(disk.mount(), tiny)
  assert.deepEqual(await readAll(log, 1, 1, 2), entries.slice(0, 2))
  await log.beginDrop(1)
  assert.deepEqual(stateOf(log).tombstone, { end: endOf(entries), isDropping: true })
})

test('the tombstone is durable before anything is deleted, and includes entries that were still queued', async () => {
  const disk = createDisk()
  const log = await open(disk.mount(), tiny)
  const written = log.write({ group: 1, hardState, truncateAfter: undefined, entries })
  await Promise.all([log.beginDrop(1), written])
  disk.crash()
  assert.deepEqual(stateOf(await open(disk.mount(), tiny)).tombstone, {
    end: endOf(entries),
    isDropping: true,
  })
})

test('a power cut at any step of a drop leaves the whole log or its tombstone', async () => {
  const seen = new Set<string>()
  for (let step = 1, outcome = 'halted'; outcome === 'halted'; step++) {
    const disk = createDisk(step)
    const log = await open(disk.mount(), tiny)
    await fill(log)
    await log.close()
    const again = await open(disk.mount(), tiny)
    disk.haltAt(disk.operationCount + step)
    const drop = async (): Promise<string> => {
      await again.beginDrop(1)
      await again.finishDrop(1)
      await again.close()
      return 'done'
    }
    outcome = await Promise.race([drop(), disk.halted])
    disk.crash()
    disk.clearFaults()
    const last = await open(disk.mount(), tiny)
    const { tombstone, end, hardState: saved } = stateOf(last)
    seen.add(`${tombstone?.isDropping} ${end.index}`)
    assert.deepEqual([saved.term, saved.vote, tombstone?.end ?? end], [3, 7n, endOf(entries)], `step ${step}`)
    if (tombstone?.isDropping !== true) continue
    await last.finishDrop(1)
    disk.crash()
    assert.equal(stateOf(await open(disk.mount(), tiny)).tombstone?.isDropping, false)
  }
  assert.deepEqual([...seen].sort(), ['false 0', 'true 0', 'true 5', 'undefined 5'])
})
