// The stream fields of XNACK and XADD IDMP, in a cluster that also has a release without these commands.
import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually, planCluster } from '../processes/harness.ts'
import { releasedBuild, releases, serveAllProtocols } from '../processes/released.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import type { Server } from './sample.ts'

const release = releases.find(({ commit }) => commit === '8022855a') ?? assert.fail()

function run(server: Server, command: string): Promise<unknown> {
  return withRedis({ host: server.node.host, redisPort: server.redisPort }, (redis) => redis.must(command))
}

test('released entries and idempotent ids outlast a rolling downgrade and upgrade', async (t) => {
  if (isLeftOut(t)) return
  const released = await releasedBuild(release)
  const cluster = await planCluster(t, 3, ['--redis-mode', 'consistent'])
  const servers = await Promise.all(
    cluster.nodes.map(async (node) => ({ node, ...(await serveAllProtocols(node)) })),
  )
  const [first, second, old] = servers as [Server, Server, Server]
  const replace = async (server: Server, build: typeof released | undefined): Promise<void> => {
    await server.node.end('SIGTERM')
    server.node.build = build
    await server.node.startReady()
    await eventually('a leader', () => run(server, 'SET probe 1'))
  }
  for (const node of cluster.nodes) node.build = released
  await cluster.start()
  await eventually('a leader', () => run(old, 'SET probe 1'))
  await run(old, 'XGROUP CREATE orders packers 0 MKSTREAM')
  for (const id of [1, 2, 3]) await run(old, `XADD orders ${id} item pen`)
  await run(old, 'XREADGROUP GROUP packers ann STREAMS orders >')

  for (const server of [first, second]) await replace(server, undefined)
  await old.node.end('SIGTERM')
  await eventually('a new leader', () => run(first, 'XCFGSET orders IDMP-DURATION 3600'))
  const add = 'XADD orders IDMP shop 7 * item ink'
  const id = await run(first, add)
  assert.equal(await run(second, 'XNACK orders packers FAIL IDS 3 1-0 2-0 3-0'), 3)
  await old.node.startReady()

  for (const server of [first, second]) await replace(server, released)
  assert.equal(await run(old, 'XLEN orders'), 4)
  assert.equal(await run(old, 'XACK orders packers 1-0'), 1)
  assert.deepEqual(await run(old, 'XCLAIM orders packers bob 3600000 2-0 JUSTID'), ['2-0'])

  for (const server of servers) await replace(server, undefined)
  assert.equal(await run(old, add), id)
  assert.deepEqual(await run(old, 'XPENDING orders packers'), [2, '2-0', '3-0', [['bob', '1']]])
  assert.deepEqual(await run(old, 'XCLAIM orders packers ann 3600000 2-0 3-0 JUSTID'), ['3-0'])
})
