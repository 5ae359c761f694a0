// Whole nodes whose store of group 0 is damaged.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { isQuorateError, present } from '../../base/util/index.ts'
import type { TableName } from '../../replication/tables/index.ts'
import { storeOf } from '../../testing/simulator/machine-store.ts'

const value = Uint8Array.of(1, 2, 3, 4)

async function withEntry(
  count: number,
): Promise<{ cluster: WiredCluster; node: StoryNode; events: string[] }> {
  const cluster = new WiredCluster(count, ['--scrub-interval=2s'])
  const node = cluster.node(0)
  const events: string[] = []
  cluster.logged = (at, event) =>
    void (at === node && /^st(ore|ate)-(?!verified|loaded)/.test(event) && events.push(event))
  await cluster.startAll()
  const { catalog } = present(node.wired, 'it runs')
  await cluster.scheduler.complete(catalog.commit([{ name: 'zz', value, expected: 0 }], { timeoutMs: 5_000 }))
  await cluster.scheduler.run(500)
  return { cluster, node, events }
}

function lastRow(node: StoryNode, table: TableName): Uint8Array {
  return present([...storeOf(node).range(table, {})].at(-1), 'the table has a row').value
}

test('the scrub finds a flipped bit in the store, and the member gets the state of the others', async () => {
  const { cluster, node, events } = await withEntry(3)
  lastRow(node, 'sessions').fill(5, -1)
  await cluster.until(() => events.includes('state-repaired'), 'the state is replaced', 10_000)
  await cluster.scheduler.run(5_000)
  assert.deepEqual(events, ['store-differs', 'state-wrong', 'state-repaired'])
  assert.deepEqual(lastRow(node, 'sessions').slice(-4), value)
})

test('a single node stops when the scrub finds that, and its next start rebuilds the store', async () => {
  const { cluster, node } = await withEntry(1)
  let failure: unknown
  cluster.failed = (_, error) => {
    failure = error
  }
  lastRow(node, 'sessions').fill(5, -1)
  await cluster.until(() => isQuorateError(failure, 'disk-failed'), 'the node stops', 10_000)
  await cluster.scheduler.complete(present(node.wired, 'it has run').parts.stop())
  cluster.crash(node)
  await cluster.startAll()
  assert.deepEqual(node.wired?.catalog.get('zz')?.value, value)
})

test('a store with a damaged version byte is rebuilt', async () => {
  const { cluster, node } = await withEntry(1)
  cluster.crash(node)
  lastRow(node, 'meta').fill(0x43, 0, 1)
  await cluster.startAll()
  assert.deepEqual(node.wired?.catalog.get('zz')?.value, value)
})
