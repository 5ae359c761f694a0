import { QuorateError } from '../../base/util/index.ts'
import { compressionCodec } from '../codec/index.ts'
import { type Expansion, expandedBytesMax, malformed } from './expanded-bytes.ts'
import { decompressLz4 } from './lz4.ts'
import { decompressSnappy } from './snappy.ts'

/** Resolves to undefined if the output would have more than `bytesMax` bytes. */
type Expand = (bytes: Uint8Array, bytesMax: number) => Promise<Uint8Array | undefined>

interface Platform {
  readonly gunzip: Expand
  readonly unzstd: Expand
  yieldTurn(): Promise<void>
}

/** `codec` is a value of `compressionCodec`. Errors: `unimplemented` for an unknown codec, `frame-malformed`. */
interface Decompressor {
  /** Undefined: the records have more than `bytesMax` bytes. */
  expand(codec: number, bytes: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined>
  /** Records that are too large are `frame-malformed`. */
  decompress(codec: number, bytes: Uint8Array): Promise<Uint8Array>
}

/** Decompresses the records of batches. No codec blocks the event loop for long. */
export function createDecompress({ gunzip, unzstd, yieldTurn }: Platform): Decompressor {
  const finish = async (expansion: Expansion): Promise<Uint8Array | undefined> => {
    for (;;) {
      const step = expansion.next()
      if (step.done === true) return step.value
      await yieldTurn()
    }
  }
  const codecs = new Map<number, Expand>([
    [compressionCodec.gzip, gunzip],
    [compressionCodec.snappy, (bytes, bytesMax) => finish(decompressSnappy(bytes, bytesMax))],
    [compressionCodec.lz4, (bytes, bytesMax) => finish(decompressLz4(bytes, bytesMax))],
    [compressionCodec.zstd, unzstd],
  ])
  const expand: Decompressor['expand'] = async (codec, bytes, bytesMax) => {
    const run = codecs.get(codec)
    if (run === undefined) throw new QuorateError('unimplemented', `unknown compression codec ${codec}`)
    try {
      return await run(bytes, bytesMax)
    } catch (error) {
      if (error instanceof QuorateError) throw error
      throw malformed(error instanceof Error ? error.message : String(error))
    }
  }
  return {
    expand,
    async decompress(codec, bytes) {
      const records = await expand(codec, bytes, expandedBytesMax)
      if (records === undefined) throw malformed(`they have more than ${expandedBytesMax} bytes`)
      return records
    },
  }
}
