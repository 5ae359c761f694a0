import { QuorateError } from '../../base/util/index.ts'

/**
 * The codecs of record batches. `codec` is the number in the attributes of the batch. Errors: `frame-malformed`; `unimplemented`
 * for an unknown codec.
 */
export interface RecordCompression {
  /** The records of a batch may have this size. */
  readonly expandedBytesMax: number
  /** Records that are too large are `frame-malformed`. */
  decompress(codec: number, bytes: Uint8Array): Promise<Uint8Array>
  /** Undefined: the records have more than `bytesMax` bytes. */
  expand(codec: number, bytes: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined>
  /** The result may have another codec, which all consumers know. */
  compress(
    codec: number,
    records: Uint8Array,
  ): Promise<{ readonly codec: number; readonly bytes: Uint8Array }>
}

/** Knows no codec. */
export const noCompression: RecordCompression = {
  expandedBytesMax: 0,
  decompress: refuse,
  expand: refuse,
  compress: refuse,
}

function refuse(codec: number): Promise<never> {
  return Promise.reject(new QuorateError('unimplemented', `compression codec ${codec} is not available`))
}
