import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { createRecordCompression, type RecordCompression } from '../../kafka/compression/index.ts'
import { expandWithZlib } from './record-zlib.ts'
import { unzstd } from './record-zstd.ts'

/** All codecs of Kafka, with gzip and zstd from Node. */
export const recordCompression: RecordCompression = createRecordCompression({
  gunzip: (bytes, bytesMax) =>
    expandWithZlib({ direct: zlib.gunzipSync, createStream: zlib.createGunzip }, bytes, bytesMax),
  unzstd,
  gzip: promisify(zlib.gzip),
  zstd: promisify(zlib.zstdCompress),
  yieldTurn: setImmediate,
})
