import assert from 'node:assert/strict'
import test from 'node:test'
import { concatBytes, hexFromBytes, isQuorateError } from '../../base/util/index.ts'
import {
  type Frame,
  KafkaReader,
  KafkaWriter,
  type ProduceRequest,
  readHeartbeatRequest,
  readListOffsetsRequest,
  readMetadataRequest,
  readProduceRequest,
  writeHeartbeatRequest,
  writeListOffsetsRequest,
  writeProduceRequest,
} from './index.ts'

function produceRequest(...records: Uint8Array[]): ProduceRequest {
  const partitionData = [{ index: 0, records }]
  return {
    transactionalId: undefined,
    acks: -1,
    timeoutMs: 1,
    topicData: [{ name: 'orders', partitionData }],
  }
}

test('large record batches become parts of the frame, without a copy', () => {
  const writer = new KafkaWriter()
  writer.begin()
  const [large, small] = [new Uint8Array(5000).fill(1), new Uint8Array(10).fill(2)]
  writeProduceRequest(writer, produceRequest(large, small, large), 9)
  const { parts, size } = writer.finish()
  assert.deepEqual(
    parts.map((part) => part === large),
    [false, true, false, true, false],
  )
  const frame = concatBytes(parts)
  assert.equal(frame.length, size)
  const [topic] = readProduceRequest(new KafkaReader(frame, 4), 9).topicData
  assert.deepEqual(topic?.partitionData[0]?.records, [concatBytes([large, small, large])])
})

test('a frame stays valid while later frames are written', () => {
  const writer = new KafkaWriter()
  const frames: Frame[] = []
  const memberId = 'm'.repeat(90)
  for (let generationId = 0; generationId < 3000; generationId++) {
    writer.begin()
    writeHeartbeatRequest(writer, { groupId: 'g', generationId, memberId, groupInstanceId: undefined }, 4)
    frames.push(writer.finish())
  }
  for (const [i, { parts }] of frames.entries()) {
    const { generationId } = readHeartbeatRequest(new KafkaReader(concatBytes(parts), 4), 4)
    assert.equal(generationId, i)
  }
})

test('a frame that was not finished leaves nothing behind', () => {
  const writer = new KafkaWriter()
  writer.begin()
  const tooLong = { groupId: 'x'.repeat(40_000), generationId: 1, memberId: '', groupInstanceId: undefined }
  assert.throws(
    () => writeHeartbeatRequest(writer, tooLong, 3),
    (error) => isQuorateError(error, 'invalid-argument'),
  )
  writer.begin()
  writeHeartbeatRequest(writer, { ...tooLong, groupId: '' }, 0)
  assert.equal(hexFromBytes(concatBytes(writer.finish().parts)), '000000080000000000010000')
})

test('an int64 keeps its value up to 2^53; the largest one stays positive', () => {
  for (const timestamp of [
    0,
    -1,
    -2,
    1,
    2 ** 32 - 1,
    2 ** 32,
    -(2 ** 32),
    2 ** 53 - 1,
    -(2 ** 53) + 1,
    2 ** 63,
  ]) {
    const writer = new KafkaWriter()
    writer.begin()
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }]
    writeListOffsetsRequest(
      writer,
      { replicaId: -1, isolationLevel: 0, topics: [{ name: 't', partitions }] },
      1,
    )
    const bytes = concatBytes(writer.finish().parts)
    const read = readListOffsetsRequest(new KafkaReader(bytes, 4), 1)
    assert.equal(read.topics[0]?.partitions[0]?.timestamp, timestamp)
  }
})

test('a small request cannot make the server create millions of objects', () => {
  // Version 1 of Metadata: an array of empty topic names, two bytes each.
  const count = 1_000_000
  const bytes = new Uint8Array(4 + 2 * count)
  new DataView(bytes.buffer).setInt32(0, count)
  assert.throws(
    () => readMetadataRequest(new KafkaReader(bytes), 1),
    (error) => isQuorateError(error, 'frame-malformed') && error.message.includes('200000 elements'),
  )
})

test('tagged fields count as elements, and names are short enough to be hashed', () => {
  // A flexible Metadata request: no topics, three flags, and 300,000 empty tagged fields.
  const tags = concatBytes([Uint8Array.of(1, 0, 0, 0, 0xe0, 0xa7, 0x12), new Uint8Array(600_000)])
  assert.throws(() => readMetadataRequest(new KafkaReader(tags), 9), /200000 elements/)
  const long = concatBytes([Uint8Array.of(0x40, 0), new Uint8Array(0x4000)])
  assert.throws(() => new KafkaReader(long).string('name'), /a name of 16384 bytes/)
  const reader = new KafkaReader(concatBytes(new Array<Uint8Array>(65).fill(long)))
  for (let i = 0; i < 64; i++) reader.nullableString('value')
  assert.throws(() => reader.nullableString('value'), /more than 64 strings/)
})
