// One topic goes into whole nodes in virtual time. The checker reads it as a Kafka client does.
import assert from 'node:assert/strict'
import test from 'node:test'
import { errorOf, WiredBrokers } from '../../../../test/support/kafka/wired-brokers.ts'
import { FaultyCalls, Killed } from '../../../../test/support/part-restores/faulty-calls.ts'
import {
  type ExpectedRecord,
  type RandomTopic,
  savedSettings,
  saveRandomTopic,
} from '../../../../test/support/part-restores/random-topic.ts'
import type { WiredCluster } from '../../../../test/support/wired-cluster.ts'
import { WiredHosts } from '../../../../test/support/wired-hosts.ts'
import { type Disk, unlimitedBudget } from '../../../base/io/index.ts'
import {
  emptyBytes,
  hexFromBytes,
  present,
  SeededRandom,
  utf8Decode,
  utf8Encode,
} from '../../../base/util/index.ts'
import { decodeRestoreTopicRequest, encodeRestoreTopicRequest } from '../../../etcd/codec/index.ts'
import { addTopics, type BackupRow, findSavedTopic } from '../../../kafka/backup/index.ts'
import { readBatchHeader, readMarker, readRecords, splitBatches } from '../../../kafka/codec/index.ts'
import { ownSource } from '../../main/own-source.ts'
import type { PlanOptions } from '../part-plans/index.ts'
import { type PartRestore, prepareTopic } from './index.ts'

interface Story extends RandomTopic {
  readonly calls: FaultyCalls
  readonly disk: Disk
  prepare(
    options?: Partial<PlanOptions> & { target?: string; rows?: readonly BackupRow[] },
  ): Promise<PartRestore>
}

const directory = '/backup'

async function storyIn(
  cluster: WiredCluster,
  seed = 1,
  calls = new FaultyCalls(cluster, seed),
): Promise<Story> {
  const { disk } = cluster.createMachine('backup').boot()
  const topic = await cluster.scheduler.complete(saveRandomTopic(disk, directory, new SeededRandom(seed)))
  const prepare: Story['prepare'] = ({
    target = 'orders',
    rows = topic.rows,
    onConflict = 'refuse',
  } = {}) => {
    const saved = present(findSavedTopic(rows, 'orders'), 'the backup has the topic')
    return prepareTopic(calls, { saved, files: { disk, directory }, target, onConflict })
  }
  return { ...topic, calls, disk, prepare }
}

function stepOf(request: Uint8Array): string {
  return JSON.parse(decodeRestoreTopicRequest(request).step).step
}

async function killBefore(
  step: string,
  { calls, prepare }: Story,
  options?: Parameters<Story['prepare']>[0],
): Promise<void> {
  calls.before = (_, request) => {
    if (stepOf(request) === step) throw new Killed()
  }
  assert.equal(await calls.once(() => prepare(options)), 'killed')
  calls.before = () => undefined
}

/** Skips aborted transactions as Java's consumer does. */
async function consume(
  cluster: WiredBrokers,
  topic: string,
  partition: number,
  start: number,
): Promise<ExpectedRecord[]> {
  const found: ExpectedRecord[] = []
  const { leaderId } = await cluster.partition(topic, partition)
  for (let offset = start; ;) {
    const fields = 'maxWaitMs: 0, isolationLevel: 1'
    const response = await cluster.fetch(leaderId, topic, { partition, offset, fields })
    const { highWatermark, lastStableOffset, logStartOffset } = response
    assert.deepEqual([errorOf(response), logStartOffset, lastStableOffset], ['none', start, highWatermark])
    if (offset === highWatermark) return found
    const waiting = new Set(response.abortedTransactions)
    const aborted = new Set<number>()
    const batches = (response.records ?? []).flatMap((bytes) => splitBatches(bytes))
    assert.notEqual(batches.length, 0)
    for (const batch of batches) {
      const { producerId, lastOffset, isControl, isTransactional } = readBatchHeader(batch)
      for (const each of waiting)
        if (each.firstOffset <= lastOffset && waiting.delete(each)) aborted.add(each.producerId)
      if (isControl && readMarker(batch)?.isCommitted === false) aborted.delete(producerId)
      const isShown = !isControl && !(isTransactional && aborted.has(producerId))
      for (const { offset: at, timestamp, value = emptyBytes, headers } of isShown
        ? readRecords(batch)
        : []) {
        const header = utf8Decode(headers[0]?.value ?? emptyBytes) ?? ''
        if (at >= offset) found.push({ offset: at, timestamp, value: utf8Decode(value) ?? '', header })
      }
      offset = lastOffset + 1
    }
  }
}

async function assertRestored(
  cluster: WiredBrokers,
  { expected }: RandomTopic,
  topic = 'orders',
): Promise<void> {
  for (const [partition, { start, records }] of expected.entries()) {
    const found = await consume(cluster, topic, partition, start)
    assert.deepEqual(
      found.map(({ offset }) => offset),
      records.map(({ offset }) => offset),
    )
    assert.ok(
      JSON.stringify(found) === JSON.stringify(records),
      'values, timestamps and headers are those that were saved',
    )
  }
  assert.deepEqual(cluster.nodeOf(1).wired?.broker.topic(topic)?.configuration, savedSettings)
}

async function committedOffsets(cluster: WiredBrokers, topic = 'orders'): Promise<unknown[]> {
  const { coordinators } = await cluster.ask(1, 'FindCoordinator', '{coordinatorKeys: [billing]}')
  const request = `{groups: [{groupId: billing, topics: [{name: ${topic}, partitionIndexes: [0, 1]}]}]}`
  const { groups } = await cluster.ask(coordinators[0]?.nodeId ?? 0, 'OffsetFetch', request)
  return (groups[0]?.topics[0]?.partitions ?? []).map((each) =>
    each.errorCode === 0 ? each.committedOffset : errorOf(each),
  )
}

async function metadataError(cluster: WiredBrokers, broker = 1): Promise<string | undefined> {
  return errorOf(
    (await cluster.ask(broker, 'Metadata', '{topics: [{name: orders}], allowAutoTopicCreation: true}'))
      .topics[0],
  )
}

/** Saves the topics of the cluster beside those of the story. */
function saveAgain(
  cluster: WiredCluster,
  { disk }: Story,
  wired = cluster.node(0).wired,
): Promise<readonly BackupRow[]> {
  const source = ownSource(present(wired, 'the node runs'), new AbortController().signal)
  const options = { disk, directory: '/again', source, revision: 0, advance: () => undefined }
  return cluster.scheduler.complete(addTopics(options, 'list'))
}

test('a restored topic has its offsets, transactions, settings and groups, also after a restart and a backup', async () => {
  const cluster = await WiredBrokers.start(1)
  const story = await storyIn(cluster)
  assert.equal(await story.calls.once(story.prepare), undefined)
  await assertRestored(cluster, story)
  assert.deepEqual(await committedOffsets(cluster), [1_020, -1])
  await cluster.pass(3_000)
  cluster.crash(cluster.node(0))
  await cluster.startAll()
  await cluster.pass(3_000)
  await assertRestored(cluster, story)

  const rows = await saveAgain(cluster, story)
  const saved = present(findSavedTopic(rows, 'orders'), 'it is saved')
  assert.deepEqual(saved.places, findSavedTopic(story.rows, 'orders')?.places.toReversed())
  const files = { disk: story.disk, directory: '/again' }
  await story.calls.once(() =>
    prepareTopic(story.calls, { saved, files, target: 'copy', onConflict: 'refuse' }),
  )
  await assertRestored(cluster, story, 'copy')
  assert.deepEqual(await committedOffsets(cluster, 'copy'), [-1, -1])
  const wired = present(cluster.node(0).wired, 'it runs')
  const share = wired.broker.shares.find(present(wired.broker.topic('orders'), 'it exists'), 3, 'workers')
  assert.equal(hexFromBytes(share?.state ?? emptyBytes), '014d')

  await cluster.produce('orders', 3, 'next')
  assert.equal((await cluster.fetch(1, 'orders', { partition: 3, offset: 77 })).highWatermark, 78)
  const { leaderEpoch } = await cluster.partition('orders')
  const [batch] = splitBatches(
    (await cluster.fetch(1, 'orders', { offset: 1_100 })).records?.[0] ?? emptyBytes,
  )
  assert.ok(
    readBatchHeader(present(batch, 'it has records')).leaderEpoch <= leaderEpoch,
    'no epoch is in the future',
  )
})

test('no client and no backup gets anything of a half-restored topic, and its name is taken until it is deleted', async () => {
  const cluster = await WiredBrokers.start(1)
  const story = await storyIn(cluster)
  await killBefore('finish', story)
  await cluster.pass(30_000)
  assert.equal(await metadataError(cluster), 'leaderNotAvailable')
  assert.equal(await cluster.produceAt(1, 'orders', 2, '[early]'), 'unknownTopicOrPartition')
  assert.equal(errorOf(await cluster.fetch(1, 'orders', { offset: 1_010 })), 'unknownTopicOrPartition')
  assert.deepEqual(await committedOffsets(cluster), ['unstableOffsetCommit', 'unstableOffsetCommit'])
  assert.equal(await cluster.create('orders', 'numPartitions: 1, replicationFactor: 1'), 'topicAlreadyExists')
  assert.equal(findSavedTopic(await saveAgain(cluster, story), 'orders'), undefined)
  const { plan } = await cluster.scheduler.complete(story.prepare())
  assert.match(plan.lines.join('\n'), /continues the interrupted restore of orders: about 0 bytes are left/)

  const { responses } = await cluster.ask(1, 'DeleteTopics', '{topics: [{name: orders}], timeoutMs: 10000}')
  assert.equal(errorOf(responses[0]), 'none')
  await cluster.pass(1_000)
  const groups = [...present(cluster.node(0).wired, 'it runs').broker.partitionGroups]
  assert.deepEqual(
    groups.flatMap(({ log }) => [...log.partitions()]),
    [],
  )
  assert.equal(await metadataError(cluster), 'none')
})

test('a topic that exists is replaced only with the flag, and a finished restore is not done again', async () => {
  const cluster = await WiredBrokers.start(1)
  const story = await storyIn(cluster)
  const { calls, prepare } = story
  const planned = await cluster.scheduler.complete(prepare())
  assert.equal(await metadataError(cluster), 'none')
  await cluster.produce('orders', 0, 'new')
  await assert.rejects(
    cluster.scheduler.complete(planned.run()),
    /a client has just created the topic orders/,
  )
  assert.match((await calls.once(prepare)) ?? '', /the topic orders exists.*--as NAME.*--replace/)
  assert.equal((await cluster.fetch(1, 'orders')).highWatermark, 1)

  const other = story.rows.filter(({ kind }) => kind !== 'share')
  await killBefore('finish', story, { onConflict: 'replace', rows: other })
  assert.equal(await metadataError(cluster), 'leaderNotAvailable')
  assert.deepEqual(cluster.node(0).wired?.broker.restores.unfinished, ['orders'])
  const late = await cluster.scheduler.complete(prepare({ onConflict: 'replace' }))
  assert.match(late.plan.lines.join('\n'), /begins orders anew/)
  assert.equal(await calls.once(prepare), undefined)
  await assertRestored(cluster, story)
  await cluster.produce('orders', 2, 'after')
  await cluster.scheduler.complete(late.run())
  assert.equal((await cluster.scheduler.complete(prepare())).plan.isDone, true)
  assert.match(
    (await calls.once(() => prepare({ onConflict: 'replace' }))) ?? '',
    /clients have written to orders/,
  )
  assert.equal((await cluster.fetch(1, 'orders', { partition: 2 })).highWatermark, 1)
})

for (const { seed, dataNodes } of [
  { seed: 1, dataNodes: 0 },
  { seed: 2, dataNodes: 3 },
]) {
  test(`kills, lost replies, late requests and crashes leave the exact topic (${dataNodes} data nodes)`, async () => {
    const cluster = await WiredBrokers.start(3, dataNodes, () =>
      dataNodes > 0 ? ['--split-bytes=65536'] : [],
    )
    const story = await storyIn(cluster, seed)
    const { calls } = story
    calls.faults = { killed: 0.12, lostReply: 0.1, repeated: 0.2, crash: 0.1 }
    assert.equal(await calls.repeat(story.prepare), undefined)
    assert.ok(
      Object.values(calls.met).every((count) => count > 0),
      JSON.stringify(calls.met),
    )
    await assertRestored(cluster, story)
    assert.deepEqual(await committedOffsets(cluster), [1_020, -1])
  })
}

test('a group that splits while the topic is hidden takes its partitions along', async () => {
  const cluster = await WiredBrokers.start(1, 1, () => ['--split-bytes=65536'])
  const story = await storyIn(cluster)
  await cluster.create('other', 'numPartitions: 1, replicationFactor: 1')
  // All partitions return to one group.
  const former = {
    name: 'former-partitions/orders',
    value: utf8Encode('{"partitions":[1,1,1,1]}'),
    expected: 0,
  }
  await cluster.scheduler.complete(
    present(cluster.node(0).wired, 'it runs').catalog.commit([former], { timeoutMs: 5_000 }),
  )
  await killBefore('finish', story)
  const groupsOf = (): string => `${cluster.node(0).wired?.broker.restoringTopic('orders')?.partitions}`
  await cluster.until(
    () => groupsOf() !== '1,1,1,1',
    'a partition of the hidden topic is in a new group',
    60_000,
  )
  assert.equal(await story.calls.repeat(story.prepare), undefined)
  await assertRestored(cluster, story)
})

test('the main process restores a topic into its role processes', async () => {
  const cluster = new WiredHosts(1)
  await cluster.switchAll('auto')
  const main = present(cluster.host(0).processes.get('main'), 'it has started')
  const story = await storyIn(cluster, 1, new FaultyCalls(cluster, 1, () => [main]))
  assert.equal(await story.calls.once(story.prepare), undefined)
  const rangesOf = (rows: readonly BackupRow[]): unknown =>
    findSavedTopic(rows, 'orders')?.partitions.map(({ start }) => start)
  assert.deepEqual(rangesOf(await saveAgain(cluster, story, main.wired)), rangesOf(story.rows))
})

test('a restore stops at the reserve of the disk, and continues when there is room', async () => {
  const cluster = await WiredBrokers.start(1)
  let isFull = true
  const shortage = () => (isFull ? ({ resource: 'disk', isRefused: true } as const) : undefined)
  cluster.createBudget = () => ({ ...unlimitedBudget, shortage })
  cluster.crash(cluster.node(0))
  await cluster.startAll()
  const story = await storyIn(cluster)
  await assert.rejects(story.calls.once(story.prepare), /the disk of a node is nearly full/)
  isFull = false
  assert.equal(await story.calls.once(story.prepare), undefined)
  await assertRestored(cluster, story)
})

test('a node refuses a malformed step, and goes on', async () => {
  const cluster = await WiredBrokers.start(1)
  const story = await storyIn(cluster)
  await killBefore('write', story)
  const id = cluster.node(0).wired?.broker.restoringTopic('orders')?.id
  const write = {
    step: 'write',
    id,
    partition: 0,
    after: 0,
    startOffset: 0,
    aborted: [],
    position: 0,
    size: 3,
  }
  const steps: [unknown, RegExp][] = [
    [null, /no such step/],
    [{ step: 'inspect', topic: 'a/b', schemaIds: [] }, /other characters/],
    [{ step: 'begin', topic: 'a', source: '', partitions: 0, configuration: {} }, /no such step/],
    [{ step: 'groups', id, places: [{ group: 'g', partition: 0, state: 'x' }] }, /no such step/],
    [{ ...write, after: -1 }, /no such step/],
    [{ ...write, partition: 9 }, /unknown partition 9/],
    [{ ...write, size: 2 }, /does not fit/],
    [write, /incomplete/],
    [{ step: 'finish', id, ends: [5, 5, 5, 5] }, /no leader/],
  ]
  for (const [step, problem] of steps) {
    const request = encodeRestoreTopicRequest({ step: JSON.stringify(step), batches: new Uint8Array(3) })
    await assert.rejects(
      cluster.scheduler.complete(story.calls.send('/quorate.Backup/RestoreTopic', request)),
      problem,
    )
  }
  assert.equal(await story.calls.once(story.prepare), undefined)
  await assertRestored(cluster, story)
})
