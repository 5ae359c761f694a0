import {
  bytesFromLatin1,
  latin1FromBytes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { StateChange, Store } from './contract.ts'
import { throwOutage } from './failures.ts'

/** What a record costs besides its key and value. */
export const overheadBytes = 32
const beyondAscii = /[\u0080-\uffff]/

/** A store with the writes since the last drain on top. Its keys are Latin-1 strings, which sort like their bytes. */
export class State {
  pendingBytes = 0
  /** The total size of all values that were ever read or written, as a measure of work. */
  touchedBytes = 0
  readonly #store: Store
  /** The writes since the last drain. A deleted key has the empty text, which is no valid value. */
  readonly #written = new Map<string, string>()
  /** Written keys that the store does not have. If they are deleted again, the changelog never sees them. */
  readonly #created = new Set<string>()
  /** The values of the keys that `keysInStore` has returned, which are about to be read. */
  readonly #scanned = new Map<string, Uint8Array>()

  constructor(store: Store) {
    this.#store = store
  }

  /** The number of writes that wait for the next drain. */
  get pendingCount(): number {
    return this.#written.size
  }

  get(key: string): string | undefined {
    const written = this.#written.get(key)
    this.touchedBytes += written?.length ?? 0
    if (written !== undefined) return written === '' ? undefined : written
    try {
      const bytes = this.#scanned.get(key) ?? this.#store.get(bytesFromLatin1(key))
      this.touchedBytes += bytes?.length ?? 0
      return bytes && textOf(bytes)
    } catch (error) {
      throwOutage(error)
    }
  }

  /**
   * Sets a key, and returns whether that replaces a value written since the last drain. `isNew`: the caller knows that the key
   * has no value.
   */
  set(key: string, value: string, isNew = false): boolean {
    const old = this.#written.get(key)
    if (isNew && old === undefined) this.#created.add(key)
    this.pendingBytes += value.length + (old === undefined ? key.length + overheadBytes : -old.length)
    this.touchedBytes += key.length + value.length + overheadBytes
    this.#written.set(key, value)
    return Boolean(old)
  }

  delete(key: string): void {
    this.pendingBytes += key.length + overheadBytes
    if (this.#created.delete(key)) this.#written.delete(key)
    else this.#written.set(key, '')
  }

  /** Returns the first `countMax` keys in [first, end), as of the last drain. */
  keysInStore(first: string, end: string, countMax: number): string[] {
    return this.#store.range(bytesFromLatin1(first), bytesFromLatin1(end), countMax).map(({ key, value }) => {
      const text = latin1FromBytes(key)
      this.#scanned.set(text, value)
      return text
    })
  }

  drain(): StateChange[] {
    const changes = Array.from(this.#written, ([key, value]) => ({
      key: bytesFromLatin1(key),
      value: value === '' ? undefined : bytesOf(value),
    }))
    this.#written.clear()
    this.#created.clear()
    this.#scanned.clear()
    this.pendingBytes = 0
    return changes
  }
}

/** A time in the state that only grows. */
export class GreatestTime {
  timeMs: number
  readonly #state: State
  readonly #key: string

  constructor(state: State, key: string) {
    this.timeMs = Number(state.get(key) ?? -1)
    this.#state = state
    this.#key = key
  }

  raise(timeMs: number): void {
    if (timeMs <= this.timeMs) return
    this.timeMs = timeMs
    this.#state.set(this.#key, String(timeMs))
  }
}

/** Encodes the key of a record for use in a key of the state: its UTF-8 bytes as a Latin-1 string. */
export function toStored(key: string): string {
  return beyondAscii.test(key) ? latin1FromBytes(utf8Encode(key)) : key
}

export function fromStored(key: string): string {
  return beyondAscii.test(key) ? textOf(bytesFromLatin1(key)) : key
}

/** Returns a text of fixed length that sorts like the number, which must be whole and below 2^52. */
export function sortable(count: number): string {
  // The number is converted in two halves, because V8 converts a small integer many times faster.
  const high = Math.floor(count / 0x1000_0000)
  return high.toString(16).padStart(6, '0') + ((count - high * 0x1000_0000) | 0).toString(16).padStart(7, '0')
}

export const sortableLength = 13

/** Returns the text as UTF-8. ASCII takes a short cut, because the native encoder is several times slower for it. */
export function bytesOf(text: string): Uint8Array {
  return beyondAscii.test(text) ? utf8Encode(text) : bytesFromLatin1(text)
}

/** Returns the text of UTF-8 bytes, or undefined if they are not valid. */
export function decoded(bytes: Uint8Array): string | undefined {
  const text = latin1FromBytes(bytes)
  return beyondAscii.test(text) ? utf8Decode(bytes) : text
}

function textOf(bytes: Uint8Array): string {
  const text = decoded(bytes)
  if (text === undefined) throw new QuorateError('data-damaged', 'the state of a task is not text in UTF-8')
  return text
}
