import assert from 'node:assert/strict'
import test from 'node:test'
import { openEtcdApi } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { OperationCounts } from './operation-counts.ts'

test('puts and deletes count also within transactions, and a transaction counts from two operations on', async () => {
  const core = openTestCore()
  const counts = new OperationCounts(core)
  const api = openEtcdApi(core)
  const call = (method: string, message: string, text: string): Promise<unknown> =>
    api.call(`/etcdserverpb.KV/${method}`, encodeText(message, text))
  await call('Put', 'PutRequest', '{key: a}')
  await call('DeleteRange', 'DeleteRangeRequest', '{key: x}')
  await call('Txn', 'TxnRequest', '{success: [{requestPut: {key: b}}]}')
  const inner = '{requestTxn: {success: [{requestPut: {key: c}}, {requestDeleteRange: {key: a}}]}}'
  await call('Txn', 'TxnRequest', `{success: [${inner}, {requestPut: {key: d}}, {requestRange: {key: b}}]}`)
  assert.deepEqual({ ...counts }, { puts: 4, deletes: 2, transactions: 2 })
})
