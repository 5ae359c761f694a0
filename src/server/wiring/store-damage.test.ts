// Whole nodes whose store of group 0 is damaged.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { finish, isQuorateError, present, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  type Command,
  encodeCommand,
  everyKey,
  plainRange,
  type RangeResult,
  type WriteCommand,
} from '../../etcd/mvcc/index.ts'
import { CheckedBackend, storedValue, type TableName } from '../../replication/tables/index.ts'
import { storeOf } from '../../testing/simulator/quorate/machine-store.ts'

const value = Uint8Array.of(1, 2, 3, 4)

async function withEntry(
  count: number,
  scrubInterval = '2s',
): Promise<{ cluster: WiredCluster; node: StoryNode; events: string[] }> {
  const cluster = new WiredCluster(count, [`--scrub-interval=${scrubInterval}`])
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

/** Flips a bit in the middle of the last row. */
function damage(node: StoryNode, table: TableName): void {
  const row = lastRow(node, table)
  row[row.length >> 1] = (row[row.length >> 1] as number) ^ 1
}

function putOf(key: string, text: string | undefined, lease = 0n): WriteCommand {
  const kept = { lease, previous: false, ignoreValue: text === undefined, ignoreLease: false }
  return { kind: 'put', key: utf8Encode(key), value: utf8Encode(text ?? ''), ...kept }
}

/** Writes through `node`, and waits until all stores have the change. */
async function write(
  cluster: WiredCluster,
  node: StoryNode,
  write: WriteCommand,
  session?: Command['session'],
): Promise<void> {
  const { group } = present(node.wired, 'it runs').node
  await cluster.scheduler.complete(group.propose(encodeCommand({ session, write }), { timeoutMs: 5_000 }))
  await cluster.scheduler.run(500)
}

function keysAt(node: StoryNode): string[] {
  const { pairs } = finish(present(node.wired, 'it runs').core.range(plainRange(everyKey))) as RangeResult
  return pairs.map((pair) => `${utf8Decode(pair.key)}=${utf8Decode(pair.value)}`)
}

async function untilRepaired(cluster: WiredCluster, events: readonly string[]): Promise<void> {
  await cluster.until(() => events.includes('state-repaired'), 'the state is replaced', 10_000)
  await cluster.scheduler.run(5_000)
  assert.deepEqual(events, ['store-differs', 'state-wrong', 'state-repaired'])
  assert.equal(new Set(cluster.nodes.map(({ wired }) => wired?.core.digest)).size, 1)
}

test('a range and a snapshot refuse a damaged value, and the member gets the state of the others', async () => {
  const readers: ((node: StoryNode) => unknown)[] = [keysAt, ({ wired }) => wired?.core.openSnapshot().next()]
  for (const read of readers) {
    const { cluster, node, events } = await withEntry(3, '24h')
    await write(cluster, node, putOf('a', 'a value of some length'))
    damage(node, 'revisions')
    assert.throws(() => read(node), { code: 'leader-changed' })
    await untilRepaired(cluster, events)
    assert.deepEqual(keysAt(node), ['a=a value of some length'])
  }
})

test('a command is not applied upon a damaged value, and watchers get its right event', async () => {
  const { cluster, node, events } = await withEntry(3, '24h')
  await write(cluster, node, putOf('a', 'a value of some length'))
  damage(node, 'revisions')
  const watch = watchAll(node)
  await write(cluster, cluster.node(1), putOf('a', undefined))
  await untilRepaired(cluster, events)
  assert.deepEqual(watch(), ['a value of some length'])
})

test('watchers miss no event of a command that finds the damage after it has changed a key', async () => {
  const { cluster, node, events } = await withEntry(3, '24h')
  const other = cluster.node(1)
  await write(cluster, other, { kind: 'leaseGrant', id: 7n, ttlSeconds: 600 })
  await write(cluster, other, putOf('a', 'first'), { session: 7n, request: 1, answeredBelow: 1 })
  await write(cluster, other, putOf('b', 'second'), { session: 7n, request: 2, answeredBelow: 1 })
  // The row of the session is rewritten after the put.
  const [session] = storeOf(node).range('sessions', {})
  session?.value.fill(0xff, 1, 2)
  const watch = watchAll(node)
  await write(cluster, other, putOf('c', 'third'), { session: 7n, request: 3, answeredBelow: 1 })
  await untilRepaired(cluster, events)
  assert.deepEqual(watch(), ['third'])
})

test('a compaction that meets a damaged row makes the member get the state of the others', async () => {
  const { cluster, node, events } = await withEntry(3, '24h')
  await write(cluster, node, putOf('a', 'old'))
  damage(node, 'revisions')
  await write(cluster, node, putOf('a', 'new'))
  await write(cluster, node, putOf('b', 'other'))
  await write(cluster, cluster.node(1), { kind: 'compact', revision: 4 })
  await untilRepaired(cluster, events)
  assert.deepEqual(keysAt(node), ['a=new', 'b=other'])
})

test('a single node stops when a command meets a damaged row, and applies it after the rebuild', async () => {
  const { cluster, node } = await withEntry(1, '24h')
  await write(cluster, node, { kind: 'leaseGrant', id: 7n, ttlSeconds: 600 })
  await write(cluster, node, putOf('a', 'first', 7n))
  let failure: unknown
  cluster.failed = (_, error) => {
    failure = error
  }
  damage(node, 'leases')
  await assert.rejects(write(cluster, node, putOf('a', 'second')), { code: 'outcome-unknown' })
  assert.ok(isQuorateError(failure, 'disk-failed'))
  await cluster.scheduler.complete(present(node.wired, 'it has run').parts.stop())
  cluster.crash(node)
  await cluster.startAll()
  assert.deepEqual(keysAt(node), ['a=second'])
})

/** Starts a watch of all keys. The result returns the values of its events. */
function watchAll(node: StoryNode): () => (string | undefined)[] {
  const stream = present(node.wired, 'it runs').core.openWatchStream(() => undefined)
  const flags = { previous: false, noPut: false, noDelete: false, progressNotify: false, fragment: false }
  stream.create({ ...everyKey, ...flags, watchId: 0, startRevision: 0 })
  return () => {
    const values: (string | undefined)[] = []
    for (let output = stream.next(1_000); output !== undefined; output = stream.next(1_000)) {
      if (output.kind === 'events') values.push(...output.events.map(({ pair }) => utf8Decode(pair.value)))
    }
    return values
  }
}

test('the scrub finds a wrong value that has a fitting checksum', async () => {
  const { cluster, node, events } = await withEntry(3)
  const row = present([...new CheckedBackend(storeOf(node)).range('sessions', {})].at(-1), 'there is a row')
  lastRow(node, 'sessions').set(storedValue('sessions', row.key, row.value.fill(5, -1)))
  await untilRepaired(cluster, events)
})

test('the scrub finds a flipped bit in the store, and the member gets the state of the others', async () => {
  const { cluster, node, events } = await withEntry(3)
  damage(node, 'sessions')
  await untilRepaired(cluster, events)
  assert.deepEqual(lastRow(node, 'sessions').slice(-8, -4), value)
})

test('a single node stops when the scrub finds that, and its next start rebuilds the store', async () => {
  const { cluster, node } = await withEntry(1)
  let failure: unknown
  cluster.failed = (_, error) => {
    failure = error
  }
  damage(node, 'sessions')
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
