import { assert, utf8Encode } from '../../../base/util/index.ts'
import type { CatalogEntry } from '../../../cluster/catalog/index.ts'
import { accessEntriesIn } from '../../../etcd/backup/index.ts'
import { additionName, type ConsistentCore, type LeaseRecord } from '../../../etcd/mvcc/index.ts'
import { encodeJson, type Frames, frameOf } from './frames.ts'
import { catalogRows, type RowKind, type RowSet } from './row-set.ts'

export interface KeysHead {
  readonly revision: number
  readonly compactRevision: number
}

/** The series of the keys. It has snapshots with only the changes since the one before, each followed by an empty chunk. */
export const keySeries = 'keys'
export const keysHeadRow: RowKind<string> = { prefix: 'keys', nameOf: () => '', encode: utf8Encode }
export const accessRows: RowKind<CatalogEntry> = catalogRows('access/')
export const leaseRows: RowKind<LeaseRecord> = {
  prefix: 'lease/',
  nameOf: ({ id }) => String(id),
  encode: ({ ttlSeconds, remainingSeconds, deadlineMs }) =>
    encodeJson({ ttlSeconds, remainingSeconds, deadlineMs }),
}

/** The changes of the keys up to one moment, with its leases and users. */
export interface KeyCut {
  readonly revision: number
  /** The log position of the cut as a name in the outbox. The records of later transactions have larger names. */
  readonly place: string
  changes(rows: RowSet): Frames<void>
  close(): void
}

/** All keys, leases and users at one moment. The caller must end the snapshot. */
export interface WholeKeyCut extends Pick<KeyCut, 'revision' | 'place'> {
  readonly snapshot: ReturnType<ConsistentCore['openSnapshot']>
}

export function cutWholeKeys(core: ConsistentCore): WholeKeyCut {
  // This `cutKeys` has no changes and so opens no snapshot, but it fails while the state is being replaced.
  const { revision, place } = cutKeys(core, core.revision)
  return { revision, place, snapshot: core.openSnapshot() }
}

/** Captures the changes of the keys since the revision `saved`. The caller must call `close`. */
export function cutKeys(core: ConsistentCore, saved: number | undefined): KeyCut {
  assert(!core.isApplying, 'keys are cut between two commands')
  const leases = core.leaseRecords()
  const access = accessEntriesIn(core.catalog)
  const { revision, compactRevision, appliedIndex: index, appliedTerm: term } = core
  const isContinued = saved !== undefined && compactRevision <= saved && saved < revision
  const snapshot = saved === revision ? undefined : core.openSnapshot(isContinued ? saved : 0)
  return {
    revision,
    place: additionName('', { index, term }),
    async *changes(rows) {
      if (snapshot !== undefined) {
        if (!isContinued) yield frameOf('restart', keySeries)
        for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next()) {
          yield frameOf('append', keySeries, chunk)
          yield undefined
        }
        snapshot.done()
        yield frameOf('append', keySeries)
      }
      yield* rows.update(keysHeadRow, [JSON.stringify({ revision, compactRevision } satisfies KeysHead)])
      yield* rows.update(leaseRows, leases)
      yield* rows.update(accessRows, access)
    },
    close: () => snapshot?.done(),
  }
}
