// Which topics and offsets are a program's, and which are its user's.
import assert from 'node:assert/strict'
import test from 'node:test'
import { counting, Story } from '../../../test/support/kafka/stream-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import {
  commitOffsets,
  committedOffsets,
  configureTopic,
  createTopic,
  deleteGroup,
  deleteRecords,
  deleteTopic,
  describeGroup,
  TransactionalProducer,
} from '../../kafka/client/index.ts'
import { zeroUuid } from '../../kafka/codec/index.ts'
import { type Program, program } from '../program/index.ts'
import { checkpointKey } from './checkpoint.ts'
import { settingsOf } from './ownership.ts'

const compacted = { 'cleanup.policy': 'compact' } as const

async function createWithRecord(s: Story, name: string, settings = {}): Promise<void> {
  const topic = s.user.topic<string>(name)
  await s.do(topic.create({ partitions: 1, settings }))
  await s.do(topic.publish('Oslo', { key: 'sam' }))
}

function copying(name: string, source: string, output: string): Program {
  const copy = program(name)
  copy.stream(source).groupBy().latest({ name: 'rows' }).to(output)
  return copy
}

test('a reset leaves the topics of the user, whatever their names are', async () => {
  const s = await Story.begin(1)
  const mine = ['count.answers', 'count.counts.changelog', 'count.from-old.changelog', 'count.old.shuffle']
  for (const name of mine) await createWithRecord(s, name, compacted)
  const empty = ['count.counts.shuffle', 'count.empty.changelog', 'count.questions']
  for (const name of empty) await s.do(s.user.topic(name).create({ partitions: 1 }))
  // As if its settings had been copied from a real changelog.
  await createWithRecord(s, 'count.copy.changelog', Object.fromEntries(settingsOf('changelog')))
  const before = await s.topicNames()
  await s.reset()
  assert.deepEqual(await s.topicNames(), before)
})

test('a reset leaves sources and outputs, even empty ones with the settings of workers', async () => {
  const s = await Story.begin(1)
  const configuration = settingsOf('changelog')
  for (const name of ['count.in.changelog', 'count.out.changelog'])
    await s.admin((client) => createTopic(client, { name, partitions: 1, replicas: 1, configuration }))
  await s.reset(copying('count', 'count.in.changelog', 'count.out.changelog'))
  assert.deepEqual(await s.topicNames(), ['count.in.changelog', 'count.out.changelog', 'words'])
})

test('a reset deletes the topics of earlier versions without their group, and none of other programs or of jobs', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await createWithRecord(s, 'eu.cities')
  await s.runOnce(copying('count-eu', 'eu.cities', 'rows'))
  const job = { name: 'count.batch-0123abcd.rows.changelog', partitions: 1, replicas: 1 }
  await s.admin((client) => createTopic(client, { ...job, configuration: settingsOf('changelog') }))
  const before = await s.topicNames()
  const earlier = program('count')
  earlier.table('eu.cities').to('rows')
  await s.runOnce(earlier)
  await s.admin((client) => deleteGroup(client, 'count'))
  await s.reset()
  assert.deepEqual(await s.topicNames(), before)
})

test('a reset deletes the topics that workers have used, although an operator has created or changed them', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.do(s.user.topic('count.counts.changelog').create({ partitions: 1, settings: compacted }))
  await s.do(s.user.topic('count.counts.shuffle').create({ partitions: 1 }))
  await s.publish('a b')
  await s.runOnce()
  await s.admin(async (client) => {
    await configureTopic(client, 'count.from-words.changelog', new Map([['segment.bytes', '100000000']]))
    const offsets = await committedOffsets(client, 'count')
    await deleteRecords(
      client,
      offsets
        .filter(({ topic }) => topic === 'count.counts.shuffle')
        .map((each) => ({ ...each, topicId: zeroUuid })),
    )
  })
  await s.reset()
  assert.deepEqual(await s.topicNames(), ['counts', 'words'])
  await s.runOnce()
  assert.deepEqual(await s.counts(), { a: 1, b: 1 })
})

test('a reset leaves a topic with records of the user that a worker has written to as well', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.runOnce()
  await s.admin((client) => deleteTopic(client, 'count.counts.changelog'))
  await createWithRecord(s, 'count.counts.changelog', compacted)
  // Workers of earlier releases did not look before they wrote.
  const record = { partition: 0, key: checkpointKey, value: '{"quorateStreams":1}' }
  const delivery = { topic: 'count.counts.changelog', codec: 0, timeoutMs: 1_000 }
  await s.admin((client) =>
    new TransactionalProducer({ client, id: 'old', isShared: false }).commit({
      records: [{ delivery, record }],
    }),
  )
  await s.reset()
  assert.deepEqual(await s.topicNames(), ['count.counts.changelog', 'counts', 'words'])
})

test('a reset leaves the offsets that other consumers have in a group with the name of the program', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await createWithRecord(s, 'cities')
  const theirs = { topic: 'cities', partition: 0, offset: 1, metadata: '' }
  await s.admin((client) => commitOffsets(client, 'count', [theirs]))
  await s.publish('a')
  await s.runOnce()
  await s.admin((client) => commitOffsets(client, 'count', [{ topic: 'words', partition: 0, offset: 1 }]))
  await s.reset()
  assert.deepEqual(await s.admin((client) => committedOffsets(client, 'count')), [theirs])
})

test('a worker does not take a topic of the user for its state or its shuffle', async () => {
  const s = await Story.begin(1)
  await createWithRecord(s, 'a.rows.changelog', compacted)
  await createWithRecord(s, 'b.rows.shuffle')
  const refusals = [
    [copying('a', 'words', 'out'), /needs the topic a.rows.changelog for itself, but that has records/],
    [copying('b', 'words', 'out'), /needs the topic b.rows.shuffle for itself, but that has records/],
    [
      copying('c', 'words', 'c.rows.shuffle'),
      /c.rows.shuffle for itself, but that is also one of its sources or outputs/,
    ],
  ] as const
  for (const [given, message] of refusals) await s.fails(s.start(given), 'invalid-argument', message)
})

test('queries write nothing into a topic of the user that has the name of theirs', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await createWithRecord(s, 'count.questions')
  await s.publish('a')
  const hosts = [s.start(counting()), s.start(counting())]
  await s.cluster.pass(5_000)
  const asked = hosts.map(({ worker }) => worker?.get('counts', 'a', 1_000).catch(String))
  const [answer, refusal = ''] = (await s.do(Promise.all(asked))).sort()
  assert.equal(answer, '1')
  assert.match(refusal, /cannot ask others while count.questions or count.answers is a topic of yours/)
  assert.equal((await s.user.read('count.questions')).length, 1)
})

test('a program can be reset as soon as its worker has stopped, even one that was still joining', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.publish('a')
  await s.runOnce()
  const host = s.start()
  await s.admin(async (client) => {
    while ((await describeGroup(client, 'count'))?.members.length !== 1);
  })
  await s.do(host.worker?.stop() ?? assert.fail())
  await s.reset()
  assert.deepEqual(await s.topicNames(), ['counts', 'words'])
})
