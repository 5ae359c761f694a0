// Whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { BridgedCluster, dataOf, recordOf, timeoutMs } from '../../../test/support/kafka/bridged-cluster.ts'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import { crc32c, present, utf8Encode } from '../../base/util/index.ts'
import { placementChange } from '../../cluster/placement/index.ts'
import { jobPriority, jobState } from '../../etcd/codec/index.ts'
import { blankCopy, emptyCopy } from './index.ts'

const [queue, topic] = ['mails', 'mails.jobs']
const bridge = { kind: 'bridge', bridge: { queue, topicId: '' } } as const
const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`)
const records = (values: readonly string[]) => values.map((value) => recordOf(value))

async function bridged(story: BridgedCluster, partitions = 1): Promise<BridgedCluster> {
  await story.createTopic(topic, partitions)
  await story.write(bridge)
  return story
}

test('a record becomes a plain job with the id, time, priority and key of its headers, and is then deleted', async () => {
  const story = await bridged(await BridgedCluster.start(3))
  await story.cluster.pass(5_000)
  const dueMs = story.nowMs + 60_000
  await story.append(topic, [
    recordOf('bare'),
    recordOf('first', { 'job.id': 'same', 'job.priority': 'high', 'job.key': 'ada' }),
    recordOf('second', { 'job.id': 'same', 'job.due': 'soon', 'job.priority': 'urgent', 'job.failures': 3 }),
    recordOf('later', { 'job.due': dueMs }),
    { ...recordOf('ahead'), timestamp: dueMs },
  ])
  await story.cluster.until(() => story.count(queue) === 4, 'the jobs wait', 40)
  const waiting = await story.list(queue)
  const derived = (offset: number, data: string) =>
    `${story.topic(topic).id}-0-${offset}-${crc32c(utf8Encode(data)).toString(16)}`
  assert.deepEqual(
    waiting.map((job) => [
      dataOf(job),
      job.status?.id,
      job.status?.priority,
      job.status?.key,
      job.status?.attempts,
    ]),
    [
      ['first', 'same', jobPriority.high, 'ada', 0],
      ['bare', derived(0, 'bare'), jobPriority.normal, '', 0],
      ['second', 'same', jobPriority.normal, '', 0],
      ['ahead', derived(4, 'ahead'), jobPriority.normal, '', 0],
    ],
  )
  assert.deepEqual(
    (await story.list(queue, 'delayed')).map(({ status }) => status?.dueMs),
    [dueMs],
  )
  await story.untilEmpty(topic)
  assert.deepEqual(story.events, [])
})

test('each record becomes one job, in the order of its partition, whenever the leader is killed', async () => {
  const story = await bridged(await BridgedCluster.start(3), 2)
  const sent: [string[], string[]] = [[], []]
  for (const [round, delayMs] of (isThorough ? [0, 2, 5, 9, 14, 260] : [2, 9]).entries()) {
    await story.cluster.pass(3_000)
    for (const [partition, values] of sent.entries()) {
      const more = numbered(`${partition}/${round}/`, 700)
      await story.append(topic, records(more), partition)
      values.push(...more)
    }
    await story.cluster.pass(delayMs)
    await story.killLeader()
  }
  await story.untilEmpty(topic)
  const found = (await story.list(queue)).map(dataOf)
  for (const [partition, values] of sent.entries())
    assert.deepEqual(
      found.filter((data) => data?.startsWith(`${partition}/`)),
      values,
    )
})

test('a copy that comes late or twice adds no job, and leaves the position', async () => {
  const story = await BridgedCluster.start(1)
  await story.createTopic(topic)
  const copy = (expected: number): Promise<boolean> => {
    const positions = [{ topicId: story.topic(topic).id, partition: 0, expected, offset: expected + 1 }]
    const jobs = [{ ...blankCopy, job: { ...blankCopy.job, id: `record ${expected}` } }]
    return story.run(story.node.jobs.copy({ ...emptyCopy(queue), jobs, positions }))
  }
  const outcomes: boolean[] = []
  for (const expected of [0, 0, 1, 0, 3, 2]) outcomes.push(await copy(expected))
  assert.deepEqual(outcomes, [true, false, true, false, false, true])
  assert.equal(story.count(queue), 3)
})

test('a record that cannot be a job becomes a dead letter, and those behind it go on', async () => {
  const story = await bridged(await BridgedCluster.start(1))
  const [large, huge] = ['x'.repeat(600_000), 'x'.repeat(2_000_000)]
  await story.append(topic, [
    ...records([large, huge]),
    recordOf('id', { 'job.id': 'i'.repeat(257) }),
    recordOf('key', { 'job.key': 'k'.repeat(257) }),
    recordOf('fine', { large }),
  ])
  await story.untilEmpty(topic)
  assert.deepEqual((await story.list(queue)).map(dataOf), ['fine'])
  const dead = await story.list(queue, 'dead')
  assert.deepEqual(
    dead.map(({ status, dataSize }) => [
      status?.error.replace('of partition 0 of mails.jobs cannot be a job', ''),
      dataSize,
    ]),
    [
      ['the record at offset 0 : it has 600000 bytes, and 524288 is the limit', 600_000],
      ['the record at offset 1 : it has 2000000 bytes, so its data is not kept', 0],
      ['the record at offset 2 : its header job.id has more than 256 characters', 2],
      ['the record at offset 3 : its header job.key has more than 256 characters', 3],
    ],
  )
  assert.equal(story.events[0]?.event, 'job-records-refused')
})

test('records wait in their topic while the quota is full, and write nothing to the log', async () => {
  const story = await bridged(await BridgedCluster.start(1, 0, () => ['--jobs-quota-bytes=20000']))
  const values = numbered('x'.repeat(1_000), 50)
  await story.append(topic, records(values))
  await story.cluster.pass(5_000)
  const [copied, { usedBytes }] = [story.count(queue), story.node.core.jobs]
  assert.ok(copied > 5 && usedBytes < 25_000, `${copied} jobs have ${usedBytes} bytes`)
  assert.equal(await story.storedCount(topic), values.length - copied)
  const proposals = test.mock.method(story.node.jobs, 'copy')
  await story.cluster.pass(5_000)
  assert.equal(proposals.mock.callCount(), 0)
  assert.deepEqual(
    story.events.map(({ event }) => event),
    ['jobs-not-copied'],
  )

  const found: unknown[] = []
  while (found.length < values.length) {
    await story.cluster.until(() => story.count(queue) > 0, 'more jobs arrive')
    await story.cluster.pass(100)
    found.push(...(await story.list(queue)).map(dataOf))
    await story.write({ kind: 'drain', drain: { queue, state: jobState.waiting } })
  }
  assert.deepEqual(found, values)
})

test('a topic is left alone until it is given to its queue, also one that replaces a deleted topic', async () => {
  const story = await BridgedCluster.start(1)
  const { broker, core } = story.node
  const calls = [test.mock.method(broker.committed, 'read'), test.mock.method(broker.committed, 'awaitEnds')]
  await story.createTopic(topic)
  await story.append(topic, records(['a', 'b']))
  await story.cluster.pass(5_000)
  assert.deepEqual([core.jobs.queue(queue), ...calls.map(({ mock }) => mock.callCount())], [undefined, 0, 0])
  await story.write(bridge)
  await story.untilEmpty(topic)

  await story.run(broker.deleteTopic(topic, timeoutMs))
  await story.createTopic(topic)
  await story.append(topic, records(['c']))
  await story.cluster.pass(5_000)
  assert.deepEqual([story.count(queue), await story.storedCount(topic)], [2, 1])
  assert.deepEqual(
    story.events.map(({ event }) => event),
    ['job-topic-replaced'],
  )
  await story.write(bridge)
  await story.untilEmpty(topic)
  assert.deepEqual((await story.list(queue)).map(dataOf), ['a', 'b', 'c'])
  assert.deepEqual(
    core.jobs.positions(queue).map(({ topicId }) => topicId),
    [story.topic(topic).id],
  )

  await story.write({ kind: 'obliterate', obliterate: { queue } })
  await story.append(topic, records(['d']))
  await story.cluster.pass(5_000)
  assert.deepEqual([core.jobs.queue(queue), await story.storedCount(topic)], [undefined, 1])
})

test('a position behind the end of its partition, as after a restore, skips no record', async () => {
  const story = await BridgedCluster.start(1)
  await story.createTopic(topic)
  const positions = [{ topicId: story.topic(topic).id, partition: 0, expected: 0, offset: 2 }]
  await story.run(story.node.jobs.copy({ ...emptyCopy(queue), positions }))
  await story.write(bridge)
  await story.cluster.pass(1_000)
  await story.append(topic, records(['a', 'b', 'c']))
  await story.untilEmpty(topic)
  assert.deepEqual((await story.list(queue)).map(dataOf), ['a', 'b', 'c'])
})

test('a voter without replicas copies from data nodes, through a split, a new partition and the loss of a leader', async (t) => {
  if (isLeftOut(t)) return
  const flagsOf = (at: number): string[] => [
    '--listen-redis-urls=',
    ...(at === 0 ? ['--roles=etcd', '--replicas=3'] : []),
  ]
  const story = await bridged(await BridgedCluster.start(1, 3, flagsOf), 3)
  const { cluster } = story
  const { broker, catalog, cluster: services } = story.node
  const { placements } = services
  const sent: string[] = []
  const deliver = async (round: string): Promise<void> => {
    for (const partition of story.topic(topic).partitions.keys()) {
      await cluster.produce(topic, partition, `k=${round}${partition}`)
      sent.push(`${round}${partition}`)
    }
    await cluster.until(() => story.count(queue) >= sent.length, `round ${round} arrives`, 5_000)
  }
  await deliver('a')
  const { id, partitions } = story.topic(topic)
  const parent = present(partitions[0], 'the topic has partitions')
  const order = { child: 100, part: { topics: [{ id, name: topic, partitions: [0] }] } }
  const split = () => [
    placementChange(
      { ...present(placements.get(parent), 'it is placed'), split: order },
      placements.versionOf(parent),
    ),
  ]
  await story.run(catalog.update(timeoutMs, () => ({ value: undefined, changes: split() })))
  await cluster.until(() => story.topic(topic).partitions.includes(100), 'a partition has another group')
  await deliver('b')
  await story.run(broker.addPartitions(topic, 4, timeoutMs))
  cluster.crash(cluster.node(1))
  await deliver('c')
  await story.untilEmpty(topic)
  assert.deepEqual((await story.list(queue)).map(dataOf).toSorted(), sent.toSorted())
  assert.deepEqual([...services.replicas.all], [])
})
