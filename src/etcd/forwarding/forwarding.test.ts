// Three voters and a data node in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type MethodName, methods } from '../../../test/support/etcd-messages.ts'
import { bytes, messagesOf } from '../../../test/support/keys.ts'
import { decode, encode, type Message } from '../../../test/support/protobuf.ts'
import { errorOf } from '../../../test/support/redis-client.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { type AccessRequest, planAccessChange } from '../../cluster/auth/index.ts'
import { type GrpcError, type GrpcServices, grpcStatus, noMetadata } from '../../net/grpc/index.ts'
import { etcdServicesOf } from '../../server/wiring/index.ts'
import { callUnary, InProcessStream } from '../../testing/simulator/quorate/in-process-grpc.ts'
import {
  encodeCampaignRequest,
  encodeLeaderRequest,
  encodeLeaseIdRequest,
  encodeLockRequest,
} from '../codec/index.ts'
import { forwardStep, type Parcel, parcelBytesMax, type StepResponse } from './messages.ts'

const key = bytes('k')
const lockPath = '/v3lockpb.Lock/Lock'
const lockOf = (lease: bigint): Uint8Array => encodeLockRequest({ name: bytes('l'), lease })
const line = { key: bytes('l/'), range_end: bytes('l0') }
const servicesOf = ({ wired }: StoryNode): GrpcServices =>
  etcdServicesOf(present(wired, 'it runs'), {
    openSnapshot: () => assert.fail(),
    createSha256: () => assert.fail(),
  })

async function open(voterCount: number, dataFlags = ['--listen-redis-urls=']) {
  const cluster = new WiredCluster(voterCount, ['--listen-redis-urls='])
  const { scheduler } = cluster
  await cluster.startAll()
  const voters = [...cluster.nodes]
  const voterServices = voters.map(servicesOf)
  const data = present((await cluster.addDataNodes(['d1'], dataFlags))[0], 'it was added')
  const services = servicesOf(data)
  const call = async (name: MethodName, message: Message, metadata = noMetadata): Promise<Message> => {
    const { path, request, response } = methods[name]
    const terms = { timeoutMs: 20_000, onCancel: () => undefined }
    return decode(
      await scheduler.complete(callUnary(services, path, encode(message, request), metadata, terms)),
      response,
    )
  }
  const watch = async () => {
    const seen = { versions: [] as unknown[], isCreated: false, error: undefined as GrpcError | undefined }
    const { path, request, response } = methods.watch
    const client = {
      onMessage(message: Uint8Array) {
        seen.isCreated = true
        for (const { kv } of messagesOf(decode(message, response).events))
          seen.versions.push(Object(kv).version)
      },
      onEnd(error: GrpcError | undefined) {
        seen.error = error
      },
    }
    const stream = new InProcessStream(services, { path, metadata: noMetadata }, client, (later) =>
      scheduler.after(0, later),
    )
    stream.write(encode({ create_request: { key } }, request))
    await cluster.until(() => seen.isCreated, 'the watch is created')
    return { stream, seen }
  }
  const watcherCount = (): number =>
    voters.reduce((sum, { wired }) => sum + (wired?.core.counts.watchers ?? 0), 0)
  /** Begins a call of any kind with one request, and shows how it has ended. */
  const begin = (
    path: string,
    request: Uint8Array,
    at = services,
  ): { error?: GrpcError; isAnswered?: true } => {
    const state: ReturnType<typeof begin> = {}
    const onEnd = (error: GrpcError | undefined): void => void Object.assign(state, { error })
    if (at.get(path)?.kind === 'stream') {
      const later = (callback: () => void) => scheduler.after(0, callback)
      new InProcessStream(at, { path, metadata: noMetadata }, { onMessage() {}, onEnd }, later).write(request)
    } else {
      const terms = { timeoutMs: 600_000, onCancel: () => undefined }
      callUnary(at, path, request, noMetadata, terms).then(
        () => Object.assign(state, { isAnswered: true }),
        onEnd,
      )
    }
    return state
  }
  const watchedVoter = (): StoryNode =>
    present(
      voters.find(({ wired }) => (wired?.core.counts.watchers ?? 0) > 0),
      'a voter has a watch',
    )
  return { cluster, voters, voterServices, data, call, begin, watch, watcherCount, watchedVoter }
}

test('a data node forwards calls with their metadata and errors, and a watch that is cancelled ends at the voter', async () => {
  const { cluster, call, watch, watcherCount } = await open(1)
  const { stream, seen } = await watch()
  await call('put', { key, value: bytes('1') })
  assert.deepEqual(messagesOf((await call('range', { key })).kvs)[0]?.value, Uint8Array.from(bytes('1')))
  const refusal = await call('put', { key, lease: 7 }).catch((error: GrpcError) => error)
  assert.deepEqual(
    [refusal.status, refusal.message],
    [grpcStatus.notFound, 'etcdserver: requested lease not found'],
  )
  assert.equal(Object(refusal).trailers.get('quorate-outcome'), 'none')
  await assert.rejects(call('put', { key }, new Map([['quorate-session', 'x']])), /not a decimal number/)
  await cluster.until(() => seen.versions.length === 1, 'the event arrives', 50)
  assert.equal(watcherCount(), 1)
  stream.cancel()
  await cluster.until(() => watcherCount() === 0, 'the voter hears of it', 50)
})

test('a watcher that does not read holds little memory and misses nothing, and one of a dead data node ends', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, data, call, watch, watcherCount } = await open(1)
  const { stream, seen } = await watch()
  stream.setReading(false)
  for (let i = 0; i < 40; i++) await call('put', { key, value: new Uint8Array(100_000) })
  await cluster.scheduler.run(60_000)
  assert.ok(stream.bufferedBytes < 500_000, `${stream.bufferedBytes} bytes wait`)
  stream.setReading(true)
  await cluster.until(() => seen.versions.length === 40, 'all events arrive')
  assert.deepEqual(
    seen.versions,
    Array.from({ length: 40 }, (_, i) => i + 1),
  )
  cluster.crash(data)
  await cluster.until(() => watcherCount() === 0, 'the voter ends the watch', 25_000)
})

test('when a voter is lost, calls go to another one, streams end, and a sent write is not repeated', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, voters, call, watch, watchedVoter } = await open(3)
  const { seen } = await watch()
  const serving = watchedVoter()
  // The request arrives, and its response does not.
  cluster.network.partition([serving.name], ['d1'], 'one-way')
  const lost = await call('put', { key }).catch((error: GrpcError) => error)
  assert.deepEqual(
    [lost.status, Object(lost).trailers.get('quorate-outcome')],
    [grpcStatus.unavailable, 'unknown'],
  )
  await cluster.until(() => seen.error !== undefined, 'the watch ends')
  assert.equal(seen.error?.status, grpcStatus.unavailable)
  cluster.crash(serving)
  assert.equal(messagesOf((await call('range', { key })).kvs)[0]?.version, 1)

  cluster.crash(
    present(
      voters.find(({ wired }) => wired !== undefined),
      'two are left',
    ),
  )
  await cluster.scheduler.run(10_000)
  assert.equal(messagesOf((await call('range', { key, serializable: true })).kvs).length, 1)
  await assert.rejects(call('put', { key }, new Map([['hasleader', 'true']])), /etcdserver: no leader/)
})

test('with access control, the voter checks the token of the caller, and a data node changes users', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, data, call } = await open(1, [])
  const { catalog, access } = present(data.wired, 'it runs')
  const credentials = await access.authenticator.hashPassword('secret')
  const requests: AccessRequest[] = [
    { kind: 'addUser', user: 'root', credentials },
    { kind: 'addRole', role: 'root' },
    { kind: 'grantRole', user: 'root', role: 'root' },
    { kind: 'enable' },
  ]
  for (const request of requests) {
    const { changes } = planAccessChange(catalog, request, new Uint8Array(32))
    await cluster.scheduler.complete(
      catalog.commit(changes, { timeoutMs: 5_000, accessVersion: access.control.version }),
    )
  }
  const replies = await cluster.run(
    data,
    'GET k',
    'AUTH root secret',
    'ACL SETUSER bob on >pear ~b* &b* +@all',
  )
  assert.deepEqual(
    replies.map((reply) => errorOf(reply)?.slice(0, 6)),
    ['NOAUTH', undefined, undefined],
  )
  await assert.rejects(call('put', { key }), /user name is empty/)
  await assert.rejects(call('put', { key }, new Map([['token', 'bob:pear']])), /permission denied/)
  await call('put', { key }, new Map([['token', 'root:secret']]))
})

for (const fault of ['is cut off from the others', 'has a disk that hangs', 'is paused'] as const) {
  test(`every waiting call ends when its voter ${fault}, and a new watch gets the events`, async () => {
    const { cluster, voters, call, begin, watch, watchedVoter } = await open(3)
    for (const ID of [1, 2, 3]) await call('leaseGrant', { ID, TTL: 600 })
    const owner = begin(lockPath, lockOf(1n))
    await cluster.until(() => owner.isAnswered === true, 'the lock is taken')
    const name = bytes('l')
    const waiting = [
      begin(lockPath, lockOf(2n)),
      begin('/v3electionpb.Election/Campaign', encodeCampaignRequest({ name, lease: 3n, value: key })),
      begin('/v3electionpb.Election/Observe', encodeLeaderRequest({ name })),
      begin('/etcdserverpb.Lease/LeaseKeepAlive', encodeLeaseIdRequest({ id: 1n })),
      (await watch()).seen,
    ]
    await cluster.scheduler.run(500)
    const voter = watchedVoter()
    const others = voters.filter((one) => one !== voter)
    if (fault === 'is paused') voter.machine.pause()
    else if (fault === 'has a disk that hangs') voter.machine.disk.hang()
    else
      cluster.network.partition(
        [voter.name],
        others.map(({ name }) => name),
        'both',
      )
    // A hung disk shows only when there is something to write.
    begin(methods.put.path, encode({ key: bytes('other') }, methods.put.request))
    await cluster.until(() => waiting.every(({ error }) => error !== undefined), 'the calls end', 10_000)
    assert.deepEqual(new Set(waiting.map(({ error }) => error?.status)), new Set([grpcStatus.unavailable]))
    const { seen } = await watch()
    await call('put', { key })
    await cluster.until(() => seen.versions.length === 1, 'the event arrives', 1_000)
  })
}

test('a watch stays open while no voter has a majority', async () => {
  const { cluster, voters, call, watch, watchedVoter } = await open(3)
  const { seen } = await watch()
  for (const voter of voters)
    cluster.network.partition(
      [voter.name],
      voters.filter((one) => one !== voter).map(({ name }) => name),
      'both',
    )
  await cluster.scheduler.run(8_000)
  assert.ok(watchedVoter())
  cluster.network.heal()
  await call('put', { key })
  await cluster.until(() => seen.versions.length === 1, 'the event arrives', 5_000)
  assert.equal(seen.error, undefined)
})

test('a Lock that has waited at a paused voter does nothing after the data node has given up', async () => {
  const { cluster, call, begin } = await open(1)
  await call('leaseGrant', { ID: 1, TTL: 600 })
  const { machine, wired } = cluster.node(0)
  const revision = wired?.core.revision
  machine.pause()
  const lock = begin(lockPath, lockOf(1n))
  await cluster.until(() => lock.error !== undefined, 'the call ends')
  machine.resume()
  await cluster.scheduler.run(1_000)
  assert.equal(wired?.core.revision, revision)
})

test('a retried Lock outlasts the call of a data node that has died', async () => {
  const { cluster, data, call, begin, voterServices } = await open(1)
  for (const ID of [1, 2]) await call('leaseGrant', { ID, TTL: ID === 1 ? 30 : 600 })
  begin(lockPath, lockOf(1n))
  begin(lockPath, lockOf(2n))
  await cluster.scheduler.run(100)
  assert.equal(messagesOf((await call('range', line)).kvs).length, 2)
  cluster.crash(data)
  const retry = begin(lockPath, lockOf(2n), voterServices[0])
  await cluster.until(() => Object.keys(retry).length > 0, 'the call ends')
  assert.deepEqual(retry, { isAnswered: true })
})

test('large responses pass in parts', async (t) => {
  const { cluster, data, call, watch } = await open(1)
  const values = [1, 2, 3, 4].map((byte) => new Uint8Array(1_200_000).fill(byte))
  const { stream, seen } = await watch()
  stream.setReading(false)
  for (const [index, value] of values.entries()) {
    await call('put', { key: bytes(`l/${index}`), value })
    await call('put', { key, value })
  }
  const calls = t.mock.method(present(data.wired?.cluster.coreCalls, 'it is a data node'), 'at')
  const { kvs } = await call('range', line)
  assert.deepEqual(
    messagesOf(kvs).map(({ value }) => value),
    values,
  )
  stream.setReading(true)
  await cluster.until(() => seen.versions.length === 4, 'all events arrive')
  const responses = await cluster.scheduler.complete(
    Promise.all(calls.mock.calls.map(({ result }) => result)),
  )
  const sizes = responses.map(
    (response) => forwardStep.response.encode(response as Parcel<StepResponse>).length,
  )
  assert.ok(sizes.every((size) => size < parcelBytesMax + 1_000))
})

test('a method that no voter has is unimplemented, and a watch without a voter is not told of a missing leader', async () => {
  const { cluster, begin, voterServices } = await open(1)
  ;(voterServices[0] as Map<string, unknown>).delete(lockPath)
  const lock = begin(lockPath, lockOf(1n))
  await cluster.until(() => lock.error !== undefined, 'the call ends')
  assert.equal(lock.error?.status, grpcStatus.unimplemented)
  cluster.crash(cluster.node(0))
  await cluster.scheduler.run(5_000)
  const watch = begin(methods.watch.path, encode({ create_request: { key } }, methods.watch.request))
  await cluster.until(() => watch.error !== undefined, 'the watch ends')
  assert.deepEqual(
    [watch.error?.status, watch.error?.message],
    [grpcStatus.unavailable, 'etcdserver: request timed out'],
  )
})
