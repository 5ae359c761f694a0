// Compares ranges from the cache with those of a replica without one, after each kind of write.
import assert from 'node:assert/strict'
import test from 'node:test'
import { LineSink } from '../../../test/support/line-sink.ts'
import { latin1FromBytes, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import { encodeCommand } from './command-codec.ts'
import type { RangeOperation, WriteCommand } from './contract.ts'
import { type ConsistentCore, createConsistentCore } from './core.ts'
import { plainRange } from './range.ts'
import type { RangeCacheLimits } from './range-cache.ts'

/** A key takes nine units of work, so a chunk has two keys. */
const smallChunks: RangeCacheLimits = { bytesMax: 1_000_000, chunkWork: 18, rangeWorkMin: 0 }
const noCache: RangeCacheLimits = { ...smallChunks, bytesMax: 0 }

function openCore(rangeCacheLimits: RangeCacheLimits): ConsistentCore {
  const schedule = (): Promise<void> => Promise.reject(new Error('nothing is flushed'))
  const backend = createMemoryBackend({ schedule, random: new SeededRandom(1) })
  return createConsistentCore({ store: createStore(backend), rangeCacheLimits })
}

function range(key: string, rangeEnd: string, fields: Partial<RangeOperation> = {}): RangeOperation {
  return { ...plainRange({ key: utf8Encode(key), rangeEnd: utf8Encode(rangeEnd) }), ...fields }
}

function put(key: string, value: string | Uint8Array, lease = 0n): WriteCommand {
  const flags = { previous: false, ignoreValue: false, ignoreLease: false }
  const bytes = typeof value === 'string' ? utf8Encode(value) : value
  return { kind: 'put', key: utf8Encode(key), value: bytes, lease, ...flags }
}

function deleteRange(key: string, rangeEnd = ''): WriteCommand {
  return { kind: 'deleteRange', key: utf8Encode(key), rangeEnd: utf8Encode(rangeEnd), previous: false }
}

interface Reading {
  readonly lines: readonly string[]
  /** Number of pairs that were read, and of chunks that came from the cache. */
  readonly added: number
  readonly chunks: number
}

/** A range that a test can continue step by step. */
class Reader {
  readonly #sink = new LineSink(({ key, value, ...rest }) => {
    const { createRevision, modRevision, version, lease } = rest
    const head = value.subarray(0, 20)
    return `${latin1FromBytes(key)}=${latin1FromBytes(head)} ${createRevision} ${modRevision} ${version} ${lease}`
  })
  readonly #steps: ReturnType<ConsistentCore['range']>

  constructor(core: ConsistentCore, operation: RangeOperation) {
    this.#steps = core.range(operation, this.#sink)
  }

  /** Returns undefined when the range paused. */
  step(): Reading | undefined {
    const { done, value } = this.#steps.next()
    if (done !== true) return undefined
    assert.ok(value.kind === 'range', JSON.stringify(value))
    const { addedCount: added, chunkCount: chunks, lines } = this.#sink
    return { lines: [...lines, `${value.count} ${value.more}`], added, chunks }
  }

  finish(): Reading {
    for (;;) {
      const reading = this.step()
      if (reading !== undefined) return reading
    }
  }
}

/** A replica with a cache and one without. Their responses are compared. */
class Pair {
  readonly cached: ConsistentCore
  readonly plain = openCore(noCache)
  #index = 0

  constructor(limits: RangeCacheLimits) {
    this.cached = openCore(limits)
  }

  write(...writes: readonly WriteCommand[]): void {
    for (const write of writes) {
      const encoded = encodeCommand({ session: undefined, write })
      const entry = { index: ++this.#index, term: 1, timeMs: 0, command: encoded }
      for (const core of [this.cached, this.plain]) {
        const { result } = core.apply(entry)
        assert.notEqual(result.kind, 'refused')
      }
    }
  }

  read(operation: RangeOperation): Reading {
    const reading = new Reader(this.cached, operation).finish()
    assert.deepEqual(reading.lines, new Reader(this.plain, operation).finish().lines)
    return reading
  }
}

const whole = range('k', 'l')

/** Creates ten keys in five chunks, all of them cached. */
function readPair(limits = smallChunks): Pair {
  const pair = new Pair(limits)
  for (let i = 0; i < 10; i++) pair.write(put(`k${i}`, `v${i}`))
  assert.deepEqual(counts(pair.read(whole)), { added: 10, chunks: 0 })
  assert.deepEqual(counts(pair.read(whole)), { added: 0, chunks: 5 })
  return pair
}

function counts({ added, chunks }: Reading): { added: number; chunks: number } {
  return { added, chunks }
}

test('a repeated range comes from the cache without a read of the store', () => {
  const pair = readPair()
  assert.ok(pair.cached.counts.rangeCacheBytes > 0)
  assert.equal(pair.plain.counts.rangeCacheBytes, 0)
})

const lease = 7n
const onePut: WriteCommand = {
  kind: 'transaction',
  compare: [],
  failure: [],
  success: [{ ...put('k5', 'new'), kind: 'put' } as Extract<WriteCommand, { kind: 'put' }>],
}
const writes: readonly { what: string; writes: readonly WriteCommand[]; added: number; chunks: number }[] = [
  { what: 'a put of an existing key', writes: [put('k4', 'new')], added: 2, chunks: 4 },
  { what: 'a put that changes only the lease', writes: [put('k4', 'v4', lease)], added: 2, chunks: 4 },
  { what: 'a new key inside a chunk', writes: [put('k4a', 'new')], added: 3, chunks: 4 },
  { what: 'a new key between two chunks', writes: [put('k5a', 'new')], added: 3, chunks: 4 },
  { what: 'a new key before the first', writes: [put('k', 'new')], added: 3, chunks: 4 },
  { what: 'a new key after the last chunk', writes: [put('kk', 'new')], added: 1, chunks: 5 },
  { what: 'a delete', writes: [deleteRange('k4')], added: 1, chunks: 4 },
  { what: 'a delete of a range', writes: [deleteRange('k3', 'k7')], added: 2, chunks: 2 },
  { what: 'a delete of a whole chunk', writes: [deleteRange('k4', 'k6')], added: 0, chunks: 4 },
  { what: 'a put in a transaction', writes: [onePut], added: 2, chunks: 4 },
  {
    what: 'the end of a lease',
    writes: [put('k8', 'with', lease), { kind: 'leaseRevoke', id: lease, expired: true }],
    added: 1,
    chunks: 4,
  },
  { what: 'a write outside of the range', writes: [put('j', 'new'), put('l', 'new')], added: 0, chunks: 5 },
  { what: 'a delete that finds nothing', writes: [deleteRange('k4a')], added: 0, chunks: 5 },
  { what: 'a compaction', writes: [{ kind: 'compact', revision: 8 }], added: 0, chunks: 5 },
]

for (const { what, writes: written, ...expected } of writes) {
  test(`after ${what}, only the affected chunks are read again`, () => {
    const pair = readPair()
    pair.write({ kind: 'leaseGrant', id: lease, ttlSeconds: 60 }, ...written)
    while (pair.cached.maintain());
    assert.deepEqual(counts(pair.read(whole)), expected)
    assert.equal(pair.read(whole).added, 0, 'the range is in the cache again')
  })
}

test('a write of a long key or of a key with zero bytes also removes its chunk', () => {
  const long = `k${'5'.repeat(4_000)}`
  const pair = readPair()
  for (const key of ['k5\0', `${long}a`, `${long}b`, 'k\0\0', `k5\0${long}`]) {
    pair.write(put(key, 'one'))
    pair.read(whole)
    pair.write(put(key, 'two'))
    pair.read(whole)
    pair.write(deleteRange(key))
    pair.read(whole)
    assert.equal(pair.read(whole).added, 0)
  }
})

test('a part of a chunk is read from the store, and the chunk stays cached', () => {
  const pair = readPair()
  for (const part of [range('k1', 'l'), range('k', 'k3'), range('k3', 'k6'), range('k', '\0')])
    pair.read(part)
  for (let limit = 1; limit <= 11; limit++) pair.read(range('k', 'l', { limit }))
  assert.equal(pair.read(range('k', 'l', { limit: 4 })).chunks, 2)
  assert.equal(pair.read(range('k', 'l', { limit: 5 })).chunks, 2)
  assert.deepEqual(counts(pair.read(range('k4', 'k7\0'))), { added: 0, chunks: 2 }, 'two whole chunks')
  assert.deepEqual(counts(pair.read(whole)), { added: 0, chunks: 5 })
})

test('ranges with a filter, a sort order, keys only or count only do not use the cache', () => {
  const pair = readPair()
  const fields: Partial<RangeOperation>[] = [
    { keysOnly: true },
    { countOnly: true },
    { modRevisionMin: 5 },
    { createRevisionMax: 5 },
    { sortOrder: 'descend' },
    { sortTarget: 'value' },
    { sortOrder: 'ascend', sortTarget: 'mod' },
  ]
  for (const field of fields) assert.equal(pair.read(range('k', 'l', field)).chunks, 0)
  assert.equal(pair.read(range('k', 'l', { sortOrder: 'ascend' })).chunks, 5)
})

test('a range at an older revision uses unchanged chunks and caches nothing', () => {
  const pair = readPair()
  const { revision } = pair.plain
  pair.write(put('k4', 'new'), put('j', 'new'))
  assert.deepEqual(counts(pair.read(range('k', 'l', { revision }))), { added: 2, chunks: 4 })
  assert.deepEqual(counts(pair.read(range('k', 'l', { revision: revision - 1 }))), { added: 9, chunks: 0 })
  assert.deepEqual(
    counts(pair.read(whole)),
    { added: 2, chunks: 4 },
    'the new chunk is read for the first time',
  )
  assert.deepEqual(
    counts(pair.read(range('k', 'l', { revision }))),
    { added: 2, chunks: 4 },
    'the chunk is too new',
  )
})

/** A range pauses after five values of this size. */
const large = new Uint8Array(1_000_000)

test('a range that pauses sees its revision and does not cache outdated chunks', () => {
  for (const written of [put('k2', 'new'), put('k8', 'new'), deleteRange('k8'), put('k7a', 'new')]) {
    const pair = new Pair(smallChunks)
    for (let i = 0; i < 12; i++) pair.write(put(`k${String.fromCharCode(97 + i)}`, large))
    for (let i = 0; i < 12; i++) pair.write(put(`k${i}`, large))
    const expected = new Reader(pair.plain, whole).finish()
    const readers = [new Reader(pair.cached, whole), new Reader(pair.cached, whole)]
    assert.deepEqual(
      readers.map((reader) => reader.step()),
      [undefined, undefined],
    )
    pair.write(written)
    pair.read(whole)
    pair.read(whole)
    for (const reader of readers) assert.deepEqual(reader.finish().lines, expected.lines)
    pair.read(whole)
    assert.equal(pair.read(whole).added, 0)
  }
})

test('a snapshot clears the cache of the old state', () => {
  const pair = readPair()
  const other = openCore(noCache)
  for (let index = 1; index <= 10; index++) {
    const encoded = encodeCommand({ session: undefined, write: put(`k${index % 3}`, 'other') })
    other.apply({ index, term: 2, timeMs: 0, command: encoded })
  }
  const source = other.openSnapshot()
  const sink = pair.cached.beginRestore()
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
  source.done()
  sink.finish()
  assert.equal(pair.cached.counts.rangeCacheBytes, 0)
  assert.deepEqual(new Reader(pair.cached, whole).finish().lines, new Reader(other, whole).finish().lines)
})

test('small ranges are not cached', () => {
  const pair = new Pair({ ...smallChunks, rangeWorkMin: 90 })
  for (let i = 0; i < 10; i++) pair.write(put(`k${i}`, `v${i}`))
  pair.read(range('k', 'k9'))
  assert.equal(pair.cached.counts.rangeCacheBytes, 0)
  pair.read(whole)
  assert.ok(pair.cached.counts.rangeCacheBytes > 0)
})

test('the least recently used chunks are evicted, but not those of the same range', () => {
  const bytesMax = 3 * 4_096
  const pair = new Pair({ ...smallChunks, bytesMax })
  for (let i = 0; i < 10; i++) pair.write(put(`k${i}`, `v${i}`), put(`m${i}`, `v${i}`))
  pair.read(whole)
  assert.deepEqual(counts(pair.read(whole)), { added: 4, chunks: 3 })
  assert.deepEqual(counts(pair.read(whole)), { added: 4, chunks: 3 })
  assert.equal(pair.cached.counts.rangeCacheBytes, bytesMax)
  pair.read(range('m', 'm2'))
  assert.equal(pair.cached.counts.rangeCacheBytes, bytesMax)
  assert.deepEqual(counts(pair.read(range('m', 'm2'))), { added: 0, chunks: 1 })
  assert.equal(pair.read(whole).chunks, 2, 'the first chunk was evicted')
})

test('a list that is read by pages and larger than the cache does not evict its own chunks', () => {
  const pair = new Pair({ ...smallChunks, bytesMax: 3 * 4_096 })
  for (let i = 0; i < 10; i++) pair.write(put(`k${i}`, `v${i}`))
  const list = (): number => {
    let chunks = 0
    for (let i = 0; i < 10; i += 4) {
      chunks += pair.read(range(i === 0 ? 'k' : `k${i - 1}\0`, 'l', { limit: 4 })).chunks
    }
    return chunks
  }
  assert.deepEqual([list(), list(), list()], [0, 3, 3])
})
