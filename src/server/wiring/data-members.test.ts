// What a data node does differently if it has no roles. Whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { DataMemberStory } from '../../../test/support/data-member-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { peerUrlOf } from '../../../test/support/wired-cluster.ts'
import { utf8Encode } from '../../base/util/index.ts'

const ok = { status: 'OK' }
const forced = ['--redis-mode=always-writable', '--force-new-cluster']

test('a data member knows the topics and holds no group, and alone it is healthy and takes writes', async () => {
  const story = await DataMemberStory.begin()
  const { member } = story
  const topic = { name: 'orders', partitions: 3, configuration: {} }
  await story.scheduler.complete(story.wired(story.node(0)).broker.createTopic(topic, 30_000))
  assert.deepEqual(await story.run(member, 'SELECT 1', 'SET a 1'), [ok, ok])
  // This setting is also logged in the groups.
  assert.deepEqual(await story.run(member, 'CONFIG SET maxmemory-policy allkeys-lru'), [ok])
  await story.scheduler.run(10_000)
  story.crash(story.node(0))
  await story.restart(member)
  await story.scheduler.run(10_000)
  const { broker, cluster, health } = story.wired(member)
  assert.deepEqual([broker.topic('orders')?.name, [...cluster.replicas.all]], ['orders', []])
  assert.deepEqual([health.condition().hasLeader, health.dataNode], [true, undefined])
  assert.equal(await story.scheduler.complete(health.checkLinearizableRead()), undefined)
  assert.deepEqual(await story.run(member, 'SET b 2'), [ok])
})

test('a forced survivor neither waits for a data member nor takes its catalog, and one that it never saw stops', async (t) => {
  if (isLeftOut(t)) return
  const story = await DataMemberStory.begin(3)
  const { member } = story
  const [survivor, second, third] = [story.node(0), story.node(1), story.node(2)]
  const failures: string[] = []
  story.failed = ({ name }, error) => void failures.push(`${name} ${error}`)
  await story.scheduler.run(1_000)
  story.crash(survivor)
  await story.scheduler.run(4_000)
  await story.restart(story.plan('m2', [`--join=${peerUrlOf('n2')}`]))
  const missed = { name: 'topic-like', value: utf8Encode('{}'), expected: 0 }
  await story.scheduler.complete(story.wired(member).catalog.commit([missed], { timeoutMs: 5_000 }))
  for (const node of [second, third, member]) story.crash(node)

  await story.restart(survivor, ...forced)
  await story.restart(member)
  await story.addUser('ann')
  await story.until(() => failures.length > 0, 'the forgotten member stops')
  assert.match(failures.join('\n'), /^m2 .*does not know this member any more.*$/)
  for (const node of [survivor, member]) {
    const { catalog, access } = story.wired(node)
    assert.deepEqual([catalog.get(missed.name), access.control.userNames()], [undefined, ['ann']], node.name)
  }
})

test('a data member that could not get roles still starts alone, and one that has got them keeps them', async (t) => {
  if (isLeftOut(t)) return
  const story = await DataMemberStory.begin()
  const { member } = story
  await story.run(member, 'SET kept yes')
  story.crash(story.node(0))
  await assert.rejects(story.restart(member, '--roles=redis'), { code: 'no-leader' })
  await story.restart(member)
  assert.deepEqual(await story.run(member, 'GET kept'), ['yes'])

  await story.startAll()
  await story.restart(member, '--roles=redis')
  await assert.rejects(story.restart(member), { message: /start it with --roles/ })
  await story.restart(member, '--roles=redis')
  assert.deepEqual(await story.run(member, 'GET kept'), ['yes'])
  assert.equal(member.machine.disk.cachedBytes('/data/member-catalog-copy'), undefined)
})
