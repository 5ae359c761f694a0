import { assert, type Steps, transact } from '../../base/util/index.ts'
import { changeBytes, isTooMuchWritten, tooMuchWritten } from '../commands/index.ts'
import { type Effect, type Scalar, sizeOfEffect } from './effects.ts'
import { type Before, release, type State } from './state.ts'
import type { Values } from './values.ts'

/** An effect with its undo. */
export interface Change extends Effect {
  value: Scalar | undefined
  before: Before
}

const undoneInStep = 64
const releasedInStep = 64

/** Performs the changes of commands, and keeps those since the last seal. */
export class ChangeLog {
  /** The size of their effects. */
  bytes = 0
  /** A reply depends on the time: it has left out something expired that is still there. */
  hasHidden = false
  /** Lowers a limit on a node with little memory. */
  shareOf = (usualBytes: number): number => usualBytes
  readonly #state: State
  #changes: Change[] = []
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
    let bytes = sizeOfEffect(change)
    const last = this.#first >= 0 && this.#changes.length > this.#first ? this.#changes.at(-1) : undefined
    // A script that counts in a loop would otherwise keep each number.
    if (last !== undefined && overwrites(change, last)) {
      bytes -= sizeOfEffect(last)
      last.value = change.value
      release(this.#state.values, change.kind, change.before)
      this.#writtenBytes -= changeBytes
    } else this.#changes.push(change)
    this.bytes += bytes
    if (this.#first < 0 || change.value === undefined) return change.before
    this.#writtenBytes += changeBytes + bytes
    if (this.isTooMuch(this.#writtenBytes)) throw tooMuchWritten()
    return change.before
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
    while (changes.length > this.#first) {
      const change = changes.pop() as Change
      this.#state.revert(change, change.before)
      if (changes.length % undoneInStep === 0) yield
    }
    end()
  }

  take(): readonly Change[] {
    assert(this.#first < 0, 'effects are sealed between transactions')
    const changes = this.#changes
    this.#changes = []
    this.bytes = 0
    this.hasHidden = false
    return changes
  }

  /** Frees what the changes have replaced, in steps. `values` is the memory in which they were performed. */
  commit(changes: readonly Change[], values: Values): void {
    let first = 0
    values.cells.drop({
      freeSome() {
        const end = Math.min(first + releasedInStep, changes.length)
        for (; first < end; first++) {
          const { kind, before } = changes[first] as Change
          release(values, kind, before)
        }
        return end < changes.length
      },
    })
  }

  /** All later changes must be undone already. */
  undo(changes: readonly Change[]): void {
    for (const change of changes.toReversed()) this.#state.revert(change, change.before)
  }
}

function overwrites({ kind, database, key, field, value }: Change, last: Change): boolean {
  const isWhole = kind !== 'range' && kind !== 'create' && value !== undefined && last.value !== undefined
  return (
    isWhole && kind === last.kind && database === last.database && key === last.key && field === last.field
  )
}
