// No message is missed at the beginning or the end of a subscription, on whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { Story } from '../../../test/support/consistent-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import type { StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { WiredHosts } from '../../../test/support/wired-hosts.ts'
import { present } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { RedisConnection } from '../../testing/simulator/index.ts'

/** `#` stands for the name of a channel or key. */
const beginnings = [
  ['SUBSCRIBE #', 'PUBLISH # x'],
  ['PSUBSCRIBE #*', "EVAL redis.call('publish',ARGV[1],'x') 0 #"],
  ['SSUBSCRIBE #', 'SPUBLISH # x'],
] as const
const endings = [
  ['SUBSCRIBE #', 'PUBLISH # x', 'UNSUBSCRIBE #'],
  ['PSUBSCRIBE #*', 'PUBLISH # x', 'PUNSUBSCRIBE'],
  ['SSUBSCRIBE #', 'SPUBLISH # x', 'SUNSUBSCRIBE'],
  ['SUBSCRIBE #', 'PUBLISH # x', 'RESET'],
  ['SUBSCRIBE #', 'PUBLISH # x', 'QUIT'],
] as const
/** Messages between nodes take so long, and those of clients almost no time. */
const linkMs = 10

class Clients {
  readonly #cluster: WiredCluster
  #name = 0

  constructor(cluster: WiredCluster, nodes: readonly StoryNode[] = cluster.nodes) {
    this.#cluster = cluster
    for (const from of nodes)
      for (const to of nodes) if (from !== to) cluster.network.clog(from.name, to.name, linkMs)
  }

  /** A message that the node reads right after the subscription, from another connection, arrives. */
  async checkBeginning(node: StoryNode, subscribe: string, publish: string): Promise<void> {
    this.#name++
    const [subscriber, publisher] = [await this.#cluster.connect(node), await this.#cluster.connect(node)]
    const subscribed = this.call(subscriber, subscribe)
    await this.#cluster.scheduler.wait(linkMs / 2)
    await Promise.all([subscribed, this.call(publisher, publish)])
    await this.#cluster.scheduler.wait(10 * linkMs)
    assert.equal(subscriber.messages.length, 1, `${subscribe} at ${node.name}`)
    subscriber.close('the client ends')
  }

  /** The subscription ends `afterMs` after the publisher has sent its message. Returns whether that has counted it. */
  async checkEnding(
    node: StoryNode,
    other: StoryNode,
    commands: readonly string[],
    afterMs: number,
  ): Promise<boolean> {
    const [subscribe = '', publish = '', unsubscribe = ''] = commands
    this.#name++
    const [subscriber, publisher] = [await this.#cluster.connect(node), await this.#cluster.connect(other)]
    await this.call(subscriber, subscribe)
    const after = (ms: number): Promise<void> => this.#cluster.scheduler.wait(Math.max(0, ms))
    let wasHeard = false
    const [count, first] = await Promise.all([
      after(-afterMs).then(() => this.call(publisher, publish)),
      after(afterMs).then(() => {
        wasHeard = subscriber.messages.length > 0
        return this.call(subscriber, unsubscribe)
      }),
    ])
    // The connection takes whatever comes first for the reply.
    const isDelivered = (Array.isArray(first) && first.at(-1) === 'x') || wasHeard
    assert.ok(
      count === 0 || isDelivered,
      `${unsubscribe} at ${node.name}, ${afterMs} ms after ${other.name} has sent`,
    )
    return count === 1
  }

  async checkAll(nodes: readonly StoryNode[], publishing: StoryNode): Promise<void> {
    for (const node of nodes) {
      for (const [subscribe, publish] of beginnings) await this.checkBeginning(node, subscribe, publish)
      for (const commands of endings) {
        const isCounted = () => this.checkEnding(node, publishing, commands, 1.5 * linkMs)
        // A message that is delayed on its way arrives after the subscription has ended, and is rightly not counted.
        assert.ok((await isCounted()) || (await isCounted()), `${commands} at ${node.name}`)
      }
      for (const afterMs of [-25, -5, 5, 25, 35])
        await this.checkEnding(node, publishing, endings[0], afterMs)
    }
  }

  call(connection: RedisConnection, command: string): Promise<Reply> {
    return connection.call(command.replaceAll('#', `${this.#name}.`).split(' '), 30_000)
  }
}

test('a subscriber gets a message that follows its SUBSCRIBE, and each one that has counted it', async () => {
  const story = await Story.begin()
  const [leader, one, other] = story.roles
  const clients = new Clients(story.cluster)
  await story.end(clients.checkAll([leader, one], other))
  await story.run(one, 'CONFIG SET notify-keyspace-events KA')
  await story.end(clients.checkBeginning(one, 'SUBSCRIBE __keyspace@0__:#', 'SET # 1'))
})

test('a subscription ends after a message that is counted and not yet committed', async () => {
  const story = await Story.begin()
  const [leader, one] = story.roles
  const [subscriber, publisher] = [await story.clientAt(one), await story.clientAt(leader)]
  await story.end(subscriber('SUBSCRIBE news'))
  const disks = story.roles.map(({ machine }) => machine.disk)
  for (const disk of disks) disk.hang()
  const counted = publisher('PUBLISH news last')
  await story.pass(10)
  const first = subscriber('UNSUBSCRIBE')
  await story.pass(200)
  for (const disk of disks) disk.resume()
  assert.deepEqual(await story.end(Promise.all([counted, first])), [':1', '*3 message news last'])
})

test('a subscriber whose node is cut off gets a message that follows its SUBSCRIBE, or is disconnected', async () => {
  const story = await Story.begin()
  const { cluster } = story
  const [, one] = story.roles
  const clients = new Clients(cluster, [])
  /** Resolves with the number of messages, and with whether the connection is closed. */
  const subscribeDuring = async (cutMs: number, request: string): Promise<[number, boolean]> => {
    story.isolate(one)
    await story.pass(2_000)
    const [subscriber, other] = await story.end(Promise.all([cluster.connect(one), cluster.connect(one)]))
    const subscribed = clients.call(subscriber, `SUBSCRIBE ${cutMs}`)
    await story.pass(10)
    let isWaiting = true
    const sent = clients
      .call(other, request)
      .catch(() => undefined)
      .finally(() => {
        isWaiting = false
      })
    // A node drops a write whose client is silent during a partition, so this client shows that it still waits.
    for (let passedMs = 0; passedMs <= cutMs || isWaiting; passedMs += 100) {
      if (passedMs === cutMs) cluster.network.heal()
      if (isWaiting) clients.call(other, 'PING').catch(() => undefined)
      await story.pass(100)
    }
    await story.end(Promise.all([subscribed, sent]))
    await story.pass(1_000)
    return [subscriber.messages.length, subscriber.isClosed]
  }
  assert.deepEqual(await subscribeDuring(1_000, 'PUBLISH 1000 x'), [1, false])
  assert.equal((await subscribeDuring(5_500, 'PUBLISH 5500 x'))[1], true)
  assert.deepEqual(await subscribeDuring(5_600, 'GET a'), [0, false], 'nothing was published meanwhile')
})

test('the subscriptions of a transaction begin and end in their order', async () => {
  const story = await Story.begin()
  const [, one] = story.roles
  const send = await story.clientAt(one)
  await story.end(
    send('MULTI', 'SUBSCRIBE a', 'UNSUBSCRIBE a', 'SUBSCRIBE b', 'UNSUBSCRIBE b', 'SUBSCRIBE b', 'EXEC'),
  )
  assert.equal(await story.run(one, 'PUBSUB NUMSUB a b'), '*4 a :0 b :1')
})

test('without a majority, a subscription still ends, and one that cannot begin holds up no script', async () => {
  const story = await Story.begin()
  const [, one] = story.roles
  const [subscriber, late, script] = [
    await story.clientAt(one),
    await story.clientAt(one),
    await story.clientAt(one),
  ]
  await story.end(subscriber('SUBSCRIBE news'))
  story.isolate(one)
  const { scheduler } = story.cluster
  const beganMs = scheduler.now
  const refused = late('SUBSCRIBE news')
  await story.pass(10)
  const tried = script('EVAL return(1) 0')
  assert.equal(await story.end(subscriber('UNSUBSCRIBE')), '*3 unsubscribe news :0')
  assert.ok(scheduler.now - beganMs < 3_100)
  await assert.rejects(
    story.end(subscriber('PING')),
    { code: 'connection-lost' },
    'it may have missed a message',
  )
  for (const reply of [refused, tried]) assert.match(await story.end(reply), /^-(CLUSTERDOWN|OUTCOMEUNKNOWN)/)
  assert.ok(scheduler.now - beganMs < 20_000, 'the two waits of ten seconds overlap')
})

test('the edges of a subscription are the same at a data node', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin()
  const nodes = await story.cluster.addDataNodes(['d1'])
  await story.end(new Clients(story.cluster).checkAll(nodes, story.roles[1]))
})

test('the edges of a subscription are the same with role processes', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredHosts(3)
  await cluster.switchAll('auto')
  const nodes = cluster.hosts.map(({ processes }) => present(processes.get('main'), 'it has started'))
  await cluster.run(nodes[0] as StoryNode, 'SET a 1')
  await cluster.settled()
  await cluster.scheduler.complete(new Clients(cluster, nodes).checkAll(nodes, nodes[0] as StoryNode))
})
