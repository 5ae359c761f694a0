import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import { mountSmallDisk, startFiller } from '../../../test/support/small-disk.ts'
import { isQuorateError, SeededRandom } from '../../base/util/index.ts'
import { type Batch, keySizeMax, tableNames } from '../tables/index.ts'
import { openLmdbStore } from './store.ts'

const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 32))
console.log(`lmdb space: SEED=${seed}`)
const isOutOfSpace = (error: unknown): boolean => isQuorateError(error, 'disk-full')

/** Draws a batch: few or many changes, small or large keys and values, few or many removals. */
function drawBatch(random: SeededRandom): Batch {
  const count = random.pick([1, 10, 300, 2_000])
  const keyBytesMax = random.pick([4, 60, 500, keySizeMax])
  const valueBytesMax = random.pick([0, 100, 2_100, 5_000, 20_000])
  const removedShare = random.pick([0, 0.3, 1])
  const isAscending = random.chance(0.3)
  return tableNames.slice(0, random.between(1, 4)).map((table) => {
    const numbers = new Set(
      Array.from({ length: count }, (_, i) => (isAscending ? i : random.between(0, 60_000))),
    )
    const changes = [...numbers].map((number) => {
      const key = new Uint8Array(random.between(3, keyBytesMax + 1)).fill(number & 0xff)
      key.set([number >> 8, number & 0xff])
      if (random.chance(removedShare)) return { key, value: undefined }
      return { key, value: new Uint8Array(random.between(0, valueBytesMax + 1)) }
    })
    return { table, changes }
  })
}

test('no commit writes more than was reserved for it', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-test-space-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const store = await openLmdbStore(directory)
  const random = new SeededRandom(seed)
  for (let i = 0; i < (isThorough ? 60 : 20); i++) {
    if (random.chance(0.05)) await store.clear()
    else await store.commit(drawBatch(random))
    const fileBytes = (): number => statSync(join(directory, 'data.mdb')).size
    const reservedBytes = fileBytes()
    assert.equal(store.sizeBytes().total, reservedBytes)
    await store.releaseReserve?.()
    // If lmdb had extended the file itself, the file would have ended with the last page.
    assert.ok(fileBytes() < reservedBytes, `commit ${i}`)
    assert.equal(store.sizeBytes().total, fileBytes())
  }
  await store.close()
})

const diskBytes = 16 * 1024 * 1024

test('large values reserve little more than their size', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-test-space-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const store = await openLmdbStore(directory)
  const changes = Array.from({ length: 10 }, (_, i) => ({
    key: Uint8Array.of(i),
    value: new Uint8Array(1e6),
  }))
  await store.commit([{ table: 'links', changes }])
  const { total, used } = store.sizeBytes()
  await store.close()
  assert.ok(1.05 * used < total && total < 1.25 * used, `${total} bytes for ${used}`)
})

test('a program that fills the disk during commits delays them but never breaks the store', async (t) => {
  const disk = mountSmallDisk(t, diskBytes)
  if (disk === undefined) return
  const store = await openLmdbStore(join(disk, 'store'))
  const other = await startFiller(join(disk, 'ballast'))
  try {
    for (let committed = 0; committed < 200;) {
      const key = Uint8Array.of(1, committed)
      try {
        await store.commit([
          { table: 'links', changes: [{ key, value: new Uint8Array(30_000).fill(committed) }] },
        ])
        committed++
      } catch (error) {
        assert.ok(isOutOfSpace(error), String(error))
      }
    }
    for (let i = 0; i < 200; i++) assert.equal(store.get('links', Uint8Array.of(1, i))?.[0], i)
  } finally {
    await other.end()
  }
  await store.close()
})

test('on a full disk an existing store opens, and a new one fails with disk-full', async (t) => {
  const disk = mountSmallDisk(t, diskBytes)
  if (disk === undefined) return
  const old = await openLmdbStore(join(disk, 'old'))
  await old.commit([{ table: 'links', changes: [{ key: Uint8Array.of(1), value: Uint8Array.of(2) }] }])
  await old.close()
  const ballast = join(disk, 'ballast')
  assert.notEqual(spawnSync('dd', ['if=/dev/zero', `of=${ballast}`, 'bs=4096']).status, 0, 'it is full')
  await assert.rejects(openLmdbStore(join(disk, 'new')), isOutOfSpace)
  const again = await openLmdbStore(join(disk, 'old'))
  assert.deepEqual(again.get('links', Uint8Array.of(1)), Uint8Array.of(2))
  await again.close()
  rmSync(ballast)
  const made = await openLmdbStore(join(disk, 'new'))
  await made.close()
  assert.deepEqual(readdirSync(join(disk, 'new')).sort(), ['data.mdb', 'lock.mdb'])
})
