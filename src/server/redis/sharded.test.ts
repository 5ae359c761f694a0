// The slots of the keys b, c, d and a are 3300, 7365, 11298 and 15495.
import assert from 'node:assert/strict'
import test from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { portFlag, replyMsMax, ShardCluster, show } from '../../../test/support/redis-shards.ts'
import { sha1 } from '../../../test/support/scripts.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import type { StoryNode } from '../../../test/support/wired-cluster.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { commandTable } from '../../redis/server/requests/command-table.ts'
import { SlotTable } from '../../redis/slots/index.ts'
import { slotOf } from '../../redis/structures/index.ts'
import { RedisGroup } from '../../redis-raft/service/index.ts'
import type { RedisConnection } from '../../testing/simulator/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import type { BackupSummary } from './backup.ts'

const crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot"
const library =
  "#!lua name=one\nredis.register_function('get', function(keys) return redis.call('GET', keys[1]) end)"

/** A connection that stays open. `send` lets no time pass, and `ask` waits for the reply. */
async function clientAt(cluster: ShardCluster, node: StoryNode) {
  const connection: RedisConnection = await cluster.scheduler.complete(cluster.connect(node))
  const send = (...args: readonly string[]): Promise<Reply> => connection.call(args, 2 * replyMsMax)
  const ask = async (...args: readonly string[]): Promise<string> =>
    show(await cluster.scheduler.complete(send(...args), replyMsMax))
  return { send, ask, messages: connection.messages }
}

async function fill(cluster: ShardCluster, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, at) => `key${at}`)
  for (const [node, own] of Map.groupBy(keys, (key) => cluster.leaderOf(key)))
    assert.equal(
      await cluster.at(node, ...own.map((key) => `SET ${key} ${key}`)),
      own.map(() => '+OK').join(' '),
    )
  return keys.sort()
}

/** `between` runs after the first page. */
async function scan(
  cluster: ShardCluster,
  node: StoryNode,
  between?: () => Promise<void>,
): Promise<string[]> {
  const keys: string[] = []
  for (let [cursor, isFirst] = ['0', true]; isFirst || cursor !== '0'; isFirst = false) {
    const [reply] = (await cluster.run(node, `SCAN ${cursor} COUNT 20`)) as [[string, string[]]]
    cursor = reply[0]
    keys.push(...reply[1])
    if (isFirst) await between?.()
  }
  return keys
}

test('an unused port has no shards, and one node serves all slots by the rules of Redis Cluster', async () => {
  const cluster = new ShardCluster(1, [portFlag('n1')])
  const node = cluster.node(0)
  await cluster.startAll()
  assert.match(
    await cluster.at(node, 'INFO', 'HELLO', 'CLUSTER KEYSLOT a'),
    /redis_mode:cluster.*cluster_enabled:1.*mode \$7 cluster.*:15495$/,
  )
  assert.deepEqual(
    [cluster.shardsOf(node).table, cluster.wired.cluster.placements.isActive],
    [undefined, false],
  )
  const cases = [
    ['SET a 1, SET b 2, INCR a, MGET a {a}2, DBSIZE', '+OK +OK :2 *2 $1 2 $-1 :2'],
    // The last two share a shard.
    ['MGET a b, RENAME a d, BLPOP a d 1', `${crossSlot} ${crossSlot} ${crossSlot}`],
    ['MULTI, SET a 3, SET d 3, EXEC, GET a', `+OK +QUEUED +QUEUED ${crossSlot} $1 2`],
    ['WATCH d, MULTI, SET a 3, EXEC', `+OK +OK +QUEUED ${crossSlot}`],
    ['WATCH a, WATCH d, MULTI, SET a 3, EXEC', `+OK ${crossSlot} +OK +QUEUED $-1`],
    ['WATCH a, SET a 4, MULTI, GET a, EXEC, WATCH a, MULTI, GET a, EXEC', /\$-1 .* \*1 \$1 4$/],
    ['MULTI, FLUSHALL, EXEC', /^\+OK -ERR FLUSHALL spans slots.* -EXECABORT/],
    ["EVAL return(redis.call('GET','{a}x')) 1 a", '$-1'],
    ["EVAL return(redis.call('GET','d')) 1 a", /^-ERR Script attempted to access keys that do not hash/],
    ["EVAL return(redis.call('GET','a')) 0", /^-ERR Script attempted to access a key without declaring/],
    ["EVAL return(redis.call('KEYS','*')) 1 a", /^-ERR KEYS spans slots/],
    [
      'SELECT 0, SELECT 1, ASKING, READONLY, READWRITE',
      '+OK -ERR SELECT is not allowed in cluster mode +OK +OK +OK',
    ],
    ['MOVE a 1, SWAPDB 0 1, COPY a {a}2 DB 1, SORT a BY w*', /^(-ERR [^-]+ in cluster mode ?){4}$/],
    [
      'CLUSTER COUNTKEYSINSLOT 15495, CLUSTER GETKEYSINSLOT 3300 5, CLUSTER COUNTKEYSINSLOT 16384',
      ':1 *1 $1 b -ERR Invalid slot',
    ],
    ['CLUSTER SLOTS', /^\*1 \*3 :0 :16383 \*4 \$2 n1 :7000 \$40 \w{40} \*0$/],
    ['CLUSTER MEET x 1', /^-ERR Quorate places its shards itself/],
    ['CONFIG GET cluster-enabled, WAIT 0 0', '*2 $15 cluster-enabled $3 yes :0'],
    ['FLUSHALL, DBSIZE, RANDOMKEY', '+OK :0 $-1'],
  ] as const
  for (const [requests, expected] of cases) {
    const replies = await cluster.at(node, ...requests.split(', '))
    if (typeof expected === 'string') assert.equal(replies, expected, requests)
    else assert.match(replies, expected, requests)
  }
})

test('a WATCH that fails before the node knows the shards aborts its transaction', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new ShardCluster(3, [])
  // The only node with the port redirects no client.
  cluster.node(0).flags = [portFlag('n1')]
  await cluster.startAll()
  const { ask } = await clientAt(cluster, cluster.node(0))
  const overwrite = async (): Promise<string> => {
    await ask('MULTI')
    await ask('SET', 'a', 'mine')
    return ask('EXEC')
  }
  for (const node of cluster.nodes.slice(1)) cluster.crash(node)
  assert.match(await ask('WATCH', 'a'), /^-CLUSTERDOWN The shards cannot be created/)

  await cluster.startAll()
  assert.equal(await cluster.at(cluster.node(0), 'SET a theirs'), '+OK')
  assert.equal(await overwrite(), '$-1')
  assert.equal(await ask('GET', 'a'), '$6 theirs')
  assert.equal(await overwrite(), '*1 +OK')
})

test('each data command names its keys, or is known to span slots', () => {
  const unnamed = commandTable.filter(({ data, flags }) => data && !data.keys && !flags.has('allKeys'))
  // `requestKeys` finds those of streams and of commands with `numkeys`. SWAPDB and the search commands are refused.
  for (const { name, data } of unnamed)
    if (name.startsWith('FT.')) assert.match(String(data?.shardedError), /not available in cluster mode/)
    else assert.match(name, /^(MSETEX|XREAD.*|[LZ]MPOP|[SZ]INTERCARD|Z(DIFF|INTER|UNION)(STORE)?|SWAPDB)$/)
})

test('nodes send clients to the leaders, and a loop over the primaries sees each key once', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(3)
  const keys = await fill(cluster, 200)
  const leader = cluster.leaderOf('key0')
  const other = cluster.nodes.find((node) => node !== leader) as StoryNode
  const moved = `-MOVED ${slotOf('key0')} ${leader.name}:7000`
  assert.equal(await cluster.at(other, 'GET key0', 'MULTI', 'GET key0'), `${moved} +OK ${moved}`)
  await cluster.scheduler.complete(cluster.scheduler.wait(500))
  assert.equal(
    await cluster.at(other, 'READONLY', 'GET key0', 'SET key0 1', 'READWRITE', 'GET key0'),
    `+OK $4 key0 ${moved} +OK ${moved}`,
  )
  const [scanned, listed] = [[] as string[], [] as string[]]
  for (const node of cluster.nodes) {
    const [own, count] = (await cluster.run(node, 'KEYS *', 'DBSIZE')) as [string[], number]
    assert.ok(count === own.length && own.every((key) => cluster.leaderOf(key) === node))
    listed.push(...own)
    scanned.push(...(await scan(cluster, node)))
    assert.equal(await (await clientAt(cluster, node)).ask('FUNCTION', 'LOAD', library), '$3 one')
  }
  assert.deepEqual([listed.sort(), scanned.sort()], [keys, keys])
  for (const key of keys.slice(0, 20)) assert.equal(await cluster.call('FCALL', 'get', '1', key), key)
  await cluster.at(leader, 'FLUSHALL')
  assert.equal(
    await cluster.at(other, 'DBSIZE'),
    `:${keys.filter((key) => cluster.leaderOf(key) === other).length}`,
  )
})

test('messages reach all nodes, those of a shard channel its replicas, and notifications the primary', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(3)
  await cluster.call('CONFIG', 'SET', 'notify-keyspace-events', 'Ex')
  const subscribers = []
  for (const node of cluster.nodes) {
    const client = await clientAt(cluster, node)
    for (const command of ['SUBSCRIBE news', 'SUBSCRIBE __keyevent@0__:expired', 'SSUBSCRIBE a'])
      await client.ask(...command.split(' '))
    subscribers.push(client.messages)
  }
  assert.equal(await cluster.call('PUBLISH', 'news', 'plain'), 1)
  await cluster.call('EVAL', "redis.call('PUBLISH', 'news', 'script')", '1', 'a')
  await cluster.call('SPUBLISH', 'a', 'shard')
  await cluster.call('SET', 'a', '1', 'PX', '100')
  await cluster.scheduler.complete(cluster.scheduler.wait(1_000))
  const expected = cluster.nodes.map((node) => [
    'plain',
    'script',
    'shard',
    ...(node === cluster.leaderOf('a') ? ['a'] : []),
  ])
  assert.deepEqual(subscribers, expected)
})

test('the child of a split passes on messages in its first term', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(3)
  const parent = cluster.shardOf('a').group
  await cluster.splitOff('a')
  await cluster.until(() => cluster.shardOf('a').group !== parent, 'the shard has split')
  await cluster.settled()
  const client = await clientAt(cluster, cluster.leaderOf('a'))
  await client.ask('SSUBSCRIBE', 'a')
  assert.equal(await cluster.call('SPUBLISH', 'a', 'shard'), 1)
  await cluster.until(() => client.messages.length > 0, 'the message has arrived')
})

test('a split keeps keys, TTLs, scripts, scans and blocked clients, and aborts watches', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(3)
  const keys = await fill(cluster, 300)
  const [leader, parent] = [cluster.leaderOf('a'), cluster.shardOf('a').group]
  const [worker, watcher] = [await clientAt(cluster, leader), await clientAt(cluster, leader)]
  await cluster.at(leader, 'SCRIPT LOAD return(7)', 'SET {a}ttl 1 EX 1000')
  await watcher.ask('FUNCTION', 'LOAD', library)
  await watcher.ask('WATCH', 'a')
  const popped = worker.send('BLPOP', '{a}jobs', '0')
  const own = keys.filter((key) => cluster.leaderOf(key) === leader)
  const scanned = await scan(cluster, leader, async () => {
    await cluster.splitOff('a')
    await cluster.until(() => cluster.shardOf('a').group !== parent, 'the shard has split')
    assert.equal(await cluster.at(leader, 'SET a 1'), '+OK')
    await watcher.ask('MULTI')
    await watcher.ask('SET', 'a', '2')
    assert.equal(await watcher.ask('EXEC'), '$-1')
    await cluster.settled()
    const other = cluster.idOf(cluster.nodes.find((node) => node !== leader) as StoryNode)
    await cluster.scheduler.complete(cluster.order(cluster.shardOf('a').group, () => ({ leader: other })))
    await cluster.settled()
  })
  assert.deepEqual([...new Set(scanned.filter((key) => key.startsWith('key')))].sort(), own)
  await cluster.call('RPUSH', '{a}jobs', 'job')
  assert.deepEqual(await cluster.scheduler.complete(popped), ['{a}jobs', 'job'])
  assert.deepEqual(
    [
      await cluster.call('EVALSHA', sha1('return(7)'), '1', 'a'),
      await cluster.call('FCALL', 'get', '1', 'a'),
    ],
    [7, '1'],
  )
  assert.ok(Number(await cluster.call('TTL', '{a}ttl')) > 900)
  for (const node of cluster.nodes) cluster.crash(node)
  await cluster.startAll()
  await cluster.settled()
  const found = []
  for (const node of cluster.nodes) found.push(...(await scan(cluster, node)))
  assert.deepEqual(found.sort(), ['a', ...keys, '{a}ttl'])
})

test('a power cut at any step of a split loses nothing', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(3)
  await cluster.scheduler.complete(cluster.wired.controller.configure({ isPaused: true }))
  const keys = await fill(cluster, 100)
  const steps: readonly ((wired: WiredNode, parent: number, child: number) => boolean)[] = [
    (_, __, child) => child !== 0,
    ({ redis }, parent) => redis?.consistent.groups.get(parent)?.children.length !== 0,
    ({ cluster: { replicas } }, _, child) => replicas.get(child) !== undefined,
    ({ cluster: { directory } }, _, child) => directory.locate(child).leader !== 0n,
  ]
  // Each key has a higher slot than the last, so it is in a shard without children.
  const split = keys.toSorted((one, other) => slotOf(one) - slotOf(other)).filter((_, at) => at % 10 === 5)
  for (const [at, hasReached] of [...steps, ...steps].entries()) {
    const key = split[at] as string
    const [leader, parent] = [cluster.leaderOf(key), cluster.shardOf(key).group]
    const wired = leader.wired as WiredNode
    await cluster.splitOff(key)
    const childOf = (): number => wired.cluster.placements.pendingSplitOf(parent)?.child ?? 0
    await cluster.until(() => hasReached(wired, parent, childOf()), `step ${at}`)
    for (const node of at < steps.length ? [leader] : cluster.nodes) cluster.crash(node)
    await cluster.startAll()
    await cluster.settled()
    assert.equal(cluster.shardOf(key).first, slotOf(key))
    const found: Reply[] = []
    for (const node of cluster.nodes) found.push(...((await cluster.run(node, 'KEYS *'))[0] as Reply[]))
    assert.deepEqual(found.sort(), keys, `step ${at}`)
  }
})

/** One voter without shards, and three data nodes with keys. */
async function besideCore(keyCount: number): Promise<{ cluster: ShardCluster; keys: string[] }> {
  const cluster = new ShardCluster(1, ['--roles=etcd'])
  await cluster.startAll()
  for (const name of ['d1', 'd2', 'd3']) await cluster.addDataNodes([name], [portFlag(name)])
  assert.match(await cluster.at(cluster.node(1), 'DBSIZE'), /^:0$/)
  await cluster.settled()
  return { cluster, keys: await fill(cluster, keyCount) }
}

test('the shards serve, fail over and carry on with a split while the core is down', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, keys } = await besideCore(30)
  const parent = cluster.shardOf('key0').group
  const isReserved = ({ wired }: StoryNode): boolean =>
    wired?.cluster.placements.pendingSplitOf(parent) !== undefined
  await cluster.splitOff('key0')
  await cluster.until(() => cluster.nodes.every(isReserved), 'the split has begun')
  const leader = cluster.leaderOf('key0')
  for (const node of [cluster.node(0), leader]) cluster.crash(node)
  for (const waitMs of [3_000, 30_000]) {
    await cluster.scheduler.complete(cluster.scheduler.wait(waitMs))
    for (const key of keys) assert.equal(await cluster.call('SET', key, key, 'GET'), key)
  }
  assert.ok(cluster.shardOf('key0').group !== parent && cluster.running.every(isReserved))
})

test('a backup at a node without replicas has each key once, although a shard splits meanwhile', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, keys } = await besideCore(200)
  const { group } = cluster.shardOf('key0')
  const chunks: Uint8Array[] = []
  const shards = cluster.shardsOf(cluster.node(0))
  // The split ends after the backup has read the table, and before it reads that shard.
  const { image } = RedisGroup.prototype
  t.mock.method(RedisGroup.prototype, 'image', async function* (this: RedisGroup) {
    if (this.number === group && shards.table?.shards.length === 6) {
      await cluster.order(group, () => ({ split: { child: group } }))
      while (shards.table?.shards.length === 6) await cluster.scheduler.wait(10)
    }
    return yield* image.call(this)
  })
  const save = async (): Promise<BackupSummary> => {
    for await (const { image, summary } of cluster.wired.backUpRedis(true)) {
      if (summary !== '') return JSON.parse(summary)
      if (image.length > 0) chunks.push(image)
    }
    assert.fail('a backup has a summary')
  }
  const { image: summary } = await cluster.scheduler.complete(save())
  const table = new SlotTable(summary?.shards ?? [])
  const found = (summary?.shards ?? []).flatMap(({ group, chunkCount }) => {
    const own = new Replica().apply(chunks.splice(0, chunkCount)).reply('KEYS', '*') as string[]
    return own.filter((key) => table.at(slotOf(key)).group === group)
  })
  assert.deepEqual([found.sort(), summary?.keyCount, table.shards.length], [keys, 200, 7])
})

test('a move away ends the shard subscriptions and the cached keys of a node, and its blocked clients go on', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(3)
  const [added] = await cluster.addDataNodes(['d1'], [portFlag('d1')])
  await cluster.scheduler.complete(cluster.wired.controller.configure({ isPaused: true }))
  await cluster.settled()
  const node = cluster.leaderOf('a')
  const [subscriber, cache, worker] = [
    await clientAt(cluster, node),
    await clientAt(cluster, node),
    await clientAt(cluster, node),
  ]
  const id = (await subscriber.ask('CLIENT', 'ID')).slice(1)
  await subscriber.ask('SSUBSCRIBE', 'a')
  await cache.ask('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id)
  await subscriber.ask('SUBSCRIBE', '__redis__:invalidate')
  await cache.ask('GET', 'a')
  await cluster.call('SET', 'a', '1')
  const popped = worker.send('BLPOP', '{a}jobs', '0')
  const [from, to] = [cluster.idOf(node), cluster.idOf(added as StoryNode)]
  await cluster.scheduler.complete(
    cluster.order(cluster.shardOf('a').group, ({ voters, epoch }) => ({
      former: voters,
      epoch: epoch + 1,
      leader: to,
      voters: [to, ...voters.filter((one) => one !== from)],
    })),
  )
  await cluster.settled()
  await cluster.scheduler.complete(cluster.scheduler.wait(1_000))
  // The last part of each push: the changed key, all keys, and the count of the remaining shard channels.
  assert.deepEqual([...new Set(subscriber.messages)].sort(), ['0', 'a', 'null'])
  await cluster.call('RPUSH', '{a}jobs', 'job')
  assert.deepEqual(await cluster.scheduler.complete(popped), ['{a}jobs', 'job'])
})

test('a node without replicas forwards to leaders that lack the port, also before it has heard of a split', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new ShardCluster(3)
  await cluster.startAll()
  const [node] = (await cluster.addDataNodes(['d1'], ['--roles=kafka', portFlag('d1')])) as [StoryNode]
  assert.match(
    await cluster.at(node, 'SET b 2', 'SET c 3', 'GET b', 'GET c', 'DBSIZE', 'CLUSTER NODES'),
    /^\+OK \+OK \$1 2 \$1 3 :2 .* 0-16383/,
  )
  const client = await clientAt(cluster, node)
  const shardCount = (): number => cluster.shardsOf(node).table?.shards.length ?? 0
  const before = shardCount()
  await cluster.splitOff('a')
  for (let [count, left] = [1, 20]; left > 0; count++) {
    assert.equal(await client.ask('INCR', 'a'), `:${count}`)
    if (shardCount() > before) left--
  }
  assert.equal(await client.ask('DBSIZE'), ':3')
})

test('maxmemory limits all shards on a node, and eviction takes keys from each', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(1, ['--redis-maxmemory=256kb'])
  const node = cluster.node(0)
  const writes = (tag: string): string[] =>
    Array.from({ length: 300 }, (_, at) => `SET {${tag}}${at} ${'x'.repeat(1_000)}`)
  assert.match(await cluster.at(node, ...writes('b')), /^\+OK .* -OOM/)
  assert.match(await cluster.at(node, 'SET a 1'), /^-OOM/)
  await cluster.at(node, 'CONFIG SET maxmemory-policy allkeys-lru')
  await cluster.scheduler.complete(cluster.scheduler.wait(1_000))
  assert.doesNotMatch(await cluster.at(node, ...writes('a')), /OOM/)
  const [old, fresh] = (await cluster.run(
    node,
    'CLUSTER COUNTKEYSINSLOT 3300',
    'CLUSTER COUNTKEYSINSLOT 15495',
  )) as number[]
  assert.ok(Number(old) < 20 && Number(fresh) > 90 && Number(fresh) < 130, `${old} and ${fresh} keys`)
})

test('a split does not start the timeout of a blocked client anew', async () => {
  const cluster = await ShardCluster.started(3)
  const { scheduler } = cluster
  const [worker, parent] = [await clientAt(cluster, cluster.leaderOf('a')), cluster.shardOf('a').group]
  const startMs = scheduler.now
  const popped = worker.send('BLPOP', '{a}jobs', '5')
  await scheduler.run(2_000)
  await cluster.splitOff('a')
  assert.equal(await scheduler.complete(popped), null)
  assert.notEqual(cluster.shardOf('a').group, parent)
  assert.ok(scheduler.now - startMs < 5_300)
})

test('a worker that has left a stalled former leader of its shard takes no job', async () => {
  const cluster = await ShardCluster.started(3)
  const { scheduler } = cluster
  const [former, { group }] = [cluster.leaderOf('a'), cluster.shardOf('a')]
  const worker = await scheduler.complete(cluster.connect(former))
  worker.call(['BLPOP', '{a}jobs', '0'], 10 * replyMsMax).catch(() => undefined)
  await scheduler.run(100)
  // It misses an election, and the worker's call follows the leader before the planner brings that back.
  former.machine.pause()
  const leads = (node: StoryNode): boolean =>
    node !== former && cluster.shardsOf(node).map.leaderOf(group) === cluster.idOf(node)
  await cluster.until(() => cluster.nodes.some(leads), 'another node leads')
  former.machine.resume()
  const next = cluster.nodes.find(leads) as StoryNode
  const blocking = () => next.wired?.redis?.consistent.groups.get(group)?.leadership()?.engine.blocking
  await cluster.until(() => blocking()?.keyCount === 1, 'the worker waits there')
  former.machine.pause()
  worker.close('the worker ends')
  assert.equal(await cluster.at(next, 'RPUSH {a}jobs job', 'LLEN {a}jobs'), ':1 :1')
})
