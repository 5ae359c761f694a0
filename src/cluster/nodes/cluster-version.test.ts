// Nodes with a build that knows one cluster version more than the present one.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { WiredCluster } from '../../../test/support/wired-cluster.ts'
import { silentLogger } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { clusterVersionMax, createConsistentCore } from '../../etcd/mvcc/index.ts'
import { createStore } from '../../replication/tables/index.ts'
import { ClusterVersion } from './cluster-version.ts'
import { encodeDescription, recordChanges } from './node-records.ts'

const next = clusterVersionMax + 1

/** Upgrades the first voter. `answers` says by name what each other node responds; one that is missing there is down. */
async function upgradeVoter(t: TestContext, answers: Record<string, number>, voterCount = 1) {
  const cluster = new PlacedCluster(voterCount)
  await cluster.startAll()
  await cluster.addDataNodes(['d1', 'd2'])
  // They would publish their real records again.
  for (const name of ['d1', 'd2']) cluster.crash(cluster.named(name))
  const { node, catalog, cluster: services } = cluster.wired('n1')
  const raise = t.mock.fn(() => Promise.resolve())
  const call = (id: bigint): Promise<Uint8Array> => {
    const answer = answers[services.nodes.get(id)?.name ?? '']
    if (answer === undefined) return Promise.reject(new QuorateError('timeout', 'it is down'))
    return Promise.resolve(Uint8Array.of(answer))
  }
  const version = new ClusterVersion({
    time: { startTimer: (ms: number, run: () => void) => void cluster.scheduler.wait(ms).then(run) } as never,
    logger: silentLogger,
    node: { group: node.group, raiseClusterVersion: raise },
    nodes: services.nodes,
    rpc: { handle: () => undefined, call },
    versionMax: next,
  })
  t.after(() => version.stop())
  await cluster.scheduler.complete(version.start(assert.ifError))
  const recordUpgrade = (name: string): Promise<number> => {
    const changes = recordChanges(catalog, cluster.idOf(name), { versionMax: next })
    return cluster.scheduler.complete(catalog.commit(changes, { timeoutMs: 5_000 }))
  }
  const isRaisedSoon = async (): Promise<boolean> => {
    await cluster.scheduler.run(3_000)
    return raise.mock.callCount() > 0
  }
  return { recordUpgrade, isRaisedSoon }
}

for (const count of [1, 3]) {
  test(`each of ${count} founders has the newest cluster version before it serves`, async () => {
    const cluster = new PlacedCluster(count)
    cluster.overrides = {
      createCore: (backend) =>
        Object.assign(createConsistentCore({ store: createStore(backend) }), { commandVersion: next }),
    }
    const versions = cluster.nodes.map(async (node) => {
      await cluster.start(node)
      return node.wired?.cluster.clusterVersion.has(next)
    })
    assert.deepEqual(await cluster.scheduler.complete(Promise.all(versions)), new Array(count).fill(true))
  })
}

test('the upgrade of the last data node raises the cluster version, whatever its record has said before', async (t) => {
  const answers = { d1: 1, d2: 0 }
  const { recordUpgrade, isRaisedSoon } = await upgradeVoter(t, answers)
  await recordUpgrade('d2')
  assert.equal(await isRaisedSoon(), false)
  answers.d2 = 1
  assert.equal(await isRaisedSoon(), true)
})

test('a voter that runs an older build holds the cluster version back, and one that is down is left to group 0', async (t) => {
  assert.equal(await (await upgradeVoter(t, { d1: 1, d2: 1, n2: 0 }, 3)).isRaisedSoon(), false)
  assert.equal(await (await upgradeVoter(t, { d1: 1, d2: 1, n2: 1 }, 3)).isRaisedSoon(), true)
})

test('a data node that is down holds the cluster version back, unless its record has the new one', async (t) => {
  const { recordUpgrade, isRaisedSoon } = await upgradeVoter(t, { d1: 1 })
  assert.equal(await isRaisedSoon(), false)
  await recordUpgrade('d2')
  assert.equal(await isRaisedSoon(), true)
})

test('a data member that is down does not hold the cluster version back, and returns with its older build', async () => {
  const cluster = new WiredCluster(1)
  const [voter, member] = [cluster.node(0), cluster.plan('m1', ['--join=http://n1:2380'])]
  await cluster.startAll()
  for (const node of cluster.nodes) cluster.crash(node)
  cluster.overrides = {
    createCore: (backend) =>
      Object.assign(createConsistentCore({ store: createStore(backend) }), { commandVersion: next }),
  }
  await cluster.scheduler.complete(cluster.start(voter))
  await cluster.until(() => voter.wired?.cluster.nodes.clusterVersion === next, 'the version rises')
  cluster.overrides = undefined
  await cluster.startAll()
  await cluster.until(() => member.wired?.cluster.nodes.clusterVersion === next, 'the member hears of it')
})

test('a data node of a release before 0.3.0 cannot join, and learns why', async () => {
  const cluster = new PlacedCluster(1)
  await cluster.startAll()
  const description = encodeDescription({ roles: ['kafka'], zone: '', host: '', clientUrls: [] })
  const request = { id: 5n, name: 'old', peerUrls: ['http://old:2380'], isChecked: true, description }
  await assert.rejects(cluster.scheduler.complete(cluster.wired('n1').cluster.nodes.admit(request)), {
    code: 'handshake-refused',
    message: /release before 0\.3\.0/,
  })
})
