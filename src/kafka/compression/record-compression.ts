import { QuorateError } from '../../base/util/index.ts'
import { compressionCodec } from '../codec/index.ts'
import { type BorrowedRecords, ExpansionQueue, type SizeClass } from './expansion-queue.ts'
import { compressLz4, decompressLz4 } from './lz4.ts'
import { type Expanded, type Expansion, malformed } from './lz77.ts'
import { compressSnappy, decompressSnappy } from './snappy.ts'

/** The limit of a node for the records of a batch, whatever their codec. A small batch could otherwise fill the memory. */
const expandedBytesMax = 128 * 1024 * 1024
/** LZ4 and Snappy compress on the event loop, and this much takes a few milliseconds. */
const directBytesMax = 1024 * 1024
/**
 * The size classes that all readers of a process share. The smallest has no limit: each reader may hold a page of 1 MiB anyway.
 */
const readerSizeClasses: readonly SizeClass[] = [
  { bytesMax: 1024 * 1024, countMax: Number.POSITIVE_INFINITY },
  { bytesMax: 16 * 1024 * 1024, countMax: 2 },
  { bytesMax: expandedBytesMax, countMax: 1 },
]

/**
 * Compresses and decompresses records. `codec` is a value of `compressionCodec`. Errors: `frame-malformed`; `unimplemented` for
 * an unknown codec.
 */
export interface RecordCompression {
  readonly expandedBytesMax: number
  /** Decompresses records. Resolves to undefined if they have more than `bytesMax` bytes. */
  expand(codec: number, bytes: Uint8Array, bytesMax: number): Promise<Expanded | undefined>
  /** Like `expand`, but records above `bytesMax`, by default `expandedBytesMax`, are `frame-malformed`. */
  decompress(codec: number, bytes: Uint8Array, bytesMax?: number): Promise<Uint8Array>
  /**
   * Like `decompress`, for the readers inside a node, of which there can be hundreds. They wait for each other, so none may keep
   * its records while it waits for a client. Records above `expandedBytesMax` are `request-too-large`.
   */
  borrow(codec: number, bytes: Uint8Array): Promise<BorrowedRecords>
  /**
   * Returns the compressed records and the codec that was used. Records that are too large for LZ4 or Snappy get gzip, which
   * every consumer knows.
   */
  compress(
    codec: number,
    records: Uint8Array,
  ): Promise<{ readonly codec: number; readonly bytes: Uint8Array }>
}

interface Platform {
  /** Both return undefined if the output would exceed `bytesMax`. */
  gunzip(bytes: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined>
  unzstd(bytes: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined>
  gzip(records: Uint8Array): Promise<Uint8Array>
  zstd(records: Uint8Array): Promise<Uint8Array>
  yieldTurn(): Promise<void>
}

/** All codecs of Kafka. None blocks the event loop for long. */
export function createRecordCompression(platform: Platform): RecordCompression {
  const { gzip, snappy, lz4, zstd } = compressionCodec
  const finish = async (expansion: Expansion): Promise<Expanded | undefined> => {
    for (;;) {
      const step = expansion.next()
      if (step.done === true) return step.value
      await platform.yieldTurn()
    }
  }
  const expand: RecordCompression['expand'] = async (codec, bytes, bytesMax) => {
    if (codec === snappy) return await finish(decompressSnappy(bytes, bytesMax))
    if (codec === lz4) return await finish(decompressLz4(bytes, bytesMax))
    if (codec !== gzip && codec !== zstd) return await refuse(codec)
    try {
      const records = await platform[codec === gzip ? 'gunzip' : 'unzstd'](bytes, bytesMax)
      return records && { records, isPortable: true }
    } catch (error) {
      if (error instanceof QuorateError) throw error
      throw malformed(error instanceof Error ? error.message : String(error))
    }
  }
  const readers = new ExpansionQueue(expand, readerSizeClasses)
  return {
    expandedBytesMax,
    expand,
    borrow: (codec, bytes) => readers.borrow(codec, bytes),
    async decompress(codec, bytes, bytesMax = expandedBytesMax) {
      const expanded = await expand(codec, bytes, bytesMax)
      if (expanded === undefined) throw malformed(`they have more than ${bytesMax} bytes`)
      return expanded.records
    },
    async compress(codec, records) {
      const isSmall = records.length <= directBytesMax
      if (codec === lz4 && isSmall) return { codec, bytes: compressLz4(records) }
      if (codec === snappy && isSmall) return { codec, bytes: compressSnappy(records) }
      if (codec === zstd) return { codec, bytes: await platform.zstd(records) }
      return { codec: gzip, bytes: await platform.gzip(records) }
    },
  }
}

/** A `RecordCompression` that refuses every codec. */
export const noCompression: RecordCompression = {
  expandedBytesMax: 0,
  expand: refuse,
  decompress: refuse,
  borrow: refuse,
  compress: refuse,
}

function refuse(codec: number): Promise<never> {
  return Promise.reject(new QuorateError('unimplemented', `unknown compression codec ${codec}`))
}
