import assert from 'node:assert/strict'
import test from 'node:test'
import { LoneValue } from '../clocks/index.ts'
import { slotOf } from '../structures/index.ts'
import { CrdtMap } from './crdt-map.ts'

test('the digest of a string with an expiry equals that of released builds', () => {
  const data = new CrdtMap()
  data.merge({ key: 'a', part: 'string', field: '', register: new LoneValue(1, 2, 'x') })
  data.merge({ key: 'a', part: 'expiry', field: '', register: new LoneValue(1, 2, 5) })
  assert.equal(data.digestOf(slotOf('a')), 2_636_882_899_246_464)
})
