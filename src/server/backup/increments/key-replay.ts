import { latin1FromBytes, QuorateError } from '../../../base/util/index.ts'
import { type Backup, restoredPlace } from '../../../etcd/backup/index.ts'
import {
  isSkipMark,
  type LeaseRecord,
  RevisionGaps,
  type StateItem,
  StateItemReader,
} from '../../../etcd/mvcc/index.ts'
import { decodeJson } from './frames.ts'
import { accessRows, type KeysHead, keySeries, keysHeadRow, leaseRows } from './key-changes.ts'
import type { Replay } from './replay.ts'

type Change = Extract<StateItem, { kind: 'change' }>
type Base = Pick<Backup, 'items'>

/** The keys, leases and users at the end of a replay. It keeps the names of all keys in memory. Error: `data-damaged`. */
export function* replayedKeys(replay: Replay, base: Base): Generator<StateItem, void, void> {
  const head = decodeJson<KeysHead>(replay.row(keysHeadRow.prefix))
  yield { kind: 'head', head: { ...restoredPlace, digest: 0, ...head } }
  const leases = replay
    .rows(leaseRows.prefix)
    .map(([id, bytes]) => ({ ...decodeJson<LeaseRecord>(bytes), id: BigInt(id) }))
  for (const lease of leases.sort((left, right) => Number(left.id - right.id))) yield { kind: 'lease', lease }
  for (const [name, value] of replay.rows(accessRows.prefix))
    yield { kind: 'catalog', entry: { name, value, version: restoredPlace.appliedIndex } }
  // Compacted history is left out, because with it the restored store could exceed its quota.
  const survivors = survivorsOf(changesOf(replay, base), head.compactRevision)
  const gaps = new RevisionGaps()
  for (const change of changesOf(replay, base)) {
    const { revision, sub, record } = change
    if (revision > head.revision)
      throw new QuorateError('data-damaged', 'the base has newer keys than its increments')
    gaps.add(revision, sub, isSkipMark(record))
    if (revision >= head.compactRevision || survivors.get(latin1FromBytes(record.key)) === revision)
      yield change
  }
  gaps.check(head)
}

/** Returns the keys that existed just before `compactRevision`, each with the revision of its last put. */
function survivorsOf(changes: Iterable<Change>, compactRevision: number): ReadonlyMap<string, number> {
  const survivors = new Map<string, number>()
  for (const { revision, record } of changes) {
    if (revision >= compactRevision) break
    if (record.isPut) survivors.set(latin1FromBytes(record.key), revision)
    else survivors.delete(latin1FromBytes(record.key))
  }
  return survivors
}

function* changesOf(replay: Replay, base: Base): Iterable<Change> {
  const baseRevision = replay.isRestarted(keySeries) ? 0 : yield* changesOfBase(base)
  let reader = new StateItemReader()
  for (const chunk of replay.spool.read(keySeries)) {
    for (const item of reader.write(chunk))
      if (item.kind === 'change' && item.revision > baseRevision) yield item
    if (chunk.length > 0) continue
    reader.finish()
    reader = new StateItemReader()
  }
}

/** Yields the changes of the base, and returns its revision. */
function* changesOfBase(base: Base): Generator<Change, number, void> {
  for (const items = base.items(); ;) {
    const { done, value } = items.next()
    if (done) return value.revision
    if (value.kind === 'change') yield value
  }
}
