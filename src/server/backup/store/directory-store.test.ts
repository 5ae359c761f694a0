import assert from 'node:assert/strict'
import { readdirSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import test from 'node:test'
import { temporaryDirectory } from '../../../../test/processes/harness.ts'
import { parseStoreUrl } from '../../../base/io/index.ts'
import { DirectoryStore } from './directory-store.ts'

test('of concurrent conditional writes into a directory, one succeeds', async (t) => {
  const store = new DirectoryStore(parseStoreUrl(`file://${temporaryDirectory(t)}`))
  for (const round of [0, 1]) {
    const before = await store.get('index', 10)
    const writes = await Promise.allSettled(
      [0, 1].map((writer) => store.putIf('index', Uint8Array.of(round, writer), before?.version)),
    )
    const winners = writes.flatMap((write, at) => (write.status === 'fulfilled' && write.value ? [at] : []))
    assert.deepEqual([...(await buffer(store.download('index')))], [round, ...winners])
    for (const [start, byte] of [round, ...winners].entries())
      assert.deepEqual([...(await buffer(store.download('index', { start, end: start + 1 })))], [byte])
  }
})

test('a list tells when a file was written', async (t) => {
  const directory = temporaryDirectory(t)
  const store = new DirectoryStore(parseStoreUrl(`file://${directory}`))
  await store.putIf('saves/1', Uint8Array.of(1), undefined)
  utimesSync(join(directory, 'saves+1'), 0, 7)
  assert.partialDeepStrictEqual((await store.list('').next()).value, { key: 'saves/1', modifiedMs: 7_000 })
})

test('an unfinished upload is no object, and goes when it is old', async (t) => {
  const directory = temporaryDirectory(t)
  const store = new DirectoryStore(parseStoreUrl(`file://${directory}`))
  await store.upload('saves/1').write(Uint8Array.of(1))
  await assert.rejects(buffer(store.download('saves/1')), { code: 'file-not-found' })
  await store.remove('other')
  const [part = 'missing'] = readdirSync(directory)
  utimesSync(join(directory, part), 0, 0)
  await store.remove('other')
  assert.deepEqual(readdirSync(directory), [])
})
