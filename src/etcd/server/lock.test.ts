import assert from 'node:assert/strict'
import test from 'node:test'
import { type EtcdApi, openEtcdApi, PendingCall, settle } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { decodeToText, encodeText } from '../../../test/support/etcd-text.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { GrpcUnaryCall, Metadata } from '../../net/grpc/index.ts'

const lockPath = '/v3lockpb.Lock/Lock'

async function openWithLeases(count: number): Promise<EtcdApi> {
  const api = openEtcdApi(openTestCore())
  for (let id = 1; id <= count; id++) {
    await api.call('/etcdserverpb.Lease/LeaseGrant', encodeText('LeaseGrantRequest', `{id: ${id}, ttl: 60}`))
  }
  return api
}

function beginLock(api: EtcdApi, lease: number, client: Partial<GrpcUnaryCall> = {}): PendingCall {
  const method = api.services.get(lockPath)
  assert.ok(method?.kind === 'unary')
  const call = new PendingCall(method, { path: lockPath, ...client })
  call.write(encodeText('LockRequest', `{name: l, lease: ${lease}}`))
  return call
}

const unlock = (api: EtcdApi, lease: number, metadata?: Metadata): Promise<unknown> =>
  api.call('/v3lockpb.Lock/Unlock', encodeText('UnlockRequest', `{key: l/${lease.toString(16)}}`), metadata)
const root: Metadata = new Map([['token', 'root.r']])

function endingOf({ ending }: PendingCall): string {
  return ending instanceof Error ? ending.message : ending
}

test('each waiting client costs one watch, and the end of the owner wakes only the next one', async () => {
  const count = 200
  const api = await openWithLeases(count)
  const calls: PendingCall[] = []
  for (let lease = 1; lease <= count; lease++) {
    calls.push(beginLock(api, lease))
    await settle()
  }
  assert.equal(api.core.counts.watchStreams, count - 1)
  for (const lease of [1, 2]) {
    api.group.calls.length = 0
    await unlock(api, lease)
    await settle()
    assert.deepEqual(api.group.calls, ['propose', 'readBarrier'])
    assert.deepEqual(calls.slice(lease - 1, lease + 2).map(endingOf), ['ended', 'ended', 'open'])
  }
  // All clients of a connection can disappear at once.
  for (const call of calls) call.cancel()
  await settle()
  const { message } = await api.call(
    '/etcdserverpb.KV/Range',
    encodeText('RangeRequest', '{key: l/, rangeEnd: l0}'),
  )
  assert.match(decodeToText('RangeResponse', message ?? new Uint8Array(0)), /key: l\/3, .* count: 1\}$/)
  assert.equal(api.core.counts.watchStreams, 0)
})

test('a client whose key was deleted and created again does not pass those who came between', async () => {
  const api = await openWithLeases(3)
  const owner = beginLock(api, 1)
  const early = beginLock(api, 2)
  await settle()
  const other = beginLock(api, 3)
  await settle()
  // In one turn, so that `early` reads the keys when its own exists again.
  const gone = unlock(api, 2)
  const late = beginLock(api, 2)
  await gone
  await settle()
  assert.deepEqual([owner, early, other, late].map(endingOf), [
    'ended',
    'mutex: session is expired',
    'open',
    'open',
  ])
  await unlock(api, 1)
  await settle()
  assert.deepEqual([other, late].map(endingOf), ['ended', 'open'])
})

test('a client that gives up before it has its place leaves no key', async () => {
  const api = await openWithLeases(1)
  const call = beginLock(api, 1)
  call.cancel()
  await settle()
  assert.equal(api.core.revision, 3)
  assert.deepEqual(api.core.lease(1n, api.time.monotonicMs())?.keys, [])
})

async function enableAccess(api: EtcdApi): Promise<void> {
  const auth = (method: string, text: string): Promise<unknown> =>
    api.call(`/etcdserverpb.Auth/${method}`, encodeText(`Auth${method}Request`, text))
  await auth('UserAdd', '{name: root, password: r}')
  await auth('UserGrantRole', '{user: root, role: root}')
  await auth('UserAdd', '{name: alice, password: a}')
  await auth('RoleAdd', '{name: locks}')
  await auth('RoleGrantPermission', '{name: locks, perm: {permType: 2, key: l/, rangeEnd: l0}}')
  await auth('UserGrantRole', '{user: alice, role: locks}')
  await api.call('/etcdserverpb.Auth/AuthEnable', new Uint8Array(0))
}

const keysOf = (api: EtcdApi, lease: bigint): number | undefined =>
  api.core.lease(lease, api.time.monotonicMs())?.keys.length

test('a user named by a certificate waits for a lock, and leaves no key after giving up', async () => {
  const api = await openWithLeases(2)
  await enableAccess(api)
  const byCertificate = { clientName: 'root' }
  const [owner, next] = [beginLock(api, 1, byCertificate), beginLock(api, 2, byCertificate)]
  const nobody = beginLock(api, 2)
  await settle()
  assert.deepEqual([owner, next, nobody].map(endingOf), ['ended', 'open', 'etcdserver: user name is empty'])
  next.cancel()
  await settle()
  assert.deepEqual(api.core.lease(2n, api.time.monotonicMs())?.keys, [])
})

test('a client waits for a lock for longer than its token lives', async () => {
  const api = await openWithLeases(2)
  await enableAccess(api)
  const { authenticator } = api.node.access ?? assert.fail()
  const alice = { metadata: new Map([['token', 'alice.a']]) }
  const [owner, next] = [beginLock(api, 1, { clientName: 'root' }), beginLock(api, 2, alice)]
  await settle()
  const userOfToken = authenticator.userOfToken.bind(authenticator)
  authenticator.userOfToken = (token) => {
    if (token === 'alice.a') throw new QuorateError('auth-token-invalid', '')
    return userOfToken(token)
  }
  const late = beginLock(api, 2, alice)
  await unlock(api, 1, root)
  await settle()
  assert.deepEqual([owner, next, late].map(endingOf), ['ended', 'ended', 'etcdserver: invalid auth token'])
})

test('a client that loses its permission while it waits leaves no key', async () => {
  const api = await openWithLeases(2)
  await enableAccess(api)
  const alice = { metadata: new Map([['token', 'alice.a']]) }
  const [, next] = [beginLock(api, 1, { clientName: 'root' }), beginLock(api, 2, alice)]
  await settle()
  assert.equal(keysOf(api, 2n), 1)
  const request = encodeText('AuthUserRevokeRoleRequest', '{name: alice, role: locks}')
  await api.call('/etcdserverpb.Auth/UserRevokeRole', request, root)
  await unlock(api, 1, root)
  await settle()
  assert.match(endingOf(next ?? assert.fail()), /permission denied/)
  assert.equal(keysOf(api, 2n), 0)
})

test('a client that may only read when its turn comes does not get the lock', async () => {
  const api = await openWithLeases(2)
  await enableAccess(api)
  const alice = { metadata: new Map([['token', 'alice.a']]) }
  const [, next] = [beginLock(api, 1, { clientName: 'root' }), beginLock(api, 2, alice)]
  await settle()
  const request = encodeText('AuthRoleGrantPermissionRequest', '{name: locks, perm: {key: l/, rangeEnd: l0}}')
  await api.call('/etcdserverpb.Auth/RoleGrantPermission', request, root)
  await unlock(api, 1, root)
  await settle()
  assert.match(endingOf(next ?? assert.fail()), /permission denied/)
  assert.equal(keysOf(api, 2n), 0)
})
