// A real Kubernetes control plane on Quorate, with one node and with three of which one after the other is killed:
//   KUBERNETES_BIN=... node --test --test-force-exit test/clients/kubernetes/acceptance.ts
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ProcessCluster, startCluster, waitReady } from '../../processes/harness.ts'
import type { KubernetesApi, KubernetesList } from './api.ts'
import { ControlPlane } from './control-plane.ts'
import { applyFile, configIn, type Pod, templateWith } from './members.ts'
import { watchUpdates } from './updates.ts'

const changeDeadlineMs = 60_000
const returnDeadlineMs = 60_000
const kills = 6
const betweenKillsMs = 2_500

async function start(t: TestContext, size: number): Promise<{ cluster: ProcessCluster; api: KubernetesApi }> {
  const flags = ['--listen-kafka-urls=']
  const cluster = await startCluster('bin/quorate', { label: 'kubernetes', size, extraFlags: flags })
  t.after(() => cluster.stop())
  const plane = await ControlPlane.start(cluster.endpoints, join(cluster.directory, 'kubernetes'))
  t.after(() => plane.stop())
  return { cluster, api: plane.api }
}

test('a control plane on one node', async (t) => {
  const { api } = await start(t, 1)
  await t.test('controllers create, scale and delete what a deployment needs', () => checkDeployment(api))
  await t.test('three members start from packaging/kubernetes', () => checkMembers(api))
})

async function checkDeployment(api: KubernetesApi): Promise<void> {
  await createNamespace(api, 'shop')
  const deployments = '/apis/apps/v1/namespaces/shop/deployments'
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web' }] } }
  const deployment = {
    metadata: { name: 'web' },
    spec: { replicas: 5, selector: { matchLabels: labels }, template },
  }
  await api.call('POST', deployments, deployment)
  await waitForCount(api, '/api/v1/namespaces/shop/pods', 5)
  const scale = { metadata: { name: 'web', namespace: 'shop' }, spec: { replicas: 2 } }
  await api.call('PUT', `${deployments}/web/scale`, scale)
  await waitForCount(api, '/api/v1/namespaces/shop/pods', 2)
  await api.call('DELETE', '/api/v1/namespaces/shop')
  await waitForCount(api, '/api/v1/namespaces?fieldSelector=metadata.name=shop', 0)
  await waitForCount(api, '/api/v1/pods', 0)
}

/** The controllers create the pods only if these obey the strictest rules for pods. */
async function checkMembers(api: KubernetesApi): Promise<void> {
  await createNamespace(api, 'data', { 'pod-security.kubernetes.io/enforce': 'restricted' })
  await applyFile(api, 'data', 'plain/quorate.yaml')
  await waitForCount(api, '/api/v1/namespaces/data/pods', 3)
  const { items } = await api.call<{ items: Pod[] }>('GET', '/api/v1/namespaces/data/pods')
  const secured = await templateWith(api, 'data', 'tls/tls.yaml')
  for (const pod of items) {
    const { name } = pod.metadata
    const fields = { 'metadata.name': name, 'metadata.namespace': 'data' }
    for (const [scheme, template] of [['http', pod] as const, ['https', secured] as const]) {
      const config = configIn(template, fields)
      assert.equal(config.name, name)
      assert.equal(config.initialCluster.length, 3)
      assert.deepEqual(config.peerUrls, [`${scheme}://${name}.quorate-members:2380`])
      assert.deepEqual(config.advertisedClientUrls, [`${scheme}://${name}.quorate-members.data.svc:2379`])
      assert.deepEqual(
        config.initialCluster.find((member) => member.name === name)?.peerUrls,
        config.peerUrls,
      )
      assert.equal(config.tls !== undefined && config.peerTls !== undefined, scheme === 'https')
      assert.deepEqual(config.notes, [])
    }
  }
}

test('a watch gets each change once, in order, while nodes are killed', async (t) => {
  const { cluster, api } = await start(t, 3)
  await createNamespace(api, 'updates')
  const updates = await watchUpdates(api, '/api/v1/namespaces/updates/configmaps')
  for (let i = 0; i < kills; i++) {
    await sleep(betweenKillsMs)
    const node = cluster.nodes[i % cluster.nodes.length]
    assert.ok(node)
    await node.end('SIGKILL')
    node.start()
    await waitReady(node.endpoint, returnDeadlineMs, node)
  }
  const { written, violations } = await updates.stop()
  t.diagnostic(`${written} updates, ${kills} kills`)
  assert.deepEqual(violations, [])
  assert.ok(written > 100 * kills, `only ${written} updates`)
})

/** Resolves when the namespace can be used: its default service account exists. */
async function createNamespace(api: KubernetesApi, name: string, labels = {}): Promise<void> {
  await api.call('POST', '/api/v1/namespaces', { metadata: { name, labels } })
  await waitForCount(api, `/api/v1/namespaces/${name}/serviceaccounts`, 1)
}

async function waitForCount(api: KubernetesApi, path: string, wanted: number): Promise<void> {
  const until = performance.now() + changeDeadlineMs
  for (;;) {
    const { items } = await api.call<KubernetesList>('GET', path)
    if (items.length === wanted) return
    if (performance.now() > until) assert.fail(`${path} has ${items.length} objects instead of ${wanted}`)
    await sleep(50)
  }
}
