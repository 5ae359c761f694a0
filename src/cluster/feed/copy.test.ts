import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger } from '../../base/io/index.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { createSimulatedDisk } from '../../testing/simulator/index.ts'
import { CatalogCopy } from './copy.ts'
import type { Update } from './messages.ts'

const path = '/data/catalog-copy'
/** Sets two entries in one commit. */
const updateAt = (index: number, bytes = 10): Update => ({
  stamp: { term: 1, index, digest: 0n },
  isWhole: index === 1,
  commits: [['a', 'b'].map((name) => ({ name, version: index, value: new Uint8Array(bytes) }))],
})
const versionsOf = (copy: CatalogCopy): number[] => copy.entries('').map(({ version }) => version)

async function create(seed = 1) {
  const disk = createSimulatedDisk({ random: new SeededRandom(seed) })
  await disk.makeDirectory('/data')
  return {
    disk,
    open: () =>
      CatalogCopy.open({ disk: disk.mount(), logger: silentLogger, dataDirectory: '/data', hasRoles: true }),
  }
}

test('a power cut at any disk operation leaves whole commits, and none that was shown is lost', async () => {
  for (let operation = 1, isComplete = false; !isComplete; operation++) {
    const { disk, open } = await create(operation)
    const copy = await open()
    disk.haltAt(disk.operationCount + operation)
    const write = async (): Promise<void> => {
      // The large one makes the file be written anew.
      for (let index = 1; index <= 5; index++) await copy.accept(updateAt(index, index === 2 ? 600_000 : 10))
    }
    isComplete = (await Promise.race([write(), disk.halted])) !== 'halted'
    if (isComplete) assert.ok((disk.cachedBytes(path)?.length ?? 0) < 1_000, 'the file is short again')
    disk.crash()
    const again = await open()
    const { index } = again.stamp
    assert.ok(index >= copy.stamp.index, `operation ${operation}`)
    assert.deepEqual(versionsOf(again), index === 0 ? [] : [index, index])
  }
})

test('damage makes the copy older, and a full disk does not keep changes from it', async () => {
  const { disk, open } = await create()
  const first = await open()
  for (const index of [1, 2]) await first.accept(updateAt(index))
  const size = disk.cachedBytes(path)?.length ?? 0
  disk.rot(path, { first: size - 2, end: size - 1 })
  disk.crash()
  const copy = await open()
  assert.deepEqual(versionsOf(copy), [1, 1])
  disk.setFaults({ bytesMax: disk.usedBytes })
  await copy.accept(updateAt(2))
  assert.deepEqual(versionsOf(copy), [2, 2])
  disk.clearFaults()
  await copy.accept(updateAt(3))
  assert.deepEqual((await open()).stamp, copy.stamp)
})

test('a copy with a damaged version byte is empty, and is written anew', async () => {
  const { disk, open } = await create()
  await (await open()).accept(updateAt(1))
  disk.rot(path, { first: 0, end: 1 })
  disk.crash()
  const copy = await open()
  assert.deepEqual(versionsOf(copy), [])
  await copy.accept(updateAt(1))
  assert.deepEqual(versionsOf(await open()), [1, 1])
})
