import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { createDecompress, expandedBytesMax } from '../../kafka/client/index.ts'
import { compressionCodec, compressLz4, compressSnappy } from '../../kafka/codec/index.ts'
import type { RecordCompression } from '../../kafka/segments/index.ts'
import { expandWithZlib } from './record-zlib.ts'
import { hasNativeZstd, unzstd } from './record-zstd.ts'

/** LZ4 and Snappy are compressed on the event loop, and this much takes a few milliseconds. */
const directBytesMax = 1024 * 1024

/** All codecs of Kafka. */
export const recordCompression: RecordCompression = {
  expandedBytesMax,
  ...createDecompress({
    gunzip: (bytes, bytesMax) =>
      expandWithZlib({ direct: zlib.gunzipSync, createStream: zlib.createGunzip }, bytes, bytesMax),
    unzstd,
    yieldTurn: setImmediate,
  }),
  async compress(codec, records) {
    const isSmall = records.length <= directBytesMax
    if (codec === compressionCodec.lz4 && isSmall) return { codec, bytes: compressLz4(records) }
    if (codec === compressionCodec.snappy && isSmall) return { codec, bytes: compressSnappy(records) }
    if (codec === compressionCodec.zstd && hasNativeZstd)
      return { codec, bytes: await promisify(zlib.zstdCompress)(records) }
    // Every consumer knows gzip.
    return { codec: compressionCodec.gzip, bytes: await promisify(zlib.gzip)(records) }
  },
}
