import assert from 'node:assert/strict'
import test from 'node:test'
import { isSteps, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import { encodeCommand } from './command-codec.ts'
import type { Applied, WatchOutput, WriteCommand } from './contract.ts'
import { createConsistentCore } from './core.ts'
import { everyKey, plainRange } from './range.ts'
import { decodeRow } from './rows.ts'
import { defaultWatchLimits } from './watch-hub.ts'

const keyCount = 3_000

function finish<T>(steps: Generator<unknown, T, void>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function createCore(directDeletesMax?: number) {
  const schedule = (finish: () => void): Promise<void> => {
    finish()
    return Promise.resolve()
  }
  const backend = createMemoryBackend({ schedule, random: new SeededRandom(1) })
  const store = createStore(backend)
  const core = createConsistentCore({
    store,
    directDeletesMax,
    watchLimits: { ...defaultWatchLimits, tailBytesMax: 100_000 },
  })
  const apply = (write: WriteCommand): Applied => {
    const command = encodeCommand({ session: undefined, write })
    return core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command })
  }
  /** Returns the number of rows in the batch. */
  const flush = (): number => {
    const taken = core.takeBatch()
    if (taken === undefined) return 0
    backend.commit(taken.batch).catch(assert.fail)
    core.flushed()
    return taken.batch.flatMap(({ changes }) => changes).length
  }
  /** Does all background work. Returns the rows of the largest batch. */
  const settle = (): number => {
    for (let rowsMax = 0; ;) {
      while (core.maintain());
      const rows = flush()
      if (rows === 0) return rowsMax
      rowsMax = Math.max(rowsMax, rows)
    }
  }
  return { backend, store, core, apply, flush, settle }
}

const manyKeys = 8_000
const keyOf = (i: number): Uint8Array =>
  utf8Encode(`key ${String(i).padStart(5, '0')}`.padEnd(i % 1_999 === 7 ? 2_500 : 0, 'x'))

function putOf(i: number, lease = 1n): WriteCommand {
  return {
    kind: 'put',
    key: keyOf(i),
    value: keyOf(0),
    lease,
    previous: false,
    ignoreValue: false,
    ignoreLease: false,
  }
}

/** Every tenth key has the lease 2, and the others have 1. Some keys are long, and one has a version for `history`. */
function filledCore(directDeletesMax: number): ReturnType<typeof createCore> {
  const replica = createCore(directDeletesMax)
  for (const id of [1n, 2n]) replica.apply({ kind: 'leaseGrant', id, ttlSeconds: 10 })
  for (let i = 0; i < manyKeys; i++) replica.apply(putOf(i, i % 10 === 0 ? 2n : 1n))
  for (let i = 1; i < 8; i++) replica.apply(putOf(5_001))
  replica.flush()
  return replica
}

const largeCommands: Readonly<Record<string, WriteCommand>> = {
  delete: { kind: 'deleteRange', key: keyOf(3), rangeEnd: keyOf(manyKeys - 3), previous: false },
  revoke: { kind: 'leaseRevoke', id: 1n, expired: false },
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

for (const [name, write] of Object.entries(largeCommands)) {
  test(`a large ${name} writes few rows before the next command, and the rest and its compaction in small batches`, () => {
    const { core, apply, settle } = filledCore(100)
    const command = encodeCommand({ session: undefined, write })
    const steps = core.applyInSteps({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command })
    assert.ok(isSteps(steps))
    assert.ok([...steps].length >= manyKeys / 256, 'it pauses after each leaf')
    assert.ok(core.pending.operations < 400, `${core.pending.operations} rows`)
    apply({ kind: 'compact', revision: apply(putOf(0, 0n)).revision })
    const rowsMax = settle()
    assert.ok(rowsMax < 6_500, `a batch has ${rowsMax} rows`)
    assert.equal(core.compactionFinishedRevision, core.revision)
    assert.equal(finish(core.load(false)), true)
  })

  test(`deferred rows of a ${name} read as written ones, and end as the same store`, () => {
    const results = [filledCore(100), filledCore(manyKeys)].map(({ core, store, apply, flush, settle }) => {
      const before = core.revision
      const applied = [write, { kind: 'leaseGrant', id: 1n, ttlSeconds: 10 } as const, putOf(7_001)].map(
        apply,
      )
      applied.push(
        ...[
          putOf(7_002),
          { kind: 'deleteRange', key: keyOf(7_002), rangeEnd: new Uint8Array(), previous: true } as const,
        ].map(apply),
      )
      for (let i = 0; i < 3; i++) core.maintain()
      flush()
      const range = { ...plainRange({ key: keyOf(3_900), rangeEnd: keyOf(7_100) }), revision: before }
      const shown = [finish(core.range(range)), finish(core.hash(0)), core.digest, core.lease(1n, 0)]
      assert.equal(finish(core.scrub()), true)
      settle()
      const tables = (['history', 'revisions', 'leases'] as const).map(
        (table) => [...store.range(table, {})].length,
      )
      return { applied, shown, tables, state: core.storedState }
    })
    assert.deepEqual(results[0], results[1])
  })
}

test('a store that lacks deferred rows is rebuilt', () => {
  const { backend, apply, flush, settle } = filledCore(100)
  const reopen = () => createConsistentCore({ store: createStore(backend) })
  apply(largeCommands.delete as WriteCommand)
  flush()
  assert.throws(reopen, { code: 'data-damaged' })
  settle()
  assert.equal(finish(reopen().load(false)), true)
})

test('watchers read a large revision in slices, and its fragments follow one another', () => {
  const { core, apply } = filledCore(100)
  let isReady = false
  const stream = core.openWatchStream(() => {
    isReady = true
  })
  const flags = { previous: false, noPut: false, noDelete: false, progressNotify: false, startRevision: 0 }
  for (const watchId of [1, 2, 3]) stream.create({ ...everyKey, ...flags, watchId, fragment: watchId > 1 })
  const { result } = apply(largeCommands.delete as WriteCommand)
  assert.ok(result.kind === 'deleteRange')
  const outputs: Extract<WatchOutput, { kind: 'events' }>[] = []
  let turns = 0
  for (; isReady || core.maintain() || isReady; turns++) {
    if (!isReady) continue
    const output = stream.next(1e9)
    isReady = output !== undefined
    if (output?.kind === 'events') outputs.push(output)
  }
  assert.ok(turns >= (3 * manyKeys) / 512, `${turns} turns`)
  for (const [at, { watchId, events, fragment }] of outputs.entries()) {
    assert.ok(watchId === 1 ? !fragment : events.length <= 513)
    if (fragment) assert.equal(outputs[at + 1]?.watchId, watchId)
  }
  const keysOf = (id: number) =>
    outputs.flatMap(({ watchId, events }) => (watchId === id ? events.map(({ pair }) => pair.key) : []))
  const deleted = Array.from({ length: result.deleted }, (_, i) => keyOf(i + 3))
  for (const id of [1, 2, 3]) assert.deepEqual(keysOf(id), deleted)
})
