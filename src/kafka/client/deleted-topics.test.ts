// An operator deletes a topic or a share group, and clients go on using its name. On a whole node in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { BridgedCluster, recordOf } from '../../../test/support/kafka/bridged-cluster.ts'
import { TopicProgram } from '../../../test/support/kafka/topic-programs.ts'
import { emptyBytes, isQuorateError, latin1FromBytes } from '../../base/util/index.ts'
import { configureGroup, deleteGroup, deleteRecords, deleteTopic, ShareConsumer } from './index.ts'

const [topic, group] = ['orders', 'work']
const fromTheStart = new Map([['share.auto.offset.reset', 'earliest']])
/** Ticks would take most of the time. */
const slowTicks = (): string[] => ['--heartbeat-interval=500', '--election-timeout=2500']

/** Resolves with a node whose topic has the record `old`, and with the operator's client. */
async function start() {
  const story = await BridgedCluster.start(1, 0, slowTicks)
  const admin = await story.run(new TopicProgram(story.cluster).link.client())
  const create = async (value: string): Promise<void> => {
    await story.run(configureGroup(admin, group, fromTheStart))
    await story.createTopic(topic)
    await story.append(topic, [recordOf(value)])
  }
  await create('old')
  const replaceTopic = async (): Promise<void> => {
    await story.run(deleteTopic(admin, topic))
    await create('new')
  }
  return { story, admin, replaceTopic }
}

/** Resolves with a member of the share group that has accepted the first record. */
async function join(story: BridgedCluster) {
  const { link, machine } = new TopicProgram(story.cluster)
  const options = { group, topic, memberId: 'ada', decompress: () => emptyBytes }
  const consumer = new ShareConsumer(await story.run(link.client()), options)
  const take = async (): Promise<string | undefined> => {
    for (let left = 200; left > 0; left--) {
      const [record] = await story.run(consumer.poll(1)).catch((error: unknown) => {
        assert.ok(isQuorateError(error), String(error))
        return []
      })
      if (record === undefined) continue
      assert.ok(await story.run(record.acknowledge('accept')))
      return latin1FromBytes(record.value ?? emptyBytes)
    }
    return undefined
  }
  await story.run(consumer.join())
  assert.equal(await take(), 'old')
  return { machine, take }
}

test('a late deletion of records leaves those of a new topic with the same name', async () => {
  const { story, admin, replaceTopic } = await start()
  const deletion = { topic, topicId: story.topic(topic).id, partition: 0, offset: 1 }
  await replaceTopic()
  await assert.rejects(story.run(deleteRecords(admin, [deletion])), /orders was deleted and created again/)
  assert.equal(await story.storedCount(topic), 1)
})

test('a member that hangs while its group is deleted joins a new one', async () => {
  const { story, admin, replaceTopic } = await start()
  const { machine, take } = await join(story)
  machine.pause()
  await story.cluster.pass(60_000)
  await story.run(deleteGroup(admin, group))
  await replaceTopic()
  machine.resume()
  assert.equal(await take(), 'new')
})

test('a member that asks for no records while its topic is replaced takes the new ones', async () => {
  const { story, replaceTopic } = await start()
  const { take } = await join(story)
  await replaceTopic()
  await story.cluster.pass(10_000)
  assert.equal(await take(), 'new')
})
