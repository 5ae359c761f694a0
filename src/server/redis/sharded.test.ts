// The slots of the keys b, c, d and a are 3300, 7365, 11298 and 15495.
import assert from 'node:assert/strict'
import test from 'node:test'
import { portFlag, replyMsMax, ShardCluster, show } from '../../../test/support/redis-shards.ts'
import { sha1 } from '../../../test/support/scripts.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import type { StoryNode } from '../../../test/support/wired-cluster.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { commandTable } from '../../redis/server/command-table.ts'
import { slotOf } from '../../redis/structures/index.ts'
import type { RedisConnection } from '../../testing/simulator/index.ts'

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

test('each data command names its keys, or is known to span slots', () => {
  const unnamed = commandTable.filter(({ data, flags }) => data && !data.keys && !flags.has('allKeys'))
  // `requestKeys` finds those of streams and of commands with `numkeys`. SWAPDB is refused.
  for (const { name } of unnamed)
    assert.match(name, /^(XREAD.*|[LZ]MPOP|[SZ]INTERCARD|Z(DIFF|INTER|UNION)(STORE)?|SWAPDB)$/)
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

test('the shards serve and fail over while the core is down', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new ShardCluster(1, ['--roles=etcd'])
  await cluster.startAll()
  for (const name of ['d1', 'd2', 'd3']) await cluster.addDataNodes([name], [portFlag(name)])
  assert.equal(await cluster.at(cluster.node(1), 'CLUSTER KEYSLOT a', 'DBSIZE'), ':15495 :0')
  await cluster.settled()
  const keys = await fill(cluster, 30)
  cluster.crash(cluster.node(0))
  cluster.crash(cluster.leaderOf('key0'))
  for (const waitMs of [3_000, 30_000]) {
    await cluster.scheduler.complete(cluster.scheduler.wait(waitMs))
    for (const key of keys) assert.equal(await cluster.call('SET', key, key, 'GET'), key)
  }
})

test('a node forwards to a leader that does not serve the port', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new ShardCluster(3)
  const node = cluster.node(0)
  node.flags = [portFlag(node.name)]
  await cluster.startAll()
  assert.equal(
    await cluster.at(node, 'SET a 1', 'SET b 2', 'SET c 3', 'SET d 4', 'DBSIZE'),
    '+OK +OK +OK +OK :4',
  )
  await cluster.scheduler.complete(cluster.scheduler.wait(3_000))
  assert.ok(['a', 'b', 'c', 'd'].some((key) => cluster.leaderOf(key) !== node))
  assert.match(
    await cluster.at(node, 'GET a', 'GET b', 'GET c', 'GET d', 'CLUSTER NODES'),
    /^\$1 1 \$1 2 \$1 3 \$1 4 .* 0-16383/,
  )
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
