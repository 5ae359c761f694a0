import { StringMap } from '../../base/util/index.ts'
import {
  entriesOf,
  isEntryField,
  isProductionField,
  type Order,
  orderEntries,
  type StreamEntries,
  type StreamEntry,
  type StreamGroup,
  StreamGroups,
  StreamProducers,
} from '../structures/index.ts'
import { emptyRegister, hasValue } from './register.ts'
import { type StringRegister, stringOf } from './string.ts'

class Entry implements StreamEntry {
  readonly id: string
  readonly register: StringRegister

  constructor(id: string, register: StringRegister = emptyRegister) {
    this.id = id
    this.register = register
  }

  get value(): string {
    return stringOf(this.register) ?? ''
  }
}

/** The registers of a stream by their fields: the id of an entry, '' for the stream itself, or one of `stream-groups`. */
export class StreamRegisters implements Iterable<[string, StringRegister]> {
  readonly #entries: Order<Entry> = orderEntries()
  readonly entries: StreamEntries = entriesOf(this.#entries)
  /** Undefined until the first idempotent XADD. */
  producers: StreamProducers | undefined
  readonly #groups = new StreamGroups()
  /** All registers except those of existing entries: the stream itself, groups, producers, and the tombstones of entries. */
  readonly #others = new StringMap<StringRegister>()

  get groups(): ReadonlyMap<string, StreamGroup> {
    return this.#groups.byName
  }

  get size(): number {
    return this.#entries.count + this.#others.size
  }

  get(field: string): StringRegister | undefined {
    return this.#entries.find(new Entry(field))?.register ?? this.#others.get(field)
  }

  set(field: string, register: StringRegister): void {
    // Only the field of an entry is deleted first. A Map keeps each deleted entry until it is rebuilt, so deleting other fields
    // on each write would make it ever slower.
    if (isEntryField(field)) this.delete(field)
    if (isEntryField(field) && hasValue(register)) this.#entries.add(new Entry(field, register))
    else {
      this.#others.set(field, register)
      if (isProductionField(field)) this.producers ??= new StreamProducers()
      this.producers?.set(field, stringOf(register))
      this.#groups.set(field, stringOf(register))
    }
  }

  delete(field: string): void {
    if (!this.#others.delete(field)) this.#entries.remove(new Entry(field))
  }

  /** Iterates over a copy of the entries, because a snapshot reads in steps while the stream changes, and must miss no entry. */
  *[Symbol.iterator](): Iterator<[string, StringRegister]> {
    for (const { id, register } of this.#entries.slice(0, this.#entries.count)) yield [id, register]
    yield* this.#others
  }
}
