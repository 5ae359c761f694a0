import assert from 'node:assert/strict'
import test from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import {
  createDisk,
  directory,
  endOf,
  firstHeaderBytes,
  logOptions,
  newestSegment,
  open,
  overwrite,
  powerCut,
  readAll,
  recordBytes,
  segmentPaths,
  Writer,
} from '../../../test/support/storage/harness.ts'
import { LogModel } from '../../../test/support/storage/model.ts'
import type { Disk } from '../../base/io/index.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { SimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import { isAsComplete } from '../raft/index.ts'
import type { RecoveredGroup, WriteAheadLog } from './log-contract.ts'
import { type OtherCopies, openRepairedLog } from './log-repair.ts'

const seed = Number(process.env.SEED ?? 20261226)
const small = { segmentBytesMax: 2048 }
const local = 7
const unknownIndex = Number.MAX_SAFE_INTEGER
const noPace = (): Promise<void> => Promise.resolve()

function repaired(disk: Disk, copies: Partial<OtherCopies> = {}): Promise<WriteAheadLog> {
  return openRepairedLog(logOptions(disk, small), {
    findSnapshot: async () => undefined,
    isReplicated: async (group) => group !== local,
    hasPeers: async () => true,
    ...copies,
  })
}

/** One record for each number, with an entry of that group. */
async function written(groups: readonly number[], last?: (log: WriteAheadLog) => Promise<void>) {
  const disk = createDisk()
  const log = await open(disk.mount(), small)
  const writers = new Map(groups.map((group) => [group, new Writer(log, group)]))
  for (const group of groups) await writers.get(group)?.append(1)
  await last?.(log)
  await log.close()
  return { disk, writers }
}

function rot(disk: SimulatedDisk, record: number, first: number, bytes = 1): void {
  const at = firstHeaderBytes + record * recordBytes + first
  disk.rot(newestSegment(disk), { first: at, end: at + bytes })
}

test('a repaired journal goes on after the position of the damaged one', async () => {
  let before = 0n
  const { disk } = await written([1, 1, 1, 1], async (log) => {
    before = log.gauges.position
  })
  rot(disk, 1, 10)
  assert.ok((await repaired(disk.mount())).gauges.position > before)
})

/** For each group: the last index, and the index of its lost end. */
function ends({ recovered }: WriteAheadLog): Record<number, (number | undefined)[]> {
  return Object.fromEntries(recovered.map(({ group, end, lostEnd }) => [group, [end.index, lostEnd?.index]]))
}

function files(disk: SimulatedDisk): unknown {
  return disk.paths('durable').map((path) => [path, disk.durableBytes(path)])
}

test('a flipped bit anywhere in a record costs only its own group entries', async () => {
  for (let at = 0; at < recordBytes; at += isThorough ? 1 : 7) {
    const { disk, writers } = await written([local, 0, 1, 0, 0, 1])
    rot(disk, 3, at)
    const log = await repaired(disk.mount())
    assert.deepEqual(ends(log), { 0: [1, 3], 1: [2, undefined], [local]: [1, undefined] })
    assert.deepEqual(log.recovered[0]?.hardState, { term: 1, vote: 1n, commit: 0 })
    assert.deepEqual(await readAll(log, 1, 1, 2), writers.get(1)?.entries)
  }
})

test('after unreadable bytes, only a later record proves that a group has lost nothing', async () => {
  const { disk } = await written([2, 0, 1, 0, 0, 1])
  rot(disk, 3, 0, recordBytes)
  assert.deepEqual(ends(await repaired(disk.mount())), { 0: [1, 3], 1: [2, undefined], 2: [1, unknownIndex] })
})

test('the log is refused unchanged if a group without another copy may have lost entries', async () => {
  for (const [record, bytes] of [
    [0, 1],
    [2, recordBytes],
  ] as const) {
    const { disk } = await written([local, 0, 0, 0])
    rot(disk, record, 0, bytes)
    const before = files(disk)
    await assert.rejects(repaired(disk.mount()), { code: 'data-damaged', message: /group 7 .* bytes \[/ })
    await assert.rejects(repaired(disk.mount(), { hasPeers: async () => false }), /data\/log.*backup/)
    assert.deepEqual(files(disk), before)
  }
})

test('a note of its end, or a snapshot, saves such a group', async () => {
  const noted = await written([local, 0, 0, 0], (log) => log.noteEnds((group) => group === local))
  rot(noted.disk, 2, 0, recordBytes)
  assert.deepEqual(ends(await repaired(noted.disk.mount())), { 0: [1, 3], [local]: [1, undefined] })

  const { disk, writers } = await written([local, local, local, local])
  const { entries } = present(writers.get(local), 'it was written')
  rot(disk, 1, 50)
  const findSnapshot = async (_: number, first: number, last: number) => {
    assert.deepEqual([first, last], [2, 4])
    return endOf(entries.slice(0, 3))
  }
  const log = await repaired(disk.mount(), { findSnapshot })
  assert.deepEqual([log.recovered[0]?.base.index, ends(log)], [3, { [local]: [4, undefined] }])
  assert.deepEqual(await readAll(log, local, 4, 4), entries.slice(3))
})

test('a lost end survives restarts until it is cleared', async () => {
  const { disk } = await written([0, 0, 0])
  rot(disk, 1, 60)
  await repaired(disk.mount())
  powerCut(disk)
  const log = await open(disk.mount())
  assert.deepEqual(log.recovered[0]?.lostEnd, { term: 1, index: 3 })
  await log.endLoss(0)
  disk.crash('nothing')
  assert.equal((await open(disk.mount())).recovered[0]?.lostEnd, undefined)
})

test('a power cut at any step of a repair leaves the same result', async () => {
  const { disk } = await written(Array.from({ length: 70 }, (_, at) => at % 2))
  disk.rot(present(segmentPaths(disk)[1], 'the log has rolled'), { first: 500, end: 700 })
  const damaged = disk.copy()
  const expected = ends(await repaired(disk.mount()))
  assert.ok(disk.paths('durable').includes(`${directory}/hard-state.damaged`), 'the old files stay')
  for (let step = 1, isDone = false; !isDone; step += isThorough ? 1 : 11) {
    disk.crash()
    disk.restore(damaged)
    disk.haltAt(disk.operationCount + step)
    isDone = (await Promise.race([repaired(disk.mount()), disk.halted])) !== 'halted'
    disk.crash()
    if (!isDone) assert.deepEqual(ends(await repaired(disk.mount())), expected, `step ${step}`)
  }
})

test(`whatever is damaged, a group is whole or knows an upper bound of its old end (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  const seen = new Set<string>()
  for (let run = 0; run < (isThorough ? 200 : 12); run++) {
    const disk = createDisk(random.nextU32())
    const log = await open(disk.mount(), small)
    await new LogModel(random.fork(), [0, 1, 5]).work(log, random.between(5, 80))
    await log.close()
    const whole = await open(disk.mount(), small)
    const entries = await Promise.all(whole.recovered.map((group) => entriesOf(whole, group)))
    await whole.close()
    for (let count = random.between(1, 4); count > 0; count--) await damage(disk, random)
    const after = await repaired(disk.mount())
    for (const [at, old] of whole.recovered.entries()) {
      const group = present(after.recovered[at], 'no group is forgotten')
      const { hardState, lostEnd, base, end } = group
      const kept = await entriesOf(after, group)
      assert.deepEqual([hardState.term, hardState.vote], [old.hardState.term, old.hardState.vote])
      seen.add(lostEnd === undefined ? 'whole' : lostEnd.index === unknownIndex ? 'term' : 'exact')
      if (lostEnd === undefined) {
        assert.deepEqual(end, old.end, `run ${run}`)
        assert.deepEqual(
          kept.filter(({ index }) => index > old.base.index),
          entries[at],
        )
      } else {
        assert.ok(isAsComplete(lostEnd, old.end), `run ${run}`)
        assert.equal(hardState.commit, base.index)
      }
    }
  }
  assert.equal(seen.size, 3)
})

test('an open log leaves a damaged segment, and removes it when its entries are released', async () => {
  const disk = createDisk()
  const log = await open(disk.mount(), small)
  const writers = [new Writer(log, 0), new Writer(log, 1)]
  for (const writer of writers) await writer.append(3)
  const path = newestSegment(disk)
  const check = (): Promise<string[]> => Promise.all(log.damage.parts().map((part) => part.check(noPace)))
  assert.deepEqual(await check(), ['intact', 'intact'])
  rot(disk, 1, 30)
  disk.rot(`${directory}/hard-state`, { first: 600, end: 601 })
  assert.deepEqual(await check(), ['damaged', 'repaired'])
  for (const writer of writers) await writer.append(1)
  assert.deepEqual([log.damage.paths, log.damage.endOf(0), log.damage.endOf(1)], [[path], 3, 3])
  for (const { group, entries } of writers) await log.release(group, endOf(entries.slice(0, 3)))
  assert.deepEqual([log.damage.paths, await check()], [[], ['intact', 'intact']])
  await log.close()
  assert.deepEqual(ends(await open(disk.mount())), { 0: [4, undefined], 1: [4, undefined] })
})

function entriesOf(log: WriteAheadLog, { group, base, end }: RecoveredGroup): ReturnType<typeof readAll> {
  return readAll(log, group, base.index + 1, end.index)
}

async function damage(disk: SimulatedDisk, random: SeededRandom): Promise<void> {
  const paths = segmentPaths(disk)
  const path = random.pick(paths)
  const size = disk.durableBytes(path)?.length ?? 0
  if (size === 0) return
  const first = random.between(0, random.chance(0.2) ? Math.min(size, 100) : size)
  const end = Math.min(size, first + random.between(1, 600))
  const kind = random.pick(['bit', 'bit', 'bytes', 'zeros', 'short', 'missing'])
  if (kind === 'bit' || kind === 'bytes') disk.rot(path, { first, end: kind === 'bit' ? first + 1 : end })
  else if (kind === 'zeros') await overwrite(disk, path, first, new Uint8Array(end - first))
  else if (kind === 'short') {
    const file = await disk.open(path, { create: false })
    await file.truncate(first)
    await file.sync()
    await file.close()
  } else if (paths.length > 1) {
    await disk.remove(path)
    await disk.syncDirectory(directory)
  }
}
