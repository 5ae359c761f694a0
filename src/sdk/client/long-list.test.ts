import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { RangeResponse } from '../../etcd/codec/index.ts'
import type { ListOptions } from '../api/index.ts'
import { type Reading, readList } from '../embedded/index.ts'
import { readLongList } from './long-list.ts'

const keyCount = 12_000
const keys = Array.from({ length: keyCount }, (_, i) => `k${String(i).padStart(5, '0')}`)

/** A server whose revision grows with each response. `asked` gets the revision and the limit of each request. */
function server(asked: [number, number][], fail?: (page: number) => string | undefined) {
  return async ({ range }: Reading): Promise<RangeResponse> => {
    asked.push([range.revision, range.limit])
    const code = fail?.(asked.length)
    if (code !== undefined) throw new QuorateError(code as 'timeout', 'refused')
    const from = utf8Decode(range.key) ?? ''
    const first = keys.findIndex((key) => key >= from)
    const found = first < 0 ? [] : keys.slice(first)
    const taken = range.limit === 0 ? found : found.slice(0, range.limit)
    const rest = { value: emptyBytes, createRevision: 1, modRevision: 1, version: 1, lease: 0n }
    return {
      header: { clusterId: 1n, memberId: 1n, revision: 100 + asked.length, raftTerm: 1 },
      kvs: taken.map((key) => ({ key: utf8Encode(key), ...rest })),
      more: taken.length < found.length,
      count: found.length,
    }
  }
}

async function list(options: ListOptions, read: ReturnType<typeof server>): Promise<unknown[]> {
  const { pairs, revision, count, more } = await readLongList(readList('k', options), read)
  const names = pairs.map(({ key }) => utf8Decode(key))
  assert.deepEqual(names, keys.slice(0, names.length))
  return [names.length, revision, count, more]
}

test('a long list arrives in pages of one revision', async () => {
  const asked: [number, number][] = []
  assert.deepEqual(await list({}, server(asked)), [keyCount, 101, keyCount, false])
  assert.deepEqual(asked, [
    [0, 5_000],
    [101, 50_000],
  ])
})

test('a limit counts over all pages', async () => {
  const asked: [number, number][] = []
  assert.deepEqual(await list({ limit: 6_000, revision: 7 }, server(asked)), [6_000, 7, keyCount, true])
  assert.deepEqual(asked, [
    [7, 5_000],
    [7, 1_000],
  ])
})

test('a list of the present keys begins anew when its revision was compacted between two pages', async () => {
  const compactedAt =
    (...pages: number[]) =>
    (page: number) =>
      pages.includes(page) ? 'revision-compacted' : undefined
  assert.deepEqual(await list({}, server([], compactedAt(2))), [keyCount, 103, keyCount, false])
  const refused = { code: 'revision-compacted' }
  await assert.rejects(list({}, server([], compactedAt(1))), refused)
  await assert.rejects(list({}, server([], compactedAt(2, 4, 6, 8, 10))), refused)
  await assert.rejects(list({ revision: 7 }, server([], compactedAt(2))), refused)
})

test('a list in another order is one page', async () => {
  const asked: [number, number][] = []
  await readLongList(readList('k', { sortOrder: 'descend' }), server(asked))
  assert.deepEqual(asked, [[0, 0]])
})
