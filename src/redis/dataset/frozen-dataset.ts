import { finish, QuorateError, type Steps, StringSet } from '../../base/util/index.ts'
import { noCell } from '../cells/index.ts'
import { copyValue, type Keyspace } from '../commands/index.ts'
import type { Value } from '../rdb/index.ts'
import { hashOfString, slotCount } from '../structures/index.ts'
import type { Database } from './database.ts'
import { type State, systemDatabase } from './state.ts'

export interface FrozenKey {
  readonly database: number
  readonly key: string
  readonly value: Value
  readonly expiresAt: number
}

interface Source {
  readonly number: number
  readonly database: Database
  readonly keyspace: Keyspace
}

interface Copy {
  readonly source: Source
  readonly key: string
  readonly steps: Steps<void>
}

/** The memory of a key's mark, besides its name. */
const markBytes = 64
/** What a copy takes on the heap beyond its packed form: for the key, and for each item. */
const [copyBytes, itemBytes] = [160, 80]

/**
 * A copy-on-write view of the clients' keys at one moment: a key that has not been read yet is copied before its first change.
 * A flush only drops a database, so the frozen one stays as it is until `close`.
 * Expired keys and fields are included.
 */
export class FrozenDataset {
  readonly hasFieldTtls: boolean
  readonly #live: State
  readonly #bytesMax: number
  readonly #sources = new Map<Database, Source>()
  /** The database and slot that `next` reads, as one number. */
  #position = 0
  /** The keys of that slot that `next` has not looked at. Undefined until `next` begins with the slot. */
  #keys: string[] | undefined
  /** By position, the keys that need no further copy: they are copied already, or did not exist at the frozen moment. */
  readonly #marks = new Map<number, { readonly keys: StringSet; bytes: number }>()
  readonly #copies: (readonly [FrozenKey, bytes: number])[] = []
  /** The copy that `next` makes in steps. */
  #copy: Copy | undefined
  #heldBytes = 0
  #isClosed = false

  /** `keyspaceOf` reads `frozen`, a shallow copy of `live`. */
  constructor(
    states: { live: State; frozen: State },
    keyspaceOf: (number: number) => Keyspace,
    bytesMax: number,
  ) {
    this.#live = states.live
    this.#bytesMax = bytesMax
    for (let number = 0; number < systemDatabase; number++) {
      const database = states.frozen.database(number)
      if (database === undefined) continue
      database.hold()
      this.#sources.set(database, { number, database, keyspace: keyspaceOf(number) })
    }
    this.hasFieldTtls = [...this.#sources.keys()].some(({ index }) => index.expiringHashes.count > 0)
    this.#live.beforeChange.add(this.#beforeChange)
  }

  /** Returns each key once, in no order, and then undefined. Error `cancelled`: the copies took too much memory. */
  *next(): Steps<FrozenKey | undefined> {
    for (;;) {
      if (this.#isClosed)
        throw new QuorateError('cancelled', 'clients change the keys faster than they are read')
      const [copied, bytes = 0] = this.#copies.pop() ?? []
      this.#heldBytes -= bytes
      if (copied !== undefined) return copied
      const source = this.#currentSource()
      if (source === undefined) return undefined
      this.#keys ??= source.database.keysIn(this.#position % slotCount)
      const key = this.#keys.pop()
      if (key === undefined) this.#leaveSlot()
      else if (this.#mark(source, key)) {
        this.#copy = { source, key, steps: this.#copyKey(source, key) }
        while (!this.#isClosed && this.#copy.steps.next().done !== true) yield
      }
      yield
    }
  }

  close(): void {
    this.#isClosed = true
    this.#live.beforeChange.delete(this.#beforeChange)
    for (const database of this.#sources.keys()) database.release()
    this.#sources.clear()
    this.#marks.clear()
    this.#copies.length = 0
  }

  /** Copies a key before it changes. The limit is checked before the copy, so a single key may be of any size. */
  readonly #beforeChange = (database: Database, key: string): void => {
    const source = this.#sources.get(database)
    if (source === undefined) return
    if (this.#copy?.source === source && this.#copy.key === key) finish(this.#copy.steps)
    else if (!this.#mark(source, key)) return
    else if (this.#heldBytes > this.#bytesMax) this.close()
    else finish(this.#copyKey(source, key))
  }

  /** Returns the database at `#position`, skipping those without keys. Undefined after the last one. */
  #currentSource(): Source | undefined {
    for (const source of this.#sources.values()) {
      if (this.#position >= (source.number + 1) * slotCount) continue
      this.#position = Math.max(this.#position, source.number * slotCount)
      return source
    }
    return undefined
  }

  #leaveSlot(): void {
    this.#heldBytes -= this.#marks.get(this.#position)?.bytes ?? 0
    this.#marks.delete(this.#position++)
    this.#keys = undefined
  }

  /** Marks a key as copied. Returns false if it needs no copy, because it is marked already or `next` has passed its slot. */
  #mark({ number }: Source, key: string): boolean {
    const position = number * slotCount + (hashOfString(key) % slotCount)
    if (position < this.#position) return false
    const marks = this.#marks.get(position) ?? { keys: new StringSet(), bytes: 0 }
    if (marks.keys.has(key)) return false
    this.#marks.set(position, marks)
    marks.keys.add(key)
    marks.bytes += markBytes + key.length
    this.#heldBytes += markBytes + key.length
    return true
  }

  *#copyKey({ number, database, keyspace }: Source, key: string): Steps<void> {
    const value = yield* copyValue(keyspace, key)
    const cell = database.cellOf(key)
    if (value === undefined || cell === noCell) return
    const { values } = database
    const open = values.key.open(cell)
    const expiresAt = open.expiry() ?? Number.POSITIVE_INFINITY
    const bytes = values.bytesOf(open) + copyBytes + itemBytes * (values.collectionOf(open)?.items.count ?? 0)
    this.#copies.push([{ database: number, key, value, expiresAt }, bytes])
    this.#heldBytes += bytes
  }
}
