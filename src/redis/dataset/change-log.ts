import { assert, type Steps, transact } from '../../base/util/index.ts'
import { changeBytes, isTooMuchWritten, tooMuchWritten } from '../commands/index.ts'
import { type Effect, type Encoded, sizeOfEffect } from './effects.ts'
import {
  type Change,
  type PackedChanges,
  pack,
  packedBytesMin,
  packedSizeOf,
  undoOf,
} from './packed-changes.ts'
import { type Before, release, type State } from './state.ts'
import type { Values } from './values.ts'

export type Logged = Change | PackedChanges

/** Beyond so many, changes are packed. That takes time, which the usual commit unit saves. */
const looseCountMax = 16 * 1024
const undoneInStep = 64
const releasedInStep = 64

/** Performs the changes of commands, and keeps those since the last seal. */
export class ChangeLog {
  /** The size of their effects. */
  bytes = 0
  /** Counts all changes, also those that were undone. */
  changeCount = 0
  /** A reply depends on the time: it has left out something expired that is still there. */
  hasHidden = false
  /** Lowers a limit on a node with little memory. */
  shareOf = (usualBytes: number): number => usualBytes
  readonly #state: State
  #changes: Logged[] = []
  /** The last changes, which will be packed together. None is from before the innermost transaction. */
  readonly #run = { count: 0, bytes: 0 }
  /** The index of the innermost transaction's first change. -1 outside of one. */
  #first = -1
  /** The same for the outermost one. */
  #outermost = -1
  /** What the open transactions have written. Deletes do not count: the data itself bounds them. */
  #writtenBytes = 0

  constructor(state: State) {
    this.#state = state
  }

  /** Returns what the change has replaced. Errors: `TooLargeError`, only in a transaction. */
  perform(change: Change): Before {
    change.before = this.#state.perform(change)
    this.changeCount++
    let bytes = sizeOfEffect(change)
    const last = this.#first >= 0 && this.#changes.length > this.#first ? this.#changes.at(-1) : undefined
    // A script that counts in a loop would otherwise keep each number.
    if (last !== undefined && 'kind' in last && overwrites(change, last)) {
      bytes -= sizeOfEffect(last)
      last.value = change.value
      release(this.#state.values, change.kind, change.before)
      this.#writtenBytes -= changeBytes
      this.#endRun()
    } else if (this.#changes.push(change) > looseCountMax) this.#packSoon(change)
    this.bytes += bytes
    if (this.#first < 0 || change.value === undefined) return change.before
    this.#writtenBytes += changeBytes + bytes
    if (this.isTooMuch(this.#writtenBytes)) throw tooMuchWritten()
    return change.before
  }

  #packSoon(change: Change): void {
    const run = this.#run
    const size = packedSizeOf(change)
    if (size === undefined) {
      this.#endRun()
      return
    }
    run.count++
    run.bytes += size
    if (run.bytes < packedBytesMin) return
    assert(this.#changes.length - run.count >= this.#first, 'a run lies within the innermost transaction')
    this.#changes.push(pack(this.#changes.splice(-run.count) as Change[]))
    this.#endRun()
  }

  #endRun(): void {
    this.#run.count = 0
    this.#run.bytes = 0
  }

  isTooMuch(bytes: number): boolean {
    return isTooMuchWritten(bytes, this.shareOf)
  }

  /** An open transaction has changed something, and may still undo it without a trace in the log. */
  get hasOpenChanges(): boolean {
    return this.#outermost >= 0 && this.#changes.length > this.#outermost
  }

  transact<Work>(run: () => Work): Work {
    const [outer, bytes, writtenBytes] = [this.#first, this.bytes, this.#writtenBytes]
    this.#first = this.#changes.length
    this.#endRun()
    if (outer < 0) this.#outermost = this.#first
    const commit = (): void => {
      this.#first = outer
      if (outer >= 0) return
      this.#outermost = -1
      this.#writtenBytes = 0
    }
    const undo = (): Steps<void> =>
      this.#undoInnermost(() => {
        this.bytes = bytes
        this.#writtenBytes = writtenBytes
        commit()
      })
    return transact({ commit, undo }, run)
  }

  *#undoInnermost(end: () => void): Steps<void> {
    const changes = this.#changes
    this.#endRun()
    while (changes.length > this.#first) {
      const change = changes.pop() as Logged
      this.#revert(change)
      if ('undo' in change || changes.length % undoneInStep === 0) yield
    }
    end()
  }

  #revert(change: Logged): void {
    if ('kind' in change) this.#state.revert(change, change.before)
    else for (const effect of undoOf(change)) this.#state.perform(effect)
  }

  take(): readonly Logged[] {
    assert(this.#first < 0, 'effects are sealed between transactions')
    const changes = this.#changes
    this.#changes = []
    this.#endRun()
    this.bytes = 0
    this.hasHidden = false
    return changes
  }

  /** Frees what the changes have replaced, in steps. `values` is the memory in which they were performed. */
  commit(changes: readonly Logged[], values: Values): void {
    let first = 0
    values.cells.drop({
      freeSome() {
        const end = Math.min(first + releasedInStep, changes.length)
        for (; first < end; first++) {
          const change = changes[first] as Logged
          if ('kind' in change) release(values, change.kind, change.before)
        }
        return end < changes.length
      },
    })
  }

  /** All later changes must be undone already. */
  undo(changes: readonly Logged[]): void {
    for (const change of changes.toReversed()) this.#revert(change)
  }
}

/** For `encodeEffects`. */
export function effectsIn(changes: readonly Logged[]): readonly (Effect | Encoded)[] {
  return changes.map((change) => ('kind' in change ? change : change.effects))
}

function overwrites({ kind, database, key, field, value }: Change, last: Change): boolean {
  const isWhole = kind !== 'range' && kind !== 'create' && value !== undefined && last.value !== undefined
  return (
    isWhole && kind === last.kind && database === last.database && key === last.key && field === last.field
  )
}
