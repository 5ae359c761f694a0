import { assert, bytesFromLatin1, copyBytes, keyAfter, latin1FromBytes } from '../../base/util/index.ts'
import type { KeyRange } from '../../replication/tables/index.ts'
import { rowKinds } from '../jobs/index.ts'
import { prefixRange, type Tables } from './tables.ts'

export interface JobTableRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** Rows that were written. A deleted row has no value. */
type Written = Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array | undefined }>

/** Keys and values are in Latin-1, which takes less memory than arrays and keeps no larger buffer alive. */
type Rows = Map<string, string | undefined>

/** Bytes that an entry of a `Map` takes besides its two strings. */
const entryBytes = 80
const sliceRowsMax = 512
const sliceBytesMax = 64 * 1024

/** The trackers that are collecting writes. Without any, a write costs nothing extra. */
export type JobTrackers = Set<JobTracker>

/**
 * Collects the rows of the table `jobs` that commands write or delete, for a continuous backup, because they have no history. It
 * keeps the last value of each. It is *lost* until its first `restart`, after it has passed `bytesMax`, and after a snapshot has
 * replaced the table.
 */
export class JobTracker {
  readonly #trackers: JobTrackers
  readonly #tables: Tables
  readonly #assertWhole: () => void
  readonly #bytesMax: number
  /** The rows that `cut` has returned since the last `release`, one map for each call. */
  #cuts: Rows[] = []
  #cutBytes = 0
  #rows: Rows = new Map()
  #rowBytes = 0

  constructor(state: { trackers: JobTrackers; tables: Tables; assertWhole(): void }, bytesMax: number) {
    this.#trackers = state.trackers
    this.#tables = state.tables
    this.#assertWhole = state.assertWhole
    this.#bytesMax = bytesMax
  }

  get isLost(): boolean {
    return !this.#trackers.has(this)
  }

  get isTableEmpty(): boolean {
    return this.#tables.scanWritten('jobs', {}, () => false)
  }

  /** Drops what was collected, and collects from now on. Error: `leader-changed` while a snapshot is being installed. */
  restart(): void {
    this.#assertWhole()
    this.lose()
    this.#trackers.add(this)
  }

  /** Stops collecting, and frees the memory. */
  lose(): void {
    this.#trackers.delete(this)
    this.release()
    this.#rows = new Map()
    this.#rowBytes = 0
  }

  written(key: Uint8Array, value: Uint8Array | undefined): void {
    const name = latin1FromBytes(key)
    const rows = this.#rows
    const oldBytes = rows.has(name) ? (rows.get(name)?.length ?? 0) : -(entryBytes + key.length)
    this.#rowBytes += (value?.length ?? 0) - oldBytes
    rows.set(name, value && latin1FromBytes(value))
    if (this.#cutBytes + this.#rowBytes > this.#bytesMax) this.lose()
  }

  /** Returns the rows that were written since the last released `cut`. Of two rows with one key, the later one counts. */
  cut(): Written {
    assert(!this.isLost, 'only a tracker that has all writes is cut')
    if (this.#rows.size > 0) this.#cuts.push(this.#rows)
    this.#cutBytes += this.#rowBytes
    this.#rows = new Map()
    this.#rowBytes = 0
    return rowsIn([...this.#cuts])
  }

  /** Forgets what the last `cut` has returned. */
  release(): void {
    this.#cuts = []
    this.#cutBytes = 0
  }

  /**
   * Returns the table in slices, each as it is when it is read. Rows behind the present last one of their kind are left to the
   * tracker, so that the slices end however fast jobs are added. Error: that of `restart`.
   */
  slices(): Iterable<readonly JobTableRow[]> {
    const ranges = Object.values(rowKinds).flatMap((kind) => {
      const first = Uint8Array.of(kind)
      const [last] = this.#tables.range('jobs', { ...prefixRange(first), reverse: true, limit: 1 })
      return last === undefined ? [] : [{ first, end: keyAfter(last.key) }]
    })
    return ranges.values().flatMap((range) => this.#slicesOf(range))
  }

  *#slicesOf(range: KeyRange): Iterable<readonly JobTableRow[]> {
    for (let left = range; ;) {
      this.#assertWhole()
      const rows: JobTableRow[] = []
      let bytes = 0
      this.#tables.scanWritten('jobs', left, (key, value) => {
        bytes += value.length
        return (
          rows.push({ key: copyBytes(key), value: copyBytes(value) }) < sliceRowsMax && bytes < sliceBytesMax
        )
      })
      const last = rows.at(-1)
      if (last === undefined) return
      yield rows
      left = { ...range, first: keyAfter(last.key) }
    }
  }
}

function* rowsIn(cuts: readonly Rows[]): Written {
  for (const rows of cuts)
    for (const [key, value] of rows)
      yield { key: bytesFromLatin1(key), value: value === undefined ? undefined : bytesFromLatin1(value) }
}
