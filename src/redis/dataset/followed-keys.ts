import { assert, endsStep, RingQueue, type Steps, StringMap } from '../../base/util/index.ts'
import { noCell } from '../cells/index.ts'
import type { Coverage, Document } from '../search/index.ts'
import { Collection } from './collection.ts'
import type { Database } from './database.ts'
import { PrefixListeners } from './prefix-listeners.ts'
import type { SmallCollection } from './small-collection.ts'
import type { State } from './state.ts'

/** A moment whose documents stay readable until each holder has passed it to `unpin`. */
export interface Pin {
  readonly number: number
  holderCount: number
  /** True once its copies have taken too much memory. Nothing may be read at a lost pin. */
  isLost: boolean
}

/** The document that a key had at all pins up to `pinNumber` that no earlier copy serves. */
interface Copy {
  readonly key: string
  readonly pinNumber: number
  /** Undefined if the key had no document. */
  readonly items: StringMap<string> | undefined
  readonly bytes: number
}

/** What a copy takes on the heap beyond its texts: for the key, and for each item. */
const [copyBytes, itemBytes] = [320, 80]

/**
 * The keys that an index covers. It reports each of their changes, also an undo, and reads their documents as they were at a pin:
 * a document is copied before its first change after the newest pin. It ignores TTLs, so expired keys and fields are included.
 */
export class FollowedKeys {
  readonly #state: State
  readonly #number: number
  readonly #database: Database
  readonly #coverage: Coverage
  readonly #changed: (key: string) => void
  readonly #copiedBytesMax: () => number
  /** The open pins, oldest first. */
  #pins: Pin[] = []
  #pinCount = 0
  /** The copies of each key, oldest first. */
  #copies = new StringMap<Copy[]>()
  #copiesByAge = new RingQueue<Copy>(Number.MAX_SAFE_INTEGER)
  #copiedBytes = 0

  constructor(
    state: State,
    number: number,
    options: { coverage: Coverage; changed(key: string): void; copiedBytesMax(): number },
  ) {
    this.#state = state
    this.#number = number
    this.#database = state.ensureDatabase(number)
    this.#coverage = options.coverage
    this.#changed = options.changed
    this.#copiedBytesMax = options.copiedBytesMax
    this.#database.hold()
    PrefixListeners.of(state, this.#database).add(this.#coverage.prefixes, this.#beforeChange)
  }

  /** False once a flush, a swap or a snapshot has replaced the database. The keys are then still those of the old one. */
  get isCurrent(): boolean {
    return this.#state.database(this.#number) === this.#database
  }

  covers(key: string): boolean {
    for (const prefix of this.#coverage.prefixes) if (key.startsWith(prefix)) return true
    return false
  }

  /** Whether the key has a value of the index's type now. */
  has(key: string): boolean {
    return this.#collectionOf(key) !== undefined
  }

  /** As `Keyspace.nextSlot`. */
  nextSlot(first: number): number {
    return this.#database.nextSlot(first)
  }

  /** Returns the covered keys that are in a slot now. */
  keysIn(slot: number): string[] {
    return this.#database.keysIn(slot).filter((key) => this.covers(key))
  }

  /** Pins the present moment. No command or commit unit may be half done. */
  pin(): Pin {
    const pin = { number: ++this.#pinCount, holderCount: 1, isLost: false }
    this.#pins.push(pin)
    return pin
  }

  unpin(pin: Pin): void {
    if (--pin.holderCount > 0 || pin.isLost) return
    this.#pins.splice(this.#pins.lastIndexOf(pin), 1)
    this.#dropCopies()
  }

  /** Returns the document that a covered key had at the pin. It stays the same while the pin is open. */
  documentAt(key: string, pin: Pin): Document | undefined {
    const itemsNow = () => {
      const copy = this.#copyAt(key, pin)
      return copy === undefined ? this.#collectionOf(key) : copy.items
    }
    const items = itemsNow()
    if (items === undefined) return undefined
    const get = (name: string): string | undefined => itemsNow()?.get(name) as string | undefined
    if (this.#coverage.on === 'hash') return { type: 'hash', get, all: () => this.#allFields(key, pin) }
    return { type: 'json', parts: items instanceof Collection ? { get, bytes: items.bytes } : { get } }
  }

  close(): void {
    assert(this.#pins.length === 0, 'keys are followed as long as they have a pin')
    PrefixListeners.of(this.#state, this.#database).delete(this.#coverage.prefixes, this.#beforeChange)
    this.#database.release()
  }

  /** Returns the names and values of a hash. If the hash changes during a pause, it begins again with the copy. */
  *#allFields(key: string, pin: Pin): Steps<readonly string[]> {
    const copy = this.#copyAt(key, pin)
    const texts: string[] = []
    for (const [name, value] of copy?.items ?? this.#collectionOf(key)?.items.walk() ?? []) {
      if (!endsStep(texts.push(name as string, value as string), value)) continue
      yield
      if (this.#copyAt(key, pin) !== copy) return yield* this.#allFields(key, pin)
    }
    return texts
  }

  #copyAt(key: string, pin: Pin): Copy | undefined {
    assert(pin.holderCount > 0 && !pin.isLost, 'documents are read at an open pin')
    if (this.#copiedBytes === 0) return undefined
    return this.#copies.get(key)?.find(({ pinNumber }) => pinNumber >= pin.number)
  }

  #collectionOf(key: string): Collection | SmallCollection | undefined {
    const { values } = this.#database
    const cell = this.#database.cellOf(key)
    const collection = cell === noCell ? undefined : values.collectionOf(values.key.open(cell))
    return collection?.type === this.#coverage.on ? collection : undefined
  }

  readonly #beforeChange = (key: string): void => {
    if (this.#pins.length > 0) this.#copy(key)
    this.#changed(key)
  }

  /** Copies a document unless the newest pin has its copy. The limit is checked first, so one document may be of any size. */
  #copy(key: string): void {
    while (this.#copiedBytes > this.#copiedBytesMax()) {
      ;(this.#pins.shift() as Pin).isLost = true
      this.#dropCopies()
    }
    const pinNumber = this.#pins.at(-1)?.number ?? 0
    const copies = this.#copies.get(key) ?? []
    if ((copies.at(-1)?.pinNumber ?? 0) >= pinNumber) return
    const collection = this.#collectionOf(key)
    const items = collection && new StringMap<string>()
    let bytes = copyBytes + key.length
    for (const [name, value] of (collection?.items.walk() ?? []) as Iterable<readonly [string, string]>) {
      items?.set(name, value)
      bytes += itemBytes + name.length + value.length
    }
    const copy = { key, pinNumber, items, bytes }
    this.#copies.set(key, [...copies, copy])
    this.#copiesByAge.push(copy)
    this.#copiedBytes += bytes
  }

  /** Drops the oldest copies as far as no pin needs them. */
  #dropCopies(): void {
    if (this.#copiedBytes === 0) return
    const oldest = this.#pins[0]
    if (oldest === undefined) {
      this.#copies = new StringMap()
      this.#copiesByAge = new RingQueue(Number.MAX_SAFE_INTEGER)
      this.#copiedBytes = 0
      return
    }
    while ((this.#copiesByAge.peek()?.pinNumber ?? oldest.number) < oldest.number) {
      const { key, bytes } = this.#copiesByAge.shift() as Copy
      const copies = this.#copies.get(key) as Copy[]
      copies.shift()
      if (copies.length === 0) this.#copies.delete(key)
      this.#copiedBytes -= bytes
    }
  }
}
