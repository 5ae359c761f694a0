import { StringSet } from '../../base/util/index.ts'

/** Beyond so many changes, every key counts as unsaved. */
const countMax = 100_000

/** The keys with changes that are not durable. Adding one is cheap, and lookups happen only while the disk is full. */
export class UnsavedKeys {
  /** The keys of the entries that are being written, and of later ones. */
  #written: string[] = []
  #waiting: string[] = []
  #all: StringSet | undefined

  add(key: string): void {
    if (this.#waiting.length < countMax) this.#waiting.push(key)
    this.#all = undefined
  }

  /** The changes so far go to the disk. Call `saved` when they are there. */
  writing(): void {
    this.#written = this.#waiting
    this.#waiting = []
  }

  saved(): void {
    this.#written = []
    this.#all = undefined
  }

  /** `keys` is undefined for a request that can read any key. */
  hasAny(keys: readonly string[] | undefined): boolean {
    if (keys === undefined || this.#written.length >= countMax || this.#waiting.length >= countMax)
      return true
    this.#all ??= new StringSet([...this.#written, ...this.#waiting])
    return keys.some((key) => this.#all?.has(key))
  }
}
