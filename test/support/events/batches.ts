import { crc32c } from '../../../src/base/util/index.ts'

export interface BatchFields {
  readonly records: number
  /** Size of the whole batch. */
  readonly bytes?: number
  readonly timestamp?: number
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly sequence?: number
  readonly attributes?: number
  /** Each value gives other content. */
  readonly content?: number
}

const headerBytes = 61

/** A record batch as a client sends it. Its records are filled with `content`, because the state machine never reads them. */
export function recordBatch(fields: BatchFields): Uint8Array {
  const { records, bytes = 100, timestamp = 1, producerId = -1, producerEpoch = -1, sequence = -1 } = fields
  const batch = new Uint8Array(Math.max(bytes, headerBytes)).fill(fields.content ?? 0, headerBytes)
  const view = new DataView(batch.buffer)
  view.setInt32(8, batch.length - 12)
  view.setInt32(12, -1)
  view.setInt8(16, 2)
  view.setInt16(21, fields.attributes ?? 0)
  view.setInt32(23, records - 1)
  view.setBigInt64(27, BigInt(timestamp))
  view.setBigInt64(35, BigInt(timestamp))
  view.setBigInt64(43, BigInt(producerId))
  view.setInt16(51, producerEpoch)
  view.setInt32(53, sequence)
  view.setInt32(57, records)
  view.setUint32(17, crc32c(batch, 0, 21))
  return batch
}

/** First offset of a stored batch, and the one after its last record. */
export function offsetsOf(batch: Uint8Array): { readonly baseOffset: number; readonly endOffset: number } {
  const view = new DataView(batch.buffer, batch.byteOffset)
  const baseOffset = Number(view.getBigInt64(0))
  return { baseOffset, endOffset: baseOffset + view.getInt32(23) + 1 }
}
