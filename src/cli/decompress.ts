import type { ReadOptions } from '../kafka/client/index.ts'
import { recordCompression } from '../server/main/index.ts'

export const decompress: ReadOptions['decompress'] = recordCompression.decompress
