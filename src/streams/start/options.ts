import { describe, invalid, oneOf, optional, type Reader } from '../../sdk/arguments/index.ts'
import type { Messaging } from '../../sdk/messaging/index.ts'
import type { KafkaLink, OpenTopic } from '../../sdk/topics/index.ts'
import type { WorkerOptions } from './contract.ts'

/** The readers of `WorkerOptions`. */
export const workerFields: { readonly [Name in keyof WorkerOptions]-?: Reader<WorkerOptions[Name]> } = {
  stateDirectory(given, name) {
    if (given === undefined || given === false || (typeof given === 'string' && given !== '')) return given
    throw invalid(`${name} must be a path or false, not ${describe(given)}`)
  },
  partitions: optional(between(1, 1_000)),
  replicas: optional(between(1, 32_767)),
  compression: oneOf(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
  commitIntervalMs: optional(between(1, 60_000)),
  sessionMs: optional(between(6_000, 900_000)),
  handlerTimeoutMs: optional(between(1_000, 86_400_000)),
}

/**
 * Returns the Kafka link of a node or client, by way of one of its topics. It cannot check the topic with `instanceof`, because
 * that class is in another file of the built package.
 */
export function linkOf(client: Pick<Messaging, 'topic'>, name: string): KafkaLink {
  const topic =
    typeof client?.topic === 'function' ? (client.topic('any') as Partial<OpenTopic<unknown>>) : undefined
  if (topic?.link !== undefined) return topic.link
  throw invalid(`${name} must be a result of openQuorate or connect, not ${describe(client)}`)
}

function between(min: number, max: number): Reader<number> {
  return (given, name) => {
    if (typeof given === 'number' && Number.isInteger(given) && given >= min && given <= max) return given
    throw invalid(`${name} must be a whole number from ${min} to ${max}, not ${describe(given)}`)
  }
}
