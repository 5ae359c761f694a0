// The conversion of database 0 on whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { errorOf } from '../../../test/support/redis-client.ts'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import {
  initialCluster,
  peerUrlOf,
  type StoryNode,
  WiredCluster,
} from '../../../test/support/wired-cluster.ts'
import { isQuorateError, present } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'

const consistent = '--redis-mode=consistent'
const ok = { status: 'OK' }

function statusOf({ wired }: StoryNode) {
  return wired?.redis?.status()
}

function isConverted(cluster: WiredCluster): boolean {
  return cluster.nodes.every((node) => statusOf(node)?.mode === 'consistent')
}

async function restart(cluster: WiredCluster, node: StoryNode, ...flags: string[]): Promise<void> {
  cluster.crash(node)
  node.flags = [...node.flags.filter((flag) => !flag.startsWith('--redis-mode')), ...flags]
  await cluster.scheduler.complete(cluster.start(node))
}

async function addMember(cluster: WiredCluster, name: string): Promise<StoryNode> {
  const { node, served } = present(cluster.node(0).wired, 'it runs')
  const names = [...cluster.nodes.map((one) => one.name), name]
  await cluster.scheduler.complete(present(served, 'it serves').redis.databases.beforeGrowth())
  await cluster.scheduler.complete(node.group.addMember([peerUrlOf(name)], false, { timeoutMs: 10_000 }))
  return cluster.plan(name, [initialCluster(names), '--initial-cluster-state=existing'])
}

/** A client on each node writes new keys, every other one through Paxos, and notes those that are acknowledged. */
function startWriters(cluster: WiredCluster): {
  readonly keys: string[]
  readonly refusals: Reply[]
  stop(): Promise<unknown>
} {
  const keys: string[] = []
  const refusals: Reply[] = []
  let isStopped = false
  const write = async (node: StoryNode): Promise<void> => {
    for (let count = 0; !isStopped; await cluster.scheduler.wait(200)) {
      try {
        const connection = await cluster.connect(node)
        for (; !isStopped; await cluster.scheduler.wait(20)) {
          const key = `${node.name}:${count++}`
          const reply = await connection.call(['SET', key, 'v', ...(count % 2 === 0 ? ['NX'] : [])], 40_000)
          if (reply !== null && errorOf(reply) === undefined) keys.push(key)
          else refusals.push(reply)
        }
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
    }
  }
  const all = Promise.all(cluster.nodes.map(write))
  const stop = (): Promise<unknown> => {
    isStopped = true
    return cluster.scheduler.complete(all)
  }
  return { keys, refusals, stop }
}

test('a new cluster with the flag is consistent from its first reply, and refuses the other flag', async () => {
  const cluster = new WiredCluster(3, [consistent])
  await cluster.startAll()
  assert.deepEqual(await cluster.run(cluster.node(1), 'RPUSH jobs a b'), [2])
  await restart(cluster, cluster.node(2))
  assert.deepEqual(
    await cluster.run(cluster.node(2), 'LPOP jobs'),
    ['a'],
    'without the flag, the record counts',
  )
  await assert.rejects(
    restart(cluster, cluster.node(2), '--redis-mode=always-writable'),
    /contradicts the cluster/,
  )
  await restart(cluster, cluster.node(2))
  assert.deepEqual(await cluster.run(cluster.node(2), 'LPOP jobs'), ['b'])
})

test('a single node is converted before it grows, with all types, TTLs, stream groups and locks', async () => {
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const first = cluster.node(0)
  const many = Array.from({ length: 20_000 }, (_, at) => at).join(' ')
  await cluster.run(
    first,
    ...[
      'SET lock ada NX EX 3600',
      'INCRBY count 41',
      'HSET user name ada',
      'EXPIRE user 3600',
      'SET gone 1',
      'DEL gone',
    ],
    ...[
      'SADD tags a',
      'ZADD scores 1.5 ada',
      `RPUSH jobs ${many}`,
      'XADD events 1-1 a 1',
      'XADD events 2-1 b 2',
    ],
    ...['XGROUP CREATE events workers 0', 'XREADGROUP GROUP workers ada COUNT 1 STREAMS events >'],
  )
  const reads = [
    ...[
      'DBSIZE',
      'GET lock',
      'PEXPIRETIME lock',
      'GET count',
      'HGETALL user',
      'PEXPIRETIME user',
      'SMEMBERS tags',
    ],
    ...['ZRANGE scores 0 -1 WITHSCORES', 'LLEN jobs', 'LRANGE jobs 16380 16390', 'XINFO STREAM events FULL'],
  ]
  const before = await cluster.run(first, ...reads)
  assert.equal(before[0], 7)
  const second = await addMember(cluster, 'n2')
  await cluster.startAll()
  assert.deepEqual(await cluster.run(second, ...reads), before)
  assert.deepEqual(await cluster.run(second, 'LPOP jobs', 'SET lock bob NX'), ['0', null])
  await restart(cluster, first)
  assert.deepEqual(await cluster.run(first, 'LPOP jobs'), ['1'])
})

test('a worker that waits on an empty queue counts as its use, and gets the next job after the conversion', async () => {
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const first = cluster.node(0)
  const worker = await cluster.scheduler.complete(cluster.connect(first))
  const watcher = await cluster.scheduler.complete(cluster.connect(first))
  const call = (...args: string[]): Promise<Reply> => cluster.scheduler.complete(watcher.call(args, 10_000))
  const job = worker.call(['BRPOP', 'jobs', '0'], 100_000)
  await call('WATCH', 'stock')
  await cluster.scheduler.run(100)
  const dataMember = cluster.plan('d1', [`--join=${peerUrlOf('n1')}`])
  await cluster.startAll()
  assert.deepEqual(await cluster.run(dataMember, 'LPUSH jobs mail', 'SET stock 0'), [1, ok])
  assert.deepEqual(await cluster.scheduler.complete(job), ['jobs', 'mail'])
  await call('MULTI')
  await call('SET', 'stock', '1')
  await call('EXEC')
  assert.equal(await call('GET', 'stock'), '0', 'the watch has outlived the flip')
})

test('the conversion does not start the timeout of a blocked client anew', async () => {
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const { scheduler } = cluster
  const worker = await scheduler.complete(cluster.connect(cluster.node(0)))
  const startMs = scheduler.now
  const job = worker.call(['BRPOP', 'jobs', '10'], 100_000)
  await scheduler.run(2_000)
  await cluster.addDataNodes(['d1'])
  assert.equal(await scheduler.complete(job), null)
  assert.ok(isConverted(cluster) && scheduler.now - startMs < 10_300)
})

test('a single node stays always writable when it grows without queues, or by the choice of its operator', async () => {
  for (const [flags, command] of [
    [[], 'SET session cart'],
    [['--redis-mode=always-writable'], 'RPUSH jobs a'],
  ] as const) {
    const cluster = new WiredCluster(1, flags)
    await cluster.startAll()
    await cluster.run(cluster.node(0), command)
    await cluster.scheduler.run(1_000)
    await restart(cluster, cluster.node(0))
    const second = await addMember(cluster, 'n2')
    await cluster.startAll()
    await cluster.scheduler.run(3_000)
    cluster.crash(cluster.node(0))
    await restart(cluster, second)
    assert.deepEqual(await cluster.run(second, 'SET alone 1', 'DBSIZE'), [ok, 2])
  }
})

test('a conversion says which node it waits for, and writes go on meanwhile', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(3)
  await cluster.startAll()
  const [first, third] = [cluster.node(0), cluster.node(2)]
  await cluster.run(first, 'SET early 1')
  cluster.network.partition(['n3'], ['n1', 'n2'], 'both')
  await cluster.run(third, 'SET only-here 1')
  await restart(cluster, first, consistent)
  const waitsFor = (text: string) => () => statusOf(first)?.conversion?.includes(text) === true
  await cluster.until(waitsFor('member n3 does not respond'), 'the status names the node')
  assert.deepEqual(await cluster.run(first, 'SET meanwhile 1'), [ok])
  await restart(cluster, third, '--redis-mode=always-writable')
  cluster.network.heal()
  await cluster.until(waitsFor('member n3 runs with --redis-mode always-writable'), 'it names the flag')
  await restart(cluster, third)
  await cluster.until(() => isConverted(cluster), 'all nodes are converted')
  assert.deepEqual(await cluster.run(first, 'EXISTS early only-here meanwhile'), [3])
})

test('a node that misses the flip serves nothing from the old data, also after a restart', async () => {
  const cluster = new WiredCluster(3)
  await cluster.startAll()
  await cluster.run(cluster.node(0), 'SET key old')
  let stale: StoryNode | undefined
  cluster.logged = (node, event, fields) => {
    if (event !== 'redis-conversion-round' || fields?.round !== 'flip') return
    stale = cluster.nodes.find((one) => one !== node && one.wired?.node.raft.role !== 'leader')
    cluster.network.partition(
      [`${stale?.name}`],
      ['n1', 'n2', 'n3'].filter((name) => name !== stale?.name),
      'both',
    )
  }
  await restart(cluster, cluster.node(0), consistent)
  await cluster.until(() => stale !== undefined, 'the flip begins')
  const cutOff = present(stale, 'a node is cut off')
  const other = present(
    cluster.nodes.find((node) => node !== cutOff),
    'another one is not',
  )
  assert.deepEqual(await cluster.run(other, 'SET key new', 'RPUSH jobs a'), [ok, 1])
  for (let life = 0; life < 2; life++) {
    for (const command of ['GET key', 'SET key lost']) {
      const [reply = null] = await cluster.run(cutOff, command)
      assert.match(errorOf(reply) ?? 'no error', /^TRYAGAIN /)
    }
    await restart(cluster, cutOff)
  }
  cluster.network.heal()
  assert.deepEqual(await cluster.run(cutOff, 'GET key'), ['new'])
})

test('writers of sharded data only wait, also on a data member and on a node that joins meanwhile', async (t) => {
  if (isLeftOut(t)) return
  const sharded = '--redis-copies=2'
  const cluster = new WiredCluster(2, [sharded])
  await cluster.startAll()
  const dataMember = cluster.plan('d1', [`--join=${peerUrlOf('n1')}`], [sharded])
  await cluster.startAll()
  await cluster.scheduler.run(5_000)
  await cluster.run(dataMember, 'SET early 1')
  const writers = startWriters(cluster)
  await cluster.scheduler.run(300)
  const dropped = new Set<string>()
  let late: StoryNode | undefined
  cluster.logged = ({ name }, event, fields) => {
    if (event === 'redis-old-data-dropped') dropped.add(name)
    if (late !== undefined || fields?.round !== 'seal') return
    late = cluster.plan('d2', [`--join=${peerUrlOf('n1')}`], [sharded])
    void cluster.start(late)
  }
  await restart(cluster, dataMember, consistent)
  await cluster.until(() => isConverted(cluster) && dropped.size === 3, 'all nodes have dropped the old data')
  await cluster.scheduler.run(300)
  await writers.stop()
  // The crash can leave one write of each other node without an outcome.
  const known = writers.refusals.filter((reply) => errorOf(reply)?.startsWith('OUTCOMEUNKNOWN') !== true)
  assert.deepEqual(known, [])
  assert.ok(writers.refusals.length <= 2)
  const replies = await cluster.run(present(late, 'it has joined'), `EXISTS early ${writers.keys.join(' ')}`)
  assert.deepEqual(replies, [writers.keys.length + 1])
})

const rounds = ['pause', 'freeze', 'settle', 'copy', 'seal', 'flip']
const crashes = rounds.flatMap((round) =>
  ['the leader', 'a follower', 'all nodes'].flatMap((victim) =>
    ['all', '2'].map((copies) => ({ round, victim, copies })),
  ),
)

for (const [at, { round, victim, copies }] of crashes.entries()) {
  if (!isThorough && !(round === 'copy' && victim === 'the leader' && copies === 'all')) continue
  test(`no acknowledged write is lost when ${victim} crashed at "${round}", with ${copies} copies`, async () => {
    const cluster = new WiredCluster(3, [`--redis-copies=${copies}`], at + 1)
    await cluster.startAll()
    await cluster.scheduler.run(copies === 'all' ? 0 : 3_000)
    await cluster.run(cluster.node(1), 'INCRBY count 5')
    await cluster.run(cluster.node(2), 'INCRBY count 2')
    const writers = startWriters(cluster)
    await cluster.scheduler.run(300)
    let hasCrashed = false
    cluster.logged = (leader, event, fields) => {
      if (event !== 'redis-conversion-round' || fields?.round !== round) return
      cluster.logged = () => undefined
      const followers = cluster.nodes.filter((node) => node !== leader)
      const victims = { 'the leader': [leader], 'a follower': followers.slice(1) }[victim] ?? cluster.nodes
      // The round is under way by then.
      cluster.scheduler.after(at % 5, () => {
        for (const node of victims) cluster.crash(node)
        hasCrashed = true
      })
    }
    cluster.crash(cluster.node(0))
    cluster.node(0).flags = [...cluster.node(0).flags, consistent]
    void cluster.start(cluster.node(0))
    await cluster.until(() => hasCrashed, 'the round is reached')
    await cluster.scheduler.run(at % 2 === 0 ? 500 : 12_000)
    await cluster.startAll()
    await cluster.until(() => isConverted(cluster), 'all nodes are converted', 200_000)
    await writers.stop()
    assert.ok(writers.keys.length > 10)
    for (const node of cluster.nodes) {
      const replies = await cluster.run(node, `EXISTS ${writers.keys.join(' ')}`, 'GET count')
      assert.deepEqual(replies, [writers.keys.length, '7'])
    }
  })
}
