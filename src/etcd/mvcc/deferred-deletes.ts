import { compareBytes, emptyBytes } from '../../base/util/index.ts'
import type { KeyRange, Pair, TableName } from '../../replication/tables/index.ts'
import { KeyIndex, type LiveCursor } from './key-index.ts'
import { spanSize } from './key-layers.ts'
import {
  decodeKey,
  encodeTombstone,
  historyKey,
  historyPut,
  historyTombstone,
  isInHistory,
  revisionKey,
  revisionKeySize,
  revisionOfKey,
  rowModRevision,
  rowSub,
  rowVersion,
  subOfKey,
} from './rows.ts'
import type { DeferredRows } from './tables.ts'

/** The keys that one operation has deleted, in key order, with the live rows that they had. */
export interface DeletedRun {
  readonly revision: number
  /** The sub-revision of the first key. Each further key has the next one. */
  firstSub: number
  count: number
  readonly keys: KeyIndex
}

const everything = { first: emptyBytes, end: undefined }

/**
 * The keys of large deletions whose rows the store does not have yet.
 *
 * Writing the rows of a million deletions takes seconds and many times the memory of their keys. So such a command only moves the
 * keys from the key index to here, and later commands go on. Their rows are written in the background. Until then, this
 * class derives their rows in `revisions` and `history` for each read, so no reader can tell the difference.
 *
 * Two kinds of rows are not derived. Those in `history` of a key that is longer than `spanSize` are written at once. A row that
 * attaches a deleted key to its lease stays until the rows of that key are written, and readers of such rows skip it.
 */
export class DeferredDeletes implements DeferredRows {
  /** Number of keys whose rows are still deferred. */
  count = 0
  /** Oldest first. None is empty. */
  readonly #runs: DeletedRun[] = []

  /** Adds a packed leaf of keys, deleted from sub-revision `sub` on, to `run`, or to a new run if undefined. Returns the run. */
  add(run: DeletedRun | undefined, revision: number, sub: number, packedLeaf: Uint8Array): DeletedRun {
    const target = run ?? { revision, firstSub: sub, count: 0, keys: new KeyIndex() }
    if (run === undefined) this.#runs.push(target)
    const count = target.keys.append(packedLeaf)
    target.count += count
    this.count += count
    return target
  }

  /** Removes the oldest leaf of keys, and returns it with the position of its first deletion. */
  takeLeaf(): { readonly revision: number; readonly sub: number; readonly packedLeaf: Uint8Array } {
    const run = this.#runs[0] as DeletedRun
    const { packedLeaf, count } = run.keys.takeFromLeaf(everything)
    const sub = run.firstSub
    run.firstSub += count
    run.count -= count
    this.count -= count
    if (run.count === 0) this.#runs.shift()
    return { revision: run.revision, sub, packedLeaf }
  }

  clear(): void {
    this.#runs.length = 0
    this.count = 0
  }

  get(table: TableName, key: Uint8Array): Uint8Array | undefined {
    if (table !== 'revisions') return undefined
    const [revision, sub] = [revisionOfKey(key), subOfKey(key)]
    const run = this.#runs.find(
      (one) => one.revision === revision && sub >= one.firstSub && sub < one.firstSub + one.count,
    )
    return run && tombstoneOf(run.keys.cursorAt(sub - run.firstSub))
  }

  ranges(table: TableName, range: KeyRange): Iterator<Pair>[] {
    if (table !== 'revisions' && table !== 'history') return []
    const { first = emptyBytes, reverse } = range
    return this.#runs.map((run) => {
      const rows = within(table === 'revisions' ? revisionRows(run, first) : historyRows(run, first), range)
      // Only the rows of one key are ever read backwards.
      return reverse === true ? [...rows].reverse().values() : rows
    })
  }
}

/** The rows in `history` of a deletion, in order. `old` is the live row before it. */
export function historyRowsOf(rowKey: Uint8Array, old: Uint8Array, revision: number, sub: number): Pair[] {
  const tombstone = { key: historyKey(rowKey, revision, sub), value: historyTombstone }
  if (!isInHistory(rowVersion(old))) return [tombstone]
  return [{ key: historyKey(rowKey, rowModRevision(old), rowSub(old)), value: historyPut }, tombstone]
}

function tombstoneOf({ encodedKey, row }: LiveCursor): Uint8Array {
  return encodeTombstone(decodeKey(encodedKey as Uint8Array), row)
}

function* within(rows: Iterable<Pair>, { first, end }: KeyRange): Generator<Pair, void, void> {
  for (const pair of rows) {
    if (end !== undefined && compareBytes(pair.key, end) >= 0) return
    if (first === undefined || compareBytes(pair.key, first) >= 0) yield pair
  }
}

/** Yields the rows that a run has in `revisions`, beginning at or just before `first`. */
function* revisionRows(
  { revision, firstSub, keys }: DeletedRun,
  first: Uint8Array,
): Generator<Pair, void, void> {
  const start = first.length < revisionKeySize ? revisionKey(0, 0) : first.subarray(0, revisionKeySize)
  if (revisionOfKey(start) > revision) return
  let sub = revisionOfKey(start) < revision ? firstSub : Math.max(subOfKey(start), firstSub)
  for (const cursor = keys.cursorAt(sub - firstSub); cursor.encodedKey !== undefined; cursor.advance())
    yield { key: revisionKey(revision, sub++), value: tombstoneOf(cursor) }
}

/** Yields the rows that a run has in `history`, beginning at or just before `first`. */
function* historyRows(
  { revision, firstSub, keys }: DeletedRun,
  first: Uint8Array,
): Generator<Pair, void, void> {
  // A row key begins with an encoded key, which ends with two zero bytes.
  const keyEnd = first.findIndex((byte, at) => byte === 0 && first[at + 1] === 0)
  const lowest = keyEnd < 0 ? first : first.subarray(0, keyEnd + 2)
  const position = keys.count({ first: emptyBytes, end: lowest })
  let sub = firstSub + position
  for (const cursor = keys.cursorAt(position); cursor.encodedKey !== undefined; cursor.advance(), sub++) {
    if (cursor.encodedKey.length <= spanSize)
      yield* historyRowsOf(cursor.encodedKey, cursor.row, revision, sub)
  }
}
