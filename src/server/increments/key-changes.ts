import { utf8Encode } from '../../base/util/index.ts'
import type { CatalogEntry } from '../../cluster/catalog/index.ts'
import { accessEntriesIn } from '../../etcd/backup/index.ts'
import type { ConsistentCore, LeaseRecord } from '../../etcd/mvcc/index.ts'
import { encodeJson, type Frames, frameOf } from './frames.ts'
import { catalogRows, type RowKind, type RowSet } from './row-set.ts'

export interface KeysHead {
  readonly revision: number
  readonly compactRevision: number
}

/** Snapshots that have only changes. An empty chunk follows each. */
export const keySeries = 'keys'
export const keysHeadRow: RowKind<string> = { prefix: 'keys', nameOf: () => '', encode: utf8Encode }
export const accessRows: RowKind<CatalogEntry> = catalogRows('access/')
export const leaseRows: RowKind<LeaseRecord> = {
  prefix: 'lease/',
  nameOf: ({ id }) => String(id),
  encode: ({ ttlSeconds, remainingSeconds }) => encodeJson({ ttlSeconds, remainingSeconds }),
}

/** The changes since the revision `saved`, with the leases and users of the same moment. Returns its revision. */
export async function* keyChanges(
  core: ConsistentCore,
  saved: number | undefined,
  rows: RowSet,
): Frames<number> {
  while (core.isApplying) yield undefined
  const leases = core.leaseRecords()
  const access = accessEntriesIn(core.catalog)
  const { revision, compactRevision } = core
  if (saved !== revision) {
    const isContinued = saved !== undefined && compactRevision <= saved && saved < revision
    const snapshot = core.openSnapshot(isContinued ? saved : 0)
    try {
      if (!isContinued) yield frameOf('restart', keySeries)
      for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next()) {
        yield frameOf('append', keySeries, chunk)
        yield undefined
      }
    } finally {
      snapshot.done()
    }
    yield frameOf('append', keySeries)
  }
  yield* rows.update(keysHeadRow, [JSON.stringify({ revision, compactRevision } satisfies KeysHead)])
  yield* rows.update(leaseRows, leases)
  yield* rows.update(accessRows, access)
  return revision
}
