import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import test from 'node:test'
import { gunzipSync } from 'node:zlib'
import {
  bytesFromHex,
  crc32c,
  emptyBytes,
  hexFromBytes,
  isQuorateError,
  SeededRandom,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  batchSize,
  checkProducedBatch,
  compressionCodec,
  errorCodes,
  isChecksumRight,
  type NewRecord,
  readBatchHeader,
  readMarker,
  readRecords,
  setLogAppendTime,
  splitBatches,
  stampBatch,
  writeBatch,
  writeMarker,
} from './index.ts'

const require = createRequire(import.meta.url)
/** Only this part of the client is needed; loading all of it takes seconds on a busy machine. */
const platformaticRecords = require.resolve('@platformatic/kafka').replace('index.js', 'protocol/records.js')

const timestamp = 1_700_000_000_000
const paid: NewRecord = {
  key: utf8Encode('order-1'),
  value: utf8Encode('paid'),
  headers: [{ key: 'trace', value: utf8Encode('abc') }],
}
const sent: NewRecord = { value: utf8Encode('x'.repeat(200)), timestamp: timestamp + 5 }
const batch = writeBatch([paid, sent], { timestamp, producerId: 7, producerEpoch: 1, baseSequence: 40 })

test('a batch has the bytes that kafkajs writes', async () => {
  const { RecordBatch } = require('kafkajs/src/protocol/recordBatch/v0')
  const Record = require('kafkajs/src/protocol/recordBatch/record/v0')
  const theirs = await RecordBatch({
    records: [
      Record({ key: 'order-1', value: 'paid', headers: { trace: 'abc' } }),
      Record({ key: null, value: 'x'.repeat(200), offsetDelta: 1, timestampDelta: 5 }),
    ],
    firstTimestamp: timestamp,
    maxTimestamp: timestamp + 5,
    lastOffsetDelta: 1,
    partitionLeaderEpoch: -1,
    producerId: 7,
    producerEpoch: 1,
    firstSequence: 40,
  })
  assert.equal(hexFromBytes(batch), theirs.buffer.toString('hex'))
})

test('a batch that @platformatic/kafka compresses is accepted, and its records are read', () => {
  const { createRecordsBatch } = require(platformaticRecords)
  const message = { key: Buffer.from('k'), value: Buffer.from('v'.repeat(500)), timestamp: BigInt(timestamp) }
  const options = { compression: 'gzip', producerId: 9n, producerEpoch: 0, transactionalId: 'transfer' }
  const bytes = new Uint8Array(createRecordsBatch([message, message, message], options).buffer)
  assert.equal(checkProducedBatch(bytes, { version: 9, batchBytesMax: 1000 }), errorCodes.none)
  const header = readBatchHeader(bytes)
  assert.equal(header.codec, compressionCodec.gzip)
  assert.equal(header.isTransactional, true)
  assert.equal(header.producerId, 9)
  const records = readRecords(bytes, gunzipSync(bytes.subarray(61)))
  assert.deepEqual(
    records.map(({ offset, value }) => [offset, value?.length]),
    [
      [0, 500],
      [1, 500],
      [2, 500],
    ],
  )
  assert.throws(() => readRecords(bytes), /compressed/)
})

test('a stamped batch keeps its checksum, and its records have the offsets of the log', () => {
  const stamped = stampBatch(batch, 5_000_000_000, 12)
  assert.equal(isChecksumRight(stamped), true)
  assert.deepEqual(readBatchHeader(stamped), {
    baseOffset: 5_000_000_000,
    lastOffset: 5_000_000_001,
    leaderEpoch: 12,
    codec: compressionCodec.none,
    isLogAppendTime: false,
    isTransactional: false,
    isControl: false,
    baseTimestamp: timestamp,
    maxTimestamp: timestamp + 5,
    producerId: 7,
    producerEpoch: 1,
    baseSequence: 40,
    recordCount: 2,
  })
  assert.deepEqual(readRecords(stamped), [
    { offset: 5_000_000_000, timestamp, ...paid },
    { offset: 5_000_000_001, headers: [], key: undefined, ...sent },
  ])
  assert.equal(readBatchHeader(batch).baseOffset, 0, 'the original is unchanged')
})

test('with log append time, all records have the time of the server', () => {
  const stamped = stampBatch(batch, 10, 1)
  setLogAppendTime(stamped, timestamp + 90)
  assert.equal(isChecksumRight(stamped), true)
  assert.deepEqual(
    readRecords(stamped).map((record) => record.timestamp),
    [timestamp + 90, timestamp + 90],
  )
})

test('the records of a fetch are split into batches; a cut-off last batch is left out', () => {
  const bytes = new Uint8Array([
    ...stampBatch(batch, 0, 1),
    ...stampBatch(batch, 2, 1),
    ...batch.subarray(0, 80),
  ])
  assert.deepEqual(
    splitBatches(bytes).map((part) => readBatchHeader(part).baseOffset),
    [0, 2],
  )
  assert.equal(batchSize(bytes, batch.length), batch.length)
  assert.equal(batchSize(bytes.subarray(0, 11)), 0)
})

test('a transaction marker has the bytes that Kafka 4.2 writes, and a client reads it', () => {
  const marker = { isCommitted: true, producerId: 77, producerEpoch: 3, coordinatorEpoch: 9, transaction: 0 }
  const bytes = writeMarker(marker, timestamp)
  const expected =
    '000000000000000000000042ffffffff02412a64dd0030000000000000018bcfe568000000018bcfe568' +
    '00000000000000004d0003ffffffff000000012000000008000000010c00000000000900'
  assert.equal(hexFromBytes(bytes), expected)
  assert.equal(readBatchHeader(bytes).isControl, true)
  assert.deepEqual(readMarker(bytes), marker)
  const numbered = { ...marker, transaction: 2 ** 40 }
  assert.deepEqual(readMarker(writeMarker(numbered, timestamp)), numbered)
  assert.equal(readMarker(writeBatch([{ key: new Uint8Array([0, 0, 0, 2]) }], { timestamp })), undefined)
})

/** A copy of the batch with other bytes from `at` on and the checksum that fits to them. */
function changed(at: number, hex: string): Uint8Array {
  const copy = new Uint8Array(batch)
  copy.set(bytesFromHex(hex), at)
  new DataView(copy.buffer).setUint32(17, crc32c(copy, 0, 21))
  return copy
}

const damaged = new Uint8Array(batch)
damaged[100] = 0xff
const refusals: readonly [string, Uint8Array, keyof typeof errorCodes][] = [
  ['a good batch', batch, 'none'],
  ['no bytes', emptyBytes, 'invalidRecord'],
  ['two batches', new Uint8Array([...batch, ...batch]), 'invalidRecord'],
  ['a batch that is cut off', batch.subarray(0, batch.length - 1), 'invalidRecord'],
  ['a damaged record', damaged, 'corruptMessage'],
  ['a length below that of the header', changed(8, '00000030'), 'corruptMessage'],
  ['a base offset', changed(0, '0000000000000001'), 'invalidRecord'],
  ['format 1', changed(16, '01'), 'invalidRecord'],
  ['format 3', changed(16, '03'), 'corruptMessage'],
  ['codec 5', changed(21, '0005'), 'unsupportedCompressionType'],
  ['log append time', changed(21, '0008'), 'invalidTimestamp'],
  ['a control batch', changed(21, '0020'), 'invalidRecord'],
  ['no records', changed(57, '00000000'), 'invalidRecord'],
  ['more offsets than records', changed(23, '00000002'), 'invalidRecord'],
  ['a producer id without a sequence', changed(53, 'ffffffff'), 'invalidRecord'],
]

test('a produced batch is checked like in Kafka', () => {
  for (const [what, bytes, expected] of refusals) {
    const code = checkProducedBatch(bytes, { version: 9, batchBytesMax: 1000 })
    assert.equal(code, errorCodes[expected], what)
  }
  assert.equal(checkProducedBatch(batch, { version: 9, batchBytesMax: 200 }), errorCodes.messageTooLarge)
  const zstd = changed(21, '0004')
  assert.equal(
    checkProducedBatch(zstd, { version: 6, batchBytesMax: 1000 }),
    errorCodes.unsupportedCompressionType,
  )
  assert.equal(checkProducedBatch(zstd, { version: 7, batchBytesMax: 1000 }), errorCodes.none)
})

test('records of changed bytes are read or refused with frame-malformed', () => {
  const random = new SeededRandom(20_261_223)
  for (let i = 0; i < 20_000; i++) {
    const copy = new Uint8Array(batch)
    for (let changes = 0; changes < 3; changes++)
      copy[random.between(0, copy.length)] = random.between(0, 256)
    try {
      splitBatches(copy)
      readRecords(copy.subarray(0, random.between(0, copy.length + 1)))
      readRecords(copy)
    } catch (error) {
      assert.ok(isQuorateError(error, 'frame-malformed'), String(error))
    }
  }
})
