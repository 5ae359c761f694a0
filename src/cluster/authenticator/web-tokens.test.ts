import assert from 'node:assert/strict'
import { createHmac, createSecretKey } from 'node:crypto'
import test from 'node:test'
import { decodePart, readWebToken, webTokenMethods } from './web-tokens.ts'

test('a signed token with a critical extension is refused', () => {
  const method = webTokenMethods.find(({ name }) => name === 'HS256') ?? assert.fail()
  const key = createSecretKey(Buffer.from('secret'))
  const userOf = (header: object): string | undefined => {
    const parts = [
      { alg: 'HS256', ...header },
      { username: 'ann', revision: 1 },
    ]
    const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
    const token = `${signed}.${createHmac('sha256', key).update(signed).digest('base64url')}`
    return readWebToken({ method, signKey: key, verifyKey: key }, token)?.username
  }
  assert.equal(userOf({ audience: 'other' }), 'ann')
  for (const crit of [['audience'], [], null]) assert.equal(userOf({ audience: 'other', crit }), undefined)
})

test('a part of a token is a JSON object', () => {
  const decode = (json: string): unknown => decodePart(Buffer.from(json).toString('base64url'))
  assert.deepEqual(decode('{"alg":"HS256"}'), { alg: 'HS256' })
  for (const json of ['[1,2]', 'null', '"text"', '{']) assert.equal(decode(json), undefined)
})
