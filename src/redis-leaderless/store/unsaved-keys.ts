import { StringSet } from '../../base/util/index.ts'

/** Beyond this many changes, every key counts as unsaved. */
const countMax = 100_000

/** The keys with changes that are not durable. Adding one is cheap, and lookups happen only while the disk is full. */
export class UnsavedKeys {
  /** The keys of the entries that are being written. `#waiting` has those of later entries. */
  #written: string[] = []
  #waiting: string[] = []
  #all: StringSet | undefined

  add(key: string): void {
    if (this.#waiting.length < countMax) this.#waiting.push(key)
    this.#all = undefined
  }

  /** Notes that the changes so far are being written. Call `saved` when they are durable. */
  writing(): void {
    this.#written = this.#waiting
    this.#waiting = []
  }

  saved(): void {
    this.#written = []
    this.#all = undefined
  }

  /** Whether one of the keys may have a change that is not durable. `keys` is undefined for a request that can read any key. */
  hasAny(keys: readonly string[] | undefined): boolean {
    if (keys === undefined || this.#written.length >= countMax || this.#waiting.length >= countMax)
      return true
    this.#all ??= new StringSet([...this.#written, ...this.#waiting])
    return keys.some((key) => this.#all?.has(key))
  }
}
