// SCRIPT KILL and FUNCTION KILL on three nodes, of which one is down. One of the others is a follower. A data node joins.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { freePorts } from '../support/ports.ts'
import { errorOf, RedisClient } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, planCluster, runToEnd } from './harness.ts'
import { serveAllProtocols } from './released.ts'

const endless = "redis.call('set', 'key', 1) while true do end"
const calls = { SCRIPT: ['EVAL', endless, '1', 'key'], FUNCTION: ['FCALL', 'endless', '1', 'key'] }

async function assertKills(client: RedisClient, operator: RedisClient): Promise<void> {
  for (const [kind, call] of Object.entries(calls)) {
    let hasEnded = false
    const reply = client.call(call).finally(() => {
      hasEnded = true
    })
    while (!hasEnded && errorOf(await operator.call([kind, 'KILL'])) !== undefined);
    assert.match(errorOf(await reply) ?? '', new RegExp(`killed by user with ${kind} KILL`))
    assert.equal(await operator.must('GET key'), null)
  }
}

test('a script is killed through any node, or at its own node in the always-writable database', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3, ['--redis-mode', 'always-writable'])
  const servers = await Promise.all(cluster.nodes.map((node) => serveAllProtocols(node)))
  await cluster.start()
  const { peerUrl, endpoint } = cluster.node(0)
  const dataNode = new ProcessNode('d1', join(cluster.directory, 'd1'), await freePorts(3), [
    '--join',
    peerUrl,
    '--roles',
    'kafka,redis',
  ])
  cluster.nodes.push(dataNode)
  servers.push(await serveAllProtocols(dataNode))
  const allow = ['members', 'add', dataNode.peerUrl, '--endpoints', endpoint]
  await eventually('an allowed URL', async () => (await runToEnd(allow)).code === 0 || undefined)
  await dataNode.startReady()
  await cluster.nodes[2]?.end('SIGTERM')
  const connect = async (node: number, database: number): Promise<RedisClient> => {
    const client = await RedisClient.connect(servers[node] ?? assert.fail())
    t.after(() => client.close())
    await client.must(`SELECT ${database}`)
    return client
  }
  const admin = await connect(0, 1)
  await admin.must('CONFIG SET busy-reply-threshold 30')
  await admin.must([
    'FUNCTION',
    'LOAD',
    `#!lua name=a\nredis.register_function('endless', function() ${endless} end)`,
  ])
  for (const node of [0, 1]) {
    await assertKills(await connect(node, 1), await connect(1 - node, 1))
    await assertKills(await connect(node, 1), await connect(node, 1))
    await assertKills(await connect(node, 0), await connect(node, 0))
  }
  await assertKills(await connect(3, 1), await connect(0, 1))
  await assertKills(await connect(0, 1), await connect(3, 1))
})
