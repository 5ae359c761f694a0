// Limits, back-pressure, reads in slices, deadlines and the bytes of a snapshot: all that the case files cannot express.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import test from 'node:test'
import { type EtcdApi, openEtcdApi, plainCall, settle } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { decodeToText, encodeText } from '../../../test/support/etcd-text.ts'
import { ByteWriter, bytesFromHex, hexFromBytes, isQuorateError, utf8Decode } from '../../base/util/index.ts'
import { type UnaryResponse, wholeResponse } from '../../net/grpc/index.ts'
import {
  decodeLeaseGrantResponse,
  decodeRangeResponse,
  decodeSnapshotResponse,
  decodeWatchResponse,
} from '../codec/index.ts'
import type { ConsistentCoreReads, RangeResult } from '../mvcc/index.ts'
import { createEtcdServices, type EtcdOptions } from './index.ts'

const rangePath = '/etcdserverpb.KV/Range'
const putPath = '/etcdserverpb.KV/Put'
const txnPath = '/etcdserverpb.KV/Txn'
const watchPath = '/etcdserverpb.Watch/Watch'
const grantPath = '/etcdserverpb.Lease/LeaseGrant'
const timeToLivePath = '/etcdserverpb.Lease/LeaseTimeToLive'
const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'
const snapshotPath = '/etcdserverpb.Maintenance/Snapshot'

function open(options: Partial<EtcdOptions> = {}): EtcdApi {
  return openEtcdApi(openTestCore(), options)
}

async function put(api: EtcdApi, key: string, value: string): Promise<void> {
  const { error } = await api.call(putPath, encodeText('PutRequest', `{key: ${key}, value: ${value}}`))
  assert.equal(error, undefined)
}

const watchAll = encodeText(
  'WatchRequest',
  "{createRequest: {key: '\\x00', rangeEnd: '\\x00', startRevision: 1}}",
)

/** The response as the service returns it, whole or in pieces. */
async function range(api: EtcdApi, request: Uint8Array): Promise<UnaryResponse> {
  const method = api.services.get(rangePath)
  assert.ok(method?.kind === 'unary')
  return await method.handle(request, plainCall())
}

test('a watcher that does not read blocks no other client and loses no event', async () => {
  const api = open()
  const slow = api.open(watchPath)
  const quick = api.open(watchPath)
  slow.capacity = 1
  slow.write(watchAll)
  quick.write(watchAll)
  await settle()
  for (let i = 1; i <= 200; i++) {
    await put(api, 'k', `v${i}`)
    await settle()
  }
  assert.equal(slow.bufferedBytes, 1)
  assert.equal(slow.isReading, false)
  const modRevisionsOf = (messages: Uint8Array[]): number[] =>
    messages.flatMap((message) =>
      decodeWatchResponse(message).events.map((event) => event.kv?.modRevision ?? 0),
    )
  const all = Array.from({ length: 200 }, (_, index) => index + 2)
  assert.deepEqual(modRevisionsOf(quick.read()), all)
  const seen: number[] = []
  while (slow.bufferedBytes > 0) {
    seen.push(...modRevisionsOf(slow.read()))
    await settle()
  }
  assert.deepEqual(seen, all)
  assert.equal(slow.isReading, true)
})

test('each watcher over the limit is rejected, and a cancel makes room for another', async () => {
  const api = open({ watchersPerStreamMax: 2 })
  const stream = api.open(watchPath)
  const texts = async (): Promise<string[]> => {
    await settle()
    return stream.read().map((message) => decodeToText('WatchResponse', message))
  }
  const create = encodeText('WatchRequest', '{createRequest: {key: a}}')
  for (let i = 0; i < 3; i++) stream.write(create)
  assert.deepEqual(await texts(), [
    '{header: H1, created: true}',
    '{header: H1, watchId: 1, created: true}',
    "{header: H1, watchId: -1, created: true, canceled: true, cancelReason: 'etcdserver: too many requests'}",
  ])
  stream.write(encodeText('WatchRequest', '{cancelRequest: {watchId: 0}}'))
  assert.deepEqual(await texts(), ['{header: H1, canceled: true}'])
  stream.write(create)
  assert.deepEqual(await texts(), ['{header: H1, watchId: 2, created: true}'])
})

test('watch streams over the limit are rejected', async () => {
  const api = open({ watchStreamsMax: 1 })
  const first = api.open(watchPath)
  const second = api.open(watchPath)
  assert.ok(typeof second.ending === 'object' && second.ending.message === 'etcdserver: too many requests')
  first.cancel()
  assert.equal(api.open(watchPath).ending, 'open')
})

test('a cancelled stream leaves no timer and no watcher', async () => {
  const api = open()
  const stream = api.open(watchPath, new Map([['hasleader', 'true']]))
  stream.write(encodeText('WatchRequest', '{createRequest: {key: a, progressNotify: true}}'))
  await settle()
  assert.equal(api.time.timers, 2)
  assert.equal(api.core.counts.watchers, 1)
  stream.cancel()
  assert.equal(api.time.timers, 0)
  assert.equal(api.core.counts.watchers, 0)
})

test('waiting keep-alives share one quorum round, and the stream stops reading while many wait', async () => {
  const api = open()
  for (let id = 1; id <= 600; id++)
    await api.call(grantPath, encodeText('LeaseGrantRequest', `{id: ${id}, ttl: 60}`))
  api.group.calls.length = 0
  const stream = api.open(keepAlivePath)
  for (let id = 1; id <= 600; id++) stream.write(encodeText('LeaseKeepAliveRequest', `{id: ${id}}`))
  assert.equal(stream.isReading, false)
  await settle()
  assert.equal(stream.isReading, true)
  assert.deepEqual(api.group.calls, ['confirmLeadership', 'confirmLeadership'])
  const answers = stream.read().map((message) => decodeToText('LeaseKeepAliveResponse', message))
  assert.deepEqual(
    answers,
    Array.from({ length: 600 }, (_, index) => `{header: H1, id: ${index + 1}, ttl: 60}`),
  )
})

test('a stream with too many unanswered keep-alives is ended', async () => {
  const api = open()
  const stream = api.open(keepAlivePath)
  api.group.failures.set('confirmLeadership', 'not-leader')
  for (let i = 0; i < 2000 && stream.ending === 'open'; i++) {
    stream.write(encodeText('LeaseKeepAliveRequest', '{id: 1}'))
  }
  assert.ok(typeof stream.ending === 'object' && stream.ending.message === 'etcdserver: too many requests')
})

test('a new leader does not report leases as unknown before its lease clocks have started', async () => {
  const api = open()
  await api.call(grantPath, encodeText('LeaseGrantRequest', '{id: 7, ttl: 60}'))
  api.core.leaderTasks.stop()
  const asked = [
    api.call(timeToLivePath, encodeText('LeaseTimeToLiveRequest', '{id: 7}')),
    api.call(timeToLivePath, encodeText('LeaseTimeToLiveRequest', '{id: 8}')),
  ]
  const stream = api.open(keepAlivePath)
  stream.write(encodeText('LeaseKeepAliveRequest', '{id: 7}'))
  await settle()
  api.core.leaderTasks.start(api.time.monotonicMs())
  await api.time.advance(200)
  const answers = (await Promise.all(asked)).map(({ message = new Uint8Array() }) =>
    decodeToText('LeaseTimeToLiveResponse', message),
  )
  assert.deepEqual(answers, ['{header: H1, id: 7, ttl: 59, grantedTtl: 60}', '{header: H1, id: 8, ttl: -1}'])
  assert.deepEqual(
    stream.read().map((message) => decodeToText('LeaseKeepAliveResponse', message)),
    ['{header: H1, id: 7, ttl: 60}'],
  )
})

test('the server draws another random lease id if the first is in use', async () => {
  const request = encodeText('LeaseGrantRequest', '{ttl: 60}')
  const first = decodeLeaseGrantResponse((await open().call(grantPath, request)).message ?? new Uint8Array())
  const api = open()
  const same = encodeText('LeaseGrantRequest', `{id: ${first.id}, ttl: 60}`)
  assert.equal((await api.call(grantPath, same)).error, undefined)
  const second = decodeLeaseGrantResponse((await api.call(grantPath, request)).message ?? new Uint8Array())
  assert.ok(second.id > 0n && second.id !== first.id)
})

test('requests over a limit are rejected before they reach the log', async () => {
  const api = open()
  const refusal = async (path: string, request: Uint8Array): Promise<string | undefined> =>
    (await api.call(path, request)).error?.message
  const tooLarge = 'etcdserver: request is too large'
  const tooMany = 'etcdserver: too many operations in txn request'
  assert.equal(await refusal(putPath, encodeText('PutRequest', '{key: a, value: *1572864}')), tooLarge)
  assert.equal(await refusal(putPath, encodeText('PutRequest', '{key: a, value: *1572000}')), undefined)
  const list = (count: number, one: (index: number) => string): string =>
    Array.from({ length: count }, (_, index) => one(index)).join(', ')
  const puts = (count: number): string => list(count, (index) => `{requestPut: {key: k${index}}}`)
  const transaction = (text: string): Uint8Array => encodeText('TxnRequest', text)
  assert.equal(await refusal(txnPath, transaction(`{success: [${puts(129)}]}`)), tooMany)
  assert.equal(await refusal(txnPath, transaction(`{failure: [${puts(129)}]}`)), tooMany)
  assert.equal(await refusal(txnPath, transaction(`{compare: [${list(129, () => '{key: a}')}]}`)), tooMany)
  assert.equal(await refusal(txnPath, transaction(`{success: [${puts(128)}]}`)), undefined)
  // A nested transaction may have the operations that its parent leaves: 128 - 100.
  const nested = (count: number): string =>
    `{success: [${list(99, (index) => `{requestPut: {key: a${index}}}`)}, {requestTxn: {success: [${puts(count)}]}}]}`
  assert.equal(await refusal(txnPath, transaction(nested(28))), undefined)
  assert.equal(await refusal(txnPath, transaction(nested(29))), tooMany)
  assert.deepEqual(api.group.calls, ['propose', 'propose', 'propose'])
})

test('a call times out like in etcd, or earlier at the deadline of its client', async () => {
  const api = open({ electionTimeoutMs: 500 })
  await api.call(putPath, encodeText('PutRequest', '{key: a}'))
  assert.equal(api.group.lastTimeoutMs, 6000)
  await api.call(putPath, encodeText('PutRequest', '{key: a}'), undefined, 250)
  assert.equal(api.group.lastTimeoutMs, 250)
})

test('a response read in many slices has every pair once and in order, despite concurrent writes', async () => {
  const api = open()
  let turns = 0
  Object.assign(api.time, { yieldBulkTurn: async () => void turns++ })
  const paddedValue = (i: number): string => `value${i}`.padEnd(200, '.')
  for (let i = 0; i < 1_000; i++) await put(api, `key${String(i).padStart(4, '0')}`, paddedValue(i))
  const whole = encodeText('RangeRequest', '{key: key, rangeEnd: kez, serializable: true}')
  const reading = range(api, whole)
  await put(api, 'key0999', 'later')
  const pieces = await reading
  assert.ok(turns >= 2, 'the read took several slices')
  assert.ok(Array.isArray(pieces) && pieces.length > 2, 'the response has several pieces')
  const answer = decodeRangeResponse(wholeResponse(pieces))
  assert.equal(answer.header?.revision, 1_001)
  assert.deepEqual([answer.kvs.length, answer.count, answer.more], [1_000, 1_000, false])
  for (const [i, { key, value, modRevision }] of answer.kvs.entries()) {
    const found = [utf8Decode(key), utf8Decode(value), modRevision]
    assert.deepEqual(found, [`key${String(i).padStart(4, '0')}`, paddedValue(i), i + 2])
  }
  const limited = encodeText('RangeRequest', '{key: key, rangeEnd: kez, limit: 700}')
  const first = decodeRangeResponse(wholeResponse(await range(api, limited)))
  assert.deepEqual([first.kvs.length, first.count, first.more], [700, 1_000, true])
  assert.deepEqual(first.kvs, answer.kvs.slice(0, 700))
})

test('a large range yields between slices, and its header has the revision of the first slice', async () => {
  const api = open()
  let revision = 7
  let turns = 0
  let isFinished = false
  const core = {
    get revision() {
      return revision
    },
    *range(): Generator<void, RangeResult, void> {
      try {
        for (let slice = 0; slice < 5; slice++) yield
        return { kind: 'range', pairs: [], count: 1, more: false }
      } finally {
        isFinished = true
      }
    },
  } as unknown as ConsistentCoreReads
  const time = Object.assign(api.time, {
    async yieldBulkTurn() {
      turns++
      revision++
    },
  })
  const services = createEtcdServices({ ...api.node, core, time })
  const method = services.get(rangePath)
  assert.ok(method?.kind === 'unary')
  const request = encodeText('RangeRequest', '{key: a, serializable: true}')
  const answer = decodeRangeResponse(wholeResponse(await method.handle(request, plainCall())))
  assert.equal(answer.header?.revision, 7)
  assert.equal(turns, 5)
  // After a cancel the read stops and closes the generator.
  isFinished = false
  await assert.rejects(
    async () => method.handle(request, { ...plainCall(), isCancelled: true }),
    /request canceled/,
  )
  assert.equal(isFinished, true)
  assert.equal(turns, 6)
})

test('a snapshot is sent as blobs with padding and a checksum', async () => {
  const api = open()
  const stream = api.open(snapshotPath)
  stream.capacity = 1
  stream.write(new Uint8Array())
  const messages: ReturnType<typeof decodeSnapshotResponse>[] = []
  for (;;) {
    await settle()
    const received = stream.read()
    if (received.length === 0) break
    messages.push(...received.map(decodeSnapshotResponse))
  }
  assert.equal(stream.ending, 'ended')
  assert.deepEqual(
    messages.map((message) => [message.blob.length, message.remainingBytes]),
    [
      [32768, 37376],
      [32768, 4608],
      [4608, 0],
      [32, 0],
    ],
  )
  const hash = createHash('sha256')
  for (const message of messages.slice(0, -1)) hash.update(message.blob)
  assert.deepEqual(messages.at(-1)?.blob, new Uint8Array(hash.digest()))
  assert.equal(messages[2]?.blob.at(-1), 0)
  assert.deepEqual(api.group.calls, ['readBarrier', 'snapshot closed'])
})

test('a cancelled snapshot stream closes the snapshot', async () => {
  const api = open()
  const stream = api.open(snapshotPath)
  stream.capacity = 1
  stream.write(new Uint8Array())
  await settle()
  stream.cancel()
  await settle()
  assert.deepEqual(api.group.calls, ['readBarrier', 'snapshot closed'])
})

test('lease RPCs have the format of docs/internals/formats/peers.md', async () => {
  const api = open()
  await api.call(grantPath, encodeText('LeaseGrantRequest', '{id: 7, ttl: 60}'))
  const answer = async (request: string): Promise<string> =>
    hexFromBytes(await api.group.answerAsLeader(bytesFromHex(request)))
  assert.equal(await answer('01010207000000000000000900000000000000'), '3d00')
  assert.equal(await answer('0102010700000000000000'), '3c')
})

test('a malformed request of another member is rejected', async () => {
  const api = open()
  const writer = new ByteWriter()
  writer.u8(2)
  await assert.rejects(api.group.answerAsLeader(writer.copy()), (error) =>
    isQuorateError(error, 'format-unsupported'),
  )
  writer.reset()
  writer.u8(1)
  writer.u8(1)
  writer.varint(3)
  writer.u64(1n)
  await assert.rejects(api.group.answerAsLeader(writer.copy()), (error) =>
    isQuorateError(error, 'frame-malformed'),
  )
})

test('every method of the services has a path', () => {
  const { services } = open()
  const unary = [...services].filter(([, method]) => method.kind === 'unary').map(([path]) => path)
  const streams = [...services].filter(([, method]) => method.kind === 'stream').map(([path]) => path)
  const backup = ['/quorate.Backup/Open', '/quorate.Backup/Read', '/quorate.Backup/Redis']
  const jobs = ['/quorate.Jobs/Watch', '/quorate.Jobs/Work']
  const others = ['/etcdserverpb.KV/RangeStream', '/v3electionpb.Election/Observe', ...backup, ...jobs]
  assert.deepEqual(streams.sort(), [keepAlivePath, snapshotPath, watchPath, ...others].sort())
  assert.equal(unary.length + streams.length, 72)
})

test('MoveLeader on a follower fails with the outcome none', async () => {
  const api = open()
  api.group.leader = 0xb2n
  const { error } = await api.call(
    '/etcdserverpb.Maintenance/MoveLeader',
    encodeText('MoveLeaderRequest', '{targetId: 161}'),
  )
  assert.deepEqual(
    [error?.message, error?.trailers.get('quorate-outcome')],
    ['etcdserver: not leader', 'none'],
  )
})

test('a member that was added as a voter serves while it catches up', async () => {
  const api = openEtcdApi(openTestCore())
  const [self = assert.fail()] = api.group.memberList
  api.group.isLearner = true
  api.group.memberList[0] = { ...self, isLearner: true, promoteWhenReady: true }
  for (const method of ['Put', 'Range']) {
    const { error } = await api.call(`/etcdserverpb.KV/${method}`, encodeText(`${method}Request`, '{key: a}'))
    assert.equal(error, undefined)
  }
})

test('a watcher whose id cannot be sent back exactly is refused', async () => {
  const stream = openEtcdApi(openTestCore()).open('/etcdserverpb.Watch/Watch')
  // createRequest { key: "a", watchId: 2^62 }
  stream.write(Buffer.from('0a0d0a016138808080808080808040', 'hex'))
  await settle()
  const { canceled, cancelReason } = decodeWatchResponse(stream.read()[0] ?? assert.fail())
  assert.ok(canceled)
  assert.match(cancelReason, /a watch id must be between/)
})
