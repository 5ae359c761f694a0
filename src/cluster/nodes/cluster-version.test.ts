import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { recordChanges } from './node-records.ts'

async function start(): Promise<PlacedCluster> {
  const cluster = new PlacedCluster(1)
  await cluster.startAll()
  await cluster.addDataNodes(['d1', 'd2'])
  return cluster
}

function reach(cluster: PlacedCluster, name: string, version: number): Promise<boolean> {
  return cluster.scheduler.complete(cluster.wired(name).cluster.clusterVersion.reach(version))
}

test('a data node raises the cluster version while another one is down, unless that has an older build', async () => {
  const cluster = await start()
  const { catalog } = cluster.wired('n1')
  const id = cluster.idOf('d2')
  cluster.crash(cluster.named('d2'))
  const publish = (versionMax: number | undefined): Promise<number> =>
    cluster.scheduler.complete(
      catalog.commit(recordChanges(catalog, id, { versionMax }), { timeoutMs: 5_000 }),
    )
  const published = cluster.wired('n1').cluster.nodes.get(id)?.versionMax
  await publish(undefined)
  assert.equal(await reach(cluster, 'd1', 6), false)
  assert.equal(cluster.wired('n1').cluster.nodes.clusterVersion, 4)
  await publish(published)
  assert.equal(await reach(cluster, 'd1', 6), true)
  await cluster.until(() => cluster.wired('d1').cluster.clusterVersion.has(6), 'the data node hears of it')
})

test('the cluster version stays if a data node was rolled back, although its record names the new build', async (t) => {
  const cluster = await start()
  const { rpc, nodes } = cluster.wired('n1').cluster
  const call = rpc.call.bind(rpc)
  const unknownKind = 200
  const asOlder: typeof call = (to, request, options) =>
    call(to, to === cluster.idOf('d2') ? request.with(1, unknownKind) : request, options)
  t.mock.method(rpc, 'call', asOlder)
  assert.equal(await reach(cluster, 'n1', 6), false)
  assert.equal(nodes.clusterVersion, 4)
})
