import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { type Send, Story } from '../../../test/support/consistent-story.ts'
import { peerUrlOf, type StoryNode } from '../../../test/support/wired-cluster.ts'
import { present, QuorateError } from '../../base/util/index.ts'
import type { ServerState } from '../../redis/server/index.ts'
import { commandTable } from '../../redis/server/requests/command-table.ts'
import type { ReceivedMessage } from './messages.ts'
import type { RedisGroup } from './redis-group.ts'

const data = [
  'set s 10 ex 9000',
  'hset h f 1',
  'hexpire h 9000 fields 1 f',
  'sadd t m',
  'geoadd z 13 38 m',
  'rpush l 1',
  'xadd x 1-1 f v',
  'xgroup create x g 0',
  'xreadgroup group g c streams x >',
  'pfadd p a',
  'json.set j $ {"s":"x","l":[1]}',
]
const followerReads = `
  get s; mget s h none; strlen s; getrange s 0 0; substr s 0 0; digest s; lcs s s; vget s; exists s none; touch s; type h;
  expiretime s; pexpiretime s; dump h; getbit s 2; bitcount s; bitpos s 1; bitfield_ro s get u4 0; get h;
  hget h f; hmget h f g; hgetall h; hkeys h; hvals h; hlen h; hexists h f; hstrlen h f; hrandfield h; hscan h 0;
  hexpiretime h fields 1 f; hpexpiretime h fields 1 f;
  smembers t; scard t; sismember t m; smismember t m; srandmember t; sunion t t; sinter t t; sdiff t none; sintercard 1 t;
  sscan t 0; zcard z; zscore z m; zmscore z m; zrank z m; zrevrank z m; zrandmember z; zrange z 0 -1; zrevrange z 0 -1;
  zrangebyscore z 0 inf; zrevrangebyscore z inf 0; zrangebylex z - +; zrevrangebylex z + -; zcount z 0 inf; zlexcount z - +;
  zunion 1 z; zinter 1 z; zdiff 1 z; zintercard 1 z; zscan z 0; geodist z m m; geohash z m; geopos z m;
  geosearch z frommember m byradius 1 km; georadius_ro z 13 38 1 km; georadiusbymember_ro z m 1 km;
  llen l; lrange l 0 -1; lindex l 0; lpos l 1; sort_ro l; xlen x; xrange x - +; xrevrange x + -;
  json.get j; json.mget j none $.s; json.type j; json.resp j; json.debug memory j; json.strlen j .s; json.objkeys j;
  json.objlen j; json.arrindex j .l 1; json.arrlen j .l`
const leaderReads = `
  ttl s; pttl s; httl h fields 1 f; hpttl h fields 1 f; xpending x g - + 1; xinfo consumers x g; object idletime s; peek s;
  pfcount p; memory usage s; keys *; scan 0; randomkey; dbsize; sort_ro l get s*; xread streams x 0; eval_ro return(1) 0`

/** Returns the state that the clients of a node share, as its next read sees it. */
async function serverOf(t: TestContext, story: Story, node: StoryNode): Promise<ServerState> {
  const { mock } = t.mock.method(present(routesOf(node).linearizableReads(), 'it has a replica'), 'canRun')
  await story.run(node, 'get none')
  return present(mock.calls[0], 'it has asked').arguments[0].client.server
}

function routesOf({ wired }: StoryNode): RedisGroup {
  return present(wired?.redis, 'it serves').consistent.routes
}

/** A client of a follower that knows the time of its leader. */
async function readerAt(story: Story, node: StoryNode): Promise<Send> {
  const send = await story.clientAt(node)
  await story.pass(1_000)
  await story.end(send('exists none'))
  await story.pass(100)
  assert.equal(await outcome(story, node, send('exists none')), 'here: :0')
  return send
}

/** Where the requests have run, and their replies. */
async function outcome(story: Story, node: StoryNode, replies: Promise<string>): Promise<string> {
  const { forwarder } = routesOf(node)
  const before = forwarder.count
  const line = await story.end(replies)
  return `${forwarder.count === before ? 'here' : 'leader'}: ${line}`
}

test('a follower runs each read whose reply follows from its keys, whatever the time, and forwards the others', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const [atLeader, send] = [await story.clientAt(leader), await readerAt(story, follower)]
  assert.doesNotMatch(await story.end(atLeader(...data)), /(^| )-/)
  const [here = [], there = []] = [followerReads, leaderReads].map((text) => text.trim().split(/;\s*/))
  const names = new Set([...here, ...there].map((request) => request.split(' ')[0]))
  // search.test.ts has the queries of indexes.
  const reads = commandTable.filter(
    ({ kind, access, isSearch }) => kind === 'data' && access === 'read' && !isSearch,
  )
  assert.deepEqual(
    reads.map(({ lowerName }) => lowerName).filter((name) => !names.has(name)),
    [],
  )
  const expected = await story.end(atLeader(...here))
  assert.deepEqual(expected.match(/ -\w+/g), [' -WRONGTYPE'])
  await story.pass(2_000)
  assert.equal(await outcome(story, follower, send(...here)), `here: ${expected}`)
  for (const request of there)
    assert.match(await outcome(story, follower, send(request)), /^leader: [^-]/, request)
})

test('reads keep their place among the writes of their connection, in transactions, and under a watch', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const send = await readerAt(story, follower)
  const run = (...commands: readonly string[]): Promise<string> => outcome(story, follower, send(...commands))
  assert.equal(
    await run('get a', 'incr a', 'get a', 'incr a', 'ping', 'get a'),
    'leader: $-1 :1 1 :2 +PONG 2',
  )
  assert.equal(await run('multi', 'get a', 'exists a', 'exec'), 'here: +OK +QUEUED +QUEUED *2 2 :1')
  assert.equal(await run('select 1', 'get a', 'select 0'), 'here: +OK $-1 +OK')
  assert.equal(await run('watch a'), 'leader: +OK')
  assert.equal(await story.run(leader, 'incr a'), ':3')
  assert.equal(await run('multi', 'get a', 'exec'), 'leader: +OK +QUEUED $-1')
  assert.equal(await run('get a'), 'here: 3')
})

test('a read shows a write that its node has not heard of, also while an earlier read waits for the leader', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const [early, late] = [await readerAt(story, follower), await story.clientAt(follower)]
  const writer = await story.clientAt(leader)
  story.cluster.network.clog(leader.name, follower.name, 50)
  // The follower learns that the leader is far away.
  await story.end(early('exists none'))
  await story.pass(2_000)
  await story.end(early('exists none'))
  await story.pass(1_000)
  const first = early('get a')
  await story.pass(10)
  assert.equal(await story.end(writer('set a 1')), '+OK')
  assert.equal(await outcome(story, follower, late('get a')), 'here: 1')
  assert.equal(await story.end(first), '$-1')
})

test('a learner that is cut off with a replaced leader shows no old data', async () => {
  const story = await Story.begin()
  const { cluster } = story
  const [leader, one, other] = story.roles
  const { node } = present(leader.wired, 'it runs')
  await story.end(node.group.addMember([peerUrlOf('n4')], true, { timeoutMs: 10_000 }))
  const members = `--initial-cluster=${['n1', 'n2', 'n3', 'n4'].map((name) => `${name}=${peerUrlOf(name)}`).join()}`
  const learner = cluster.plan('n4', [members, '--initial-cluster-state=existing'], leader.flags)
  await cluster.startAll()
  await cluster.until(() => routesOf(learner).group?.leader === node.group.nodeId, 'it has a replica')
  const [send, writer] = [await readerAt(story, learner), await story.clientAt(one)]
  // The target of a transfer needs no election timeout, so the old leader does not notice that it has lost its majority.
  cluster.network.partition([one.name, other.name], [leader.name, learner.name], 'one-way')
  const target = routesOf(one)
  routesOf(leader)
    .group?.transferLeadership(target.self, { timeoutMs: 1_000 })
    .catch(() => undefined)
  await cluster.until(() => target.leadership() !== undefined, 'another node leads')
  assert.equal(await story.end(writer('set a 1')), '+OK')
  assert.notEqual(routesOf(leader).leadership(), undefined)
  assert.match(await story.end(send('get a')), /^-CLUSTERDOWN/)
})

test("keys and fields expire by the leader's time, whatever the clock of the follower shows", async () => {
  const story = await Story.begin()
  const [leader, behind, ahead] = story.roles
  behind.machine.clock.jumpWall(-3_600_000)
  ahead.machine.clock.jumpWall(3_600_000)
  const writer = await story.clientAt(leader)
  for (const follower of [behind, ahead]) {
    const send = await readerAt(story, follower)
    const read = (command: string): Promise<string> => outcome(story, follower, send(command))
    await story.end(writer('set a 1 px 300', 'hset h f 1 g 2', 'hpexpire h 300 fields 1 f'))
    // The pause keeps the leader from deleting them by itself.
    await story.end(writer('client pause 1000 write'))
    await story.pass(250)
    assert.deepEqual([await read('get a'), await read('hlen h')], ['here: 1', 'here: :2'])
    await story.pass(50)
    assert.deepEqual([await read('get a'), await read('hlen h')], ['leader: $-1', 'leader: :1'])
    assert.equal(await read('get a'), 'here: $-1')
  }
})

test('a follower whose disk hangs leaves its reads to the leader, and delays only the first', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const { scheduler } = story.cluster
  const send = await readerAt(story, follower)
  follower.machine.disk.hang()
  assert.equal(await story.run(leader, 'set a 1'), '+OK')
  for (const msMax of [50, 10, 10]) {
    const startMs = scheduler.now
    assert.equal(await outcome(story, follower, send('get a')), 'leader: 1')
    assert.ok(scheduler.now - startMs < msMax, `${scheduler.now - startMs} ms`)
    await story.pass(200)
  }
  follower.machine.disk.resume()
  await story.pass(500)
  assert.equal(await outcome(story, follower, send('get a')), 'leader: 1')
  await story.pass(2_000)
  assert.equal(await outcome(story, follower, send('get a')), 'here: 1')
})

test('a follower that is cut off shows no old data, and its read outlasts the end of the leader', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const send = await readerAt(story, follower)
  story.isolate(follower)
  assert.equal(await story.run(leader, 'set a 1'), '+OK')
  assert.match(await story.end(send('get a')), /^-CLUSTERDOWN/)
  story.cluster.network.heal()
  await story.pass(5_000)
  const again = await readerAt(story, follower)
  story.cluster.crash(leader)
  assert.equal(await story.end(again('get a')), '1')
})

test('the leader evicts no key that is read only through followers, also after READONLY', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const writer = await story.clientAt(leader)
  const [send, stale] = [await readerAt(story, follower), await readerAt(story, other)]
  await story.end(stale('readonly'))
  const value = 'x'.repeat(2_000)
  for (const policy of ['allkeys-lru', 'allkeys-lfu']) {
    const settings = `config set maxmemory 180000 maxmemory-samples 64 maxmemory-policy ${policy}`
    await story.end(writer('flushall', settings, `set hot ${value}`, `set warm ${value}`))
    // A stale read shows the keys only when they have arrived.
    await story.pass(50)
    for (let round = 0; round < 8; round++) {
      assert.equal(await outcome(story, follower, send('strlen hot', 'strlen hot')), 'here: :2000 :2000')
      assert.equal(await outcome(story, other, stale('strlen warm', 'strlen warm')), 'here: :2000 :2000')
      await story.pass(150)
      await story.end(writer(...[1, 2, 3, 4, 5].map((at) => `set cold${round}.${at} ${value}`)))
    }
    assert.ok(Number((await story.end(writer('dbsize'))).slice(1)) < 30)
  }
})

test('a read does not count as a use of the key that RESTORE puts in its place', async () => {
  const story = await Story.begin()
  const [, follower] = story.roles
  await readerAt(story, follower)
  const connection = await story.end(story.cluster.connect(follower))
  const call = (...args: string[]) => story.end(connection.call(args, 10_000))
  await call('set', 'page', 'text')
  await call('restore', 'page', '0', `${await call('dump', 'page')}`, 'replace', 'idletime', '5000')
  await story.pass(500)
  assert.ok(Number(await call('object', 'idletime', 'page')) >= 5_000)
})

test('OBJECT shows the reads of its connection at once, and a large report loses no use', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const send = await readerAt(story, follower)
  const keys = Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(1_000, '.'))
  await story.end(send('config set maxmemory-policy allkeys-lfu lfu-log-factor 0'))
  await story.end(send(`mset ${keys.map((key) => `${key} 1`).join(' ')}`, 'set a 1'))
  assert.match(await outcome(story, follower, send('get a', 'get a', `mget ${keys.join(' ')}`)), /^here/)
  assert.equal(await story.end(send('object freq a')), ':7')
  const frequencies = await story.run(leader, ...keys.map((key) => `object freq ${key}`))
  assert.deepEqual(new Set(frequencies.split(' ')), new Set([':6']))
})

test('a leader that takes no reports gets all reads', async (t) => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const successor = routesOf(story.roles[2])
  const handle = successor.handle.bind(successor)
  let refusedCount = 0
  t.mock.method(successor, 'handle', (message: ReceivedMessage) => {
    if (message.type !== 'report') return handle(message)
    refusedCount++
    throw new QuorateError('format-unsupported', 'a later build knows this Redis call')
  })
  const send = await readerAt(story, follower)
  await story.end(
    present(routesOf(leader).group, 'it leads').transferLeadership(successor.self, { timeoutMs: 1_000 }),
  )
  await story.pass(200)
  refusedCount = 0
  for (let count = 0; count < 15; count++) {
    assert.equal(await outcome(story, follower, send('get a')), 'leader: $-1')
    await story.pass(100)
  }
  assert.equal(refusedCount, 2)
})

test('the leader gets the reads that may raise keymiss, also from a node that has missed that setting', async (t) => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const [send, late] = [await readerAt(story, follower), await readerAt(story, other)]
  t.mock.method((await serverOf(t, story, other)).admin.settings, 'adopt', () => undefined)
  assert.equal(await story.run(leader, 'config set notify-keyspace-events Em'), '+OK')
  assert.equal(await outcome(story, follower, send('get none')), 'leader: $-1')
  assert.equal(await outcome(story, other, late('get none')), 'leader: $-1')
})

test('a follower whose data differs from that of the leader serves no reads', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const send = await readerAt(story, follower)
  const { replica } = routesOf(follower)
  replica.begin(1, true)
  replica.dataset.keyspace(0).setString('a', 'damage')
  replica.dataset.seal()
  assert.equal(await story.run(leader, 'set b 1'), '+OK')
  assert.equal(await outcome(story, follower, send('get a')), 'leader: $-1')
})

test('a client that tracks keys hears of a change after each read of a follower', async (t) => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const { table } = (await serverOf(t, story, follower)).tracking
  const send = await readerAt(story, follower)
  assert.equal(await outcome(story, follower, send('client tracking on', 'get a')), 'here: +OK $-1')
  assert.equal(table.keyCount, 1)
  assert.equal(await story.run(leader, 'set a 1'), '+OK')
  await story.cluster.until(() => table.keyCount === 0, 'the key is invalidated', 1_000)
})
