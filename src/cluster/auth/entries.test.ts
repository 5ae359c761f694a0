import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { decodeUser, encodeUser } from './entries.ts'
import type { RedisRules } from './redis-rules.ts'

const selector = { commands: ['+get'], keys: [{ type: 'read', pattern: '\xff*' }], channels: ['a'] } as const
const redis: RedisRules = { isOn: true, isNopass: false, hashes: [], selectors: [selector] }
const stored = (json: object): Uint8Array => utf8Encode(JSON.stringify(json))

test('a user with Redis rules loses the field that older builds need, and keeps its rules through other changes', () => {
  const ruled = encodeUser({ roles: ['a'], credentials: {}, redis }, stored({ roles: ['a'] }))
  assert.deepEqual(JSON.parse(utf8Decode(ruled) ?? ''), { grantedRoles: ['a'], credentials: {}, redis })
  const changed = encodeUser({ roles: [], credentials: {} }, ruled)
  assert.deepEqual(decodeUser(changed), { roles: [], credentials: {}, redis })
})

test('a user that an older build has written over inherits nothing', () => {
  const user = decodeUser(stored({ grantedRoles: ['root'], redis, roles: [], credentials: {} }))
  assert.deepEqual(user, { roles: [], credentials: {} })
})

test('rules that are malformed or of a later build make the user unreadable', () => {
  const changes = [
    { selectors: [] },
    { isOn: 1 },
    { hashes: undefined },
    { selectors: [{ ...selector, databases: [1] }] },
  ]
  for (const change of changes)
    assert.equal(decodeUser(stored({ grantedRoles: [], redis: { ...redis, ...change } })), undefined)
})
