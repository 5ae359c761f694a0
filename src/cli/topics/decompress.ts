import type { ReadOptions } from '../../kafka/client/index.ts'
import { recordCompression } from '../../server/main/index.ts'

/** The limit for a decompressed batch. It exceeds a node's, because stored batches may, and a command shares no memory. */
const expandedBytesMax = 512 * 1024 * 1024

export const decompress: ReadOptions['decompress'] = (codec, bytes) =>
  recordCompression.decompress(codec, bytes, expandedBytesMax)
