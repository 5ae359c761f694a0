import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { connectLines, type LineClient } from '../../../test/support/redis-lines.ts'
import { startTestCluster } from './cluster.ts'
import type { TestCluster, TestClusterOptions, TestNode } from './contract.ts'

const value = 'x'.repeat(1_000)

async function start(t: TestContext, options: TestClusterOptions): Promise<TestCluster> {
  const cluster = await startTestCluster({ nodes: 3, ...options })
  t.after(() => cluster.close())
  return cluster
}

async function connect({ redisUrl }: TestNode, database = 1): Promise<LineClient> {
  const client = await connectLines(Number(new URL(redisUrl).port))
  await client.run(`SELECT ${database}`)
  return client
}

async function connectAll({ nodes }: TestCluster): Promise<[LineClient, LineClient, LineClient]> {
  return (await Promise.all(nodes.map((node) => connect(node)))) as [LineClient, LineClient, LineClient]
}

async function figure(client: LineClient, name: string): Promise<number> {
  return Number(new RegExp(`\\b${name}:(\\d+)`).exec(await client.run('INFO'))?.[1])
}

function writes(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `SET ${prefix}${at} ${value}`)
}

test('the leader evicts for all nodes and databases, by settings that outlast a crash', async (t) => {
  const cluster = await start(t, { flags: { 'redis-maxmemory': '200kb' } })
  const [first, second, third] = await connectAll(cluster)
  assert.match(await first.run(...writes('old', 100)), /^\+OK .* -OOM /)
  assert.match(await second.run('MULTI', 'SET a 1', 'EXEC'), /-EXECABORT .* OOM /)
  assert.match(await third.run(`EVAL "redis.call('set', 'a', 1)" 0`), /^-OOM /)

  await cluster.crash(2)
  assert.equal(
    await second.run('CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 0 lfu-decay-time 0'),
    '+OK',
  )
  assert.match(await first.run('CONFIG GET maxmemory-policy'), /allkeys-lfu$/)
  await first.run('SET hot 1', ...new Array(50).fill('GET hot'))
  assert.doesNotMatch(await second.run('SELECT 2', ...writes('new', 300)), /OOM/)
  assert.equal(await first.run('GET hot', 'DBSIZE'), '$1 1 :1')
  assert.ok((await figure(first, 'evicted_keys')) + (await figure(second, 'evicted_keys')) > 290)
  assert.match(
    await second.run('SELECT 0', ...writes('merged', 100)),
    /-OOM .* only consistent databases evict/,
  )
  await second.run('FLUSHDB')

  await cluster.restart(2)
  await cluster.crash(0)
  const restarted = await connect(cluster.nodes[2] as TestNode, 2)
  assert.match(await restarted.run('CONFIG GET maxmemory-policy'), /allkeys-lfu$/)
  assert.doesNotMatch(await restarted.run(...writes('later', 100)), /OOM/)
  // Without further writes.
  await restarted.run('CONFIG SET maxmemory 150kb')
  for (const client of [second, restarted]) while ((await figure(client, 'used_memory')) > 150 * 1_024);
  assert.match(await restarted.run('DBSIZE'), /^:[12]\d$/)
})

test('to a client of a consistent database, the connections and records of all nodes are those of one server', async (t) => {
  const cluster = await start(t, {})
  const [worker, admin, monitor] = await connectAll(cluster)
  const ids = await Promise.all([worker, admin, monitor].map((client) => client.run('CLIENT ID')))
  const id = ids[0]?.slice(1)
  assert.equal(new Set(ids).size, 3)
  await worker.run('CLIENT SETNAME worker', 'SET warm 1')
  assert.match(await admin.run('CLIENT LIST'), new RegExp(`id=${id} \\S+ name=worker .* db=1 `))
  assert.doesNotMatch(await (await connect(cluster.nodes[1] as TestNode, 0)).run('CLIENT LIST'), /worker/)

  await monitor.run('MONITOR')
  await (await connect(cluster.nodes[0] as TestNode, 0)).run('FCALL none 0')
  await admin.run(`EVAL "redis.call('set', 'seen', 1)" 0`)
  const lines = await monitor.read('"seen" "1"\r\n')
  assert.doesNotMatch(lines, /\[16 /)
  assert.match(lines, /\[1 127\S+\] "EVAL" .* \[1 lua\] "set"/)
  monitor.close()

  const popped = admin.run('BLPOP jobs 0')
  while ((await worker.run(`CLIENT UNBLOCK ${ids[1]?.slice(1)} ERROR`)) !== ':1');
  assert.match(await popped, /^-UNBLOCKED/)

  const declaration = "function_name='f', callback=function() return 7 end, flags={'no-writes'}"
  const library = `#!lua name=l\\nredis.register_function{${declaration}}`
  await admin.run(`FUNCTION LOAD "${library}"`, 'CLIENT PAUSE 100000 WRITE')
  assert.equal(await worker.run('FCALL f 0'), ':7')
  const written = worker.run('INCR held')
  while (!/name=worker [^\n]* flags=b/.test(await admin.run('CLIENT LIST')));
  assert.equal(await admin.run('GET held', 'CLIENT UNPAUSE'), '$-1 +OK')
  assert.equal(await written, ':1')

  for (const client of [worker, admin]) {
    assert.match(await client.run('INFO commandstats'), /cmdstat_incr:calls=1,/)
    assert.match(await client.run('LATENCY HISTOGRAM incr'), /calls :1 /)
    assert.match(
      await client.run('INFO replication'),
      /master_repl_offset:[1-9].* raft_role:(leader|follower) /,
    )
  }

  // The marker of `run` must not get into the log.
  admin.send('CONFIG SET slowlog-log-slower-than 0\r\n')
  await admin.read('+OK\r\n')
  worker.send('GET slow\r\nCLIENT GETNAME\r\n')
  await worker.read('worker\r\n')
  assert.match(await admin.run('SLOWLOG GET'), /\$7 GETNAME \S+ \S+ \$6 worker /)

  await cluster.crash(2)
  assert.equal(await admin.run(`CLIENT KILL ID ${id}`), ':1')
  await worker.closed()
})
