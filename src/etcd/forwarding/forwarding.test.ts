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
import { callUnary, InProcessStream } from '../../testing/simulator/in-process-grpc.ts'

const key = bytes('k')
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
  for (const voter of voters) servicesOf(voter)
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
  return { cluster, voters, data, call, watch, watcherCount }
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
  const { cluster, voters, call, watch } = await open(3)
  const { seen } = await watch()
  const serving = present(
    voters.find(({ wired }) => wired?.core.counts.watchers === 1),
    'a voter has the watch',
  )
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
