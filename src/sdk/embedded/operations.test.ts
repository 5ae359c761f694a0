import assert from 'node:assert/strict'
import test from 'node:test'
import { isQuorateError, utf8Encode } from '../../base/util/index.ts'
import { plainRange } from '../../etcd/mvcc/index.ts'
import type { OperationInput } from '../api/index.ts'
import { prefixInterval, transactionOperation } from './operations.ts'

const none = new Uint8Array(0)
const text = utf8Encode

function rejects(transaction: unknown, message: string): void {
  assert.throws(
    () => transactionOperation(transaction),
    (error) => {
      assert.ok(isQuorateError(error, 'invalid-argument'), String(error))
      assert.ok(error.message.includes(message), error.message)
      return true
    },
  )
}

test('missing fields of a transaction get their defaults', () => {
  const { transaction: given } = transactionOperation({
    compare: [{ key: 'a', target: 'version' }],
    success: [
      { kind: 'put', key: 'a', value: '1' },
      { kind: 'deleteRange', key: 'b' },
    ],
    failure: [{ kind: 'range', key: 'a' }],
  })
  assert.deepEqual(given, {
    kind: 'transaction',
    compare: [
      {
        key: text('a'),
        rangeEnd: none,
        target: 'version',
        result: 'equal',
        number: 0,
        value: none,
        lease: 0n,
      },
    ],
    success: [
      {
        kind: 'put',
        key: text('a'),
        value: text('1'),
        lease: 0n,
        previous: false,
        ignoreValue: false,
        ignoreLease: false,
      },
      { kind: 'deleteRange', key: text('b'), rangeEnd: none, previous: false },
    ],
    failure: [plainRange({ key: text('a'), rangeEnd: none })],
  })
  const empty = { kind: 'transaction', compare: [], success: [], failure: [] }
  assert.deepEqual(transactionOperation({}), { transaction: empty, records: [] })
  // A complete transaction does not change.
  assert.deepEqual(transactionOperation(given), { transaction: given, records: [] })
})

test('an error about an invalid transaction names the invalid part', () => {
  rejects({ succes: [] }, 'the transaction has no field "succes"; did you mean "success"?')
  rejects({ success: [{ kind: 'put', key: 'a' }] }, 'the transaction: success[0] has no value')
  rejects(
    { success: [{ kind: 'put', key: 'a', value: 5 }] },
    'the transaction: success[0]: value must be a string',
  )
  rejects({ failure: [{ kind: 'delete', key: 'a' }] }, 'failure[0] must have the kind range, put')
  rejects({ failure: [undefined] }, 'failure[0] must have the kind')
  rejects({ compare: [{ key: 'a' }] }, 'compare[0]: target is missing')
  rejects(
    { compare: [{ key: 'a', target: 'value' }] },
    'to check for a missing key, compare its version with 0',
  )
  rejects({ success: [{ kind: 'range', key: 'a', prefix: true, rangeEnd: 'b' }] }, 'both prefix and rangeEnd')
})

test('a transaction that contains itself is rejected', () => {
  const success: OperationInput[] = []
  success.push({ kind: 'transaction', success })
  assert.throws(() => transactionOperation({ success }), { code: 'too-many-operations' })
})

test('a prefix selects the range of all keys that begin with it', () => {
  const everything = Uint8Array.of(0)
  assert.deepEqual(prefixInterval(text('ab')), { key: text('ab'), rangeEnd: text('ac') })
  assert.deepEqual(prefixInterval(Uint8Array.of(1, 0xff)), {
    key: Uint8Array.of(1, 0xff),
    rangeEnd: Uint8Array.of(2),
  })
  assert.deepEqual(prefixInterval(Uint8Array.of(0xff)), { key: Uint8Array.of(0xff), rangeEnd: everything })
  assert.deepEqual(prefixInterval(none), { key: everything, rangeEnd: everything })
})
