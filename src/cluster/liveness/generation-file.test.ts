import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromHex, SeededRandom } from '../../base/util/index.ts'
import { createSimulatedDisk } from '../../testing/simulator/index.ts'
import { takeGeneration } from './generation-file.ts'

test('the generation grows with each start, also when the clock goes back or the file is damaged', async () => {
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  const take = (atLeast: number): Promise<number> => takeGeneration(disk, '.', atLeast)
  assert.equal(await take(1_700_000_000_000), 1_700_000_000_000)
  const file = await disk.open('./generation', { create: false })
  const bytes = new Uint8Array(12)
  await file.read(0, bytes)
  // The example of docs/internals/formats/directory.md.
  assert.deepEqual(bytes, bytesFromHex('0068e5cf8b0100007966b118'))
  await file.close()
  assert.equal(await take(5), 1_700_000_000_001)
  disk.crash()
  assert.equal(await take(5), 1_700_000_000_002)
  const damaged = await disk.open('./generation', { create: false })
  await damaged.write(0, [Uint8Array.of(7)])
  await damaged.sync()
  await damaged.close()
  assert.equal(await take(5), 5)
})

test('the first generation outlives a power failure', async () => {
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  await takeGeneration(disk, '.', 100)
  disk.crash('nothing')
  assert.equal(await takeGeneration(disk, '.', 5), 101)
})
