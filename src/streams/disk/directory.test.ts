import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import test, { type TestContext } from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { openStores, removeStores, type StoresOptions } from './directory.ts'

const key = utf8Encode('key')

function optionsFor(t: TestContext): StoresOptions & { readonly directory: string } {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-test-state-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  return { directory, name: 'counts', time: createNodeTime() }
}

async function save(options: StoresOptions, task = 'task'): Promise<void> {
  const stores = await openStores(options)
  const store = await stores.open(task, 'id')
  store.apply([{ key, value: key }], 7)
  await stores.close()
}

test('workers with one directory get folders of their own, and a restarted one finds its state', async (t) => {
  if (isLeftOut(t)) return
  const options = optionsFor(t)
  await save(options, '../task/0')
  const [first, second] = [await openStores(options), await openStores(options)]
  assert.deepEqual([first.tasks(), second.tasks()], [['../task/0'], []])
  const store = await first.open('../task/0', 'id')
  assert.deepEqual([store.offset, store.get(key)], [7, key])
  await Promise.all([first.close(), second.close()])
  await removeStores(options)
  assert.deepEqual(readdirSync(options.directory), [])
})

test('a damaged store starts empty, and a directory that cannot be used is named', async (t) => {
  if (isLeftOut(t)) return
  const options = optionsFor(t)
  await save(options)
  const file = join(options.directory, 'counts/worker-1/task.store/1')
  writeFileSync(file, new Uint8Array(20_000).fill(7))
  const stores = await openStores(options)
  const store = await stores.open('task', 'id')
  assert.deepEqual([store.offset, store.get(key)], [0, undefined])
  await stores.close()
  writeFileSync(file, '')
  await assert.rejects(openStores({ ...options, directory: file }), /cannot be kept in .*store.1.*ENOTDIR/)
})

test('the stores of a worker that never came back are removed', async (t) => {
  if (isLeftOut(t)) return
  const options = optionsFor(t)
  const first = await openStores(options)
  await save(options)
  await first.close()
  const folder = join(options.directory, 'counts/worker-2')
  const isKept = async (): Promise<boolean> => {
    await (await openStores(options)).close()
    return readdirSync(folder).includes('task.store')
  }
  assert.equal(await isKept(), true)
  for (const file of readdirSync(folder)) utimesSync(join(folder, file), 0, 0)
  assert.equal(await isKept(), false)
})

/** Record N of its changelog sets one of the keys to N. It prints its offset after each thousand. */
const keyCount = 100_000
const writer = `
  import { createNodeTime } from '${new URL('../../base/platform/index.ts', import.meta.url)}'
  import { openStores } from '${new URL('index.ts', import.meta.url)}'
  const stores = await openStores({ directory: process.argv[1], name: 'counts', time: createNodeTime() })
  const store = await stores.open('task', 'id')
  for (let n = store.offset; ; n++) {
    store.apply([{ key: Buffer.from('k' + ((n * 7919) % ${keyCount})), value: Buffer.from(String(n)) }], n + 1)
    await store.hasRoom()
    if (n % 1000 === 0) console.log(n)
  }`

test('after kill -9, a store is exactly the state at its offset', async (t) => {
  if (isLeftOut(t)) return
  const options = optionsFor(t)
  for (const killAt of [100_000, 230_000, 370_000]) {
    const args = ['--input-type=module', '--eval', writer, options.directory]
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
    const ended = once(child, 'exit')
    for await (const line of createInterface(child.stdout)) if (Number(line) >= killAt) child.kill('SIGKILL')
    await ended
    const stores = await openStores(options)
    const store = await stores.open('task', 'id')
    const { offset } = store
    const found = store.range(utf8Encode('k'), utf8Encode('l'), 2 * keyCount)
    await stores.close()
    assert.ok(offset > killAt - 90_000, `only ${offset} of ${killAt} records were saved`)
    const length = Math.min(offset, keyCount)
    assert.deepEqual(
      found.map(({ value }) => Number(utf8Decode(value))).sort((left, right) => left - right),
      Array.from({ length }, (_, i) => offset - length + i),
    )
  }
})
