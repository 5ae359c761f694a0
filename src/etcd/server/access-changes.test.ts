// Permissions that change while a write is in the log, or while a stream is open.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type Answer, type EtcdApi, openEtcdApi, settle } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { timedTokens } from '../../../test/support/timed-tokens.ts'
import { GrpcError } from '../../net/grpc/index.ts'
import { decodeWatchResponse } from '../codec/index.ts'

const tokenOf = (user: string): [string, string] => ['token', `${user}.${user}`]

async function change(api: EtcdApi, method: string, text: string): Promise<void> {
  const request = encodeText(`Auth${method}Request`, text)
  const { error } = await api.call(`/etcdserverpb.Auth/${method}`, request, new Map([tokenOf('root')]))
  assert.equal(error, undefined, `${method} ${text}`)
}

async function openGuardedApi(): Promise<EtcdApi> {
  const api = openEtcdApi(openTestCore())
  for (const user of ['root', 'alice']) await change(api, 'UserAdd', `{name: ${user}, password: ${user}}`)
  await change(api, 'RoleAdd', '{name: app}')
  await change(api, 'RoleGrantPermission', '{name: app, perm: {permType: 2, key: a}}')
  await change(api, 'UserGrantRole', '{user: alice, role: app}')
  await change(api, 'UserGrantRole', '{user: root, role: root}')
  return api
}

const enable = async (api: EtcdApi): Promise<void> => {
  const { error } = await api.call('/etcdserverpb.Auth/AuthEnable', new Uint8Array())
  assert.equal(error, undefined)
}

/** Puts the key `a`. `meanwhile` happens when the permission is checked and the write is on its way. */
function put(api: EtcdApi, metadata: [string, string][], meanwhile: () => Promise<void>): Promise<Answer> {
  const { group } = api
  const propose = group.propose.bind(group)
  group.propose = async (command, options) => {
    group.propose = propose
    await meanwhile()
    return propose(command, options)
  }
  return api.call('/etcdserverpb.KV/Put', encodeText('PutRequest', '{key: a, value: 1}'), new Map(metadata))
}

test('a write on its way is refused when its permission is revoked', async () => {
  const api = await openGuardedApi()
  await enable(api)
  const { revision } = api.core
  const revoke = (): Promise<void> => change(api, 'RoleRevokePermission', '{role: app, key: a}')
  const { error } = await put(api, [tokenOf('alice')], revoke)
  assert.equal(error?.message, 'etcdserver: permission denied')
  assert.equal(api.core.revision, revision)
})

test('a write on its way is repeated when other permissions change, and happens once', async () => {
  const api = await openGuardedApi()
  await enable(api)
  const { revision } = api.core
  const { error } = await put(api, [tokenOf('alice')], () => change(api, 'RoleAdd', '{name: other}'))
  assert.equal(error, undefined)
  assert.equal(api.core.revision, revision + 1)
})

test('a write without a user has no effect after access control was enabled', async () => {
  const api = await openGuardedApi()
  const { revision } = api.core
  const { error } = await put(api, [], () => enable(api))
  assert.equal(error?.message, 'etcdserver: user name is empty')
  assert.equal(api.core.revision, revision)
})

function putAsRoot(api: EtcdApi, key: string, value: string): Promise<Answer> {
  const request = encodeText('PutRequest', `{key: ${key}, value: ${value}}`)
  return api.call('/etcdserverpb.KV/Put', request, new Map([tokenOf('root')]))
}

test('a watcher ends with its permission, whatever id its client has chosen', async () => {
  for (const watchId of [7, -1, -7]) {
    const api = await openGuardedApi()
    await enable(api)
    const stream = api.open('/etcdserverpb.Watch/Watch', new Map([tokenOf('alice')]))
    stream.write(encodeText('WatchRequest', `{createRequest: {key: a, watchId: ${watchId}}}`))
    await settle()
    assert.equal(stream.read().length, 1)
    await change(api, 'RoleRevokePermission', '{role: app, key: a}')
    await putAsRoot(api, 'a', 'secret')
    await settle()
    const responses = stream.read().map((message) => decodeWatchResponse(message))
    assert.deepEqual(
      responses.map(({ canceled, events }) => [canceled, events.length]),
      [[true, 0]],
    )
  }
})

test('a watch stream ends when the token of a provider expires, also without an event', async () => {
  const api = await openGuardedApi()
  await enable(api)
  const provider = timedTokens(api.time)
  Object.assign(api.node.access?.authenticator ?? {}, { provider, userOfToken: provider.userOf })
  const token = `alice@${api.time.monotonicMs() + 25_000}`
  const stream = api.open('/etcdserverpb.Watch/Watch', new Map([['token', token]]))
  stream.write(encodeText('WatchRequest', '{createRequest: {key: a}}'))
  await api.time.advance(24_999)
  assert.equal(stream.ending, 'open')
  await api.time.advance(1)
  assert.match(String(stream.ending), /the token has expired/)
})

test('a range stream ends when its client loses the permission', async () => {
  const api = await openGuardedApi()
  await change(api, 'RoleGrantPermission', '{name: app, perm: {key: k, rangeEnd: l}}')
  await enable(api)
  for (let i = 0; i < 600; i++) await putAsRoot(api, `k${i}`, 'v'.repeat(3_000))
  const stream = api.open('/etcdserverpb.KV/RangeStream', new Map([tokenOf('alice')]))
  stream.capacity = 1
  stream.write(encodeText('RangeRequest', '{key: k, rangeEnd: l}'))
  await settle()
  await change(api, 'UserRevokeRole', '{name: alice, role: app}')
  assert.equal(stream.read().length, 1)
  await settle()
  assert.equal(stream.read().length, 0)
  assert.ok(stream.ending instanceof GrpcError)
  assert.equal(stream.ending.message, 'etcdserver: permission denied')
})

const forRoot: readonly [path: string, request: Uint8Array][] = [
  ['/etcdserverpb.Auth/UserList', new Uint8Array()],
  ['/etcdserverpb.Auth/UserAdd', encodeText('AuthUserAddRequest', '{name: mallory, password: m}')],
  ['/etcdserverpb.Cluster/MemberAdd', encodeText('MemberAddRequest', "{peerUrls: ['http://127.0.0.1:5']}")],
  ['/etcdserverpb.Maintenance/Alarm', encodeText('AlarmRequest', '{action: 2}')],
  ['/etcdserverpb.Maintenance/Defragment', new Uint8Array()],
  ['/etcdserverpb.Maintenance/Hash', new Uint8Array()],
  ['/etcdserverpb.Maintenance/HashKV', new Uint8Array()],
  ['/etcdserverpb.Maintenance/MoveLeader', encodeText('MoveLeaderRequest', '{targetId: 5}')],
  ['/etcdserverpb.Maintenance/Snapshot', new Uint8Array()],
  ['/quorate.Backup/Open', new Uint8Array()],
  ['/quorate.Backup/Read', new Uint8Array()],
  ['/quorate.Log/Read', new Uint8Array()],
]

async function errorOf(api: EtcdApi, path: string, request: Uint8Array, user: string): Promise<string> {
  const metadata = new Map([tokenOf(user)])
  if (api.services.get(path)?.kind === 'unary')
    return (await api.call(path, request, metadata)).error?.message ?? ''
  const stream = api.open(path, metadata)
  stream.write(request)
  await settle()
  return stream.ending instanceof Error ? stream.ending.message : ''
}

test('a member that lags behind serves no administrator who has lost the role', async () => {
  for (const [path, request] of forRoot) {
    const api = await openGuardedApi()
    await change(api, 'UserGrantRole', '{user: alice, role: root}')
    await enable(api)
    const { group } = api
    const readBarrier = group.readBarrier.bind(group)
    // The change was made elsewhere, and arrives here with the response of the majority.
    group.readBarrier = async () => {
      group.readBarrier = readBarrier
      await change(api, 'UserRevokeRole', '{name: alice, role: root}')
    }
    assert.equal(await errorOf(api, path, request, 'alice'), 'etcdserver: permission denied', path)
  }
})

test('a member that lags behind a grant accepts the write', async () => {
  const api = await openGuardedApi()
  await enable(api)
  const { group } = api
  const readBarrier = group.readBarrier.bind(group)
  group.readBarrier = async () => {
    group.readBarrier = readBarrier
    await change(api, 'RoleGrantPermission', '{name: app, perm: {permType: 2, key: b}}')
  }
  const request = encodeText('PutRequest', '{key: b, value: 1}')
  assert.equal(
    (await api.call('/etcdserverpb.KV/Put', request, new Map([tokenOf('alice')]))).error,
    undefined,
  )
})

test('without a majority, only what concerns one member is served', async () => {
  const api = await openGuardedApi()
  await enable(api)
  api.group.failures.set('readBarrier', 'timeout')
  const served: string[] = []
  for (const [path, request] of forRoot) {
    const error = await errorOf(api, path, request, 'root')
    if (error !== 'etcdserver: request timed out') served.push(path.replace(/.*\//, ''))
    assert.equal(
      await errorOf(api, path, request, 'alice'),
      error === '' ? 'etcdserver: permission denied' : error,
    )
  }
  assert.deepEqual(served, ['Defragment', 'Hash', 'HashKV', 'Snapshot', 'Read'])
})

test('a member without a leader knows the passwords, and waits for a leader if one is wrong', async () => {
  const api = await openGuardedApi()
  await enable(api)
  const { group } = api
  group.leader = 0n
  group.calls.length = 0
  const logIn = (password: string): Promise<Answer> =>
    api.call(
      '/etcdserverpb.Auth/Authenticate',
      encodeText('AuthenticateRequest', `{name: alice, password: ${password}}`),
    )
  assert.equal((await logIn('alice')).error, undefined)
  assert.deepEqual(group.calls, [])
  // The new password is there when a majority has responded.
  const readBarrier = group.readBarrier.bind(group)
  group.readBarrier = async () => {
    group.readBarrier = readBarrier
    await change(api, 'UserChangePassword', '{name: alice, password: new}')
  }
  assert.equal((await logIn('new')).error, undefined)
})
