import type { HistorySize } from './contract.ts'
import type { KeySpace } from './key-space.ts'
import { decodeRow, fetchWork, revisionKey, revisionOfKey, sliceWork, workOfBytes } from './rows.ts'
import { predecessorIn } from './versions.ts'

/** Bytes that the store needs for a row besides its value: key, checksum and a slot in a page. */
const rowOverheadBytes = 40
/** Two marks are at least this fraction of the measured history apart, so their number grows only with its logarithm. */
const markShare = 1 / 256
const markBytesMin = 4096

/** A point of the measurement: the changes before `revision` have replaced or deleted `bytes` since the meter's start. */
interface Mark {
  readonly revision: number
  readonly bytes: number
}

/**
 * Measures how much space compactions would free. It reads each change since the last compaction once, in the background, so
 * writes pay nothing for it. Its numbers are only in memory, and may differ between replicas.
 */
export class HistoryMeter implements HistorySize {
  readonly #keys: KeySpace
  /** The marks, oldest first. The first one is at or before the last compaction. */
  #marks: [Mark, ...Mark[]] = [{ revision: 0, bytes: 0 }]
  /** The next row to read. */
  #next = revisionKey(0, 0)
  #lastRevision = 0
  #measuredBytes = 0

  constructor(keys: KeySpace) {
    this.#keys = keys
  }

  get bytes(): number {
    this.#forgetCompacted()
    return this.#measuredBytes - this.#marks[0].bytes
  }

  revisionKeeping(bytes: number): number {
    const mark = this.#marks.find((one) => this.#measuredBytes - one.bytes <= bytes)
    return mark?.revision ?? Math.min(this.#lastRevision + 1, this.#keys.revision)
  }

  /** Reads a slice of the changes up to `revision`. Returns false when none is left. */
  measure(revision: number): boolean {
    this.#forgetCompacted()
    const { tables } = this.#keys
    let work = sliceWork
    const end = revisionKey(revision + 1, 0)
    const isOver = tables.scan('revisions', { first: this.#next, end }, (key, row) => {
      if (work <= 0) {
        this.#next = key
        return false
      }
      this.#mark(revisionOfKey(key))
      // A tombstone has a second row in `history`.
      let bytes = decodeRow(row).isPut ? 0 : 2 * (row.length + rowOverheadBytes)
      work -= 2 * fetchWork + workOfBytes(row.length)
      const predecessor = predecessorIn(row)
      const replaced =
        predecessor && tables.peek('revisions', revisionKey(predecessor.revision, predecessor.sub))
      if (replaced !== undefined) bytes += replaced.length + rowOverheadBytes
      work -= workOfBytes(bytes)
      this.#measuredBytes += bytes
      return true
    })
    if (isOver && revisionOfKey(this.#next) <= revision) this.#next = end
    return !isOver
  }

  /** Restarts the measurement at `revision`, because the rows before it are gone. */
  restart(revision: number): void {
    this.#marks = [{ revision, bytes: 0 }]
    this.#next = revisionKey(revision, 0)
    this.#lastRevision = revision
    this.#measuredBytes = 0
  }

  #mark(revision: number): void {
    if (revision === this.#lastRevision) return
    this.#lastRevision = revision
    const bytes = this.#measuredBytes
    const [first, last] = [this.#marks[0], this.#marks.at(-1) as Mark]
    if (bytes - last.bytes >= Math.max(markShare * (bytes - first.bytes), markBytesMin))
      this.#marks.push({ revision, bytes })
  }

  #forgetCompacted(): void {
    const { compactRevision } = this.#keys
    if (compactRevision > this.#lastRevision) this.restart(compactRevision)
    while ((this.#marks[1]?.revision ?? Number.POSITIVE_INFINITY) <= compactRevision) this.#marks.shift()
  }
}
