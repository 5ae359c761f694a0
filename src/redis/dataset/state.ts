import { Cells } from '../cells/index.ts'
import type { FieldsName } from '../commands/index.ts'
import { slotCount } from '../structures/index.ts'
import { Collection, isCollection, isFieldsName } from './collection.ts'
import { Database } from './database.ts'
import { type Effect, type EffectKind, malformed, type Scalar } from './effects.ts'
import type { Entry, Value } from './key-index.ts'
import { SlotSizes } from './slot-sizes.ts'
import { PagedString, Siblings } from './strings.ts'
import type { Usage } from './usage.ts'

/** Holds the state of the server, such as scripts. Clients cannot select it. */
export const systemDatabase = 16

/** Character n is the physical database of the logical database n. */
const firstMapping = String.fromCharCode(...Array.from({ length: systemDatabase + 1 }, (_, number) => number))
/** The longest string that Redis has. */
const rangeEndMax = 512 * 1024 * 1024
const snapshotRangeSize = 16 * 1024

interface OldRange {
  readonly part: string
  readonly length: number
}

/** What an effect has replaced. Its kind tells which of these it is. */
export type Before = Value | Scalar | Entry | Database | OldRange | undefined

/** All databases, and what each effect does to them. */
export class State {
  mapping: string = firstMapping
  /** The memory of all databases. */
  readonly cells: Cells = new Cells()
  /** They hear of a key before it changes. */
  readonly beforeChange: Set<(database: Database, key: string) => void> = new Set()
  #databases: (Database | undefined)[] = []
  readonly #usage: Usage
  readonly #isShard: boolean

  constructor(usage: Usage, isShard = false) {
    this.#usage = usage
    this.#isShard = isShard
  }

  /** A state with the same databases. It does not follow flushes and swaps. */
  shallowCopy(): State {
    const copy = new State(this.#usage)
    copy.mapping = this.mapping
    copy.#databases = [...this.#databases]
    return copy
  }

  physicalOf(logical: number): number {
    return this.mapping.charCodeAt(logical)
  }

  logicalOf(physical: number): number {
    return this.physicalOf(physical) === physical
      ? physical
      : this.mapping.indexOf(String.fromCharCode(physical))
  }

  /** A hint that these effects come next. Most neighbours are in the same database. */
  prefetch(effects: readonly Effect[]): void {
    if (effects.length > 1)
      this.#databases[(effects[0] as Effect).database]?.prefetch(effects.map(({ key }) => key))
  }

  /** The memory of all databases. */
  get bytes(): number {
    let bytes = 0
    for (const database of this.#databases) if (database !== undefined) bytes += database.bytes
    return bytes
  }

  /** The keys of a shard that has none yet. */
  adopt(keys: Database | undefined): void {
    this.#databases[0] = keys
  }

  /** Undefined if it was never written, or flushed. */
  database(logical: number): Database | undefined {
    return this.#databases[this.mapping.charCodeAt(logical)]
  }

  /**
   * An effect on a part of a value does nothing if the key is missing or has another type. That happens only in a replay over a
   * snapshot, which then has seen a later effect that replaces the whole value.
   */
  perform(effect: Effect): Before {
    const { kind, key, value } = effect
    const database = this.#databases[effect.database]
    if (this.beforeChange.size > 0) this.#announce(effect)
    switch (kind) {
      case 'string':
        return this.#setValue(effect, value as string)
      case 'versions':
        return this.#setValue(effect, new Siblings(value as string))
      case 'create':
        return this.#setValue(effect, new Collection(value as FieldsName, this.cells))
      case 'delete':
        return database?.delete(key)
      case 'flush':
        this.#databases[effect.database] = undefined
        return database
      case 'mapping': {
        const before = this.mapping
        this.mapping = value as string
        return before
      }
      case 'reset':
        this.mapping = firstMapping
        this.#databases = []
        return undefined
    }
    const entry = database?.entry(key)
    if (database === undefined || entry === undefined) return undefined
    const before = changePart(database, entry, effect)
    database.recount(entry)
    return before
  }

  /** A write counts as an access on a follower too, so that it knows what to evict when it leads. */
  use({ database, key }: Effect): void {
    const entry = this.#databases[database]?.entry(key)
    if (entry !== undefined) this.#usage.use(entry)
  }

  /** Undoes the last effect that is not undone yet. */
  revert(effect: Effect, before: Before): void {
    const { kind, key, field } = effect
    const database = this.#databases[effect.database] as Database
    if (this.beforeChange.size > 0) this.#announce(effect)
    if (kind === 'flush') this.#databases[effect.database] = before as Database | undefined
    else if (kind === 'delete') database.add(before as Entry)
    else if (kind === 'string' || kind === 'versions' || kind === 'create') {
      if (before === undefined) database.delete(key)
      else this.#setValue(effect, before as Value)
    } else if (kind === 'range') {
      const { part, length } = before as OldRange
      const entry = database.entry(key) as Entry
      const text = entry.value as PagedString
      text.write(field as number, part)
      text.resize(length)
      database.recount(entry)
    } else this.perform({ kind, database: effect.database, key, field, value: before as Scalar | undefined })
  }

  /** Effects that rebuild everything. The data may change meanwhile: what does not change is among them. */
  *effects(): Iterable<Effect> {
    yield { kind: 'reset', database: 0, key: '', field: '', value: undefined }
    yield { kind: 'mapping', database: 0, key: '', field: '', value: this.mapping }
    for (let database = 0; database <= systemDatabase; database++)
      yield* effectsOfEach(database, this.entriesOf(database))
  }

  /** Those of a physical database, which may change meanwhile. */
  *entriesOf(database: number): Iterable<Entry> {
    for (let slot = 0; slot < slotCount && this.#databases[database] !== undefined; slot++)
      yield* this.#databases[database]?.entriesIn(slot) ?? []
  }

  #announce({ database: number, key }: Effect): void {
    const database = this.#databases[number]
    if (database !== undefined) for (const listener of this.beforeChange) listener(database, key)
  }

  /** The key keeps its TTL. */
  #setValue({ database: number, key }: Effect, value: Value): Value | undefined {
    this.#databases[number] ??= new Database(this.#isShard && number === 0 ? new SlotSizes() : undefined)
    const database = this.#databases[number]
    const entry = database.entry(key)
    if (entry === undefined) {
      database.add(this.#usage.newEntry(key, database.hashOf(key), value))
      return undefined
    }
    const before = entry.value
    entry.value = value
    database.recount(entry)
    database.index.listHash(key, value)
    return before
  }
}

function changePart(database: Database, entry: Entry, { kind, key, field, value }: Effect): Before {
  const old = entry.value
  if (kind === 'expiry') return database.setExpiry(entry, value as number | undefined)
  if (isCollection(old)) {
    if (kind === old.type) return old.put(field, value)
    if (kind !== 'fieldExpiry' || old.type !== 'hash') return undefined
    const before = old.putExpiry(field, value)
    database.index.listHash(key, old)
    return before
  }
  if (kind !== 'range' || old instanceof Siblings) return undefined
  const [offset, part] = [field as number, value as string]
  const text = typeof old === 'string' ? new PagedString(old) : old
  const before = { part: text.slice(offset, offset + part.length), length: text.length }
  text.write(offset, part)
  entry.value = text
  return before
}

export function* effectsOfEach(database: number, entries: Iterable<Entry>): Iterable<Effect> {
  for (const entry of entries) yield* effectsOf(database, entry)
}

function* effectsOf(database: number, { key, value, expiry }: Entry): Iterable<Effect> {
  const effect = (kind: EffectKind, field: Scalar, value: Scalar): Effect => ({
    kind,
    database,
    key,
    field,
    value,
  })
  if (typeof value === 'string') yield effect('string', '', value)
  else if (value instanceof Siblings) yield effect('versions', '', value.packed)
  else if (value instanceof PagedString) {
    yield effect('string', '', '')
    for (let at = 0; at < value.length; at += snapshotRangeSize)
      yield effect('range', at, value.slice(at, at + snapshotRangeSize))
  } else {
    yield effect('create', '', value.type)
    for (const [field, item] of value.items.walk()) yield effect(value.type, field, item)
    for (const [field, expiresAt] of value.expiries?.items.walk() ?? [])
      yield effect('fieldExpiry', field, expiresAt)
  }
  if (expiry !== undefined) yield effect('expiry', '', expiry.score)
}

/** Errors: frame-malformed, if `perform` cannot take the effect. */
export function checkEffect({ kind, database, field, value }: Effect): void {
  if (database > systemDatabase) throw malformed('an unknown database')
  if (kind === 'create' && !isFieldsName(value)) throw malformed('an unknown type')
  if (kind === 'mapping' && [...(value as string)].sort().join('') !== firstMapping)
    throw malformed('a wrong mapping')
  if (typeof field !== 'number') return
  const isValid = kind === 'range' ? field >>> 0 === field && field <= rangeEndMax : Math.abs(field) < 2 ** 52
  if (!isValid) throw malformed('a position out of range')
}
