import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger, type Time } from '../../../base/io/index.ts'
import { emptyBytes, isQuorateError, present, QuorateError, SeededRandom } from '../../../base/util/index.ts'
import { type Applied, createConsistentCore } from '../../../etcd/mvcc/index.ts'
import { createSimulatedDisk } from '../../../testing/simulator/index.ts'
import type { EntryId, InstallOperation, SnapshotMetadata } from '../../raft/index.ts'
import { createMemoryBackend, createStore, type StoreBackend } from '../../tables/index.ts'
import { openSnapshotStore, type SnapshotStore } from '../../wal/index.ts'
import { defaultGroupLimits } from '../contract/options.ts'
import { StateCondition } from '../log/state-condition.ts'
import { SnapshotInstall, type SnapshotInstallOptions } from './snapshot-install.ts'

const time: Time = {
  monotonicMs: () => 0,
  wallMs: () => 0,
  startTimer: () => ({ cancel: () => undefined }),
  yieldTurn: () => Promise.resolve(),
  yieldBulkTurn: () => Promise.resolve(),
}

function newBackend(fault?: () => QuorateError | undefined): StoreBackend {
  const random = new SeededRandom(1)
  return createMemoryBackend({ random, schedule: async (finish) => finish(), ...(fault && { fault }) })
}

/** The applied index of a state that is opened from this store. Undefined if the store holds an incomplete state. */
function indexIn(backend: StoreBackend): number | undefined {
  try {
    return createConsistentCore({ store: createStore(backend) }).appliedIndex
  } catch (error) {
    if (isQuorateError(error, 'data-damaged')) return undefined
    throw error
  }
}

async function stateAt(backend: StoreBackend, count: number) {
  const core = createConsistentCore({ store: createStore(backend) })
  for (let index = 1; index <= count; index++) core.applyNothing({ index, term: 1 })
  await backend.commit(present(core.takeBatch(), 'something was applied').batch)
  core.flushed()
  return core
}

function markAt(index: number): SnapshotMetadata {
  const configuration = { voters: [BigInt(index)], outgoing: [], learners: [], context: emptyBytes }
  return { end: { index, term: 1, chain: index }, configuration, configurationIndex: index - 1 }
}

async function openSnapshots(indexes: readonly number[]): Promise<SnapshotStore> {
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  const common = { disk, time, logger: silentLogger, clusterId: 7n, group: 0 }
  const snapshots = await openSnapshotStore({ ...common, directory: '/snapshots' })
  for (const index of indexes) {
    const source = (await stateAt(newBackend(), index)).openSnapshot()
    await snapshots.save(markAt(index), () => source.next())
  }
  return snapshots
}

function installOf(index: number, keepsLog: boolean): InstallOperation {
  const hardState = { term: 1, vote: 0n, commit: index }
  const end = { snapshot: markAt(index), end: markAt(index).end }
  return { kind: 'install', sequence: 1, keepsLog, ...end, hardState: keepsLog ? undefined : hardState }
}

/** An install of one of several snapshots on a replica that has applied index 3. `calls` are the calls to its parts. */
async function createInstall(random: SeededRandom) {
  const indexes = [4, 6, 9, 13, 20].filter(() => random.chance(0.6))
  if (indexes.length === 0) indexes.push(5)
  const snapshots = await openSnapshots(indexes)
  const index = random.pick(indexes)
  const awaited = new Set(indexes.filter(() => random.chance(0.3)))
  const isRepair = random.chance(0.4)
  const isStopped = random.chance(0.2)
  const backend = newBackend()
  const machine = await stateAt(backend, 3)
  const calls: string[] = []
  const record = (text: string): void => {
    calls.push(`${text}, store at ${indexIn(backend)}${condition.isInstalling ? '' : ', not installing'}`)
  }
  const condition = new StateCondition({
    time,
    markStateLost: async () => record('marked'),
    clearStateLost: async () => record('mark cleared'),
    failed: assert.ifError,
  })
  const endText = ({ index: at, chain }: EntryId): string => `${at} ${chain}`
  const options = {
    group: 0,
    logger: silentLogger,
    limits: defaultGroupLimits,
    snapshots,
    backend,
    machine,
    condition,
    log: { reset: async (_group: number, end: EntryId) => record(`log at ${endText(end)}`) },
    storage: { awaits: (at: number) => awaited.has(at) },
    applier: { replaced: (end: EntryId) => record(`state at ${endText(end)}`) },
    proposals: { entriesSkipped: () => record('entries skipped') },
    members: {
      replace: (at: number, { voters }: SnapshotMetadata['configuration']) =>
        record(`members of ${at}: ${voters}`),
    },
    flusher: { settle: async () => record('settled'), replaced: (at: number) => record(`durable ${at}`) },
    writer: { installed: (at: number, keeps: boolean) => record(`snapshot ${at} ${keeps}`) },
    comparison: { stateReplaced: () => record('digests dropped') },
    isStopped: () => isStopped,
  } as unknown as SnapshotInstallOptions<Applied>
  const operation = installOf(index, isRepair)
  const run = (): Promise<void> => {
    if (isRepair) condition.lose(3, async () => undefined)
    return new SnapshotInstall<Applied>(options).install(operation)
  }
  return { run, operation, machine, snapshots, backend, condition, calls, awaited, indexes, isStopped }
}

test('after an install, the state is durable and every part stands at the end of the snapshot', async () => {
  for (let seed = 1; seed <= 100; seed++) {
    const parts = await createInstall(new SeededRandom(seed))
    const { run, operation, machine, snapshots, backend, condition, calls, indexes, awaited } = parts
    const { index } = operation.end
    const isRepair = operation.keepsLog
    const marked = isRepair ? ['marked, store at 3'] : []
    const before = [...marked, 'settled, store at 3']
    if (parts.isStopped) {
      await assert.rejects(run(), (error) => isQuorateError(error, 'stopped'))
      // The state is as it was, and no part was notified.
      assert.deepEqual([calls, indexIn(backend)], [marked, 3], `seed ${seed}`)
      continue
    }
    await run()
    const after = [
      ...(isRepair ? [] : [`log at ${index} ${index}`]),
      `state at ${index} ${index}`,
      'entries skipped',
      `members of ${index - 1}: ${index}`,
      `snapshot ${index} ${isRepair}`,
      `durable ${index}`,
      'digests dropped',
      ...(isRepair ? ['mark cleared'] : []),
    ]
    assert.deepEqual(calls, [...before, ...after.map((text) => `${text}, store at ${index}`)], `seed ${seed}`)
    assert.deepEqual([machine.appliedIndex, indexIn(backend), condition.phase], [index, index, 'serving'])
    const kept = indexes.toReversed().filter((at, i) => i < 2 || awaited.has(at) || at === index)
    const listed = snapshots.list().map(({ mark }) => mark.end.index)
    assert.deepEqual(listed, kept, `seed ${seed}: of ${indexes}, ${[...awaited]} wait to be installed`)
  }
})

test('an install that finds the disk full at any write can start again, and nothing reads the incomplete state', async () => {
  const snapshots = await openSnapshots([5])
  // The disk refuses one write after the other: to clear the store, to fill it, to reset the log.
  let refusedWrite = 0
  let writes = 0
  const refuse = (): QuorateError | undefined =>
    writes++ === refusedWrite ? new QuorateError('disk-full', 'full') : undefined
  const backend = newBackend(refuse)
  const machine = createConsistentCore({ store: createStore(backend) })
  const doNothing = async (): Promise<void> => undefined
  const condition = new StateCondition({
    time,
    markStateLost: doNothing,
    clearStateLost: doNothing,
    failed: assert.ifError,
  })
  const install = new SnapshotInstall<Applied>({
    group: 0,
    logger: silentLogger,
    limits: defaultGroupLimits,
    snapshots,
    backend,
    machine,
    condition,
    log: {
      reset: async () => {
        const error = refuse()
        if (error !== undefined) throw error
      },
    },
    storage: { awaits: () => true },
    applier: { replaced: doNothing },
    proposals: { entriesSkipped: doNothing },
    members: { replace: doNothing },
    flusher: { settle: doNothing, replaced: doNothing },
    writer: { installed: doNothing },
    comparison: { stateReplaced: doNothing },
    isStopped: () => false,
  } as unknown as SnapshotInstallOptions<Applied>)
  const operation = installOf(5, false)
  for (; refusedWrite < 3; refusedWrite++) {
    writes = 0
    await assert.rejects(install.install(operation), (error) => isQuorateError(error, 'disk-full'))
    assert.notEqual(condition.phase, 'serving')
  }
  writes = 0
  await install.install(operation)
  const { digest } = await stateAt(newBackend(), 5)
  assert.deepEqual([machine.appliedIndex, machine.digest, condition.phase], [5, digest, 'serving'])
})
