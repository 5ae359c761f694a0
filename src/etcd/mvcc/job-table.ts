import type { JobTable } from '../jobs/index.ts'
import type { JobTrackers } from './job-tracker.ts'
import type { KeySpace } from './key-space.ts'
import { chainDigest, rowHash } from './tables.ts'

/** Returns the table of the job queues. The digest covers each write to it. */
export function jobTableOf(keys: KeySpace, trackers: JobTrackers): JobTable {
  const { tables } = keys
  return {
    get: (key) => tables.get('jobs', key),
    scan: (range, visit) => tables.scanWritten('jobs', range, visit),
    put(key, value, old) {
      keys.digest = chainDigest(keys.digest, tables.put('jobs', key, value, old))
      if (trackers.size > 0) for (const tracker of trackers) tracker.written(key, value)
    },
    delete(key, old) {
      tables.delete('jobs', key, old)
      keys.digest = chainDigest(keys.digest, rowHash('jobs', key, key))
      if (trackers.size > 0) for (const tracker of trackers) tracker.written(key, undefined)
    },
  }
}
