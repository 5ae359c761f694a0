import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import { encodeCommand } from './command-codec.ts'
import type { Applied, WriteCommand } from './contract.ts'
import { createConsistentCore } from './core.ts'
import { everyKey } from './range.ts'
import { decodeRow } from './rows.ts'

const keyCount = 3_000

function createCore() {
  const schedule = (finish: () => void): Promise<void> => {
    finish()
    return Promise.resolve()
  }
  const backend = createMemoryBackend({ schedule, random: new SeededRandom(1) })
  const store = createStore(backend)
  const core = createConsistentCore({ store })
  const apply = (write: WriteCommand): Applied => {
    const command = encodeCommand({ session: undefined, write })
    return core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command })
  }
  return { backend, store, core, apply }
}

test('a delete of many keys takes one revision, and its rows share few buffers', () => {
  const { backend, core, apply } = createCore()
  const keys = Array.from({ length: keyCount }, (_, i) => `key ${String(i).padStart(5, '0')}`)
  for (const key of keys) {
    const flags = { previous: false, ignoreValue: false, ignoreLease: false }
    apply({ kind: 'put', key: utf8Encode(key), value: utf8Encode(key), lease: 0n, ...flags })
  }
  const filled = core.takeBatch()
  assert.ok(filled)
  backend.commit(filled.batch).catch(assert.fail)
  core.flushed()

  const { revision, result } = apply({ kind: 'deleteRange', ...everyKey, previous: true })
  assert.equal(revision, keyCount + 2)
  assert.ok(result.kind === 'deleteRange')
  assert.equal(result.deleted, keyCount)
  assert.deepEqual(
    result.previous.map((pair) => pair.value),
    keys.map(utf8Encode),
  )
  // An array with its own buffer takes about 200 bytes more, for each row until the store has written it.
  const rows = core.takeBatch()?.batch.flatMap(({ changes }) => changes) ?? []
  assert.ok(rows.length >= 2 * keyCount, `${rows.length} rows`)
  const buffers = new Set(rows.flatMap(({ key, value }) => [key.buffer, value?.buffer]))
  assert.ok(buffers.size < keyCount / 50, `${buffers.size} buffers for ${rows.length} rows`)
})

test('the end of a lease lists 1,024 of its keys at once and deletes all in byte order', () => {
  const { backend, store, core, apply } = createCore()
  const short = Array.from({ length: keyCount }, (_, i) => `key ${String(i).padStart(5, '0')}`)
  // The store has the rows of long keys before all others.
  const long = ['a', 'key 00005', 'key 01023', 'key 01024', 'z'].map((start) => start.padEnd(2_500, 'x'))
  const keys = [...short, ...long].sort()
  apply({ kind: 'leaseGrant', id: 1n, ttlSeconds: 10 })
  for (const key of keys.toReversed()) {
    const flags = { previous: false, ignoreValue: false, ignoreLease: false }
    apply({ kind: 'put', key: utf8Encode(key), value: utf8Encode(''), lease: 1n, ...flags })
  }
  const filled = core.takeBatch()
  assert.ok(filled)
  backend.commit(filled.batch).catch(assert.fail)
  core.flushed()

  let listedMax = 0
  const range = store.range.bind(store)
  store.range = function* (table, bounds) {
    let listed = 0
    for (const pair of range(table, bounds)) {
      listedMax = Math.max(listedMax, ++listed)
      yield pair
    }
  }
  assert.equal(apply({ kind: 'leaseRevoke', id: 1n, expired: false }).revision, keys.length + 2)
  const revisions = core.takeBatch()?.batch.find(({ table }) => table === 'revisions')?.changes ?? []
  const deleted = revisions.map(({ value }) =>
    Buffer.from(decodeRow(value ?? new Uint8Array()).key).toString(),
  )
  assert.deepEqual(deleted, keys)
  assert.equal(listedMax, 1_024)
})
