import type { ReadOptions } from '../../kafka/client/index.ts'
import { recordCompression } from '../../server/main/index.ts'

/** A command has its process to itself, and stored batches may exceed the limit of a node. */
const expandedBytesMax = 512 * 1024 * 1024

export const decompress: ReadOptions['decompress'] = (codec, bytes) =>
  recordCompression.decompress(codec, bytes, expandedBytesMax)
