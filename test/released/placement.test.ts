// The groups of the previous release have no placements. A rolling upgrade adds them, also if the voters change meanwhile.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { present } from '../../src/base/util/index.ts'
import { clusterVersionMax } from '../../src/etcd/mvcc/index.ts'
import { eventually, ProcessNode, planCluster } from '../processes/harness.ts'
import { chosenReleases, previousRelease, releasedBuild, serveAllProtocols } from '../processes/released.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { presentLibrary } from './library.ts'
import { runCommand, type Server } from './sample.ts'
import { topics } from './topic-sample.ts'

for (const leader of ['old', 'upgraded'] as const) {
  test(`a voter is replaced during an upgrade while an ${leader} node leads, and the last voter has all topics`, async (t) => {
    if (isLeftOut(t) || !chosenReleases.includes(previousRelease)) return
    const { cluster, servers, check, upgrade, remove } = await startWithTopics(t)
    const [old, upgraded, leaving] = servers as [Server, Server, Server]
    await upgrade(upgraded)
    await check(upgraded)
    assert.equal(await hasPlanner(upgraded), false)
    const targetID = await idOf(leader === 'old' ? old : upgraded)
    await eventually('the chosen leader', async () => {
      const { code } = await (await cluster.leader()).call('moveLeader', { targetID })
      return code === 0 || undefined
    })

    await remove(leaving, upgraded)
    const node = new ProcessNode('n4', join(cluster.directory, 'n4'), await freePorts(3))
    const added = { node, ...(await serveAllProtocols(node)) }
    await upgraded.node.must('memberAdd', { peerURLs: [node.peerUrl] })
    const members = [old, upgraded, added].map((one) => `${one.node.name}=${one.node.peerUrl}`)
    node.flags = ['--initial-cluster', members.join(), '--initial-cluster-state', 'existing']
    cluster.nodes.push(node)
    await node.startReady()
    await eventually('the new vote', async () => ((await node.status()).group.isLearner ? undefined : true))
    await check(added)

    await upgrade(old)
    await eventually('the end of the upgrade', async () => {
      const { clusterVersion } = (await node.status()).group
      return (clusterVersion === clusterVersionMax && !(await hasPlanner(added))) || undefined
    })
    for (const server of [old, upgraded]) await remove(server, added)
    await check(added)
    await topics.resume(added, presentLibrary)
  })
}

/** Starts three voters of the previous release. */
async function startWithTopics(t: TestContext) {
  const cluster = await planCluster(t, 3)
  const servers: Server[] = []
  for (const node of cluster.nodes) {
    node.build = await releasedBuild(previousRelease)
    servers.push({ node, ...(await serveAllProtocols(node)) })
  }
  await cluster.start()
  const first = present(servers[0], 'the cluster has nodes')
  await topics.write(first, presentLibrary)
  const expected = await topics.read(first, presentLibrary)
  return {
    cluster,
    servers,
    async check(server: Server): Promise<void> {
      const found = await eventually('the topics', () => topics.read(server, presentLibrary))
      assert.deepEqual(found, expected)
    },
    async upgrade({ node }: Server): Promise<void> {
      await node.stop()
      node.build = undefined
      await node.startReady()
    },
    async remove(server: Server, through: Server): Promise<void> {
      const ID = await idOf(server)
      await eventually(`the removal of ${server.node.name}`, async () => {
        const { code, text } = await through.node.call('memberRemove', { ID }, 20_000)
        if (code !== 0 && !text.includes('member not found')) throw new Error(text)
        return true
      })
      assert.equal((await server.node.ended()).code, 5)
    },
  }
}

async function idOf({ node }: Server): Promise<bigint> {
  return BigInt(`0x${(await node.status()).memberId}`)
}

async function hasPlanner(server: Server): Promise<boolean> {
  // Only the planner gives members the field `replicas`.
  return (await runCommand(server, 'members', '--json')).includes('"replicas"')
}
