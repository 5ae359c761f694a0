import assert from 'node:assert/strict'
import test from 'node:test'
import { concatBytes } from '../../base/util/index.ts'
import {
  type DescribeShareGroupOffsetsRequest,
  elementsPerSlice,
  KafkaReader,
  KafkaWriter,
  readDescribeShareGroupOffsetsRequest as read,
  writeDescribeShareGroupOffsetsRequest as write,
} from './index.ts'

/** Three levels of arrays. */
function messageOf(
  groupCount: number,
  topicCount: number,
  partitionCount: number,
): DescribeShareGroupOffsetsRequest {
  const list = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i))
  const topicOf = (i: number) => ({ topicName: `t${i}`, partitions: list(partitionCount, (j) => i + j) })
  const groups = list(groupCount, (i) => ({ groupId: `g${i}`, topics: list(topicCount, topicOf) }))
  return { groups, includeDelivered: false }
}

function encode(writer: KafkaWriter, message: DescribeShareGroupOffsetsRequest): Uint8Array {
  writer.begin()
  write(writer, message, 0)
  return concatBytes(writer.finish().parts)
}

function readInSlices(bytes: Uint8Array): { message: DescribeShareGroupOffsetsRequest; sliceCount: number } {
  const reader = new KafkaReader(bytes, 4)
  for (let sliceCount = 1; ; sliceCount++) {
    const message = reader.readSlice(read, 0)
    if (message !== undefined) return { message, sliceCount }
  }
}

test('a long message is written and read in slices, with the same result as at once', () => {
  for (const [groups, topics, partitions] of [
    [1, 1, 1],
    [5_000, 0, 0],
    [1, 1, 5_000],
    [2, 3, 2_100],
    [40, 50, 2],
  ] as const) {
    const message = messageOf(groups, topics, partitions)
    const expectedCount = Math.ceil((groups * (1 + topics * (1 + partitions))) / elementsPerSlice)
    const writer = new KafkaWriter()
    const slices = writer.writeInSlices(() => write(writer, message, 0))
    let [slice, sliceCount] = [slices.next(), 1]
    for (; slice.done !== true; sliceCount++) {
      // Another connection uses the writer meanwhile.
      encode(writer, messageOf(1, 1, 1))
      writer.isFlexible = false
      slice = slices.next()
    }
    const bytes = concatBytes(slice.value.parts)
    assert.deepEqual(bytes, encode(writer, message))
    assert.ok(sliceCount >= expectedCount, `${sliceCount} slices`)
    assert.deepEqual(readInSlices(bytes), { message, sliceCount: expectedCount })
  }
})

test('slices count each element once against the limit of a message', () => {
  const withPartitions = (count: number) => readInSlices(encode(new KafkaWriter(), messageOf(1, 2, count)))
  assert.equal(withPartitions(99_998).message.groups.length, 1)
  assert.throws(() => withPartitions(99_999), /more than 200000 elements/)
})
