import { QuorateError } from '../../base/util/index.ts'

/** The revision of an empty store, which has no record. */
const emptyRevision = 1

/**
 * Finds records that are missing in a snapshot or a backup. Every revision above the compaction has records, numbered from 0,
 * unless it lies between the two marks of a restore. A state without one of them would have an old value or lack a key, and
 * its watchers would miss an event.
 */
export class RevisionGaps {
  #revision = emptyRevision
  #sub = 0
  #isMark = false
  /** The highest revision that lacks a record. */
  #missing = emptyRevision

  /** Must be called for each record, in order. `isMark`: the record is a mark of skipped-revisions.ts. */
  add(revision: number, sub: number, isMark: boolean): void {
    const nextSub = revision === this.#revision ? this.#sub + 1 : 0
    if (sub !== nextSub) this.#missing = revision
    else if (revision > this.#revision + 1 && !(isMark && this.#isMark)) this.#missing = revision - 1
    this.#revision = revision
    this.#sub = sub
    this.#isMark = isMark
  }

  /** Throws `data-damaged` if a record above the compaction is missing. Call it after the last record. */
  check(state: { readonly revision: number; readonly compactRevision: number }): void {
    const missing = this.#revision < state.revision ? state.revision : this.#missing
    if (missing <= Math.max(state.compactRevision, emptyRevision)) return
    throw new QuorateError(
      'data-damaged',
      `a change of revision ${missing} is missing, although it is not compacted`,
    )
  }
}
