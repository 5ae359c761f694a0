import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import type { CatalogEntry } from '../catalog/index.ts'
import type { Credentials } from './credentials.ts'
import { decodeUser, encodeUser } from './entries.ts'
import { verifierChanges } from './index.ts'

const key = Uint8Array.of(1)
const verifier = { salt: key, iterations: 4_096, storedKey: key, serverKey: key }
const bcrypt = '$2a$10$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'
const verified = { bcrypt, scramSha256: verifier }

function changesFor(credentials: Credentials | undefined): ReturnType<typeof verifierChanges> {
  const entries: Readonly<Record<string, CatalogEntry>> = {
    access: { name: 'access', version: 7, value: utf8Encode('{"isEnabled":true}') },
    'user/ann': { name: 'user/ann', version: 5, value: encodeUser({ roles: ['a'], credentials }, undefined) },
  }
  return verifierChanges({ get: (name) => entries[name] }, 'ann', verified)
}

test('verifiers are added to the hash of a user, unless users have changed meanwhile', () => {
  const [access, user] = changesFor({ bcrypt })
  assert.deepEqual([access?.name, access?.expected, user?.name, user?.expected], ['access', 7, 'user/ann', 5])
  assert.deepEqual(access?.value && JSON.parse(Buffer.from(access.value).toString()), { isEnabled: true })
  assert.deepEqual(user?.value && decodeUser(user.value), { roles: ['a'], credentials: verified })
})

test('another password wins over verifiers of the old one', () => {
  const other = { bcrypt: bcrypt.replace('CC', 'DD') }
  for (const credentials of [other, { scramSha256: verifier }, {}, undefined, verified])
    assert.deepEqual(changesFor(credentials), [])
})
