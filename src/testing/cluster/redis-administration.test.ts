import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually } from '../../../test/processes/harness.ts'
import { connectLines, type LineClient } from '../../../test/support/redis-lines.ts'
import { startTestCluster } from './cluster.ts'
import type { TestCluster, TestNode } from './contract.ts'

async function connect({ redisUrl }: TestNode, database = 1): Promise<LineClient> {
  const client = await connectLines(Number(new URL(redisUrl).port))
  await client.run(`SELECT ${database}`)
  return client
}

async function connectAll({ nodes }: TestCluster): Promise<[LineClient, LineClient, LineClient]> {
  return (await Promise.all(nodes.map((node) => connect(node)))) as [LineClient, LineClient, LineClient]
}

/** An election on a busy machine ends a pause and a blocked call, so the reply may never come. */
async function awaitReply(client: LineClient, line: string, reply: RegExp): Promise<void> {
  await eventually(`expected reply to ${line}`, async () => {
    assert.match(await client.run(line), reply)
    return true
  })
}

test('to a client of a consistent database, the connections and records of all nodes are those of one server', async (t) => {
  const cluster = await startTestCluster({ nodes: 3, redisMode: 'always-writable' })
  t.after(() => cluster.close())
  const [worker, admin, monitor] = await connectAll(cluster)
  const ids = await Promise.all([worker, admin, monitor].map((client) => client.run('CLIENT ID')))
  const id = ids[0]?.slice(1)
  assert.equal(new Set(ids).size, 3)
  await worker.run('CLIENT SETNAME worker', 'SET warm 1')
  assert.match(await admin.run('CLIENT LIST'), new RegExp(`id=${id} .* name=worker .* db=1 `))
  assert.doesNotMatch(await (await connect(cluster.nodes[1] as TestNode, 0)).run('CLIENT LIST'), /worker/)

  await monitor.run('MONITOR')
  await (await connect(cluster.nodes[0] as TestNode, 0)).run('FCALL none 0')
  await admin.run(`EVAL "redis.call('set', 'seen', 1)" 0`)
  const lines = await monitor.read('"seen" "1"\r\n')
  assert.doesNotMatch(lines, /\[16 /)
  assert.match(lines, /\[1 127\S+\] "EVAL" .* \[1 lua\] "set"/)
  monitor.close()

  const popped = admin.run('BLPOP jobs 0')
  await awaitReply(worker, `CLIENT UNBLOCK ${ids[1]?.slice(1)} ERROR`, /^:1$/)
  assert.match(await popped, /^-UNBLOCKED/)

  const declaration = "function_name='f', callback=function() return 7 end, flags={'no-writes'}"
  const library = `#!lua name=l\\nredis.register_function{${declaration}}`
  await admin.run(`FUNCTION LOAD "${library}"`, 'CLIENT PAUSE 100000 WRITE')
  const sha = (await admin.run('SCRIPT LOAD "#!lua flags=no-writes\\nreturn 8"')).slice(-40)
  for (const client of [worker, admin])
    assert.equal(await client.run('FCALL f 0', `EVALSHA ${sha} 0`), ':7 :8')
  const written = worker.run('INCR held')
  await awaitReply(admin, 'CLIENT LIST', /name=worker [^\n]* flags=b/)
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

  // The marker of `run` must not be in the log. On a busy machine, an earlier one can have been slow.
  admin.send('CONFIG SET slowlog-log-slower-than 0\r\nSLOWLOG RESET\r\n')
  await admin.read('+OK\r\n+OK\r\n')
  worker.send('GET slow\r\nCLIENT GETNAME\r\n')
  await worker.read('worker\r\n')
  assert.match(await admin.run('SLOWLOG GET'), /\$7 GETNAME \S+ \S+ \$6 worker /)

  await cluster.crash(2)
  assert.equal(await admin.run(`CLIENT KILL ID ${id}`), ':1')
  await worker.closed()
})

test('MONITOR shows the SELECT of a transaction once', async (t) => {
  const cluster = await startTestCluster({ nodes: 1 })
  t.after(() => cluster.close())
  const node = cluster.nodes[0] as TestNode
  const [monitor, client] = [await connect(node), await connect(node)]
  await monitor.run('MONITOR')
  await client.run('MULTI', 'SELECT 2', 'EXEC', 'GET last')
  const lines = await monitor.read('"last"\r\n')
  assert.equal(lines.match(/"SELECT"/g)?.length, 1, lines)
  assert.match(lines, /\[2 \S+\] "GET"/)
})

test('a script of a consistent database is rolled back if a string is too long or its calls are too deep', async (t) => {
  const cluster = await startTestCluster({ nodes: 1 })
  t.after(() => cluster.close())
  const client = await connect(cluster.nodes[0] as TestNode)
  for (const source of ["string.rep('x', 4e7)", 'local function f() f() end f()']) {
    assert.match(await client.run(`EVAL "redis.call('set', 'w', 1) ${source}" 0`), /Nothing was changed/)
    assert.equal(await client.run('EXISTS w'), ':0')
  }
})
