// Messages, notifications and invalidations of the consistent databases, on whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { peerUrlOf, type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { RedisConnection } from '../../testing/simulator/index.ts'

/** Three nodes whose consistent databases are in use. */
class Story extends WiredCluster {
  static async begin(...flags: readonly string[]): Promise<Story> {
    const story = new Story(3, ['--redis-mode=always-writable', ...flags])
    await story.startAll()
    for (const node of story.nodes) await story.in1(node, 'DBSIZE')
    return story
  }

  groupOf({ wired }: StoryNode) {
    return wired?.redis?.status().group
  }

  /** The leader first. */
  roles(): readonly [StoryNode, StoryNode, StoryNode] {
    const termLed = (node: StoryNode): number =>
      this.groupOf(node)?.role === 'leader' ? (this.groupOf(node)?.term ?? 0) : 0
    return this.nodes.toSorted((one, other) => termLed(other) - termLed(one)) as [
      StoryNode,
      StoryNode,
      StoryNode,
    ]
  }

  /** The replies to commands in database 1. */
  async in1(node: StoryNode, ...commands: readonly string[]): Promise<Reply[]> {
    return (await this.run(node, 'SELECT 1', ...commands)).slice(1)
  }

  /** A connection that has run these commands. */
  async client(node: StoryNode, ...commands: readonly string[]): Promise<RedisConnection> {
    const connection = await this.scheduler.complete(this.connect(node))
    for (const command of commands) await this.call(connection, command)
    return connection
  }

  call(connection: RedisConnection, command: string): Promise<Reply> {
    return this.scheduler.complete(connection.call(command.split(' '), 30_000))
  }

  /** Takes the messages of a connection, when no more are on their way. */
  async heard({ messages }: RedisConnection): Promise<readonly string[]> {
    await this.scheduler.run(300)
    return messages.splice(0)
  }

  isolate({ name }: StoryNode): void {
    this.network.partition(
      [name],
      this.nodes.map((node) => node.name).filter((one) => one !== name),
      'both',
    )
  }
}

test('channels are those of one Redis, whichever node and database a client uses', async () => {
  const story = await Story.begin()
  const [leader, one, other] = story.roles()
  const subscribers = [
    await story.client(leader, 'SELECT 2', 'SUBSCRIBE news'),
    await story.client(one, 'SELECT 1', 'PSUBSCRIBE n*'),
    await story.client(other, 'SUBSCRIBE news'),
  ]
  const sharded = await story.client(one, 'SELECT 1', 'SSUBSCRIBE news')
  const script = "EVAL return(redis.call('publish','news','b')) 0"
  assert.deepEqual(await story.in1(other, 'PUBLISH news a', script, 'SPUBLISH news s'), [3, 3, 1])
  assert.deepEqual(
    await story.in1(one, 'PUBSUB NUMSUB news', 'PUBSUB CHANNELS', 'PUBSUB NUMPAT', 'PUBSUB SHARDNUMSUB news'),
    [['news', 2], ['news'], 1, ['news', 1]],
  )
  await story.scheduler.run(300)
  assert.deepEqual(await story.run(leader, 'PUBLISH news c', 'SPUBLISH news t', 'PUBSUB SHARDCHANNELS'), [
    1,
    0,
    ['news'],
  ])
  for (const subscriber of subscribers) assert.deepEqual(await story.heard(subscriber), ['a', 'b', 'c'])
  assert.deepEqual(await story.heard(sharded), ['s', 't'])

  await story.call(sharded, 'SUNSUBSCRIBE')
  const before = story.groupOf(leader)?.lastIndex
  assert.deepEqual(await story.in1(other, 'SPUBLISH news unheard'), [0])
  assert.equal(story.groupOf(leader)?.lastIndex, before, 'a message that nobody hears needs no log entry')
})

test('a subscriber hears each committed message once across a failover, and none that was lost', async () => {
  const story = await Story.begin()
  const [leader, one, other] = story.roles()
  const subscribers = [
    await story.client(leader, 'SELECT 1', 'SUBSCRIBE news'),
    await story.client(one, 'SELECT 1', 'SUBSCRIBE news'),
  ]
  const publisher = await story.client(leader, 'SELECT 1', 'PUBLISH news a')
  story.isolate(leader)
  const refused = publisher.call(['PUBLISH', 'news', 'lost'], 30_000)
  await story.in1(other, 'PUBLISH news b')
  await story.scheduler.run(3_000)
  assert.deepEqual(
    await story.in1(other, 'PUBLISH news c'),
    [1],
    'the new leader counts the nodes that it reaches',
  )
  await story.scheduler.run(300)
  await story.call(present(subscribers[1], 'it has subscribed'), 'UNSUBSCRIBE')
  assert.deepEqual(await story.in1(other, 'PUBLISH news d'), [0])
  const alwaysWritable = await story.client(leader, 'SUBSCRIBE local')
  assert.deepEqual(await story.run(leader, 'PUBLISH local works'), [1])
  assert.deepEqual(await story.heard(alwaysWritable), ['works'])
  assert.match(JSON.stringify(await story.scheduler.complete(refused)), /OUTCOMEUNKNOWN/)
  story.network.heal()
  await story.in1(leader, 'DBSIZE')
  await story.scheduler.run(1_000)
  assert.deepEqual(
    subscribers.map(({ messages }) => messages),
    [
      ['a', 'b', 'c', 'd'],
      ['a', 'b', 'c'],
    ],
  )
})

test('a node that is behind, or starts again, delivers no message from before a subscription', async () => {
  const story = await Story.begin()
  const [leader, one] = story.roles()
  await story.client(leader, 'SELECT 1', 'SUBSCRIBE news')
  story.network.clog(leader.name, one.name, 300)
  await story.in1(leader, 'PUBLISH news old')
  const late = await story.client(one, 'SELECT 1', 'SUBSCRIBE news')
  assert.deepEqual(await story.in1(leader, 'PUBLISH news new'), [2])
  story.network.heal()
  await story.scheduler.run(1_000)
  assert.deepEqual(await story.heard(late), ['new'])

  story.crash(one)
  await story.in1(leader, 'PUBLISH news missed')
  story.network.clog(leader.name, one.name, 300)
  await story.startAll()
  const alwaysWritable = await story.client(one, 'SUBSCRIBE news')
  story.network.heal()
  await story.scheduler.run(2_000)
  assert.deepEqual(await story.in1(leader, 'PUBLISH news next'), [2])
  assert.deepEqual(await story.heard(alwaysWritable), ['next'])
})

test('notifications name expired fields, and see the target of a COPY in another database', async () => {
  const story = await Story.begin()
  const [, one, other] = story.roles()
  await story.in1(
    one,
    'HSET h a 1 b 2',
    'SET k 1',
    'COPY k k DB 2',
    'HPEXPIRE h 1000 FIELDS 1 a',
    'HPEXPIRE h 1500 FIELDS 1 b',
  )
  await story.run(one, 'CONFIG SET notify-keyspace-events KhSoc')
  const subscriber = await story.client(other, 'SELECT 1', 'PSUBSCRIBE __*keyspace@[12]__:*')
  await story.scheduler.run(2_000)
  await story.in1(one, 'RPUSH l x', 'COPY l k DB 2 REPLACE')
  assert.deepEqual(await story.heard(subscriber), [
    'hexpired',
    'hexpired|1:a',
    'hexpired',
    'hexpired|1:b',
    'overwritten',
    'type_changed',
  ])
})

test('keyspace notifications reach other nodes, also for expiry and eviction', async () => {
  const story = await Story.begin()
  const [leader, one, other] = story.roles()
  await story.run(one, 'CONFIG SET notify-keyspace-events KA')
  const subscriber = await story.client(other, 'SELECT 1', 'PSUBSCRIBE __keyspace@[12]__:*')
  await story.in1(one, 'SET a 1 PX 50', 'HSET h f 1', 'HPEXPIRE h 300 FIELDS 1 f')
  await story.scheduler.run(500)
  assert.deepEqual(await story.heard(subscriber), [
    'set',
    'expire',
    'hset',
    'hexpire',
    'expired',
    'hexpired',
    'del',
  ])
  await story.in1(one, 'RPUSH l x', 'BLPOP l 0', 'SET b 1', 'MOVE b 2')
  assert.deepEqual(await story.heard(subscriber), ['rpush', 'lpop', 'del', 'set', 'move_from', 'move_to'])
  await story.run(leader, 'CONFIG SET maxmemory-policy allkeys-lru maxmemory 1')
  assert.deepEqual(await story.heard(subscriber), ['evicted'])
})

test('a client of a follower is told of changes across a failover, and when its node is cut off', async () => {
  const story = await Story.begin()
  const [leader, one, other] = story.roles()
  const inbox = await story.client(one, 'SELECT 1')
  const id = await story.call(inbox, 'CLIENT ID')
  await story.call(inbox, 'SUBSCRIBE __redis__:invalidate')
  const script = "EVAL_RO return(redis.call('get','c')) 0"
  const reader = await story.client(
    one,
    'SELECT 1',
    `CLIENT TRACKING ON REDIRECT ${id} NOLOOP`,
    'MGET a b',
    script,
  )
  await story.call(reader, 'SET a own')
  assert.deepEqual(await story.heard(inbox), [])
  await story.in1(other, 'SET a 1', 'SET a 2', 'SET c 1')
  assert.deepEqual(await story.heard(inbox), ['a', 'c'])
  const writer = await story.client(one, 'SELECT 1')
  for (let i = 0; i < 5; i++) {
    await story.call(reader, 'GET d')
    // The other two nodes commit, and this one is late.
    one.machine.disk.hang()
    const healed = story.scheduler.wait(200).then(() => one.machine.disk.resume())
    await story.call(writer, `SET d ${i}`)
    assert.equal(
      one.wired?.redis?.consistent.routes.dataset?.keyspace(1).string('d'),
      `${i}`,
      'the node has invalidated it',
    )
    await story.scheduler.complete(healed)
  }
  assert.equal((await story.heard(inbox)).length, 5)

  story.crash(leader)
  await story.in1(other, 'SET b 1')
  assert.deepEqual(
    (await story.heard(inbox)).filter((keys) => keys !== 'null'),
    ['b'],
  )
  await story.startAll()
  await story.heard(inbox)
  story.isolate(one)
  await story.until(() => inbox.messages.includes('null'), 'the client must drop its cache', 4_000)
})

test('a subscriber whose node skips entries by a snapshot loses its connection', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin('--snapshot-log-bytes=0')
  const [leader, one, other] = story.roles()
  const subscriber = await story.client(one, 'SELECT 1', 'SUBSCRIBE news')
  story.isolate(one)
  for (let i = 0; i < 100; i++) await story.in1(leader, `PUBLISH news ${'x'.repeat(4_000)}`)
  await story.scheduler.run(5_000)
  // A leader also has entries in memory.
  for (const node of [leader, other]) story.crash(node)
  await story.startAll()
  story.network.heal()
  await story.until(() => subscriber.isClosed, 'the connection closes', 20_000)
  assert.ok(subscriber.messages.length < 100)
})

test('a subscriber on a data member is counted, and gets messages', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin('--redis-mode=consistent')
  const [leader] = story.roles()
  const member = story.plan('n4', [`--join=${peerUrlOf(leader.name)}`])
  await story.startAll()
  const subscriber = await story.client(member, 'SELECT 1', 'SUBSCRIBE news')
  assert.deepEqual(await story.in1(member, 'PUBLISH news a', 'PUBLISH news b'), [1, 1])
  assert.deepEqual(await story.heard(subscriber), ['a', 'b'])
})

test('the first count of a new leader has the subscribers of the other nodes', async () => {
  const story = await Story.begin()
  const [leader, ...others] = story.roles()
  const publishers = []
  for (const node of others) {
    await story.client(node, 'SELECT 1', 'SUBSCRIBE news')
    publishers.push(await story.client(node, 'SELECT 1'))
  }
  story.crash(leader)
  const counts = publishers.map((publisher) => publisher.call(['PUBLISH', 'news', 'a'], 30_000))
  assert.deepEqual(await story.scheduler.complete(Promise.all(counts)), [2, 2])
})

test('an always-writable cluster notifies once of a write, also of one that a majority decides', async () => {
  const story = new Story(3, ['--redis-mode=always-writable'])
  await story.startAll()
  const [one, other] = story.roles()
  await story.run(one, 'CONFIG SET notify-keyspace-events KA', 'SET b 1', 'WAIT 2 0')
  const subscriber = await story.client(other, 'SUBSCRIBE __keyspace@0__:a')
  await story.run(one, 'SET a 1 NX', 'SET a 2 NX', 'APPEND a 3', 'DEL a')
  assert.deepEqual(await story.heard(subscriber), ['set', 'append', 'del'])
})

test('a data member subscribes through a restarted leader that has no address for clients', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(1, ['--redis-mode=consistent', '--listen-redis-urls='])
  await cluster.startAll()
  const member = cluster.plan('d1', [`--join=${peerUrlOf('n1')}`])
  await cluster.startAll()
  await cluster.run(member, 'set a 1')
  cluster.crash(cluster.node(0))
  await cluster.startAll()
  const subscriber = await cluster.scheduler.complete(cluster.connect(member))
  await cluster.scheduler.complete(subscriber.call(['SUBSCRIBE', 'news'], 30_000))
  assert.deepEqual(await cluster.run(member, 'publish news a'), [1])
  await cluster.until(() => subscriber.messages.includes('a'), 'the message arrives')
})

test('GETEX with a time in the past deletes its key, which does not count as an expiry', async () => {
  const story = await Story.begin()
  const [, one, other] = story.roles()
  await story.run(one, 'CONFIG SET notify-keyspace-events KA')
  const subscriber = await story.client(other, 'SELECT 1', 'PSUBSCRIBE __keyspace@1__:*')
  await story.in1(one, 'SET a 1', 'GETEX a PXAT 1')
  await story.scheduler.run(500)
  assert.deepEqual(await story.heard(subscriber), ['set', 'del'])
})
