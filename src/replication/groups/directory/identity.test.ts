import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, SeededRandom } from '../../../base/util/index.ts'
import { createSimulatedDisk } from '../../../testing/simulator/index.ts'
import { readIdentity, writeIdentity } from './identity.ts'

test('a written identity survives a power cut that loses everything that was not synced', async () => {
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  await disk.makeDirectory('/data')
  const ids = { clusterId: 1n, nodeId: 2n, directoryId: 3n }
  for (const isReady of [false, true]) {
    const identity = { ...ids, isReady, isJoined: false, isOutsideCore: false, members: emptyBytes }
    await writeIdentity(disk, '/data', identity)
    disk.crash('nothing')
    assert.deepEqual(await readIdentity(disk, '/data'), identity)
  }
})
