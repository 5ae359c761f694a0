import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import { AccessControl } from './access-control.ts'

test('access control notices other users under a version that a forced survivor has used again', () => {
  const entryOf = (isEnabled: boolean) => ({
    name: 'access',
    version: 7,
    value: utf8Encode(JSON.stringify({ isEnabled, revision: 2 })),
  })
  let entry = entryOf(false)
  const control = new AccessControl({ get: () => entry, entries: () => [], onChange: () => () => undefined })
  assert.equal(control.isEnabled, false)
  entry = entryOf(true)
  assert.equal(control.isEnabled, true)
})
