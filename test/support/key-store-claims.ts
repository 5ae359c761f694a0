// What every KeyStore must do: an embedded node, and the client at a node, at a cluster and at etcd.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { isQuorateError } from '../../src/base/util/index.ts'
import type { KeyStore } from '../../src/sdk/api/index.ts'

export interface StoreClaim {
  readonly claim: string
  /** All keys of the claim begin with `at`. */
  run(store: KeyStore, at: string): Promise<void>
}

const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)
const textsOf = (pairs: readonly { readonly value: Uint8Array }[]): string[] =>
  pairs.map(({ value }) => text(value))

export const storeClaims: readonly StoreClaim[] = [
  {
    claim: 'put returns its revision and the previous pair, and get the whole pair',
    async run(store, at) {
      const first = await store.put(at, 'one')
      const second = await store.put(at, 'two', { previous: true })
      assert.equal(second.revision, first.revision + 1)
      assert.equal(text(second.previous?.value), 'one')
      const { key, value, ...rest } = (await store.get(at)) ?? {}
      assert.deepEqual([text(key), text(value)], [at, 'two'])
      assert.deepEqual(rest, {
        createRevision: first.revision,
        modRevision: second.revision,
        version: 2,
        lease: 0n,
      })
      assert.equal(text((await store.get(at, { revision: first.revision }))?.value), 'one')
      assert.equal(text((await store.get(at, { serializable: true }))?.value), 'two')
      assert.equal(await store.get(`${at}none`), undefined)
    },
  },
  {
    claim: 'arguments are copied, and results can be changed',
    async run(store, at) {
      const value = new TextEncoder().encode('old')
      const done = store.put(at, value)
      value.fill(0)
      await done
      const pair = await store.get(at)
      pair?.value.fill(0)
      assert.equal(text((await store.get(at))?.value), 'old')
    },
  },
  {
    claim: 'list selects, orders and pages keys, and says how many there are',
    async run(store, at) {
      for (const name of ['c', 'a', 'b']) await store.put(at + name, name)
      const all = await store.list(at)
      assert.deepEqual([textsOf(all), all.count, all.more], [['a', 'b', 'c'], 3, false])
      const page = await store.list(at, { limit: 2, revision: all.revision })
      assert.deepEqual(
        [textsOf(page), page.count, page.more, page.revision],
        [['a', 'b'], 3, true, all.revision],
      )
      assert.deepEqual(textsOf(await store.list(at, { after: page[1]?.key })), ['c'])
      assert.deepEqual(textsOf(await store.list(at, { sortTarget: 'create', sortOrder: 'descend' })), [
        'b',
        'a',
        'c',
      ])
      assert.deepEqual(textsOf(await store.list(`${at}a`, { rangeEnd: `${at}c`, keysOnly: true })), ['', ''])
      assert.equal(await store.count(at), 3)
      assert.equal(await store.count(`${at}b`, { rangeEnd: `${at}z` }), 2)
    },
  },
  {
    claim: 'delete returns what it has deleted',
    async run(store, at) {
      for (const name of ['a', 'b']) await store.put(at + name, name)
      const none = await store.delete(`${at}none`)
      const { deleted, revision, previous } = await store.delete(at, { prefix: true, previous: true })
      assert.deepEqual([none.deleted, deleted, textsOf(previous ?? [])], [0, 2, ['a', 'b']])
      assert.equal(revision, none.revision + 1)
    },
  },
  {
    claim: 'a transaction compares and changes keys at once',
    async run(store, at) {
      const create = {
        compare: [{ key: at, target: 'version' as const }],
        success: [{ kind: 'put' as const, key: at, value: 'first' }],
        failure: [{ kind: 'range' as const, key: at }],
      }
      const { revision, ...created } = await store.transaction(create)
      assert.deepEqual(created, {
        kind: 'transaction',
        succeeded: true,
        results: [{ kind: 'put', previous: undefined, revision }],
      })
      const refused = await store.transaction(create)
      assert.equal(refused.succeeded, false)
      const [range] = refused.results
      assert.equal(range?.kind === 'range' && text(range.pairs[0]?.value), 'first')
      const nested = await store.transaction({
        compare: [
          { key: at, target: 'value', value: 'first' },
          { key: at, target: 'mod', result: 'less', number: revision + 1 },
          { key: at, target: 'create', number: revision },
          { key: at, target: 'lease' },
        ],
        success: [
          { kind: 'transaction', success: [{ kind: 'deleteRange', key: at, previous: true }] },
          { kind: 'put', key: `${at}2`, value: 'second' },
        ],
      })
      const [inner] = nested.results
      assert.equal(nested.succeeded, true)
      assert.deepEqual(
        inner?.kind === 'transaction' && inner.results[0]?.kind === 'deleteRange' && inner.results[0].deleted,
        1,
      )
    },
  },
  {
    claim: 'errors have the same codes',
    async run(store, at) {
      const { revision } = await store.put(at, 'x')
      const cases: readonly [string, () => Promise<unknown>][] = [
        ['key-empty', () => store.put('', 'x')],
        ['lease-not-found', () => store.put(at, 'x', { lease: 77n })],
        ['lease-not-found', () => store.renewLease(77n)],
        ['lease-not-found', () => store.revokeLease(77n)],
        ['key-not-found', () => store.put(`${at}none`, 'x', { ignoreLease: true })],
        ['revision-future', () => store.get(at, { revision: revision + 1_000_000 })],
        ['revision-future', () => store.compact(revision + 1_000_000)],
        ['invalid-argument', () => store.list(at, { limit: 1.5 })],
        ['invalid-argument', () => store.get(at, { timeout: 5 } as object)],
        ['cancelled', () => store.get(at, { signal: AbortSignal.abort() })],
        [
          'duplicate-key',
          () => store.transaction({ success: [1, 2].map(() => ({ kind: 'put', key: at, value: 'x' })) }),
        ],
        [
          'too-many-operations',
          () =>
            store.transaction({ success: Array.from({ length: 200 }, () => ({ kind: 'range', key: at })) }),
        ],
      ]
      for (const [code, call] of cases) {
        const error = await call().then(
          () => assert.fail(`no error ${code}`),
          (thrown: unknown) => thrown,
        )
        assert.ok(isQuorateError(error), String(error))
        assert.equal(error.code, code, error.message)
      }
      assert.equal(await store.getLease(77n), undefined)
    },
  },
  {
    claim: 'a watch sees each change that the program makes after it, once and in order',
    async run(store, at) {
      await store.put(`${at}before`, 'x')
      const events = store.watch(at, { prefix: true, previous: true })
      const { revision } = await store.put(`${at}a`, 'one')
      await store.put(`${at}a`, 'two')
      await store.delete(`${at}a`)
      const seen: unknown[] = []
      for await (const { kind, pair, previous } of events) {
        seen.push([kind, text(pair.value), pair.modRevision - revision, text(previous?.value)])
        if (kind === 'delete') break
      }
      assert.deepEqual(seen, [
        ['put', 'one', 0, ''],
        ['put', 'two', 1, 'one'],
        ['delete', '', 2, 'two'],
      ])
      const again = store.watch(`${at}a`, { fromRevision: revision + 1 })
      assert.equal(text((await again.next()).value?.pair.value), 'two')
      await again.return?.()
      assert.equal((await again.next()).done, true)
    },
  },
  {
    claim: 'a signal ends a watch whose reader waits',
    async run(store, at) {
      const stop = new AbortController()
      const next = store.watch(at, { signal: stop.signal }).next()
      await store.get(at)
      stop.abort()
      assert.equal((await next).done, true)
    },
  },
  {
    claim: 'a held lease keeps its key until it is released, and its signal tells when it is lost',
    async run(store, at) {
      const lease = await store.holdLease(5)
      await store.put(at, 'mine', { lease })
      assert.equal((await store.get(at))?.lease, lease.id)
      const { remainingSeconds = 0, keys, ...status } = (await store.getLease(lease)) ?? {}
      assert.deepEqual(status, { id: lease.id, ttlSeconds: 5 })
      assert.ok(remainingSeconds >= 3 && remainingSeconds <= 5)
      assert.deepEqual(keys?.map(text), [at])
      assert.deepEqual(await store.renewLease(lease.id), { ttlSeconds: 5 })
      await lease.release()
      await lease.release()
      assert.equal(await store.get(at), undefined)
      const lost = await store.holdLease(2)
      await store.revokeLease(lost)
      if (!lost.signal.aborted) await once(lost.signal, 'abort')
      assert.equal(lost.signal.reason.code, 'lease-not-found')
    },
  },
  {
    claim: 'a key with a TTL is deleted, and a later put without one keeps it',
    async run(store, at) {
      const deletions = store.watch(at, { prefix: true })
      const value = new TextEncoder().encode('old')
      const first = store.put(`${at}kept`, value, { ttlSeconds: 1 })
      value.fill(0)
      await first
      assert.equal(text((await store.put(`${at}kept`, 'new', { previous: true })).previous?.value), 'old')
      await store.put(`${at}gone`, 'x', { ttlSeconds: 1 })
      for await (const { kind } of deletions) if (kind === 'delete') break
      assert.deepEqual(textsOf(await store.list(at)), ['new'])
      await assert.rejects(
        store.put(at, 'x', { ttlSeconds: 0 }),
        /ttlSeconds must be a number of seconds above 0/,
      )
      await assert.rejects(store.put(at, 'x', { ttlSeconds: 5, lease: 1n }), /excludes lease/)
    },
  },
  {
    claim: 'after a compaction, reads and watches of older revisions are refused',
    async run(store, at) {
      const { revision } = await store.put(at, 'one')
      const { revision: newest } = await store.put(at, 'two')
      await store.compact(newest)
      await assert.rejects(store.get(at, { revision }), { code: 'revision-compacted' })
      await assert.rejects(store.watch(at, { fromRevision: revision }).next(), { code: 'revision-compacted' })
      assert.equal(text((await store.get(at))?.value), 'two')
    },
  },
]
