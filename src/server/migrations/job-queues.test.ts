// Whole nodes in virtual time, with queues as 0.3.0 has stored them. test/released has the data and the programs of the releases.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  BridgedCluster,
  caller,
  dataOf,
  recordOf,
  timeoutMs,
} from '../../../test/support/kafka/bridged-cluster.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { ByteWriter, crc32c, emptyBytes, utf8Encode } from '../../base/util/index.ts'
import { jobPriority, jobState } from '../../etcd/codec/index.ts'
import { recordTransactions } from '../wiring/index.ts'

const [queue, normal] = ['mails', 'mails.jobs']
const [high, delayed, dead] = [`${normal}.high`, `${normal}.delayed`, `${normal}.dead`]
const settingsKey = `${normal}/control/settings`
const keyOf = (id: string): string => `${normal}/ids/${JSON.stringify(id)}`
const hourMs = 3_600_000
const oldTopic = { 'retention.ms': '-1', 'segment.bytes': `${16 * 1024 * 1024}` }
const shareCodes = { held: [0, 1], done: [1, 0], undeliverable: [3, 20] } as const

const ownRecord = (id: string, headers = {}) =>
  recordOf(id, { 'job.id': id, 'job.token': `token of ${id}`, ...headers })

function plainId(digit: string): string {
  const digits = digit.repeat(24)
  return (
    digits +
    crc32c(utf8Encode(digits + queue))
      .toString(16)
      .padStart(8, '0')
  )
}

/** The migration begins with `reveal`, which gives the topics the settings of a queue. */
async function planOldQueue(story: BridgedCluster) {
  for (const name of [normal, high, dead, delayed]) await story.createTopic(name, name === delayed ? 3 : 1)
  const { nowMs } = story
  let shareVersion = 0
  return {
    nowMs,
    putStatuses(statuses: Readonly<Record<string, object>>): Promise<void> {
      const common = { format: 1, keepMs: hourMs, state: 'waiting', attempts: 0, timeMs: nowMs }
      const entries = Object.entries(statuses).map(([id, fields]) => [
        keyOf(id),
        { ...common, token: `token of ${id}`, ...fields },
      ])
      return story.put(Object.fromEntries(entries))
    },
    async saveShare(startOffset: number, ...records: readonly (keyof typeof shareCodes)[]): Promise<void> {
      const writer = new ByteWriter()
      for (const byte of [1, startOffset, ...records.flatMap((each) => [1, ...shareCodes[each]])])
        writer.u8(byte)
      const share = { group: normal, version: shareVersion, state: writer.copy() }
      shareVersion =
        (await story.run(story.node.broker.shares.save(story.topic(normal), 0, share, timeoutMs))) ?? 0
    },
    async reveal(): Promise<void> {
      for (const name of [high, delayed])
        await story.run(story.node.broker.configureTopic(name, () => oldTopic, timeoutMs))
    },
  }
}

async function inspect(story: BridgedCluster, id: string) {
  const { job, interruptions } = await story.run(story.node.jobs.inspect(caller, { queue, id, number: 0 }))
  return job && { ...job.status, data: dataOf(job), stack: job.stack, interruptions }
}

test('a queue brings all its jobs, statuses, settings and schedules, although they are above the quota', async () => {
  const story = await BridgedCluster.start(1, 0, () => ['--jobs-quota-bytes=1000'])
  const { nowMs, putStatuses, saveShare, reveal } = await planOldQueue(story)
  const [laterMs, earlierMs] = [nowMs + hourMs, nowMs - hourMs + 60_000]
  await story.append(normal, [
    recordOf('before the start'),
    recordOf('interrupted', { 'job.id': plainId('a'), 'job.interruptions': 1, 'job.failures': 2 }),
    recordOf('acknowledged'),
    recordOf('given up', { 'job.id': 'given up' }),
    recordOf('moved', { 'job.id': plainId('b') }),
    recordOf('from Kafka', { 'job.id': 'twice' }),
    recordOf('from Kafka', { 'job.id': 'twice' }),
    ownRecord('running'),
    { ...ownRecord('replaced', { 'job.token': 'earlier' }), value: utf8Encode('stale') },
    ownRecord('replaced'),
    ownRecord('postponed'),
    ownRecord('cancelled'),
    ownRecord('drained'),
  ])
  await saveShare(1, 'held', 'done', 'undeliverable')
  await story.append(high, [recordOf('urgent')])
  await story.append(delayed, [recordOf('moved', { 'job.id': plainId('b'), 'job.due': nowMs - 1 })], 0)
  await story.append(delayed, [ownRecord('retried', { 'job.due': laterMs, 'job.failures': 1 })], 2)
  await story.append(dead, [
    recordOf('removed', { 'job.error': 'gone' }),
    ownRecord('dead', { 'job.error': 'broken', 'job.stack': 'at send', 'job.failures': 5 }),
    ownRecord('without a key', { 'job.error': 'broken' }),
  ])
  await putStatuses({
    running: { state: 'running', progress: { rows: 3 } },
    replaced: { priority: 'low' },
    postponed: { postponedMs: laterMs },
    cancelled: { state: 'cancelled' },
    retried: { attempts: 1, error: 'busy', dueMs: laterMs },
    dead: { state: 'dead', attempts: 5, error: 'broken' },
    finished: { state: 'finished', result: { value: [1] }, progress: 100, timeMs: earlierMs },
    expired: { state: 'finished', timeMs: nowMs - hourMs },
    'without a record': {},
  })
  const schedule = {
    format: 1,
    missed: 'all',
    priority: 'low',
    keepMs: 5,
    value: btoa('tick'),
    nextMs: laterMs,
    lastMs: nowMs,
  }
  await story.put({
    [settingsKey]: { format: 1, isPaused: true, rateLimit: { count: 5, perMs: 1_000 }, concurrency: 2 },
    [`${normal}/removal`]: { format: 1, topicId: story.topic(dead).id, partition: 0, offset: 1 },
    [`${normal}/control/schedules/nightly`]: {
      ...schedule,
      timing: { cron: '0 3 * * *', timeZone: 'Europe/Oslo' },
    },
    [`${normal}/control/schedules/damaged`]: { ...schedule, timing: { cron: 'never', timeZone: 'UTC' } },
  })
  await reveal()

  assert.partialDeepStrictEqual(await story.describe(queue), {
    settings: { isPaused: true, rate: { count: 5, perMs: 1_000 }, concurrency: 2 },
    schedules: [
      {
        ...{
          name: 'nightly',
          data: utf8Encode('tick'),
          cron: '0 3 * * *',
          timeZone: 'Europe/Oslo',
          addsAllMissed: true,
        },
        ...{ priority: jobPriority.low, keepMs: 5, nextMs: laterMs, lastMs: nowMs },
      },
    ],
  })
  const dataIn = async (state: keyof typeof jobState) => (await story.list(queue, state)).map(dataOf)
  assert.deepEqual(await dataIn('waiting'), [
    'urgent',
    'moved',
    'interrupted',
    'from Kafka',
    'from Kafka',
    'running',
    'replaced',
  ])
  assert.deepEqual(await dataIn('delayed'), ['retried', 'postponed'])
  assert.deepEqual((await dataIn('dead')).toSorted(), ['dead', 'given up', 'without a key'])
  const expected = {
    [plainId('a')]: { attempts: 2, interruptions: 2 },
    running: { progress: '{"rows":3}' },
    postponed: { dueMs: laterMs, timeMs: nowMs },
    cancelled: { state: jobState.cancelled },
    retried: { attempts: 1, error: 'busy', dueMs: laterMs },
    dead: { attempts: 5, error: 'broken', stack: 'at send' },
    finished: { state: jobState.finished, result: '[1]', progress: '100', timeMs: earlierMs },
  }
  for (const [id, fields] of Object.entries(expected))
    assert.partialDeepStrictEqual(await inspect(story, id), fields, id)
  for (const id of ['expired', 'drained', 'without a record'])
    assert.equal(await inspect(story, id), undefined, id)
  assert.deepEqual(story.events.at(-1)?.fields, { queue, unreadSchedules: 1, statusesWithoutRecord: 1 })

  for (const key of [settingsKey, `${normal}/control/schedules/nightly`, keyOf('running'), keyOf('finished')])
    assert.equal(story.json(key)?.format, 2, key)
  assert.deepEqual([story.pair(settingsKey)?.lease, story.pair(keyOf('running'))?.lease === 0n], [0n, false])
  for (const name of [normal, high, delayed, dead]) await story.untilEmpty(name)
  await story.cluster.pass(60_000)
  assert.equal(await inspect(story, 'finished'), undefined, 'only the rest of its keepMs was left')
})

test('calls wait until a running job has ended, and that job does not run again', async () => {
  const story = await BridgedCluster.start(1)
  const { putStatuses, saveShare, reveal } = await planOldQueue(story)
  await story.append(normal, [ownRecord('slow'), recordOf('next')])
  await putStatuses({ slow: { state: 'running' } })
  await saveShare(0, 'held')
  await reveal()
  const refused = story.node.jobs.get({ timeoutMs: 10_000 }, { queue, id: 'slow' })
  await assert.rejects(story.run(refused), { code: 'leader-wait-timeout', message: /is not migrated yet/ })
  assert.deepEqual([story.json(settingsKey), story.json(keyOf('slow'))?.format], [{ format: 2 }, 1])
  await putStatuses({ slow: { state: 'finished' } })
  await saveShare(1)
  await story.cluster.until(
    () => story.node.core.jobs.queue(queue)?.isMigrated === true,
    'the migration ends',
    1_000,
  )
  assert.deepEqual((await story.list(queue)).map(dataOf), ['next'])
  assert.equal((await inspect(story, 'slow'))?.state, jobState.finished)
  assert.equal((await story.describe(queue))?.isPaused, false)
})

test('the migration waits for a job whose record is still in the outbox', async () => {
  const story = await BridgedCluster.start(1)
  const { putStatuses, reveal } = await planOldQueue(story)
  const { broker, core, node } = story.node
  const stalls = (['changed', 'poll'] as const).map((name) =>
    test.mock.method(broker.outbox, name, () => undefined),
  )
  await putStatuses({ pending: {} })
  const transact = recordTransactions({ outbox: broker.outbox, group: node.group, catalog: core.catalog })
  const noKeys = { kind: 'transaction', compare: [], success: [], failure: [] } as const
  const adding = transact(noKeys, [{ topic: normal, ...ownRecord('pending') }], { timeoutMs: 1_000 })
  await assert.rejects(story.run(adding), { code: 'records-pending' })
  await reveal()
  await story.cluster.pass(20_000)
  assert.deepEqual([await story.storedCount(normal), core.jobs.queue(queue)?.isMigrated], [0, false])

  for (const { mock } of stalls) mock.restore()
  broker.outbox.changed(undefined)
  assert.partialDeepStrictEqual(await inspect(story, 'pending'), { state: jobState.waiting, data: 'pending' })
  assert.deepEqual((await story.list(queue)).map(dataOf), ['pending'])
  assert.deepEqual(story.events.at(-1)?.fields, { queue, unreadSchedules: 0, statusesWithoutRecord: 0 })
})

test('a call waits for topics that have appeared just after another call', async () => {
  const story = await BridgedCluster.start(1)
  const { reveal } = await planOldQueue(story)
  await story.append(normal, [recordOf('plain')])
  assert.equal(await story.describe(queue), undefined)
  await reveal()
  assert.equal((await story.describe(queue))?.waiting, 1)
})

test('a migration that is interrupted after each few entries brings each job once', async () => {
  const story = await BridgedCluster.start(3)
  const { putStatuses, reveal } = await planOldQueue(story)
  const ids = (prefix: string): string[] => Array.from({ length: 1_100 }, (_, at) => `${prefix} ${at}`)
  await story.append(normal, [
    ...ids('own').map((id) => ownRecord(id)),
    ...ids('plain').map((id) => recordOf(id)),
  ])
  await story.append(dead, [recordOf('dead', { 'job.error': 'broken' })])
  await putStatuses(Object.fromEntries(ids('own').map((id) => [id, {}])))
  await putStatuses(Object.fromEntries(ids('done').map((id) => [id, { state: 'finished' }])))
  await story.put({ [settingsKey]: { format: 1, isPaused: false, concurrency: 7 } })
  await reveal()

  // The leader dies while a proposal is under way. It gets further each time, because the first steps are repeated.
  let killCount = 0
  const isMigrated = (): boolean => story.node.core.jobs.queue(queue)?.isMigrated === true
  for (; !isMigrated(); killCount++) {
    const { mock } = test.mock.method(story.node.jobs, 'copy')
    const callCount = story.node.core.jobs.positions(queue).length > 0 ? (isThorough ? 1 : 2) : killCount + 1
    await story.cluster.until(() => mock.callCount() >= callCount || isMigrated(), 'the migration goes on')
    await story.cluster.pass(killCount % 4)
    await story.killLeader()
  }
  assert.ok(killCount >= 4, `${killCount} interruptions`)
  assert.deepEqual((await story.list(queue)).map(dataOf), [...ids('own'), ...ids('plain')])
  assert.partialDeepStrictEqual(await story.describe(queue), {
    finished: 1_100,
    dead: 1,
    isPaused: false,
    settings: { concurrency: 7 },
  })
  await story.untilEmpty(normal)
})

test('what old programs add later is copied too, also the record of a status that came first', async () => {
  const story = await BridgedCluster.start(1)
  const { nowMs, putStatuses, reveal } = await planOldQueue(story)
  await putStatuses({ early: {} })
  await reveal()
  assert.equal((await story.describe(queue))?.waiting, 0)
  await putStatuses({ late: { dueMs: nowMs + hourMs } })
  await story.append(delayed, [ownRecord('late', { 'job.due': nowMs + hourMs })], 1)
  await story.append(normal, [ownRecord('early'), ownRecord('early'), recordOf('plain')])
  await story.put({
    [`${normal}/control/schedules/ping`]: {
      format: 1,
      timing: { everyMs: hourMs },
      missed: 'last',
      value: '',
    },
  })
  await story.cluster.eventually(
    async () => (await story.describe(queue))?.schedules.length === 1,
    'the schedule is copied',
  )
  assert.deepEqual((await story.list(queue)).map(dataOf), ['early', 'plain'])
  assert.equal((await inspect(story, 'late'))?.state, jobState.delayed)

  // Producers keep their topic when the others are deleted.
  for (const name of [high, delayed, dead]) await story.run(story.node.broker.deleteTopic(name, timeoutMs))
  await story.append(normal, [recordOf('from Kafka')])
  await story.cluster.until(() => story.count(queue) === 3, 'the record is a job')
})

test('a queue that has only the key of its settings stays paused, and a follower finds that', async () => {
  const story = await BridgedCluster.start(3)
  await story.put({ [settingsKey]: { format: 1, isPaused: true } })
  await story.cluster.pass(1_000)
  const follower = story.cluster.nodes.find((node) => node !== story.leader)?.wired ?? assert.fail()
  const { queues } = await story.run(
    follower.jobs.describe(caller, { queue, withSettings: true, keysMax: 0 }),
  )
  assert.deepEqual([queues[0]?.isPaused, story.json(settingsKey)], [true, { format: 2 }])
})

test('topics that only have the names of a queue are left alone', async () => {
  const story = await BridgedCluster.start(1)
  await planOldQueue(story)
  await story.append(delayed, [recordOf('not a job')])
  await story.cluster.pass(5_000)
  assert.deepEqual([await story.describe(queue), await story.storedCount(delayed)], [undefined, 1])
})

for (const isWhole of [true, false])
  test(`an obliterated queue does not come back, ${isWhole ? 'without' : 'beside'} its topics and keys`, async () => {
    const story = await BridgedCluster.start(1)
    const { reveal } = await planOldQueue(story)
    await story.append(normal, [recordOf('plain')])
    await reveal()
    await story.untilEmpty(normal)
    for (const name of isWhole ? [high, delayed, dead, normal] : [])
      await story.run(story.node.broker.deleteTopic(name, timeoutMs))
    const keys = { key: utf8Encode(`${normal}/`), rangeEnd: isWhole ? utf8Encode(`${normal}0`) : emptyBytes }
    await story.propose({ kind: 'deleteRange', ...keys, previous: false })
    await story.write({ kind: 'obliterate', obliterate: { queue } })
    await story.cluster.pass(20_000)
    assert.deepEqual(
      [await story.describe(queue), story.pair(settingsKey) === undefined],
      [undefined, isWhole],
    )
  })

test('a dead letter of a share group keeps the id of its job, but one from another topic gets its own', async () => {
  const story = await BridgedCluster.start(1)
  const { reveal } = await planOldQueue(story)
  const letterFrom = (topic: string) =>
    recordOf('mail', { '__dlq.errors.topic': topic, '__dlq.errors.partition': 0, '__dlq.errors.offset': 3 })
  await story.append(dead, [letterFrom(normal), letterFrom('orders')])
  await reveal()
  const checksum = crc32c(utf8Encode('mail')).toString(16)
  assert.deepEqual(
    (await story.list(queue, 'dead')).map(({ status }) => status?.id),
    [`${story.topic(normal).id}-0-3-${checksum}`, `${story.topic(dead).id}-0-1-${checksum}`],
  )
})
