import assert from 'node:assert/strict'
import test from 'node:test'
import { type EtcdApi, openEtcdApi, settle, type TestStream } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { bytes } from '../../../test/support/keys.ts'
import { GrpcError } from '../../net/grpc/index.ts'
import {
  decodeRangeResponse,
  decodeRangeStreamResponse,
  encodePutRequest,
  type RangeResponse,
} from '../codec/index.ts'

const path = '/etcdserverpb.KV/RangeStream'
const everything = encodeText('RangeRequest', "{key: k, rangeEnd: '\\x00', limit: 2500}")

async function put(api: EtcdApi, key: string, size: number): Promise<void> {
  const rest = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false }
  const request = encodePutRequest({ key: bytes(key), value: new Uint8Array(size).fill(1), ...rest })
  await api.call('/etcdserverpb.KV/Put', request)
}

async function openWithKeys(core = openTestCore()): Promise<EtcdApi> {
  const api = openEtcdApi(core)
  for (let i = 0; i < 3_000; i++) await put(api, `k${i}`, i % 100 === 0 ? 20_000 : 500)
  return api
}

async function range(api: EtcdApi): Promise<RangeResponse> {
  const { message } = await api.call('/etcdserverpb.KV/Range', everything)
  return decodeRangeResponse(message ?? new Uint8Array(0))
}

/** Reads one message after the other. `between` runs before each. */
async function readAll(stream: TestStream, between: () => Promise<void>): Promise<RangeResponse[]> {
  const responses: RangeResponse[] = []
  for (;;) {
    await settle()
    const messages = stream.read()
    if (messages.length === 0) return responses
    assert.equal(messages.length, 1, 'the server waits until the client has read')
    for (const message of messages) {
      const { rangeResponse } = decodeRangeStreamResponse(message)
      assert.ok(rangeResponse)
      responses.push(rangeResponse)
    }
    await between()
  }
}

test('the messages together are the response of Range, whatever is written and compacted meanwhile', async () => {
  const api = await openWithKeys()
  // The second time, the keys come from the cache.
  for (const round of [1, 2]) {
    const expected = await range(api)
    const stream = api.open(path)
    stream.capacity = 1
    stream.write(everything)
    let writes = 0
    const responses = await readAll(stream, async () => {
      await put(api, `k${writes++}`, 10)
      await api.call(
        '/etcdserverpb.KV/Compact',
        encodeText('CompactionRequest', `{revision: ${api.core.revision}}`),
      )
      while (api.core.maintain());
    })
    assert.ok(responses.length > 3, `round ${round}: ${responses.length} messages`)
    assert.equal(stream.ending, 'ended')
    assert.deepEqual({ ...responses.at(-1), kvs: responses.flatMap(({ kvs }) => kvs) }, expected)
    for (const { header, more, count } of responses.slice(0, -1)) {
      assert.deepEqual([header, more, count], [undefined, false, 0])
    }
  }
})

test('a client that reads nothing for a minute loses its stream, and compaction continues', async () => {
  const core = openTestCore()
  const api = await openWithKeys(core)
  const stream = api.open(path)
  stream.capacity = 1
  stream.write(everything)
  await settle()
  await put(api, 'k1', 10)
  await api.call(
    '/etcdserverpb.KV/Compact',
    encodeText('CompactionRequest', `{revision: ${api.core.revision}}`),
  )
  const finished = (): number => {
    while (core.maintain());
    return core.compactionFinishedRevision
  }
  assert.ok(finished() < core.revision)
  await api.time.advance(59_000)
  assert.ok(!(stream.ending instanceof GrpcError))
  await api.time.advance(2_000)
  assert.ok((stream as TestStream).ending instanceof GrpcError)
  assert.equal(finished(), core.revision)
  assert.equal(api.time.timers, 0)
})
