import assert from 'node:assert/strict'
import test from 'node:test'
import { groupOfOne, openTestCore } from '../../../test/support/etcd-core.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import type { Catalog, CatalogChange } from '../../cluster/catalog/index.ts'
import { catalogOf } from '../server/index.ts'
import type { ConsistentCore } from './core.ts'

function openCatalog(core: ConsistentCore): Catalog {
  return catalogOf(groupOfOne(core), core, createNodeTime())
}

const options = { timeoutMs: 1_000 }
const text = (length: number): Uint8Array => new Uint8Array(length).fill(0x78)
const set = (name: string, value = text(1)): CatalogChange => ({ name, value, expected: undefined })

test('a change resolves with the version, and its refusal names the entry', async () => {
  const core = openTestCore()
  const catalog = openCatalog(core)
  const version = await catalog.commit([set('topic/a')], options)
  assert.deepEqual(core.catalog.get('topic/a'), { name: 'topic/a', value: text(1), version })
  const stale = catalog.commit([{ ...set('topic/a'), expected: 0 }], options)
  await assert.rejects(stale, { code: 'catalog-changed', message: /topic\/a has version 1 instead of 0/ })
  await catalog.commit([{ ...set('topic/a'), expected: version }], options)
})

test('a listener is called once after each command that changed something, until it is removed', async () => {
  const core = openTestCore()
  const catalog = openCatalog(core)
  const seen: string[] = []
  const listener = (): void =>
    void seen.push(
      core.catalog
        .entries('')
        .map(({ name }) => name)
        .join(),
    )
  const stop = core.catalog.onChange(listener)
  await catalog.commit([set('b'), set('a')], options)
  await assert.rejects(catalog.commit([{ ...set('a'), expected: 9 }], options))
  await catalog.commit([{ ...set('missing'), value: undefined }], options)
  await catalog.commit([{ ...set('b'), value: undefined }], options)
  assert.deepEqual(seen, ['a,b', 'a'])
  stop()
  await catalog.commit([set('c')], options)
  assert.equal(seen.length, 2)
})

test('names, values, changes of one command and the whole catalog are limited', async () => {
  const core = openTestCore()
  const catalog = openCatalog(core)
  const refused = async (changes: readonly CatalogChange[], code: string): Promise<void> => {
    const before = core.catalog.entries('').length
    await assert.rejects(catalog.commit(changes, options), { code })
    assert.equal(core.catalog.entries('').length, before)
  }
  const many = (count: number): CatalogChange[] => Array.from({ length: count }, (_, i) => set(`many/${i}`))
  await catalog.commit([set('\u00fc'.repeat(500)), ...many(999)], options)
  await refused([set(`${'\u00fc'.repeat(500)}x`)], 'invalid-argument')
  await refused([set('')], 'invalid-argument')
  await refused(many(1_001), 'too-many-operations')
  const mebibyte = 1024 * 1024
  await refused([set('large', text(mebibyte + 1))], 'request-too-large')
  for (let i = 0; i < 63; i++) await catalog.commit([set(`large/${i}`, text(mebibyte))], options)
  await refused([set('large/63', text(mebibyte))], 'request-too-large')
  // An entry that is replaced counts once, and deletions are always possible.
  await catalog.commit([set('large/62', text(mebibyte))], options)
  await catalog.commit([{ ...set('large/62'), value: undefined }, set('large/63', text(mebibyte))], options)
})
