import assert from 'node:assert/strict'
import test from 'node:test'
import { runInNewContext } from 'node:vm'
import { isQuorateError } from '../../base/util/index.ts'
import { booleanValue, bytes, leaseId, listOf, readFields, timeout, wholeNumber } from './fields.ts'

function rejects(read: () => unknown, text: string): void {
  assert.throws(read, (error) => {
    assert.ok(isQuorateError(error, 'invalid-argument'), String(error))
    assert.ok(error.message.includes(text), error.message)
    return true
  })
}

test('missing fields get their defaults', () => {
  const readers = { key: bytes, limit: wholeNumber, previous: booleanValue }
  assert.deepEqual(readFields('it', { key: 'é', limit: undefined }, readers), {
    key: Uint8Array.of(0xc3, 0xa9),
    limit: 0,
    previous: false,
  })
  assert.deepEqual(readFields('it', undefined, { limit: wholeNumber }), { limit: 0 })
})

test('an error about an unknown field suggests a similar one', () => {
  const readers = { directory: booleanValue, fromRevision: booleanValue, keysOnly: booleanValue }
  rejects(() => readFields('it', { dir: true }, readers), 'it has no field "dir"; did you mean "directory"?')
  rejects(() => readFields('it', { form_revision: 1 }, readers), 'did you mean "fromRevision"?')
  rejects(() => readFields('it', { keysonly: true }, readers), 'did you mean "keysOnly"?')
  rejects(() => readFields('it', { port: 1 }, readers), 'it has directory, fromRevision, keysOnly')
  // Properties of `Object.prototype` do not count as known fields.
  rejects(() => readFields('it', { toString: 1 }, readers), 'it has no field "toString"')
  for (const given of ['text', 5, [], new Uint8Array(1)]) {
    rejects(() => readFields('it', given, readers), 'it needs an object with named fields')
  }
})

test('bytes are copied from every kind of byte array', () => {
  const shared = new Uint8Array(8).fill(7)
  const given = [
    shared.subarray(2, 4),
    Buffer.from(shared.buffer, 2, 2),
    runInNewContext('Uint8Array.of(7, 7)'),
  ]
  for (const one of given) {
    const copy = bytes(one, 'key')
    assert.deepEqual(copy, Uint8Array.of(7, 7))
    assert.equal(copy.buffer.byteLength, 2)
  }
})

test('keys and values are strings or bytes, and strings must have a UTF-8 encoding', () => {
  for (const given of [1, {}, null, undefined, ['a'], new Uint16Array(1)]) {
    rejects(() => bytes(given, 'put: key'), 'put: key must be a string or a Uint8Array, not')
  }
  rejects(() => bytes('half \ud83d', 'key'), 'half of a surrogate pair')
  assert.deepEqual(bytes('\u{1f600}', 'key'), Uint8Array.of(0xf0, 0x9f, 0x98, 0x80))
})

test('fractions and unsafe integers are rejected', () => {
  for (const given of [-1, 1.5, Number.NaN, Infinity, 2 ** 53, '5', 5n]) {
    rejects(() => wholeNumber(given, 'limit'), 'limit must be a whole number, 0 or above')
  }
  for (const given of [0, -1, Number.NaN, Infinity, '5'])
    rejects(() => timeout(given, 'timeoutMs'), 'milliseconds')
  assert.equal(timeout(undefined, 'timeoutMs'), 7_000)
})

test('a lease is given by its id as a bigint or safe integer, or by the lease object', () => {
  assert.equal(leaseId(5n, 'lease'), 5n)
  assert.equal(leaseId(5, 'lease'), 5n)
  assert.equal(leaseId({ id: 5n }, 'lease'), 5n)
  for (const given of [0, -1, 1n << 64n, 2 ** 53, 1.5, '5', {}, null, undefined]) {
    rejects(() => leaseId(given, 'lease'), 'lease must be a lease or the id of one')
  }
})

test('an error about an item of an array has its index', () => {
  assert.deepEqual(listOf(wholeNumber)(undefined, 'success'), [])
  rejects(() => listOf(wholeNumber)([1, -1], 'success'), 'success[1] must be a whole number')
  rejects(() => listOf(wholeNumber)('ab', 'success'), 'success must be an array')
  // A hole in an array is an invalid item, not a missing one.
  rejects(() => listOf(bytes)(new Array(2), 'success'), 'success[0] must be a string')
})
