// The previous release cannot apply the effects of JSON documents, and knows no search indexes. So the first of each must
// wait for the end of an upgrade.
import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually, planCluster } from '../processes/harness.ts'
import { previousRelease, releasedBuild, serveAllProtocols } from '../processes/released.ts'
import { errorOf, withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import type { Server } from './sample.ts'

function run(server: Server, line: string): Promise<string> {
  return withRedis(server, async (client) => {
    await client.must('SELECT 1')
    const reply = await client.call(line.split(' '))
    return errorOf(reply) ?? JSON.stringify(reply)
  })
}

function until(server: Server, line: string, reply: RegExp): Promise<unknown> {
  return eventually(`${line}: ${reply}`, async () => reply.test(await run(server, line)) || undefined)
}

test('documents and indexes are refused while a node of the release remains, and work when it is upgraded', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const servers = await Promise.all(
    cluster.nodes.map(async (node) => ({ node, ...(await serveAllProtocols(node)) })),
  )
  const [first, , old] = servers as [Server, Server, Server]
  // New founders would raise the cluster version if the old one started late, so all begin with the release.
  for (const node of cluster.nodes) node.build = await releasedBuild(previousRelease)
  await cluster.start()
  for (const node of cluster.nodes.slice(0, 2)) {
    await node.end('SIGTERM')
    node.build = undefined
    await node.startReady()
  }
  await until(first, 'SET text 1', /OK/)
  // Without the old node, a new one leads.
  await old.node.end('SIGTERM')
  await until(first, 'JSON.SET k $ [1]', /need this release on all nodes/)
  await until(first, 'FT.CREATE i SCHEMA n TAG', /need this release on all nodes/)
  assert.equal(await run(first, 'EXISTS k'), '0')
  old.node.build = undefined
  await old.node.startReady()
  await until(first, 'JSON.SET k $ [1]', /OK/)
  await until(first, 'FT.CREATE i SCHEMA n TAG', /OK/)
  assert.deepEqual([await run(old, 'JSON.GET k'), await run(old, 'GET text')], ['"[1]"', '"1"'])
})
