import assert from 'node:assert/strict'
import test from 'node:test'
import {
  type Credentials,
  credentialsFromJson,
  credentialsOfHash,
  credentialsToJson,
  isSamePassword,
} from './credentials.ts'

const verifier = {
  salt: Uint8Array.of(1, 2, 255),
  iterations: 4_096,
  storedKey: Uint8Array.of(0, 128),
  serverKey: Uint8Array.of(9),
}

const hash = '$2a$10$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'

test('credentials survive JSON', () => {
  const all: readonly Credentials[] = [
    {},
    { scramSha256: verifier },
    { scramSha512: { ...verifier, salt: new Uint8Array(0) } },
    { scramSha256: verifier, scramSha512: { ...verifier, iterations: 16_384 } },
    { bcrypt: hash },
    { bcrypt: hash, scramSha256: verifier },
  ]
  for (const credentials of all) {
    const text = JSON.stringify(credentialsToJson(credentials))
    assert.deepEqual(credentialsFromJson(JSON.parse(text)), credentials)
  }
})

test('damaged credentials are an error that does not quote them', () => {
  const json = { salt: 'AAEC', iterations: 1, storedKey: 'c2VjcmV0', serverKey: 'AAEC' }
  for (const damage of [
    { storedKey: 'c2VjcmV0=' },
    { salt: 'c2Vj_mV0' },
    { iterations: 0 },
    { iterations: 1.5 },
  ]) {
    const damaged = { scramSha256: { ...json, ...damage } }
    assert.throws(
      () => credentialsFromJson(damaged),
      (error: Error) => 'code' in error && error.code === 'data-damaged' && !error.message.includes('c2V'),
    )
  }
})

test('a hash of etcd is accepted if checking it takes at most about a second', () => {
  for (const text of [hash, hash.replace('2a', '2b'), hash.replace('10', '04'), hash.replace('10', '14')])
    assert.deepEqual(credentialsOfHash(text), { bcrypt: text })
  for (const text of ['', '*', `${hash}x`, hash.replace('10', '03'), hash.replace('10', '15'), hash.slice(1)])
    assert.equal(credentialsOfHash(text), undefined, text)
})

test('a password stays the same when verifiers are added to its hash', () => {
  assert.ok(isSamePassword({ bcrypt: hash }, { bcrypt: hash, scramSha256: verifier }))
  assert.ok(!isSamePassword({ bcrypt: hash, scramSha256: verifier }, { scramSha256: verifier }))
  assert.ok(!isSamePassword({ bcrypt: hash }, { bcrypt: hash.replace('10', '11') }))
})
