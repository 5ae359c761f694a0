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
  readonly #store: Store
  readonly #written = new Map<string, string | undefined>()
  /** Written keys that the store does not have. If they are deleted again, the changelog never sees them. */
  readonly #created = new Set<string>()
  /** The entries of `keysInStore`, which are about to be read. */
  readonly #scanned = new Map<string, Uint8Array>()

  constructor(store: Store) {
    this.#store = store
  }

  get(key: string): string | undefined {
    const written = this.#written.get(key)
    if (written !== undefined || this.#written.has(key)) return written
    try {
      const bytes = this.#scanned.get(key) ?? this.#store.get(bytesFromLatin1(key))
      return bytes && textOf(bytes)
    } catch (error) {
      throwOutage(error)
    }
  }

  isWritten(key: string): boolean {
    return this.#written.get(key) !== undefined
  }

  /** `isNew`: the caller knows that the key has no value. */
  set(key: string, value: string, isNew = false): void {
    if (isNew && !this.#written.has(key)) this.#created.add(key)
    const old = this.#written.get(key)
    this.pendingBytes += value.length + (old === undefined ? key.length + overheadBytes : -old.length)
    this.#written.set(key, value)
  }

  delete(key: string): void {
    this.pendingBytes += key.length + overheadBytes
    if (this.#created.delete(key)) this.#written.delete(key)
    else this.#written.set(key, undefined)
  }

  /** As of the last drain. */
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
      value: value === undefined ? undefined : bytesOf(value),
    }))
    this.#written.clear()
    this.#created.clear()
    this.#scanned.clear()
    this.pendingBytes = 0
    return changes
  }
}

/** The key of a record as a part of a key of the state. */
export function toStored(key: string): string {
  return beyondAscii.test(key) ? latin1FromBytes(utf8Encode(key)) : key
}

export function fromStored(key: string): string {
  return beyondAscii.test(key) ? textOf(bytesFromLatin1(key)) : key
}

/** Sorts like the number, which is whole and below 2^52. */
export function sortable(count: number): string {
  return count.toString(16).padStart(sortableLength, '0')
}

export const sortableLength = 13

/** UTF-8. For ASCII, the native encoder is several times slower. */
export function bytesOf(text: string): Uint8Array {
  return beyondAscii.test(text) ? utf8Encode(text) : bytesFromLatin1(text)
}

function textOf(bytes: Uint8Array): string {
  const text = utf8Decode(bytes)
  if (text === undefined) throw new QuorateError('data-damaged', 'the state of a task is not text in UTF-8')
  return text
}
