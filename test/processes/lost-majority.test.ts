// Loses two of three members and follows the steps of docs/operate/recovery.md with real processes.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import test from 'node:test'
import { messagesOf } from '../support/keys.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessCluster, type ProcessNode, planCluster, runToEnd } from './harness.ts'
import { Writers } from './writers.ts'

test('a survivor continues alone with all acknowledged writes, rejects a former member, and accepts new ones', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const [lost, returning, survivor] = cluster.nodes
  assert.ok(lost !== undefined && returning !== undefined && survivor !== undefined)
  await cluster.start()
  const writers = new Writers(t, cluster.nodes, 6)
  await writers.more(200)
  await writers.stop()
  const [{ group: before } = assert.fail('no node is running')] = await cluster.agree()
  await Promise.all(cluster.nodes.map((node) => node.end('SIGKILL')))
  rmSync(lost.directory, { recursive: true })

  // Without a majority the survivor accepts no writes, but /status shows how complete its log is.
  survivor.start()
  const alone = await eventually('status', () => survivor.status())
  assert.ok(alone.group.lastIndex >= before.lastIndex)
  assert.ok('lastTerm' in alone.group)
  await survivor.end('SIGTERM')

  const flags = survivor.flags
  survivor.flags = [...flags, '--force-new-cluster']
  await survivor.startReady()
  await writers.check(survivor)
  assert.equal(await memberCount(survivor), 1)

  returning.start()
  assert.deepEqual(await returning.ended(), { code: 5, signal: null }, returning.program.stderr)
  assert.match(returning.program.stderr, /^quorate: this member was removed from the cluster/m)
  rmSync(returning.directory, { recursive: true })

  for (const node of [lost, returning]) {
    await eventually('accepted member', async () => {
      const answer = await survivor.call('memberAdd', { peerURLs: [node.peerUrl] })
      if (answer.code !== 0) throw new Error(answer.text)
      return true
    })
    node.flags = joining(cluster)
    await node.startReady()
    await eventually('promotion to a voter', async () =>
      (await node.status()).group.isLearner ? undefined : true,
    )
  }
  // The flag is still set, as in a unit file that was not edited. It must have no effect now.
  await survivor.end('SIGKILL')
  await survivor.startReady()
  assert.equal(await memberCount(survivor), 3)
  const more = new Writers(t, cluster.nodes, 3)
  await more.more(30)
  await more.stop()
  await cluster.agree()
})

test('--force-new-cluster fails with an empty data directory', async (t) => {
  const cluster = await planCluster(t, 1)
  const ended = await runToEnd([...cluster.node(0).arguments, '--force-new-cluster'])
  assert.equal(ended.code, 2)
  assert.match(ended.stderr, /^quorate: --force-new-cluster needs the data of a member, but /m)
})

async function memberCount(node: ProcessNode): Promise<number> {
  return messagesOf((await node.must('memberList', {})).members).length
}

function joining(cluster: ProcessCluster): string[] {
  const all = cluster.nodes.map((node) => `${node.name}=${node.peerUrl}`).join(',')
  return ['--initial-cluster', all, '--initial-cluster-state', 'existing']
}
