import assert from 'node:assert/strict'
import test from 'node:test'
import { type EtcdApi, openEtcdApi, settle } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  decodeLogResponse,
  encodeLogRequest,
  encodePutRequest,
  type LogEntry,
  type LogResponse,
} from '../codec/index.ts'
import { encodeCommand } from '../mvcc/index.ts'
import { describeEntry } from './log.ts'

const defaults = { first: 0, limit: 0, values: false, wait: false, redis: false }

async function read(api: EtcdApi, change: Partial<typeof defaults> = {}): Promise<LogResponse> {
  const { message, error } = await api.call('/quorate.Log/Read', encodeLogRequest({ ...defaults, ...change }))
  assert.equal(error, undefined)
  return decodeLogResponse(message ?? assert.fail('there is an answer'))
}

function put(api: EtcdApi, key: string, value: string) {
  const request = { key: utf8Encode(key), value: utf8Encode(value), lease: 0n }
  const flags = { prevKv: false, ignoreValue: false, ignoreLease: false }
  return api.call('/etcdserverpb.KV/Put', encodePutRequest({ ...request, ...flags }))
}

/** Such as "put a=1", "delete b..c", and "| put d" for what happens if the compares do not hold. */
function line({ kind, text, changes }: LogEntry): string {
  const words = changes.map(({ key, rangeEnd, value, isDelete, isOtherwise }) => {
    const end = rangeEnd.length === 0 ? '' : `..${utf8Decode(rangeEnd)}`
    const content = value === undefined ? '' : `=${utf8Decode(value)}`
    return `${isOtherwise ? '| ' : ''}${isDelete ? '-' : ''}${utf8Decode(key)}${end}${content}`
  })
  return [kind, ...(text === '' ? [] : [`(${text})`]), ...words].join(' ')
}

test('each kind of entry is described in words, with the keys that it may change', async () => {
  const api = openEtcdApi(openTestCore())
  const calls: readonly [path: string, message: string, text: string][] = [
    ['Lease/LeaseGrant', 'LeaseGrantRequest', '{id: 255, ttl: 60}'],
    ['KV/Put', 'PutRequest', '{key: a, value: 1, lease: 255}'],
    ['KV/DeleteRange', 'DeleteRangeRequest', '{key: b, rangeEnd: c}'],
    [
      'KV/Txn',
      'TxnRequest',
      `{compare: [{key: a}], success: [{requestPut: {key: a, value: 2}}, {requestRange: {key: z}}],
        failure: [{requestTxn: {success: [{requestDeleteRange: {key: d}}]}}]}`,
    ],
    ['KV/Compact', 'CompactionRequest', '{revision: 2}'],
    ['Lease/LeaseRevoke', 'LeaseIdRequest', '{id: 255}'],
    ['Auth/UserAdd', 'AuthUserAddRequest', '{name: alice, password: secret}'],
  ]
  for (const [path, message, text] of calls) {
    const { error } = await api.call(`/etcdserverpb.${path}`, encodeText(message, text))
    assert.equal(error, undefined, path)
  }
  const { entries, appliedIndex, leaderName } = await read(api, { values: true })
  assert.deepEqual(entries.map(line), [
    'lease grant (lease ff, 60 s)',
    'put (lease ff) a=1',
    'delete -b..c',
    'transaction a=2 | -d',
    'compaction (up to revision 2)',
    'lease revoke (lease ff)',
    'catalog (access, user/alice)',
  ])
  assert.deepEqual([appliedIndex, leaderName, entries[1]?.term], [7, 'one', 2])
  // Values only come on request, and never those of users.
  assert.equal((await read(api)).entries.map(line)[1], 'put (lease ff) a')
  assert.ok(!Buffer.from(JSON.stringify(entries.at(-1))).includes('secret'))
})

test('an answer has the last entries, or those from an index on, up to a limit in number and bytes', async () => {
  const api = openEtcdApi(openTestCore())
  for (let i = 1; i <= 120; i++) await put(api, `k${i}`, 'v')
  const range = async (change: Partial<typeof defaults>) => {
    const { entries } = await read(api, change)
    return [entries[0]?.index, entries.at(-1)?.index]
  }
  assert.deepEqual(await range({}), [21, 120])
  assert.deepEqual(await range({ limit: 3 }), [118, 120])
  assert.deepEqual(await range({ first: 5, limit: 3 }), [5, 7])
  assert.deepEqual(await range({ first: 119 }), [119, 120])
  assert.deepEqual(await range({ first: 121 }), [undefined, undefined])
  for (let i = 1; i <= 4; i++) await put(api, 'big', 'x'.repeat(400_000))
  assert.deepEqual(await range({ first: 121, values: true }), [121, 122])
  assert.deepEqual(await range({ first: 121 }), [121, 124])
})

test('an answer ends before entries that a snapshot replaces meanwhile', async () => {
  const api = openEtcdApi(openTestCore())
  for (const key of ['a', 'b', 'c']) await put(api, key, 'v')
  const readLog = async (first: number) => {
    if (first === 2) throw new QuorateError('log-released', 'the log starts after index 2')
    return api.group.entries.slice(first - 1, first)
  }
  Object.assign(api.node, { readLog })
  assert.deepEqual((await read(api, { first: 1 })).entries.map(line), ['put a'])
  assert.deepEqual((await read(api, { first: 2 })).entries.map(line), ['put c'])
})

test('who waits gets the next entry when it is applied, unless the role was lost meanwhile', async () => {
  const api = openEtcdApi(openTestCore())
  await put(api, 'a', '1')
  const waiting = read(api, { first: 2, wait: true })
  await settle()
  await put(api, 'b', '2')
  assert.deepEqual((await waiting).entries.map(line), ['put b'])

  const auth = async (method: string, message: string, text: string, user?: string) => {
    const metadata = new Map(user === undefined ? [] : [['token', `${user}.${user}`]])
    const { error } = await api.call(`/etcdserverpb.Auth/${method}`, encodeText(message, text), metadata)
    assert.equal(error, undefined, method)
  }
  for (const user of ['root', 'alice']) {
    await auth('UserAdd', 'AuthUserAddRequest', `{name: ${user}, password: ${user}}`)
    await auth('UserGrantRole', 'AuthUserGrantRoleRequest', `{user: ${user}, role: root}`)
  }
  await auth('AuthEnable', 'AuthNameRequest', '{}')
  const { appliedIndex } = api.group.status()
  const request = encodeLogRequest({ ...defaults, first: appliedIndex + 1, wait: true })
  const refused = api.call('/quorate.Log/Read', request, new Map([['token', 'alice.alice']]))
  await settle()
  await auth('UserRevokeRole', 'AuthUserRevokeRoleRequest', '{name: alice, role: root}', 'root')
  assert.equal((await refused).error?.message, 'etcdserver: permission denied')
})

test('an entry of a newer version is shown as unknown', () => {
  const command = encodeCommand({ session: undefined, write: { kind: 'compact', revision: 1 } })
  command[0] = 99
  const content = { kind: 'command', timeMs: 5, command } as const
  const { kind, text } = describeEntry({ index: 1, term: 1, size: 9, content }, true)
  assert.equal(kind, 'unknown')
  assert.match(text, /version 99/)
})
