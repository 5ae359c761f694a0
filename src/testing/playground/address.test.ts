import assert from 'node:assert/strict'
import test from 'node:test'
import { readAddress, writeAddress } from './address.ts'

test('an address has the scene, the seed and what the viewer did', () => {
  const address = {
    scene: 'generation-clock',
    seed: 3,
    actions: [
      { atMs: 400, action: 'cut n1 n2' },
      { atMs: 900, action: 'write n3 x 5' },
    ],
  }
  const fragment = writeAddress(address)
  assert.equal(fragment, '#generation-clock;seed=3;400.cut.n1.n2;900.write.n3.x.5')
  assert.deepEqual(readAddress(fragment), { ...address, refused: [] })
  assert.equal(writeAddress({ scene: 'lease', seed: 1, actions: [] }), '#lease')
})

test('parts that say nothing are named and do no harm', () => {
  const fragment = '#lease;seed=x;seed=99999999999;;12;-5.cut.n1.n2;1e3.cut.n1.n2;99999999.stop.n1;7.stop.n1'
  assert.deepEqual(readAddress(fragment), {
    scene: 'lease',
    seed: 1,
    actions: [{ atMs: 7, action: 'stop n1' }],
    refused: ['seed=x', 'seed=99999999999', '', '12', '-5.cut.n1.n2', '1e3.cut.n1.n2', '99999999.stop.n1'],
  })
  assert.deepEqual(readAddress(''), { scene: '', seed: 1, actions: [], refused: [] })
})
