import { LoneValue } from '../clocks/index.ts'
import { type CrdtMap, hasValue, type Register, type Update } from '../crdt/index.ts'

/** A write exceeds a limit. `Journal` has undone nothing yet when it throws this. */
export class TooLargeError extends Error {}

/**
 * The limit for one string together with its key and field. A request carries less, but a script can build such a string. With
 * its metadata, it must fit into a snapshot chunk of 16 MiB.
 */
const valueBytesMax = 16 * 1024 * 1024 - 4 * 1024
/** Bounds the writes of one command, script or transaction. Deletes do not count: the data itself bounds them. */
const writtenBytesDefault = 512 * 1024 * 1024
/** Every node allows a transaction to write this much, so most writes need not ask the memory budget. */
const writtenBytesMin = 16 * 1024 * 1024
/** The overhead of a change besides its strings. */
export const changeBytes = 64

/** Applies the changes of a keyspace, with an undo log for open transactions. */
export class Journal {
  readonly #data: CrdtMap
  readonly #keep: (update: Update) => void
  /** The changes of the open transactions, and the registers that they replaced. */
  #updates: Update[] = []
  #replaced: Register<unknown>[] = []
  /** The index of the innermost transaction's first change. -1 outside of one. */
  #first = -1
  #bytes = 0
  /** Counts all changes, also those that were undone. */
  changeCount = 0
  /** Scales a limit in bytes down on a node with little memory. */
  shareOf = (usualBytes: number): number => usualBytes

  /** `keep` gets each change that can no longer be undone. */
  constructor(data: CrdtMap, keep: (update: Update) => void) {
    this.#data = data
    this.#keep = keep
  }

  /** Applies a change. Errors: `TooLargeError`, only in a transaction. */
  change(update: Update): void {
    const { before } = this.#data.merge(update, true)
    this.changeCount++
    if (this.#first < 0) {
      this.#keep(update)
      return
    }
    const at = this.#updates.length - 1
    const last = at >= this.#first ? this.#updates[at] : undefined
    // A change of the same register replaces the last one. Otherwise a loop of APPEND or SETBIT would keep each version.
    if (last?.key === update.key && last.part === update.part && last.field === update.field) {
      this.#bytes -= bytesOf(last)
      this.#updates[at] = update
    } else {
      this.#updates.push(update)
      this.#replaced.push(before)
    }
    const bytes = bytesOf(update)
    this.#bytes += bytes
    if (bytes > valueBytesMax + changeBytes)
      throw new TooLargeError(
        'ERR A value with its key and field must have less than 16 MiB. Nothing was changed.',
      )
    if (this.isTooMuch(this.#bytes)) throw tooMuchWritten()
  }

  /** Whether this many bytes are more than one transaction may write. */
  isTooMuch(bytes: number): boolean {
    return isTooMuchWritten(bytes, this.shareOf)
  }

  /** If `run` throws, its changes are undone and never reach `keep`. Transactions can be nested. */
  transact<Result>(run: () => Result): Result {
    const outer = this.#first
    this.#first = this.#updates.length
    try {
      return run()
    } catch (error) {
      this.#undo()
      throw error
    } finally {
      this.#first = outer
      if (outer < 0 && this.#updates.length > 0) this.#commit()
    }
  }

  #undo(): void {
    while (this.#updates.length > this.#first) {
      const update = this.#updates.pop() as Update
      this.#bytes -= bytesOf(update)
      this.#data.restore({ ...update, register: this.#replaced.pop() } as Update)
    }
  }

  #commit(): void {
    const updates = this.#updates
    this.#updates = []
    this.#replaced = []
    this.#bytes = 0
    for (const update of updates) this.#keep(update)
  }
}

export function isTooMuchWritten(bytes: number, shareOf: (usualBytes: number) => number): boolean {
  return bytes > writtenBytesMin && bytes > shareOf(writtenBytesDefault)
}

export function tooMuchWritten(): TooLargeError {
  return new TooLargeError(
    'ERR A command, script or transaction can write at most 512 MiB, and less on a small node. Nothing was changed.',
  )
}

/** Returns how much a change counts towards the limit: 0 for a delete. Among siblings, only the last one counts. */
function bytesOf({ key, field, register }: Update): number {
  if (!hasValue(register)) return 0
  const value = register instanceof LoneValue ? register.value : register.values.at(-1)?.value
  return changeBytes + key.length + field.length + (typeof value === 'string' ? value.length : 0)
}
