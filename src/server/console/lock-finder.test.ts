import assert from 'node:assert/strict'
import test from 'node:test'
import type { KeyValue, RangeResponse } from '../../etcd/codec/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { type LeaseSource, LockFinder } from './lock-finder.ts'
import type { VisitorCalls } from './own-calls.ts'

interface Entry {
  readonly key: string
  readonly lease?: bigint
  readonly value?: string
}

/** A cluster with these keys, in the order of their creation. It counts how often the keys of a lease were read. */
function clusterOf(entries: readonly Entry[], changes: Partial<LeaseSource> = {}) {
  const seen = { keysOf: 0, nowMs: 0 }
  const pairs = entries.map(({ key, lease = 0n, value = '' }, i): KeyValue => {
    const bytes = { key: Buffer.from(key), value: Buffer.from(value), lease }
    return { ...bytes, createRevision: i + 2, modRevision: i + 2, version: 1 }
  })
  const leases = new Map(pairs.flatMap(({ lease }) => (lease === 0n ? [] : [[lease, lease] as const])))
  const finder = new LockFinder({
    ids: () => [...leases.keys()],
    keysOf: (id) => {
      seen.keysOf++
      return pairs.filter(({ lease }) => lease === id).map(({ key }) => key)
    },
    secondsLeft: async (ids) => ids.map((id) => Number(id)),
    monotonicMs: () => seen.nowMs,
    yieldTurn: async () => undefined,
    ...changes,
  })
  const calls = {
    checkUser: async () => undefined,
    range: async ({ key, rangeEnd, limit }: Parameters<VisitorCalls['range']>[0]): Promise<RangeResponse> => {
      if (key.toString().startsWith('secret')) throw new GrpcError(grpcStatus.permissionDenied, 'no')
      const found = pairs.filter(
        (pair) => Buffer.compare(pair.key, key) >= 0 && Buffer.compare(pair.key, rangeEnd) < 0,
      )
      return { header: undefined, kvs: found.slice(0, limit), more: false, count: found.length }
    },
  } as VisitorCalls
  /** Each lock in words: its name, and its contenders with the seconds that their leases have left. */
  const read = async (prefix = ''): Promise<string[]> => {
    const { locks, isComplete } = await finder.read(calls, Buffer.from(prefix))
    const text = (base64: string): string => Buffer.from(base64, 'base64').toString()
    const lines = locks.map(({ name, count, contenders }) => {
      const who = contenders.map(({ value, secondsLeft = 'no limit' }) => `${text(value)} ${secondsLeft}`)
      return `${text(name)} (${count}): ${who.join(', ')}`
    })
    return isComplete ? lines : [...lines, 'and others']
  }
  return { read, seen }
}

test('locks are found by the form of their keys, with who waits in order', async () => {
  const { read } = clusterOf([
    { key: 'jobs/nightly/ff', lease: 255n, value: 'ada' },
    { key: 'jobs/nightly/a', lease: 10n, value: 'bob' },
    { key: 'leader/b', lease: 11n, value: 'cleo' },
    { key: 'services/web/1', lease: 11n },
    { key: 'jobs/1', value: 'no lease' },
    { key: '/b', lease: 11n },
  ])
  assert.deepEqual(await read(), ['jobs/nightly (2): ada 255, bob 10', 'leader (1): cleo 11'])
  assert.deepEqual(await read('jobs/'), ['jobs/nightly (2): ada 255, bob 10'])
  assert.deepEqual(await read('other'), [])
})

test('a key that blocks a lock without a lease is a contender', async () => {
  const { read } = clusterOf([
    { key: 'jobs/notes', value: 'note' },
    { key: 'jobs/a', lease: 10n, value: 'ada' },
  ])
  assert.deepEqual(await read(), ['jobs (2): note no limit, ada 10'])
})

test('a lock that the user may not read is left out, and time without a leader is unknown', async () => {
  const entries = [
    { key: 'a/a', lease: 10n, value: 'ada' },
    { key: 'secret/a', lease: 10n },
  ]
  assert.deepEqual(await clusterOf(entries).read(), ['a (1): ada 10'])
  const secondsLeft = (): Promise<never> => Promise.reject(new Error('no leader'))
  assert.deepEqual(await clusterOf(entries, { secondsLeft }).read(), ['a (1): ada no limit'])
})

test('the list says when it is not complete', async () => {
  const many = Array.from({ length: 210 }, (_, i) => ({ key: `lock-${1_000 + i}/a`, lease: 10n }))
  const lines = await clusterOf(many).read()
  assert.deepEqual([lines.length, lines.at(-1)], [201, 'and others'])
  const ids = (): bigint[] => Array.from({ length: 50_001 }, (_, i) => BigInt(i + 1))
  assert.deepEqual(await clusterOf([{ key: 'a/a', lease: 10n, value: 'ada' }], { ids }).read(), [
    'a (1): ada 10',
    'and others',
  ])
})

test('a long search is repeated less often, and a lease with thousands of keys is read seldom', async () => {
  const crowd = Array.from({ length: 2_100 }, (_, i) => ({ key: `event-${i}`, lease: 7n }))
  const cluster = clusterOf([...crowd, { key: 'a/7', lease: 7n, value: 'ada' }, { key: 'b/8', lease: 8n }])
  const { read, seen } = cluster
  assert.equal((await read()).length, 2)
  assert.equal(seen.keysOf, 2)
  seen.nowMs = 1
  assert.deepEqual(await read('a'), ['a (1): ada 7'])
  assert.equal(seen.keysOf, 3)
  // Otherwise a lock that this lease takes later would never be shown.
  seen.nowMs = 10_000
  await read()
  assert.equal(seen.keysOf, 5)
})
