/**
 * A stored document is a set of parts, each a name with a text. docs/internals/formats/redis-json.md has their grammar.
 * A command changes them in a `Draft`, so that an error at any point leaves the document as it was.
 */
import { assert, type Steps, StringMap, StringSet } from '../../base/util/index.ts'
import { type Budget, documentBytesMax, Refused, tooLarge, Work } from './limits.ts'

/** The parts of one document. The view is valid until the document changes. */
export interface StoredParts {
  get(name: string): string | undefined
  /** The memory of the parts. A small document has no such count. */
  readonly bytes?: number | undefined
  /** The budget that pays for the work of paths in this document. See `withBudget`. */
  readonly budget?: Budget
}

/** Returns the parts with a budget, which grows by their size. If that is unknown, each part counts when it is first read. */
export function withBudget(parts: StoredParts, budget: Budget): StoredParts {
  const { bytes } = parts
  if (bytes !== undefined) {
    budget.allow(bytes)
    return { get: (name) => parts.get(name), bytes, budget }
  }
  const counted = new StringSet()
  const get = (name: string): string | undefined => {
    const text = parts.get(name)
    if (text !== undefined && !counted.has(name)) {
      counted.add(name)
      budget.allow(partBytes + name.length + text.length)
    }
    return text
  }
  return { get, budget }
}

/** The documents of one database. */
export interface DocumentStore {
  /** Returns the parts of a key's document. Undefined if the key is missing or has another type. */
  partsOf(key: string): StoredParts | undefined
  /** Returns the error if the key may not get this many further parts, or may not become a document. */
  refusalOf(key: string, partCount: number): string | undefined
  /** Gives the key a document without parts. A key that exists keeps its TTL. */
  create(key: string): void
  /** Writes a part, or removes it if `text` is undefined. */
  setPart(key: string, name: string, text: string | undefined): void
  remove(key: string): void
}

/** The part with the slot of the whole document. */
export const rootPart = '$'
/** The part with the number of ids that were given out. */
const idCountPart = '#'
/** The id of the outermost node of a document that was written whole. Its members can be read without `rootPart`. */
export const rootId = ''

const noParts: StoredParts = { get: () => undefined }
/** The memory of a part besides its name and text. */
const partBytes = 12
/** The write of a part takes as long as reading this many bytes. */
const writeBytes = 64
/** Stands for a removal among the changes. No part has an empty text. */
const removed = ''

/** The parts of a document as one command sees them, with the changes that it has not saved yet. */
export class Draft {
  readonly work: Work
  #stored: StoredParts
  #changes: StringMap<string> | undefined
  #idCount: number | undefined
  /** By how much the changes raise the memory of the document. It can be negative. */
  #growthBytes = 0
  #hasLongerPart = false

  /** Without `stored`, the draft is that of a new document. */
  constructor(stored: StoredParts = noParts) {
    this.#stored = stored
    this.work = new Work(stored.budget)
  }

  get(name: string): string | undefined {
    const text = this.#changes?.get(name) ?? this.#stored.get(name)
    this.work.pace(text?.length ?? 0)
    return text === removed ? undefined : text
  }

  /** Writes a part, or removes it if `text` is undefined. Throws `Refused` if the changes alone are too large. */
  set(name: string, text: string | undefined): void {
    assert(text !== removed, 'a part has a text')
    const sizeOf = (part: string | undefined): number =>
      part === undefined ? 0 : partBytes + name.length + part.length
    const growthBytes = sizeOf(text) - sizeOf(this.get(name))
    this.#growthBytes += growthBytes
    this.#hasLongerPart ||= growthBytes > 0
    if (this.#growthBytes > documentBytesMax) throw tooLarge()
    this.#changes ??= new StringMap()
    // A path that matches one place many times writes and removes its value each time, which the growth does not show.
    if (text === undefined && this.#changes.has(name)) this.work.spend(1, writeBytes - growthBytes)
    this.#changes.set(name, text ?? removed)
    this.work.pace(text?.length ?? 0)
  }

  /** Returns an id that no node or page of this document has had. */
  newId(): string {
    this.#idCount ??= Number(this.get(idCountPart) ?? 0)
    return (this.#idCount++).toString(36)
  }

  /** Drops all parts, in constant time. */
  clear(): void {
    this.#stored = noParts
    this.#changes = undefined
    this.#idCount = undefined
    this.#growthBytes = 0
  }

  /** Throws `Refused` if `save` may not follow. A command that only removes values need not ask. */
  check(store: DocumentStore, key: string): void {
    if (this.#hasLongerPart && (this.#stored.bytes ?? 0) + this.#growthBytes > documentBytesMax)
      throw tooLarge()
    const refusal = store.refusalOf(key, this.#changes?.size ?? 0)
    if (refusal !== undefined) throw new Refused(refusal)
  }

  /** Writes the changes. The draft must not be used afterwards. */
  *save(store: DocumentStore, key: string): Steps<void> {
    const isNew = this.#stored === noParts
    if (isNew) store.create(key)
    if (this.#idCount !== undefined) store.setPart(key, idCountPart, `${this.#idCount}`)
    for (const [name, text] of this.#changes ?? []) {
      if (text !== removed || !isNew) store.setPart(key, name, text === removed ? undefined : text)
      this.work.pace(writeBytes + text.length)
      if (this.work.takePause()) yield
    }
  }
}

/** What building a node needs. A draft is one, and so is a `DirectWriter`. */
export type PartWriter = Pick<Draft, 'work' | 'set' | 'newId'>

/** Writes a whole new document straight into the store, after all checks. It saves the time and the memory of a draft. */
export class DirectWriter implements PartWriter {
  readonly work: Work = new Work()
  readonly #store: DocumentStore
  readonly #key: string
  #idCount = 0

  constructor(store: DocumentStore, key: string) {
    this.#store = store
    this.#key = key
    store.create(key)
  }

  set(name: string, text: string | undefined): void {
    this.#store.setPart(this.#key, name, text)
    this.work.pace(writeBytes + (text?.length ?? 0))
  }

  newId(): string {
    return (this.#idCount++).toString(36)
  }

  /** Completes the document with the slot of its outermost value. */
  end(root: string): void {
    this.set(rootPart, root)
    if (this.#idCount > 0) this.set(idCountPart, `${this.#idCount}`)
  }
}
