// Kafka clients of whole nodes in virtual time, while the coordinators split, move and fail.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  CountingWorker,
  callOf,
  countedPartitions,
  countedValues,
} from '../../../test/support/kafka/counting-worker.ts'
import { SpreadCluster } from '../../../test/support/kafka/spread-cluster.ts'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { createDisk } from '../../../test/support/storage/harness.ts'
import { concatBytes, present, utf8Decode } from '../../base/util/index.ts'
import { encodeRows, openTopicBackup, restoreTopics, saveTopics } from '../backup/index.ts'
import { AbortedTransactions } from '../client/aborted-transactions.ts'
import { calls } from '../client/calls.ts'
import { describeGroup, GroupMember, listGroups } from '../client/index.ts'
import * as codec from '../codec/index.ts'
import { segmentPath } from '../segments/index.ts'
import { type AbortedTransaction, EventLog } from '../state/index.ts'
import { partitionName } from './contract/contract.ts'

const listTransactions = callOf(
  codec.apiKeys.listTransactions,
  0,
  codec.writeListTransactionsRequest,
  codec.readListTransactionsResponse,
)

function workersOf(cluster: SpreadCluster, count: number): CountingWorker[] {
  return Array.from({ length: count }, (_, i) => new CountingWorker(cluster.newClient(), `worker-${i}`))
}

/** Runs the workers during `story`, which can wait until each has committed again. */
async function during(
  cluster: SpreadCluster,
  workers: readonly CountingWorker[],
  story: (progress: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const running = Promise.all(workers.map((worker) => worker.run()))
  let hasFailed = false
  running.catch(() => {
    hasFailed = true
  })
  await story(async () => {
    const before = workers.map(({ committed }) => committed)
    const hasGoneOn = (): boolean => workers.every(({ committed }, i) => committed > (before[i] ?? 0) + 1)
    await cluster.until(() => hasFailed || hasGoneOn(), 'all workers commit')
    if (hasFailed) await running
  })
  for (const worker of workers) worker.stop()
  await cluster.complete(running)
}

function committedValues(batches: readonly Uint8Array[], aborted: readonly AbortedTransaction[]): string[] {
  const filter = new AbortedTransactions(aborted)
  const shown = batches.filter((batch) => !filter.hides(batch))
  return shown
    .flatMap((batch) => codec.readRecords(batch))
    .map(({ value }) => utf8Decode(present(value, 'a value')) ?? '')
}

async function checkPartitions(cluster: SpreadCluster, workers: readonly CountingWorker[]): Promise<void> {
  await cluster.untilPlaced()
  await cluster.scheduler.run(500)
  const { topic } = cluster
  for (const partition of countedPartitions) {
    const { broker } = cluster.wired(cluster.leaderOf(topic.partitions[partition] ?? 0) ?? '')
    const { endOffset, stableOffset } = broker.partition(topic, partition)
    assert.equal(stableOffset, endOffset, 'no transaction is left open')
    const batches: Uint8Array[] = []
    for (
      let offset = 0;
      offset < endOffset;
      offset = codec.lastOffsetOf(present(batches.at(-1), 'a batch')) + 1
    )
      batches.push(...(await cluster.complete(broker.read(topic, partition, offset, 1_000_000))))
    const values = committedValues(batches, broker.abortedTransactions(topic, partition, 0, endOffset))
    for (const { group, committed } of workers)
      assert.deepEqual(
        values.filter((value) => value.startsWith(`${group} `)),
        countedValues(group, committed),
      )
  }
}

/** Three coordinators, led by three nodes. */
async function spread(cluster: SpreadCluster): Promise<void> {
  const second = await cluster.split(1)
  const third = await cluster.split(1)
  await cluster.move(second, 'd4 d1 d2')
  await cluster.move(third, 'd3 d4 d1')
  await cluster.untilPlaced()
}

function isDivided(cluster: SpreadCluster, { group, transactionalId }: CountingWorker): boolean {
  const { coordinators } = cluster.wired('n1').broker
  return coordinators.numberOf(group) !== coordinators.numberOf(transactionalId)
}

test('an open transaction and its offsets end together after splits have separated them', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const workers = workersOf(cluster, 8)
  const each = <Result>(step: (worker: CountingWorker, i: number) => Promise<Result>): Promise<Result[]> =>
    cluster.complete(Promise.all(workers.map(step)))
  await each((worker) => worker.open().then(() => worker.begin()))
  const client = cluster.newClient()
  const members = workers.map((_, i) => new GroupMember(cluster.newClient(), `readers-${i}`, ['orders']))
  await cluster.complete(Promise.all(members.map((member) => member.join())))
  const describe = () => each((_, i) => describeGroup(client, `readers-${i}`))
  const described = await describe()
  await spread(cluster)
  await cluster.split(2, cluster.farPartition)
  assert.ok(workers.filter((worker) => isDivided(cluster, worker)).length >= 2)
  assert.deepEqual(await describe(), described, 'the members stay in their groups')
  assert.deepEqual(
    await each((worker) => worker.offset()),
    Array(8).fill(undefined),
    'the offsets are pending',
  )
  await each((worker, i) => worker.end(i % 3 !== 0))
  assert.deepEqual(await each((worker) => worker.stableOffset()), [0, 1, 1, 0, 1, 1, 0, 1])
  await checkPartitions(cluster, workers)

  const withOffsets = workers.filter(({ committed }) => committed > 0).map(({ group }) => group)
  const listed = (await cluster.complete(listGroups(client))).map(({ name }) => name)
  assert.deepEqual(listed, [...workers.map((_, i) => `readers-${i}`), ...withOffsets])
  const request = {
    stateFilters: [],
    producerIdFilters: [],
    durationFilter: -1,
    transactionalIdPattern: undefined,
  }
  const lists = await cluster.complete(
    Promise.all(client.brokerIds().map((id) => client.callBroker(id, listTransactions, request))),
  )
  const states = lists.flatMap(({ transactionStates }) => transactionStates)
  assert.deepEqual(
    states.map((state) => state.transactionalId).sort(),
    workers.map((worker) => worker.transactionalId),
  )
  assert.equal(lists.filter(({ transactionStates }) => transactionStates.length > 0).length, 3)
})

test('a transaction ends although a split has taken one of its partitions, whose topic is deleted since', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const worker = new CountingWorker(cluster.newClient(), 'worker')
  await cluster.complete(worker.open().then(() => worker.begin()))
  await cluster.split(2, cluster.farPartition)
  await cluster.complete(cluster.wired('d1').broker.deleteTopic('orders', 10_000))
  await cluster.complete(worker.end(true))
  const phase = () => cluster.wired('d1').broker.transactions.find(worker.transactionalId)?.transaction?.phase
  await cluster.until(() => phase() === 'committed', 'the transaction is complete')
})

test('no OffsetFetch fails or hides a pending offset while its coordinator gets another leader and splits', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const workers = workersOf(cluster, 4)
  await cluster.complete(Promise.all(workers.map((worker) => worker.open().then(() => worker.begin()))))
  const client = cluster.newClient()
  const first = await cluster.complete(client.atCoordinator('worker-0', async (broker) => broker))
  const seen = new Set<string>()
  let isOver = false
  const fetches = workers.map(async ({ group }) => {
    const request = { groupId: group, topics: undefined, groups: [], requireStable: true }
    while (!isOver) {
      const { errorCode, topics } = await client.callBroker(first, calls.offsetFetch, request)
      seen.add(`request ${errorCode}, partition ${topics[0]?.partitions[0]?.errorCode}`)
    }
  })
  await cluster.move(1, 'd2 d1 d3')
  await cluster.untilPlaced()
  await cluster.split(1)
  await cluster.untilPlaced()
  isOver = true
  await cluster.complete(Promise.all(fetches))
  assert.deepEqual([...seen], [`request 0, partition ${codec.errorCodes.unstableOffsetCommit}`])
})

test('a follower that has missed a commit waits for it before it serves offsets', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const worker = new CountingWorker(cluster.newClient(), 'worker')
  await cluster.complete(worker.open().then(() => worker.begin()))
  const read = async (): Promise<object> => {
    const { committed, pending } = await cluster.wired('d2').broker.groups.offsets(worker.group, 10_000)
    return { committed: committed.map(({ offset }) => offset), pending: pending.size }
  }
  assert.deepEqual(await cluster.complete(read()), { committed: [], pending: 1 })
  cluster.network.partition(['d2'], ['d1', 'd3'], 'both')
  await cluster.complete(worker.end(true))
  assert.equal(await cluster.complete(worker.stableOffset()), 1)
  const afterCommit = read()
  cluster.network.heal()
  assert.deepEqual(await cluster.complete(afterCommit), { committed: [1], pending: 0 })
})

test('a cluster that grows gets a second coordinator by itself', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new PlacedCluster(3)
  await cluster.startAll()
  await cluster.createTopic(12)
  await cluster.addDataNodes(['d1', 'd2', 'd3'])
  await cluster.until(
    () => cluster.wired('d2').broker.coordinators.numbers.length === 2,
    'the first group splits',
  )
})

test('each number is written exactly once through splits, moves, failovers and an outage of the core', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const workers = workersOf(cluster, 4)
  await during(cluster, workers, async (progress) => {
    await progress()
    await cluster.failOver(1)
    await progress()
    await spread(cluster)
    await progress()
    assert.ok(workers.some((worker) => isDivided(cluster, worker)))
    await cluster.move(1, 'd2 d3 d4')
    await cluster.failOver(5)
    await progress()
    await cluster.untilPlaced()

    cluster.crash(cluster.named('n1'))
    const late = new CountingWorker(cluster.newClient(), 'late')
    await cluster.complete(
      late
        .open()
        .then(() => late.begin())
        .then(() => late.end(true)),
    )
    await cluster.complete(new GroupMember(cluster.newClient(), 'readers', ['orders']).join())
    cluster.crash(cluster.named('d4'))
    await progress()
    await cluster.startAll()
  })
  await checkPartitions(cluster, workers)
})

/** Saves through a node without any group. Returns the offset of each worker, after a check of all restored partitions. */
async function restoredCounts(cluster: SpreadCluster, workers: readonly CountingWorker[]): Promise<number[]> {
  const { backups } = cluster.wired('n1').broker
  const disk = createDisk(1).mount()
  const source = {
    async *open() {
      const { rows, close } = await backups.open(10_000)
      try {
        yield* encodeRows(rows)
      } finally {
        close()
      }
    },
    async *read(name: string, first: number, end: number) {
      for (let offset = first; offset < end;) {
        const { batches, start, next } = present(
          await backups.read(name, { offset, end, bytesMax: 4_000 }),
          'a part',
        )
        offset = next
        yield { batches: concatBytes(batches), start, complete: next >= end }
      }
    },
  }
  const advance = (): void => undefined
  await cluster.complete(saveTopics({ disk, directory: '/backup', source, revision: 1, advance }))
  const logs = new Map<number, EventLog>()
  for await (const { group, chunks } of restoreTopics(
    disk,
    await openTopicBackup(disk, '/backup'),
    '/new',
    advance,
  )) {
    const log = new EventLog({ recentBytesMax: 0, appended: () => undefined })
    const restore = log.beginRestore()
    for (const chunk of chunks) restore.write(chunk)
    restore.finish()
    logs.set(group, log)
  }
  const { topic } = cluster
  const counts = workers.map(
    ({ group }) => logs.get(1)?.committedOffset(group, partitionName(topic, 0))?.offset ?? 0,
  )
  for (const partition of countedPartitions) {
    const name = partitionName(topic, partition)
    const [group, log] = present(
      [...logs].find(([, each]) => each.partition(name) !== undefined),
      'a group has it',
    )
    const file = await disk.open(segmentPath(`/new/${group}`, name, 0), { create: false })
    const bytes = new Uint8Array(await file.size())
    await file.read(0, bytes)
    const batches = codec.splitBatches(bytes)
    const values = committedValues(batches, log.abortedTransactions(name, 0, Number.MAX_SAFE_INTEGER))
    for (const [i, { group: consumers }] of workers.entries())
      assert.deepEqual(
        values.filter((value) => value.startsWith(`${consumers} `)),
        countedValues(consumers, counts[i] ?? 0),
      )
  }
  return counts
}

test('a backup has the records and the offsets of a transaction or neither, although no node has all groups', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const workers = workersOf(cluster, 4)
  const save = async (times: number): Promise<void> => {
    for (const worker of workers) worker.pauseMs = 1
    for (let i = 0; i < times; i++) {
      const acknowledged = workers.map(({ committed }) => committed)
      const counts = await restoredCounts(cluster, workers)
      assert.ok(
        counts.every((count, at) => count >= (acknowledged[at] ?? 0)),
        'nothing acknowledged is missing',
      )
    }
    for (const worker of workers) worker.pauseMs = 300
  }
  await during(cluster, workers, async (progress) => {
    await progress()
    await save(2)
    await spread(cluster)
    await progress()
    await save(3)
    await cluster.move(2, 'd1 d2 d3')
    await save(2)
    cluster.crash(cluster.named('d4'))
    await save(1)
  })
})

test('a transaction that is committed while a backup reads the coordinators is not in it, nor are its offsets', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  await spread(cluster)
  const worker = present(
    workersOf(cluster, 8).find((each) => isDivided(cluster, each)),
    'one has two coordinators',
  )
  await cluster.complete(worker.open().then(() => worker.begin()))
  const { calls } = cluster.wired('n1').cluster
  const call = calls.call.bind(calls)
  let ending: Promise<void> | undefined
  t.mock.method(calls, 'call', async (...request: Parameters<typeof call>) => {
    if (request[1].name === 'coordinatorRows') {
      ending ??= Promise.race([worker.end(true), cluster.scheduler.wait(1_500)]).then(() =>
        assert.equal(worker.committed, 0, 'the commit is acknowledged only after the hold'),
      )
      await ending
    }
    return await call(...request)
  })
  assert.deepEqual([await restoredCounts(cluster, [worker]), worker.committed], [[0], 1])
  assert.deepEqual(await restoredCounts(cluster, [worker]), [1])
})
