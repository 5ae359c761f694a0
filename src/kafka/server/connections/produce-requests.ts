// What a connection must know of a Produce request before it is decoded.
import { isQuorateError } from '../../../base/util/index.ts'
import { apiKeys, KafkaReader, readRequestHeader } from '../../codec/index.ts'

/** Whether it is a Produce request. Only these are large, and their batches are copied into the log before the response. */
export function isProduce(request: Uint8Array): boolean {
  return request[0] === 0 && request[1] === apiKeys.produce
}

/** Whether it is a Produce request with acks=0. */
export function hasNoResponse(request: Uint8Array): boolean {
  if (!isProduce(request)) return false
  const reader = new KafkaReader(request)
  try {
    // Reading the header leaves the reader in the encoding of the body, flexible or not.
    readRequestHeader(reader)
    reader.nullableString('transactionalId')
    return reader.int16('acks') === 0
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return false
  }
}
