// Consistent Redis databases in the hands of an operator: a backup, its restore, and the replacement of a member.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import type { Reply } from '../../src/redis/codec/index.ts'
import { runCommand, type Server } from '../released/sample.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, planCluster, runToEnd } from './harness.ts'
import { serveAllProtocols } from './released.ts'

async function plan(t: TestContext, flags: readonly string[]) {
  const cluster = await planCluster(t, 3, flags)
  const servers = await Promise.all(
    cluster.nodes.map(async (node) => ({ node, ...(await serveAllProtocols(node)) })),
  )
  const initial = ['--initial-cluster', cluster.nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()]
  return { cluster, initial, servers: servers as [Server, Server, Server] }
}

function run(server: Server, ...commands: readonly (string | readonly string[])[]): Promise<Reply[]> {
  return withRedis(server, (client) => Promise.all(commands.map((command) => client.must(command))))
}

test('a backup restores the mode, all databases, functions and settings, and a member can be replaced', async (t) => {
  if (isLeftOut(t)) return
  const old = await plan(t, ['--redis-mode', 'consistent'])
  await old.cluster.start()
  const [lost, saved] = old.servers
  const library = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"
  await run(
    lost,
    ['FUNCTION', 'LOAD', library],
    'CONFIG SET maxmemory-policy allkeys-lfu',
    'RPUSH jobs a b c',
  )
  await lost.node.end('SIGKILL')
  await run(saved, 'SELECT 7', 'SET session cart PXAT 4000000000000')
  const log = ['log', '--redis', '--values', '-n', '5']
  assert.match(await runCommand(saved, ...log), /transaction .* session = cart, database 7\n/)
  const backup = join(old.cluster.directory, 'backup')
  assert.match(await runCommand(saved, 'backup', 'save', backup), /Redis +2 keys, \d+ bytes\n$/)
  for (const node of old.cluster.live) await node.end('SIGKILL')
  // The last write needed both survivors, so their logs are whole. That of the lost member need not be.
  assert.match(await runCommand(saved, 'log', '--redis', saved.node.directory), / jobs, database 0\n/)

  const { cluster, initial, servers } = await plan(t, [])
  for (const server of servers) {
    const { name, directory, peerUrl } = server.node
    const member = ['--name', name, '--data-dir', directory, '--initial-advertise-peer-urls', peerUrl]
    await runCommand(server, 'backup', 'restore', backup, ...member, ...initial)
  }
  await cluster.start()
  const [first, second, replaced] = servers
  assert.deepEqual(
    await run(
      first,
      'LPOP jobs',
      'FCALL answer 0',
      'CONFIG GET maxmemory-policy',
      'SELECT 7',
      'PEXPIRETIME session',
    ),
    ['a', 42, ['maxmemory-policy', 'allkeys-lfu'], { status: 'OK' }, 4_000_000_000_000],
  )

  const { memberId } = await replaced.node.status()
  await replaced.node.end('SIGKILL')
  const contradicting = await runToEnd([...replaced.node.arguments, '--redis-mode', 'always-writable'])
  assert.equal(contradicting.code, 2)
  assert.match(contradicting.stderr, /--redis-mode always-writable contradicts the cluster/)
  rmSync(replaced.node.directory, { recursive: true })
  await eventually('removal', () =>
    first.node.must('memberRemove', { ID: BigInt(`0x${memberId}`).toString() }),
  )
  await eventually('addition', () => first.node.must('memberAdd', { peerURLs: [replaced.node.peerUrl] }))
  replaced.node.flags = [...initial, '--initial-cluster-state', 'existing']
  await replaced.node.startReady()
  await eventually('readiness', async () => (await replaced.node.http('/readyz')).code === 200 || undefined)
  await second.node.end('SIGKILL')
  assert.deepEqual(await run(replaced, 'LPOP jobs'), ['b'])
  const { text } = await replaced.node.http('/metrics')
  for (const line of [
    'quorate_redis_is_consistent 1',
    'quorate_redis_has_leader 1',
    'redis_db_keys{db="db7"} 1',
  ])
    assert.ok(text.includes(`\n${line}\n`), line)
})
