import type { JobTable } from '../jobs/index.ts'
import type { KeySpace } from './key-space.ts'
import { chainDigest, rowHash } from './tables.ts'

/** Returns the table of the job queues. The digest covers each write to it. */
export function jobTableOf(keys: KeySpace): JobTable {
  const { tables } = keys
  return {
    get: (key) => tables.get('jobs', key),
    scan: (range, visit) => tables.scanWritten('jobs', range, visit),
    put(key, value, old) {
      keys.digest = chainDigest(keys.digest, tables.put('jobs', key, value, old))
    },
    delete(key, old) {
      tables.delete('jobs', key, old)
      keys.digest = chainDigest(keys.digest, rowHash('jobs', key, key))
    },
  }
}
