/**
 * The messages that members of a consumer group exchange through the coordinator, which does not read them.
 *
 * Subscription: i16 version | array of string topics | bytes user data; later versions add fields.
 * Assignment:   i16 version | array of (string topic | array of i32 partition) | bytes user data.
 *
 * Source: ConsumerProtocolSubscription and ConsumerProtocolAssignment in the message definitions of Apache Kafka.
 */
import { concatBytes, emptyBytes, isQuorateError } from '../../base/util/index.ts'
import { KafkaReader, KafkaWriter } from '../codec/index.ts'
import type { TopicPartition } from './client.ts'
import { byTopic } from './topics.ts'

/** The bytes in front of a frame that hold its size. */
const framePrefixBytes = 4

export function writeSubscription(topics: readonly string[], userData?: Uint8Array): Uint8Array {
  return written((writer) => writer.array(topics, (_, topic) => writer.string(topic)), userData)
}

/** Returns the user data in a subscription, which a member sends to its assignor. */
export function readUserData(subscription: Uint8Array): Uint8Array {
  let userData = emptyBytes
  readKnown(subscription, (reader) => {
    reader.array('topics', () => reader.string('topic'))
    userData = reader.bytes('userData')
  })
  return userData
}

export function readSubscription(bytes: Uint8Array): readonly string[] {
  const topics: string[] = []
  readKnown(bytes, (reader) => {
    reader.array('topics', () => topics.push(reader.string('topic')))
  })
  return topics
}

export function writeAssignment(partitions: readonly TopicPartition[], userData?: Uint8Array): Uint8Array {
  return written(
    (writer) =>
      writer.array(byTopic(partitions), (_, [topic, theirs]) => {
        writer.string(topic)
        writer.array(theirs, (_, { partition }) => writer.int32(partition))
      }),
    userData,
  )
}

export function readAssignment(bytes: Uint8Array): readonly TopicPartition[] {
  const partitions: TopicPartition[] = []
  readKnown(bytes, (reader) => {
    reader.array('topics', () => {
      const topic = reader.string('topic')
      reader.array('partitions', () => partitions.push({ topic, partition: reader.int32('partition') }))
    })
  })
  return partitions
}

/** Returns the user data in an assignment, which the assignor sends to a member. */
export function readAssignedUserData(assignment: Uint8Array): Uint8Array {
  let userData = emptyBytes
  readKnown(assignment, (reader) => {
    reader.array('topics', () => {
      reader.string('topic')
      reader.array('partitions', () => reader.int32('partition'))
    })
    userData = reader.bytes('userData')
  })
  return userData
}

/**
 * Calls `read` after the version, and ignores malformed bytes: members may use a format of their own, as those of Kafka Connect
 * do.
 */
function readKnown(bytes: Uint8Array, read: (reader: KafkaReader) => void): void {
  const reader = new KafkaReader(bytes)
  try {
    reader.begin('ConsumerProtocol', false)
    reader.int16('version')
    read(reader)
  } catch (error) {
    if (!isQuorateError(error, 'frame-malformed')) throw error
  }
}

function written(write: (writer: KafkaWriter) => void, userData = emptyBytes): Uint8Array {
  const writer = new KafkaWriter()
  writer.begin()
  writer.int16(0)
  write(writer)
  writer.bytes(userData)
  return concatBytes(writer.finish().parts).subarray(framePrefixBytes)
}
