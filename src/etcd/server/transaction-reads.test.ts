import assert from 'node:assert/strict'
import test from 'node:test'
import { type Answer, type EtcdApi, openEtcdApi } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { decodeRangeResponse, decodeTxnResponse } from '../codec/index.ts'

const path = '/etcdserverpb.KV'
const range = (fields = ''): string => `{key: k, rangeEnd: l${fields}}`
const get = (fields = ''): string => `{requestRange: ${range(fields)}}`
const write = '{requestPut: {key: done}}'

async function openWith(keyCount: number, valueBytes: number): Promise<EtcdApi> {
  const api = openEtcdApi(openTestCore())
  for (let i = 0; i < keyCount; i++) {
    await api.call(`${path}/Put`, encodeText('PutRequest', `{key: k${i}, value: ${'v'.repeat(valueBytes)}}`))
  }
  return api
}

function transact(api: EtcdApi, success: readonly string[]): Promise<Answer> {
  return api.call(`${path}/Txn`, encodeText('TxnRequest', `{success: [${success.join(', ')}]}`))
}

const times = (count: number, text: string): string[] => Array.from({ length: count }, () => text)

test('each large range of a transaction has the response of Range, also from the cache', async () => {
  const api = await openWith(400, 500)
  const options = ['', ', limit: 3', '', ', sortOrder: 2', ', countOnly: true']
  const { message } = await transact(api, options.map(get))
  const { responses } = decodeTxnResponse(message ?? assert.fail())
  for (const [i, fields] of options.entries()) {
    const alone = await api.call(`${path}/Range`, encodeText('RangeRequest', range(fields)))
    const header = { clusterId: 0n, memberId: 0n, revision: api.core.revision, raftTerm: 0 }
    const responseRange = { ...decodeRangeResponse(alone.message ?? assert.fail()), header }
    assert.deepEqual(responses[i], { kind: 'responseRange', responseRange })
  }
})

test('a transaction that reads the same large values again and again is refused before the log', async (t) => {
  if (isLeftOut(t)) return
  const api = await openWith(30, 100_000)
  const { revision } = api.core
  for (const success of [times(100, get()), [write, ...times(100, get())]]) {
    assert.equal((await transact(api, success)).error?.message, 'etcdserver: request is too large')
  }
  assert.equal(api.core.revision, revision)
  assert.equal((await transact(api, [write, ...times(4, get())])).error, undefined)
})

test('a write that sorts the same keys again and again is refused, and one that reads few of them is not', async () => {
  const api = await openWith(1_000, 1)
  const { error } = await transact(api, [write, ...times(120, get(', limit: 1, sortOrder: 2'))])
  assert.equal(error?.message, 'etcdserver: request is too large')
  assert.equal((await transact(api, [write, ...times(120, get(', limit: 1'))])).error, undefined)
})
