import { assert, eachInSteps, type Steps } from '../../base/util/index.ts'
import type { Seen } from '../clocks/index.ts'
import {
  type Databases,
  type FieldExpiries,
  type FieldsName,
  type KeySample,
  type Keyspace,
  type ListView,
  type Side,
  TooLargeError,
  type Versions,
  type Watches,
} from '../commands/index.ts'
import {
  type HashOrder,
  hashed,
  isConsumerField,
  isEntryField,
  orderByHash,
  orderByScore,
  noEntries,
  parseInteger,
  parseSmallInteger,
  positionFor,
  type ScoreOrder,
  type StreamEntries,
  type StreamGroup,
  type StreamProducers,
  spread,
  type TypeName,
} from '../structures/index.ts'
import type { ChangeLog } from './change-log.ts'
import { type Collection, isCollection } from './collection.ts'
import type { EffectKind, Scalar } from './effects.ts'
import type { Entry } from './key-index.ts'
import type { List } from './list.ts'
import type { Stream } from './stream.ts'
import type { State } from './state.ts'
import { markOf, type PagedString, packVersions, Siblings, type Version } from './strings.ts'
import type { Usage } from './usage.ts'

/** The node that runs the commands. */
export interface DatasetOwner {
  /** Unix milliseconds. Commands of one transaction see the same time. */
  readonly nowMs: number
  /** False on a follower: reads hide expired keys and record nothing. */
  readonly isWritable: boolean
  /** The lookups of the running command are no uses of their keys. */
  readonly isNoTouch?: boolean
  /** The longest string, in bytes. */
  readonly stringSizeMax: number
  /** 0 if database 0 is in the dataset, so that commands in other databases may reach it. The default is 1. */
  readonly firstDatabase?: number
  /** It is a shard, which has keys only in database 0, and knows the sizes of their slots. */
  readonly isShard?: boolean
  /** A number in [0, 1). */
  random(): number
  /** After each change by a command or by expiry. Without a key, the whole database has changed. */
  changed(database: number, key: string | undefined): void
  /** After a lookup that has changed the idle time of a key, or may have changed its frequency. */
  used?(database: number, key: string): void
  /** After a key or some fields of a hash were deleted because of their TTL. If the last field goes, the key is gone too. */
  expired?(database: number, key: string, what: 'key' | 'fields' | 'last fields'): void
}

/** What the keyspaces of one dataset share. */
export interface Shared {
  readonly owner: DatasetOwner
  readonly state: State
  readonly log: ChangeLog
  readonly watches: Watches
  readonly usage: Usage
}

const never = Number.POSITIVE_INFINITY
/** A string up to this size is written whole. */
const wholeSizeMax = 256
const fieldsPerStep = 256
const noElements: ListView = { count: 0, slice: () => [], *[Symbol.iterator]() {} }

/** One logical database. It turns the calls of commands into effects. */
export class DatasetKeyspace implements Keyspace {
  readonly isOnlyWriter = true
  readonly hasReplaced = false
  readonly journal: ChangeLog
  readonly watches: Keyspace['watches'] = { touch: (key) => this.#watches.touch(key, this.#number) }
  readonly databases: Databases
  readonly fieldExpiries: FieldExpiries = {
    get: (key, field) => (this.#collection(key)?.expiries?.get(field) as number | undefined) ?? never,
    set: (key, field, expiresAt) =>
      this.#write('fieldExpiry', key, field, expiresAt === never ? undefined : expiresAt),
  }
  readonly #number: number
  readonly #owner: DatasetOwner
  readonly #state: State
  readonly #watches: Watches
  readonly #usage: Usage

  constructor({ owner, state, log, watches, usage }: Shared, databases: Databases) {
    this.journal = log
    this.databases = databases
    this.#number = databases.own
    this.#owner = owner
    this.#state = state
    this.#watches = watches
    this.#usage = usage
  }

  get nowMs(): number {
    return this.#owner.nowMs
  }

  get stringSizeMax(): number {
    return this.#owner.stringSizeMax
  }

  random(): number {
    return this.#owner.random()
  }

  // ---- keys -----------------------------------------------------------------------------------------------

  typeOf(key: string): TypeName | undefined {
    const entry = this.#live(key)
    if (entry !== undefined && this.#owner.isNoTouch !== true && this.#usage.use(entry))
      this.#owner.used?.(this.#number, key)
    return typeIn(entry)
  }

  peekType(key: string): TypeName | undefined {
    return typeIn(this.#live(key))
  }

  describe(key: string): KeySample | undefined {
    const entry = this.#live(key)
    return entry && this.#usage.describe(key, entry)
  }

  idleSeconds(key: string): number {
    return Math.floor((this.describe(key)?.idleMs ?? 0) / 1_000)
  }

  setUse(key: string, idleSeconds: number, frequency: number | undefined): void {
    this.#usage.set(this.#live(key) as Entry, idleSeconds, frequency)
  }

  isTaken(key: string): boolean {
    return this.#live(key) !== undefined
  }

  takenString(key: string): string {
    return this.string(key) ?? ''
  }

  expiryOf(key: string): number | undefined {
    const entry = this.#live(key)
    return entry && (entry.expiry?.score ?? never)
  }

  setExpiry(key: string, expiresAt: number): void {
    // Not `#live`: a command that has just set an expiry in the past may still correct it.
    const entry = this.#state.database(this.#number)?.entry(key)
    if (entry === undefined || (expiresAt === never && entry.expiry === undefined)) return
    this.#write('expiry', key, '', expiresAt === never ? undefined : expiresAt)
  }

  // biome-ignore lint/correctness/useYield: a key of any size is deleted at once
  *remove(key: string): Steps<boolean> {
    if (this.#live(key) === undefined) return false
    this.#write('delete', key, '', undefined)
    return true
  }

  isLargeAndExpired(): boolean {
    return false
  }

  *removeReplaced(): Steps<void> {}

  keysOf(slot: number): Iterable<readonly string[]> {
    const entries = this.#state.database(this.#number)?.entriesIn(slot) ?? []
    if (entries.length === 0) return []
    const keys = entries.filter((entry) => !this.#isExpired(entry)).map(({ key }) => key)
    if (keys.length < entries.length) this.#noteHidden()
    return [keys]
  }

  *keyCount(): Steps<number> {
    const database = this.#state.database(this.#number)
    if (database?.division !== undefined) yield* database.division.moveExpired(this.nowMs)
    return database === undefined ? 0 : database.count - this.#hiddenCount(database.index.expiring)
  }

  *flush(): Steps<void> {
    if ((this.#state.database(this.#number)?.count ?? 0) === 0) return
    this.#watches.touchWhere(this.#number, (key) => this.isTaken(key))
    this.#perform('flush', '', '', undefined)
    this.#owner.changed(this.#number, undefined)
  }

  /** Deletes up to `countMax` expired keys and fields. Returns how many. */
  expireSome(countMax: number): number {
    const database = this.#state.database(this.#number)
    if (database === undefined) return 0
    let count = 0
    for (const order of [database.index.expiring, database.index.expiringHashes]) {
      while (count < countMax && order.count > 0) {
        const first = order.at(0)
        if (first === undefined || first.score > this.nowMs) break
        const hash = this.#collection(first.member)
        count += hash === undefined ? 1 : this.#expireFields(first.member, hash, countMax - count)
      }
    }
    return count
  }

  // ---- strings --------------------------------------------------------------------------------------------

  string(key: string): string | undefined {
    const text = this.#text(key)
    return typeof text === 'object' ? text.text : text
  }

  setString(key: string, value: string, expiresAt: number | 'keep' = never): void {
    if (value.length > this.stringSizeMax)
      throw new TooLargeError('ERR string exceeds maximum allowed size (proto-max-bulk-len)')
    const entry = this.#live(key)
    // With 'keep', the command has read the string, which was the access.
    if (entry !== undefined && expiresAt !== 'keep') this.#usage.use(entry)
    this.#write('string', key, '', value)
    if (expiresAt !== 'keep' && (expiresAt !== never || entry?.expiry !== undefined))
      this.setExpiry(key, expiresAt)
  }

  stringSize(key: string): number {
    return this.#text(key)?.length ?? 0
  }

  stringRange(key: string, first: number, end: number): string {
    return this.#text(key)?.slice(first, end) ?? ''
  }

  setRange(key: string, offset: number, part: string): void {
    if (Math.max(this.stringSize(key), offset + part.length) <= wholeSizeMax) {
      const text = this.string(key) ?? ''
      this.#write(
        'string',
        key,
        '',
        text.slice(0, offset).padEnd(offset, '\0') + part + text.slice(offset + part.length),
      )
      return
    }
    const value = this.#live(key)?.value
    if (value === undefined || value instanceof Siblings) this.#write('string', key, '', value?.text ?? '')
    this.#write('range', key, offset, part)
  }

  add(
    key: string,
    part: 'string' | 'hash',
    field: string,
    amount: bigint,
  ): number | bigint | 'no integer' | 'overflow' {
    const before = part === 'string' ? this.string(key) : this.field(key, field)
    const sum = sumOf(before ?? '0', amount)
    if (typeof sum === 'string') return sum
    if (part === 'string') this.#write('string', key, '', `${sum}`)
    else this.setField(key, field, `${sum}`, 'keep')
    return sum
  }

  versions(key: string): Versions {
    const values = this.#versions(key)
    return { seen: values.map(markOf), values }
  }

  unseenVersions(key: string, seen: readonly Seen[]): readonly string[] {
    return this.#unseen(key, seen).map(([value]) => value)
  }

  replaceVersions(key: string, seen: readonly Seen[], value: string | undefined): void {
    const [before, kept] = [this.#versions(key), this.#unseen(key, seen)]
    // Each version has its own time, so that a context tells equal values apart.
    if (value !== undefined)
      kept.push([value, Math.max(Math.floor(this.nowMs), (before.at(-1)?.[1] ?? 0) + 1)])
    else if (kept.length === before.length) return
    this.#write('versions', key, '', packVersions(kept))
  }

  /** The time of a string that another command has written is not known. */
  #versions(key: string): Version[] {
    const value = this.#live(key)?.value
    return value instanceof Siblings
      ? value.versions
      : value === undefined
        ? []
        : [[this.takenString(key), 0]]
  }

  #unseen(key: string, seen: readonly Seen[]): Version[] {
    return this.#versions(key).filter((version) => {
      const mark = markOf(version)
      return !seen.some(({ actor, through }) => actor === mark.actor && through === mark.through)
    })
  }

  #text(key: string): string | PagedString | undefined {
    const value = this.#live(key)?.value
    if (typeof value !== 'object') return value
    return isCollection(value) ? undefined : value instanceof Siblings ? value.text : value
  }

  // ---- hashes, sets and sorted sets -----------------------------------------------------------------------

  count(key: string, part: FieldsName): number {
    const collection = this.#collection(key, part)
    if (collection === undefined) return 0
    const { items, expiries } = collection
    return expiries === undefined ? items.count : items.count - this.#hiddenCount(expiries.order)
  }

  has(key: string, part: FieldsName, field: string): boolean {
    const collection = this.#collection(key, part)
    return collection !== undefined && !this.#isHidden(collection, field) && collection.has(field)
  }

  *fields(key: string, part: FieldsName): Iterable<string> {
    const collection = this.#collection(key, part)
    if (collection === undefined) return
    for (const field of collection.fields()) if (!this.#isHidden(collection, field)) yield field
  }

  *byHash(key: string, part: FieldsName): Steps<HashOrder> {
    const collection = this.#collection(key, part)
    if (collection === undefined) return orderByHash([])
    if (this.#owner.isWritable) while (this.#expireFields(key, collection, fieldsPerStep) > 0) yield
    if (this.count(key, part) === collection.items.count) return collection.byHash
    const order = orderByHash([])
    yield* eachInSteps(this.fields(key, part), (field) => order.add(hashed(field)))
    return order
  }

  removeField(key: string, part: FieldsName, field: string): boolean {
    if (!this.has(key, part, field)) return false
    if (this.count(key, part) === 1) this.#write('delete', key, '', undefined)
    else {
      if (part === 'hash') this.#clearFieldExpiry(key, field)
      if (part === 'stream' && !isEntryField(field)) this.#writeUnwatched(part, key, field, undefined)
      else this.#write(part, key, field, undefined)
    }
    return true
  }

  field(key: string, field: string): string | undefined {
    return this.#item(key, 'hash', field) as string | undefined
  }

  setField(key: string, field: string, value: string, expiry?: 'keep'): boolean {
    const hash = this.#prepare(key, 'hash')
    const isHidden = this.#isHidden(hash, field)
    const { count } = hash.items
    this.#write('hash', key, field, value)
    if (hash.expiries !== undefined && (isHidden || expiry !== 'keep')) this.#clearFieldExpiry(key, field)
    return isHidden || hash.items.count > count
  }

  addMember(key: string, member: string): boolean {
    if (this.#prepare(key, 'set').get(member) !== undefined) return false
    this.#write('set', key, member, '')
    return true
  }

  score(key: string, member: string): number | undefined {
    return this.#item(key, 'sortedSet', member) as number | undefined
  }

  setScore(key: string, member: string, score: number): boolean {
    const before = this.#prepare(key, 'sortedSet').get(member)
    if (before !== score) this.#write('sortedSet', key, member, score)
    return before === undefined
  }

  addToScore(key: string, member: string, amount: number): number | undefined {
    const score = (this.score(key, member) ?? 0) + amount
    if (Number.isNaN(score)) return undefined
    this.setScore(key, member, score)
    return score
  }

  order(key: string): ScoreOrder {
    return this.#collection(key, 'sortedSet')?.order ?? orderByScore([])
  }

  #item(key: string, part: FieldsName, field: string): Scalar | undefined {
    const collection = this.#collection(key, part)
    return collection === undefined || this.#isHidden(collection, field) ? undefined : collection.get(field)
  }

  #clearFieldExpiry(key: string, field: string): void {
    if (this.fieldExpiries.get(key, field) !== never) this.#write('fieldExpiry', key, field, undefined)
  }

  // ---- lists ----------------------------------------------------------------------------------------------

  elements(key: string): ListView {
    return (this.#collection(key, 'list')?.items as List | undefined) ?? noElements
  }

  pushElement(key: string, side: Side, value: string): void {
    this.#write('list', key, (this.#prepare(key, 'list').items as List).positionBeyond(side), value)
  }

  *insertElement(key: string, index: number, value: string): Steps<void> {
    const list = this.#list(key)
    if (positionFor(list, index) === undefined) {
      const { first, positions } = spread(list, index)
      const values = list.slice(first, first + positions.length)
      yield* eachInSteps(values, () =>
        this.#write('list', key, list.at(first)?.position as number, undefined),
      )
      yield* eachInSteps(positions.entries(), ([i, position]) =>
        this.#write('list', key, position, values[i]),
      )
    }
    this.#write('list', key, positionFor(list, index) as number, value)
  }

  replaceElement(key: string, index: number, value: string): void {
    this.#write('list', key, this.#list(key).at(index)?.position as number, value)
  }

  removeElement(key: string, index: number): void {
    const list = this.#list(key)
    if (list.count === 1) this.#write('delete', key, '', undefined)
    else this.#write('list', key, list.at(index)?.position as number, undefined)
  }

  /** It must exist. */
  #list(key: string): List {
    return this.#collection(key, 'list')?.items as List
  }

  // ---- streams --------------------------------------------------------------------------------------------

  entries(key: string): StreamEntries {
    return this.#stream(key)?.entries ?? noEntries
  }

  groups(key: string): ReadonlyMap<string, StreamGroup> {
    return this.#stream(key)?.groups?.byName ?? new Map()
  }

  producers(key: string): StreamProducers | undefined {
    return this.#stream(key)?.producers
  }

  streamValue(key: string, field: string): string | undefined {
    return this.#stream(key)?.get(field)
  }

  setStreamValue(key: string, field: string, value: string): void {
    this.#prepare(key, 'stream')
    if (isEntryField(field)) this.#write('stream', key, field, value)
    else if (isConsumerField(field)) {
      // Each poll writes here, and gives blocked clients nothing to take.
      this.#watches.touchGroups(key, this.#number)
      this.#perform('stream', key, field, value)
    } else this.#writeUnwatched('stream', key, field, value)
  }

  #stream(key: string): Stream | undefined {
    return this.#collection(key, 'stream')?.items as Stream | undefined
  }

  // ---- lookups, expiry and changes ------------------------------------------------------------------------

  /** The leader deletes an expired key that it comes across, so no later leader with an earlier clock can show it again. */
  #live(key: string): Entry | undefined {
    const entry = this.#state.database(this.#number)?.entry(key)
    if (entry === undefined || !this.#isExpired(entry)) return entry
    if (this.#owner.isWritable) {
      // A watch knows the expiry of its key, and a key that had expired before WATCH breaks none.
      if ((entry.expiry?.score ?? never) <= this.nowMs) {
        this.#writeUnwatched('delete', key, '', undefined)
        this.#owner.expired?.(this.#number, key, 'key')
      } else {
        this.#write('delete', key, '', undefined)
        this.#owner.expired?.(this.#number, key, 'last fields')
      }
    }
    return undefined
  }

  /** A hash also expires with its last field. */
  #isExpired({ value, expiry }: Entry): boolean {
    if (expiry !== undefined && expiry.score <= this.#owner.nowMs) return true
    if (!isCollection(value) || value.expiries?.items.count !== value.items.count) return false
    return (value.expiries.order.at(value.items.count - 1)?.score ?? never) <= this.nowMs
  }

  #collection(key: string, type: FieldsName = 'hash'): Collection | undefined {
    const value = this.#live(key)?.value
    return isCollection(value) && value.type === type ? value : undefined
  }

  /** The collection for a write. The caller adds an item, because no collection stays empty. */
  #prepare(key: string, type: FieldsName): Collection {
    let entry = this.#live(key)
    if (entry === undefined) {
      this.#write('create', key, '', type)
      entry = this.#live(key)
    }
    const value = entry?.value
    assert(isCollection(value) && value.type === type, 'a command checks the type before it writes')
    return value
  }

  /** Expired fields stay until active expiry deletes them: a million can expire at once, and a read must not wait for that. */
  #isHidden({ expiries }: Collection, field: string): boolean {
    if (expiries === undefined || ((expiries.get(field) as number | undefined) ?? never) > this.nowMs)
      return false
    this.#noteHidden()
    return true
  }

  #hiddenCount(expiries: ScoreOrder): number {
    const count = expiries.countBefore(({ score }) => score <= this.nowMs)
    if (count > 0) this.#noteHidden()
    return count
  }

  #noteHidden(): void {
    if (this.#owner.isWritable) this.journal.hasHidden = true
  }

  /** Returns how many fields it has deleted. The hash must have a field that stays. */
  #expireFields(key: string, { expiries }: Collection, countMax: number): number {
    if (expiries === undefined) return 0
    const expired = expiries.order.slice(0, Math.min(countMax, this.#hiddenCount(expiries.order)))
    for (const { member } of expired) {
      this.#write('fieldExpiry', key, member, undefined)
      this.#write('hash', key, member, undefined)
    }
    if (expired.length > 0) this.#owner.expired?.(this.#number, key, 'fields')
    return expired.length
  }

  #write(kind: EffectKind, key: string, field: Scalar, value: Scalar | undefined): void {
    this.#watches.touch(key, this.#number)
    this.#writeUnwatched(kind, key, field, value)
  }

  #writeUnwatched(kind: EffectKind, key: string, field: Scalar, value: Scalar | undefined): void {
    if (kind === 'stream') this.#watches.touchGroups(key, this.#number)
    this.#perform(kind, key, field, value)
    this.#owner.changed(this.#number, key)
  }

  #perform(kind: EffectKind, key: string, field: Scalar, value: Scalar | undefined): void {
    assert(this.#owner.isWritable, 'only the leader writes')
    this.journal.perform({
      kind,
      database: this.#state.physicalOf(this.#number),
      key,
      field,
      value,
      before: undefined,
    })
  }
}

/** Most counters are small, and a `bigint` costs more than the rest of INCR. */
function sumOf(text: string, amount: bigint): number | bigint | 'no integer' | 'overflow' {
  const small = parseSmallInteger(text)
  if (small !== undefined && BigInt.asIntN(32, amount) === amount) return small + Number(amount)
  const number = parseInteger(text)
  if (number === undefined) return 'no integer'
  const sum = number + amount
  return BigInt.asIntN(64, sum) === sum ? sum : 'overflow'
}

function typeIn(entry: Entry | undefined): TypeName | undefined {
  return entry === undefined ? undefined : isCollection(entry.value) ? entry.value.type : 'string'
}
