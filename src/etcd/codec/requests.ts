import { emptyBytes } from '../../base/util/index.ts'
import { sortOrder, sortTarget } from './enumerations.ts'
import type { RangeRequest } from './kv.ts'
import type { WatchCreateRequest } from './watch.ts'

/** A request whose fields all have their default value. Callers spread it and set at least `key`. */
export const plainRangeRequest: RangeRequest = {
  key: emptyBytes,
  rangeEnd: emptyBytes,
  limit: 0,
  revision: 0,
  sortOrder: sortOrder.none,
  sortTarget: sortTarget.key,
  serializable: false,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
}

/** A watch request whose fields all have their default value. */
export const plainWatchRequest: WatchCreateRequest = {
  key: emptyBytes,
  rangeEnd: emptyBytes,
  startRevision: 0,
  progressNotify: false,
  filters: [],
  prevKv: false,
  watchId: 0,
  fragment: false,
}
