// Small batches that expand to very many records, headers or bytes, as an earlier release has stored them, and their readers.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { gzipSync } from 'node:zlib'
import { silentLogger, unlimitedBudget } from '../../src/base/io/index.ts'
import { createNodeEntropy, createNodeTime } from '../../src/base/platform/index.ts'
import { present, utf8Encode } from '../../src/base/util/index.ts'
import { KafkaClient, type ReadOptions, RecordReader, ShareConsumer } from '../../src/kafka/client/index.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  type NewRecord,
  withRecords,
  writeBatch,
} from '../../src/kafka/codec/index.ts'
import { createRecordCompression } from '../../src/kafka/compression/index.ts'
import { createKafkaServer, type KafkaAccess } from '../../src/kafka/server/index.ts'
import { recordCompression } from '../../src/server/main/record-compression.ts'
import { TopicRoutes } from '../../src/server/topics-http/index.ts'
import { MemoryBroker } from '../support/kafka/memory-broker.ts'
import { MemoryNetwork } from '../support/kafka/memory-network.ts'

const address = { host: 'localhost', port: 9092 }
const mebibyte = 1024 * 1024

const withHeaders = (count: number): NewRecord => ({
  headers: Array(count).fill({ key: '', value: undefined }),
})

function packed(records: readonly NewRecord[]): Uint8Array {
  const plain = writeBatch(records, { timestamp: 1 })
  const options = { recordCount: records.length, codec: compressionCodec.gzip }
  return withRecords(plain, gzipSync(plain.subarray(batchHeaderBytes), { level: 1 }), options)
}

/** A server whose topic `dense` has these batches. They do not pass the checks of Produce. */
async function serve(t: TestContext, ...batches: readonly Uint8Array[]) {
  const [network, time] = [new MemoryNetwork(), createNodeTime()]
  const broker = new MemoryBroker({ id: 1, ...address })
  const server = createKafkaServer({
    broker,
    network,
    time,
    entropy: createNodeEntropy(),
    logger: silentLogger,
  })
  await server.listen(address)
  const topic = await broker.createTopic({ name: 'dense', partitions: 1, configuration: {} })
  for (const batch of batches) await broker.append([{ topic, partition: 0, batch }])
  const connect = (): KafkaClient =>
    new KafkaClient({ network, time, clientId: 'test', brokers: [address], timeoutMs: 60_000 })
  const client = connect()
  const routes = new TopicRoutes({
    connect,
    time,
    decompress: recordCompression.borrow,
    access: { users: { isEnabled: false } } as KafkaAccess,
    budget: { ...unlimitedBudget, bufferBytesMax: () => 16 * mebibyte },
  })
  t.after(async () => {
    routes.stop()
    client.close()
    await server.stop()
  })
  return {
    broker,
    client,
    readerAt: (offset: number, decompress: ReadOptions['decompress'] = recordCompression.decompress) =>
      new RecordReader(client, [{ topic: 'dense', partition: 0, offset }], { decompress, waitMs: 0 }),
    /** `closers` gets what the gateway calls when the response is sent. */
    async readOverHttp(request: object, closers: (() => void)[] = []): Promise<readonly number[]> {
      const { pieces } = await present(
        routes.routes.get('/v3/topics/read'),
        'the route exists',
      )({
        token: undefined,
        clientName: undefined,
        host: 'test',
        timeoutMs: undefined,
        text: JSON.stringify({ topic: 'dense', partition: 0, ...request }),
        hasLeft: () => false,
        onClose: (listener) => void closers.push(listener),
      })
      const { records }: { records: { offset: number }[] } = JSON.parse([...pieces].join(''))
      return records.map(({ offset }) => offset)
    },
  }
}

/** Counts the turns of the event loop until the test ends. */
function countTurns(t: TestContext): { count: number } {
  const turns = { count: 0 }
  let next = setImmediate(function turn() {
    turns.count++
    next = setImmediate(turn)
  })
  t.after(() => clearImmediate(next))
  return turns
}

test('a batch of many records comes in slices, each in a turn of its own and with its position', async (t) => {
  const { readerAt } = await serve(t, packed(Array(120_000).fill({})))
  const turns = countTurns(t)
  const reader = readerAt(70_000)
  const slices: { readonly size: number; readonly turn: number }[] = []
  let next = 70_000
  for await (const records of reader.read()) {
    if (records.length === 0) break
    for (const { offset } of records) assert.equal(offset, next++)
    assert.equal(reader.positions[0]?.offset, next)
    slices.push({ size: records.length, turn: turns.count })
  }
  assert.deepEqual(
    slices.map(({ size }) => size),
    [16_384, 16_384, 16_384, 848],
  )
  assert.equal(new Set(slices.map(({ turn }) => turn)).size, slices.length)
})

test('a seek between two slices takes effect at once', async (t) => {
  const { readerAt } = await serve(t, packed(Array(40_000).fill({})))
  const reader = readerAt(0)
  const firsts: number[] = []
  for await (const [first] of reader.read()) {
    if (first === undefined) continue
    if (firsts.push(first.offset) === 2) break
    reader.seek({ topic: 'dense', partition: 0, offset: 39_999 })
  }
  assert.deepEqual(firsts, [0, 39_999])
})

test('the small batches of one response count with their expanded size', async (t) => {
  const batch = packed([{ value: new Uint8Array(300_000) }])
  const { readerAt } = await serve(t, ...Array(5).fill(batch))
  const turns = countTurns(t)
  const seen = new Set<number>()
  for await (const records of readerAt(0).read()) {
    if (records.length === 0) break
    seen.add(turns.count)
  }
  assert.equal(seen.size, 5)
})

test('a read over HTTP refuses a record with too many headers, and serves those around it', async (t) => {
  const longNames = { headers: [{ key: 'n'.repeat(16 * mebibyte + 1), value: undefined }] }
  const { readOverHttp } = await serve(t, packed([{}, withHeaders(200_001), {}, longNames, withHeaders(3)]))
  assert.deepEqual(await readOverHttp({ offset: 0 }), [0])
  await assert.rejects(readOverHttp({ offset: 1 }), /the record at offset 1 has 200001 headers/)
  assert.deepEqual(await readOverHttp({ offset: 2 }), [2])
  await assert.rejects(readOverHttp({ offset: 3 }), /offset 3 has more than 16777216 bytes of header names/)
  assert.deepEqual(await readOverHttp({ offset: 4 }), [4])
})

test('the JSON of large records has a bound for all reads together, and zeros count as their escapes', async (t) => {
  const zeros = (mebibytes: number): Uint8Array => packed([{ value: new Uint8Array(mebibytes * mebibyte) }])
  const { readOverHttp } = await serve(t, zeros(3), zeros(6))
  const unsent: (() => void)[] = []
  assert.deepEqual(await readOverHttp({ offset: 0 }, unsent), [0])
  await assert.rejects(readOverHttp({ offset: 0 }), /too many large records/)
  for (const close of unsent) close()
  await assert.rejects(readOverHttp({ offset: 1 }), /read it as base64/)
  assert.deepEqual(await readOverHttp({ offset: 1, format: 'base64' }), [1])
})

test('readers of a node have one large batch at a time, until each leaves it in any way', async (t) => {
  const plain = writeBatch([{ value: utf8Encode('v') }], { timestamp: 1 })
  const { readerAt } = await serve(t, packed([{}]))
  let inMemory = 0
  const unused = (): never => assert.fail('the test needs only gunzip')
  const { borrow } = createRecordCompression({
    // It takes the batch for a large one. The third reader finds it malformed.
    gunzip: async (_, bytesMax) => {
      if (bytesMax < 128 * mebibyte) return undefined
      inMemory++
      return plain.subarray(batchHeaderBytes + Number(outcomes.length === 2))
    },
    unzstd: unused,
    gzip: unused,
    zstd: unused,
    yieldTurn: unused,
  })
  const outcomes: string[] = []
  const read = async (): Promise<void> => {
    for await (const { kind } of readerAt(0, borrow).events()) {
      await new Promise(setImmediate)
      outcomes.push(`${kind} ${inMemory--}`)
      return
    }
  }
  await Promise.all([read(), read(), read(), read()])
  assert.deepEqual(outcomes, ['records 1', 'records 1', 'unreadable 1', 'records 1'])
})

test('a member of a share group gives back the records whose headers do not fit into one response', async (t) => {
  const { broker, client } = await serve(t, packed(Array(7).fill(withHeaders(200_000))))
  await broker.configureGroup('work', () => ({ 'share.auto.offset.reset': 'earliest' }))
  const { decompress } = recordCompression
  const consumer = new ShareConsumer(client, { group: 'work', topic: 'dense', memberId: 'a', decompress })
  await consumer.join()
  const taken: number[][] = []
  for await (const records of consumer.take(() => 10)) {
    if (records.length > 0) taken.push(records.map(({ offset }) => offset))
    if (taken.flat().length === 7) break
  }
  await consumer.leave()
  assert.deepEqual(taken, [
    [0, 1, 2, 3, 4],
    [5, 6],
  ])
})
