// Every method, user, range and nesting, compared with a model that knows nothing of intervals: it looks at each key of a small
// set. A method that is missing here fails the test.

import assert from 'node:assert/strict'
import test from 'node:test'
import { type EtcdApi, openEtcdApi, settle } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { type Acl, aclChanges } from '../../cluster/auth/index.ts'
import { type GrpcError, type GrpcMethod, grpcStatus } from '../../net/grpc/index.ts'
import { catalogOf } from './catalog.ts'
import { guardMethods } from './method-rules.ts'

/** All range ends of the test, keys between them, and one after them. */
const keys = ['a', 'a0', 'a1', 'b', 'b/x', 'b1', 'c', 'c1', 'd', 'd1', 'e']

/** A key, all keys from `key` to `end`, or, with the end +, all keys from there on. */
interface Range {
  readonly key: string
  readonly end: string
}

const points: Range[] = ['a', 'b', 'c', 'd'].map((key) => ({ key, end: '' }))
const ranges: Range[] = ['a b', 'a c', 'a d', 'b c', 'b d', 'c d', 'a +', 'b +', 'd +'].map((text) => {
  const [key = '', end = ''] = text.split(' ')
  return { key, end }
})

function keysIn({ key, end }: Range): string[] {
  if (end === '') return [key]
  return keys.filter((one) => one >= key && (end === '+' || one < end))
}

/** The permissions of each role: type, key, end. */
const roles: Readonly<Record<string, readonly string[]>> = {
  reader: ['read b d'],
  writer: ['write b d'],
  both: ['readwrite b d'],
  first: ['read b c', 'write a'],
  second: ['read c d', 'write a1 d'],
  tail: ['readwrite c +'],
  point: ['readwrite b'],
  everything: ['readwrite a +'],
  all: ['readwrite \\x00 +'],
}
const rolesOf: Readonly<Record<string, readonly string[]>> = {
  nobody: [],
  ...Object.fromEntries(Object.keys(roles).map((role) => [role, [role]])),
  joined: ['first', 'second'],
  several: ['point', 'tail', 'writer'],
  root: ['root'],
}

type Kind = 'read' | 'write'
interface Need {
  readonly kind: Kind
  readonly range: Range
}

function mayDo(user: string, needs: readonly Need[]): boolean {
  const permissions = (rolesOf[user] ?? []).flatMap((role) => roles[role] ?? [])
  const mayUse = (kind: Kind, key: string): boolean =>
    permissions.some((permission) => {
      const [type = '', first = '', end = ''] = permission.split(' ')
      return type.includes(kind) && keysIn({ key: first, end }).includes(key)
    })
  return user === 'root' || needs.every(({ kind, range }) => keysIn(range).every((key) => mayUse(kind, key)))
}

// ---- requests that name keys ----------------------------------------------------------------------------------

interface Request {
  readonly needs: readonly Need[]
  /** The message, and the same as a part of a transaction. */
  readonly text: string
  readonly method: 'Range' | 'Put' | 'DeleteRange'
  readonly inner: string
}

function requests(): Request[] {
  const reads = [...points, ...ranges].map((range): Request => {
    const text = textOf(range)
    return { needs: [{ kind: 'read', range }], method: 'Range', text, inner: `{requestRange: ${text}}` }
  })
  const puts = points.flatMap((range) =>
    [false, true].map((prevKv): Request => {
      const needs: Need[] = [{ kind: 'write', range }, ...(prevKv ? [{ kind: 'read', range } as const] : [])]
      const text = `{key: ${range.key}, prevKv: ${prevKv}}`
      return { needs, method: 'Put', text, inner: `{requestPut: ${text}}` }
    }),
  )
  const deletes = [...points, ...ranges].flatMap((range) =>
    [false, true].map((prevKv): Request => {
      const needs: Need[] = [{ kind: 'write', range }, ...(prevKv ? [{ kind: 'read', range } as const] : [])]
      const text = textOf(range).replace('}', `, prevKv: ${prevKv}}`)
      return { needs, method: 'DeleteRange', text, inner: `{requestDeleteRange: ${text}}` }
    }),
  )
  return [...reads, ...puts, ...deletes]
}

function textOf({ key, end }: Range): string {
  return end === '' ? `{key: ${key}}` : `{key: ${key}, rangeEnd: ${end === '+' ? '\\x00' : end}}`
}

/** Ways to put an operation into a transaction. None of the others is refused by itself. */
const nestings: readonly ((inner: string) => string)[] = [
  (inner) => `{success: [${inner}]}`,
  (inner) => `{failure: [${inner}]}`,
  (inner) => `{success: [{requestTxn: {success: [${inner}]}}]}`,
  (inner) => `{failure: [{requestTxn: {success: [{requestTxn: {failure: [${inner}]}}]}}]}`,
]
const compares: readonly ((range: string) => string)[] = [
  (range) => `{compare: [${range}]}`,
  (range) => `{success: [{requestTxn: {compare: [${range}]}}]}`,
  (range) => `{failure: [{requestTxn: {failure: [{requestTxn: {compare: [${range}]}}]}}]}`,
]

// ---- other requests -------------------------------------------------------------------------------------------

const everyone = (): boolean => true
const users = (user: string): boolean => user !== ''
const root = (user: string): boolean => user === 'root'
const writersOfAll = (user: string): boolean => ['root', 'all'].includes(user)

/**
 * What the methods that name no keys need, with a request for each. Undefined: the keys decide, and the tests below call the
 * method with all of them.
 */
const otherMethods: Readonly<
  Record<string, readonly [may: (user: string) => boolean, request: string][] | undefined>
> = {
  '/etcdserverpb.KV/Range': undefined,
  '/etcdserverpb.KV/RangeStream': undefined,
  '/etcdserverpb.KV/Put': undefined,
  '/etcdserverpb.KV/DeleteRange': undefined,
  '/etcdserverpb.KV/Txn': undefined,
  '/etcdserverpb.Watch/Watch': undefined,
  '/etcdserverpb.Lease/LeaseKeepAlive': undefined,
  '/quorate.Records/Transact': undefined,
  '/quorate.Records/TransactTimed': undefined,
  '/etcdserverpb.KV/Compact': [[writersOfAll, 'CompactionRequest {}']],
  '/quorate.Backup/Open': [[root, '']],
  '/quorate.Backup/Read': [[root, '']],
  '/quorate.Backup/Redis': [[root, '']],
  '/quorate.Backup/RestoreTopic': [[root, '']],
  '/quorate.Backup/RestoreQueue': [[root, '']],
  '/quorate.Log/Read': [[root, '']],
  '/quorate.Members/View': [[users, '']],
  '/quorate.Members/Expect': [[root, '']],
  '/quorate.Members/Check': [[root, '']],
  '/quorate.Placement/View': [[users, '']],
  '/quorate.Placement/Drain': [[root, '']],
  '/quorate.Placement/Cancel': [[root, '']],
  '/quorate.Placement/Configure': [[root, '']],
  '/etcdserverpb.Lease/LeaseGrant': [[users, 'LeaseGrantRequest {ttl: 100}']],
  '/etcdserverpb.Lease/LeaseRevoke': [[users, 'LeaseIdRequest {id: 99}']],
  '/etcdserverpb.Lease/LeaseTimeToLive': [[users, 'LeaseTimeToLiveRequest {id: 99, keys: true}']],
  '/etcdserverpb.Lease/LeaseLeases': [[users, '']],
  '/etcdserverpb.Cluster/MemberList': [[users, '']],
  '/etcdserverpb.Cluster/MemberAdd': [[root, '']],
  '/etcdserverpb.Cluster/MemberRemove': [[root, '']],
  '/etcdserverpb.Cluster/MemberUpdate': [[root, '']],
  '/etcdserverpb.Cluster/MemberPromote': [[root, '']],
  '/etcdserverpb.Maintenance/Status': [[users, '']],
  '/etcdserverpb.Maintenance/Alarm': [
    [users, 'AlarmRequest {action: 0}'],
    [root, 'AlarmRequest {action: 1}'],
    [root, 'AlarmRequest {action: 2}'],
  ],
  '/etcdserverpb.Maintenance/Defragment': [[root, '']],
  '/etcdserverpb.Maintenance/Hash': [[root, '']],
  '/etcdserverpb.Maintenance/HashKV': [[root, '']],
  '/etcdserverpb.Maintenance/Snapshot': [[root, '']],
  '/etcdserverpb.Maintenance/MoveLeader': [[root, '']],
  '/etcdserverpb.Maintenance/Downgrade': [[root, '']],
  '/etcdserverpb.Auth/Authenticate': [[everyone, 'AuthenticateRequest {name: root, password: root}']],
  '/etcdserverpb.Auth/AuthStatus': [[root, '']],
  '/etcdserverpb.Auth/UserGet': [
    [(user) => root(user) || user === 'reader', 'AuthNameRequest {name: reader}'],
    [root, 'AuthNameRequest {name: missing}'],
  ],
  '/etcdserverpb.Auth/RoleGet': [
    [(user) => root(user) || (rolesOf[user] ?? []).includes('point'), 'AuthRoleRequest {role: point}'],
    [root, 'AuthRoleRequest {role: root}'],
  ],
  '/etcdserverpb.Auth/UserList': [[root, '']],
  '/etcdserverpb.Auth/RoleList': [[root, '']],
  '/etcdserverpb.Auth/UserAdd': [[root, 'AuthUserAddRequest {name: new}']],
  '/etcdserverpb.Auth/UserDelete': [[root, '']],
  '/etcdserverpb.Auth/UserChangePassword': [[root, '']],
  '/etcdserverpb.Auth/UserGrantRole': [[root, '']],
  '/etcdserverpb.Auth/UserRevokeRole': [[root, '']],
  '/etcdserverpb.Auth/RoleAdd': [[root, '']],
  '/etcdserverpb.Auth/RoleDelete': [[root, '']],
  '/etcdserverpb.Auth/RoleGrantPermission': [[root, '']],
  '/etcdserverpb.Auth/RoleRevokePermission': [[root, '']],
  '/etcdserverpb.Auth/AuthEnable': [[root, '']],
  // The last one, because afterwards everybody may do everything.
  '/etcdserverpb.Auth/AuthDisable': [[root, '']],
}

// ---- the tests ------------------------------------------------------------------------------------------------

class Outcomes {
  allowed = 0
  refused = 0
  readonly wrong: string[] = []

  add(isExpected: boolean, isAllowed: boolean, what: string): void {
    if (isAllowed) this.allowed++
    else this.refused++
    if (isExpected !== isAllowed) this.wrong.push(`${isAllowed ? 'allowed' : 'refused'}: ${what}`)
  }

  /** Both responses must have occurred. */
  check(countMin: number): void {
    assert.deepEqual(
      this.wrong.slice(0, 20),
      [],
      `${this.wrong.length} of ${this.allowed + this.refused} are wrong`,
    )
    assert.ok(
      this.allowed >= countMin && this.refused >= countMin,
      `${this.allowed} allowed, ${this.refused} refused`,
    )
  }
}

const refusals: readonly number[] = [grpcStatus.permissionDenied, grpcStatus.unauthenticated]

function isRefusal(error: Pick<GrpcError, 'status' | 'message'> | undefined): boolean {
  if (error === undefined) return false
  return refusals.includes(error.status) || error.message === 'etcdserver: user name is empty'
}

async function call(api: EtcdApi, path: string, request: Uint8Array, user: string): Promise<boolean> {
  const metadata = new Map(user === '' ? [] : [['token', `${user}.${user}`]])
  if (api.services.get(path)?.kind === 'unary')
    return !isRefusal((await api.call(path, request, metadata)).error)
  const stream = api.open(path, metadata)
  if (stream.ending === 'open') stream.write(request)
  await settle()
  const { ending } = stream
  stream.cancel()
  return typeof ending === 'string' || !isRefusal(ending)
}

async function openGuardedApi(): Promise<EtcdApi> {
  const api = openEtcdApi(openTestCore())
  const change = async (method: string, text: string): Promise<void> => {
    const { error } = await api.call(`/etcdserverpb.Auth/${method}`, encodeText(`Auth${method}Request`, text))
    assert.equal(error, undefined, `${method} ${text}`)
  }
  for (const [role, permissions] of Object.entries(roles)) {
    await change('RoleAdd', `{name: ${role}}`)
    for (const permission of permissions) {
      const [type = '', key = '', end = ''] = permission.split(' ')
      const permType = ['read', 'write', 'readwrite'].indexOf(type)
      const range = textOf({ key, end }).replace('{', `{permType: ${permType}, `)
      await change('RoleGrantPermission', `{name: ${role}, perm: ${range}}`)
    }
  }
  for (const [user, granted] of Object.entries(rolesOf)) {
    await change('UserAdd', `{name: ${user}, password: ${user}}`)
    for (const role of granted) await change('UserGrantRole', `{user: ${user}, role: ${role}}`)
  }
  const { error } = await api.call('/etcdserverpb.Auth/AuthEnable', new Uint8Array())
  assert.equal(error, undefined)
  return api
}

test('operations on keys are allowed exactly as the roles say, also in transactions', async () => {
  const api = await openGuardedApi()
  const outcomes = new Outcomes()
  const transact = (text: string, user: string): Promise<boolean> =>
    call(api, '/etcdserverpb.KV/Txn', encodeText('TxnRequest', text), user)
  for (const user of ['', ...Object.keys(rolesOf)]) {
    for (const { needs, method, text, inner } of requests()) {
      const isExpected = user !== '' && mayDo(user, needs)
      const request = encodeText(`${method}Request`, text)
      const paths = method === 'Range' ? ['Range', 'RangeStream'] : [method]
      for (const path of paths) {
        const isAllowed = await call(api, `/etcdserverpb.KV/${path}`, request, user)
        outcomes.add(isExpected, isAllowed, `${user} ${path} ${text}`)
      }
      for (const nest of nestings)
        outcomes.add(isExpected, await transact(nest(inner), user), `${user} Txn ${nest(inner)}`)
      const records = encodeText('TransactRequest', `{txn: {success: [${inner}]}}`)
      // The test has no topics, so what is allowed fails for another reason.
      const isServed = await call(api, '/quorate.Records/Transact', records, user)
      outcomes.add(isExpected, isServed, `${user} Transact ${inner}`)
    }
    for (const range of [...points, ...ranges]) {
      const isExpected = user !== '' && mayDo(user, [{ kind: 'read', range }])
      for (const compare of compares) {
        const text = compare(textOf(range))
        outcomes.add(isExpected, await transact(text, user), `${user} Txn ${text}`)
      }
    }
  }
  outcomes.check(1_000)
})

test('records need the access rules of their topics', async () => {
  const api = await openGuardedApi()
  const rule = { resource: 'topic', host: '*', operation: 'write', permission: 'allow' } as const
  const rules: Acl[] = [
    { ...rule, pattern: 'literal', name: 'orders', principal: 'User:reader' },
    { ...rule, pattern: 'prefixed', name: 'o', principal: 'User:writer' },
    {
      ...rule,
      pattern: 'literal',
      name: 'orders',
      principal: 'User:writer',
      host: '10.0.0.1',
      permission: 'deny',
    },
  ]
  const version = api.core.catalog.get('access')
  const changes = [...aclChanges([], rules), { name: 'access', value: version?.value, expected: undefined }]
  await catalogOf(api.group, api.core, api.node.time).commit(changes, { timeoutMs: 1_000 })
  const mayWrite = async (user: string, ...topics: string[]): Promise<boolean> => {
    const records = topics.map((topic) => `{topic: ${topic}}`).join(', ')
    const request = encodeText('TransactRequest', `{txn: {}, records: [${records}]}`)
    return call(api, '/quorate.Records/Transact', request, user)
  }
  const responses = [
    await mayWrite('', 'orders'),
    await mayWrite('nobody', 'orders'),
    await mayWrite('reader', 'orders'),
    await mayWrite('reader', 'orders', 'others'),
    await mayWrite('writer', 'orders', 'others'),
    await mayWrite('writer', 'billing'),
    await mayWrite('root', 'billing'),
  ]
  assert.deepEqual(responses, [false, false, true, false, true, false, true])
})

test('locks and elections need permission for their keys', async () => {
  const api = await openGuardedApi()
  const outcomes = new Outcomes()
  const leader = '{name: b/x, key: b/x/1, rev: 1, lease: 5}'
  for (const user of ['', ...Object.keys(rolesOf)]) {
    // A name of its own for each user, so that nobody waits.
    const requests: readonly [path: string, text: string, kinds: readonly Kind[]][] = [
      ['v3lockpb.Lock/Lock', `LockRequest {name: b/${user}}`, ['read', 'write']],
      ['v3lockpb.Lock/Unlock', 'UnlockRequest {key: b/x}', ['write']],
      ['v3electionpb.Election/Campaign', `CampaignRequest {name: b/e${user}}`, ['read', 'write']],
      ['v3electionpb.Election/Leader', 'LeaderRequest {name: b/x}', ['read']],
      ['v3electionpb.Election/Observe', 'LeaderRequest {name: b/x}', ['read']],
      ['v3electionpb.Election/Proclaim', `ProclaimRequest {leader: ${leader}}`, ['read', 'write']],
      ['v3electionpb.Election/Resign', `ResignRequest {leader: ${leader}}`, ['read', 'write']],
    ]
    for (const [path, request, kinds] of requests) {
      const [name = '', ...text] = request.split(' ')
      const needs = kinds.map((kind) => ({ kind, range: { key: 'b/x', end: '' } }))
      const isAllowed = await call(api, `/${path}`, encodeText(name, text.join(' ')), user)
      outcomes.add(user !== '' && mayDo(user, needs), isAllowed, `${user} ${path}`)
    }
  }
  outcomes.check(20)
})

test('watchers are allowed exactly for ranges that their user can read', async () => {
  const api = await openGuardedApi()
  const outcomes = new Outcomes()
  for (const user of ['', ...Object.keys(rolesOf)]) {
    for (const range of [...points, ...ranges]) {
      const stream = api.open(
        '/etcdserverpb.Watch/Watch',
        new Map(user === '' ? [] : [['token', `${user}.${user}`]]),
      )
      stream.write(encodeText('WatchRequest', `{createRequest: ${textOf(range)}}`))
      await settle()
      const [response = new Uint8Array()] = stream.read()
      const isAllowed = !new TextDecoder('latin1').decode(response).includes('rpc error')
      outcomes.add(
        user !== '' && mayDo(user, [{ kind: 'read', range }]),
        isAllowed,
        `${user} ${textOf(range)}`,
      )
      stream.cancel()
    }
  }
  outcomes.check(20)
})

test('a lease can be used by those who have permission for all its keys', async () => {
  const api = await openGuardedApi()
  const outcomes = new Outcomes()
  const ask = (path: string, text: string, user: string): Promise<boolean> => {
    const [name = '', ...message] = text.split(' ')
    return call(api, path, encodeText(name, message.join(' ')), user)
  }
  const sets = [['a'], ['b'], ['b', 'c'], ['b', 'c1', 'd'], ['d']]
  for (const user of ['', ...Object.keys(rolesOf)]) {
    for (const [index, attached] of sets.entries()) {
      const id = index + 1
      await ask('/etcdserverpb.Lease/LeaseGrant', `LeaseGrantRequest {id: ${id}, ttl: 100}`, 'root')
      for (const key of attached)
        await ask('/etcdserverpb.KV/Put', `PutRequest {key: ${key}, lease: ${id}}`, 'root')
      const may = (kind: Kind, more: string[] = []): boolean =>
        user !== '' &&
        mayDo(
          user,
          [...attached, ...more].map((key) => ({ kind, range: { key, end: '' } })),
        )
      const what = `${user} lease of ${attached}`
      outcomes.add(
        may('read'),
        await ask(
          '/etcdserverpb.Lease/LeaseTimeToLive',
          `LeaseTimeToLiveRequest {id: ${id}, keys: true}`,
          user,
        ),
        `${what}: TimeToLive`,
      )
      outcomes.add(
        may('read'),
        await ask('/etcdserverpb.Lease/LeaseLeases', 'LeaseIdRequest {}', user),
        `${what}: Leases`,
      )
      outcomes.add(
        may('write'),
        await ask('/etcdserverpb.Lease/LeaseKeepAlive', `LeaseIdRequest {id: ${id}}`, user),
        `${what}: KeepAlive`,
      )
      outcomes.add(
        may('write', ['b1']),
        await ask('/etcdserverpb.KV/Put', `PutRequest {key: b1, lease: ${id}}`, user),
        `${what}: Put`,
      )
      await ask('/etcdserverpb.KV/DeleteRange', 'DeleteRangeRequest {key: b1}', 'root')
      outcomes.add(
        may('write'),
        await ask('/etcdserverpb.Lease/LeaseRevoke', `LeaseIdRequest {id: ${id}}`, user),
        `${what}: Revoke`,
      )
      await ask('/etcdserverpb.Lease/LeaseRevoke', `LeaseIdRequest {id: ${id}}`, 'root')
    }
  }
  outcomes.check(40)
})

test('no member starts with a method that has no rule', () => {
  const { node } = openEtcdApi(openTestCore())
  const method: GrpcMethod = { kind: 'unary', handle: () => new Uint8Array() }
  assert.throws(() => guardMethods(node, [['/new.Service/Method', method]]), /has an access rule/)
})

test('every other method has a rule', async () => {
  const api = await openGuardedApi()
  // These are in testdata/quorate_lock_access.txt and in sdk/jobs/permissions.test.ts.
  const elsewhere = /Lock|Election|quorate\.Jobs/
  const served = [...api.services.keys()].filter((path) => !elsewhere.test(path))
  assert.deepEqual(served.sort(), Object.keys(otherMethods).sort())
  const outcomes = new Outcomes()
  for (const [path, rows] of Object.entries(otherMethods)) {
    for (const [may, request] of rows ?? []) {
      const [name = '', ...text] = request.split(' ')
      const message = name === '' ? new Uint8Array() : encodeText(name, text.join(' '))
      for (const user of ['', ...Object.keys(rolesOf)])
        outcomes.add(may(user), await call(api, path, message, user), `${user} ${path} ${request}`)
    }
  }
  outcomes.check(40)
})
