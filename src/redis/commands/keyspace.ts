import { eachInSteps, finish, type Steps } from '../../base/util/index.ts'
import { type DottedValue, dottedValuesOf } from '../clocks/index.ts'
import {
  type Amount,
  addToScore,
  addToString,
  type CrdtKey,
  type CrdtMap,
  type Elements,
  emptyRegister,
  type HashOrder,
  hasValue,
  integerIn,
  isEntryField,
  orderByHash,
  orderByScore,
  orderElements,
  orderEntries,
  type PartName,
  type PartRegisters,
  type Register,
  remove,
  type ScoreOrder,
  type StreamEntries,
  type StreamGroup,
  type StringRegister,
  scoreOf,
  stringOf,
  type TypeName,
  type Update,
  type Write,
  write,
} from '../crdt/index.ts'
import { Journal } from './journal.ts'
import { Watches } from './watches.ts'

/** The types with members, fields or elements. */
export type FieldsName = Exclude<TypeName, 'string'>

/** The node that runs the commands. */
export interface KeyspaceOwner {
  /** Unix milliseconds. Commands of one transaction see the same time. */
  readonly nowMs: number
  /** The longest string, in bytes. */
  readonly stringSizeMax: number
  /** No other node writes the data. Lists and streams need this, because they do not merge. */
  readonly isOnlyWriter?: boolean
  /** A number in [0, 1). */
  random(): number
  /** The dot for a new write. */
  nextWrite(): Write
  /** Persists a change and sends it to the other replicas. */
  keep(update: Update): void
  /** No node's clock shows an earlier time. Only set for linearizable requests. */
  readonly earliestMs?: number
}

/** A key with more elements is deleted in steps. */
const smallCountMax = 256
/** Each change of an element stores the name of its key. For a long name, this limits name times elements. */
const [shortNameSizeMax, repeatedNameBytesMax] = [1_024, 256 * 1024 * 1024]
/** `expireSome` deletes this many elements of large keys for each key that it may scan. */
const expiredElementsPerKey = 10

/** Whether a key with this name may have `count` elements. */
export function fitsName(key: string, count: number): boolean {
  return key.length <= shortNameSizeMax || key.length * count <= repeatedNameBytesMax
}

/** The deletion of a large expired key, over several calls of `expireSome`. It is void once the key has another expiry. */
interface Expiring {
  readonly key: string
  readonly expiry: CrdtKey['expiry']
  readonly steps: Steps<void>
}

/** The keys as commands see them: each has one type, and expired keys are hidden. */
export class Keyspace {
  /** All changes go through it. */
  readonly journal: Journal
  readonly #data: CrdtMap
  readonly #owner: KeyspaceOwner
  /** As in Redis, a watch breaks on a write that changes something, and on every write of a string or a field. */
  readonly watches: Watches
  /** Large keys that a string has replaced. It hides their elements until `removeReplaced`. */
  #replaced: string[] = []
  #expiring: Expiring | undefined
  #firstMs: number | undefined

  constructor(data: CrdtMap, owner: KeyspaceOwner) {
    this.#data = data
    this.#owner = owner
    this.watches = new Watches(data)
    this.journal = new Journal(data, (update) => owner.keep(update))
  }

  get nowMs(): number {
    return this.#owner.nowMs
  }

  get stringSizeMax(): number {
    return this.#owner.stringSizeMax
  }

  get isOnlyWriter(): boolean {
    return this.#owner.isOnlyWriter === true
  }

  /** A number in [0, 1). */
  random(): number {
    return this.#owner.random()
  }

  /** The type of a key, or undefined if it does not exist. Resets the key's idle time. */
  typeOf(key: string): TypeName | undefined {
    this.#data.use(key, this.#second())
    return this.peekType(key)
  }

  /** The same, without resetting the idle time. */
  peekType(key: string): TypeName | undefined {
    return this.#live(key)?.type
  }

  /** The time since the key's last access on this node, or since the node's first request. */
  idleSeconds(key: string): number {
    return Math.max(0, this.#second() - this.#data.lastUse(key))
  }

  #second(): number {
    this.#firstMs ??= this.nowMs
    return ((this.nowMs - this.#firstMs) / 1_000) | 0
  }

  /** Whether the key exists for a competing client. It does until its expiry plus the clock-skew margin. */
  isTaken(key: string): boolean {
    const crdtKey = this.#data.key(key)
    return crdtKey?.type !== undefined && crdtKey.expiresAt > (this.#owner.earliestMs ?? this.nowMs)
  }

  /** The string of a key that `isTaken`, even after its expiry. */
  takenString(key: string): string {
    return stringOf(this.#data.key(key)?.register('string', '') ?? emptyRegister) ?? ''
  }

  /** The expiry in Unix milliseconds: Infinity for none, undefined if the key does not exist. */
  expiryOf(key: string): number | undefined {
    const crdtKey = this.#live(key)
    return crdtKey?.type === undefined ? undefined : crdtKey.expiresAt
  }

  string(key: string): string | undefined {
    return this.#live(key)?.string
  }

  /** Replaces whatever is at the key. `expiresAt` is Infinity for never, or 'keep'. */
  setString(key: string, value: string, expiresAt: number | 'keep' = Number.POSITIVE_INFINITY): void {
    const crdtKey = this.#writable(key)
    if (crdtKey?.type !== undefined && crdtKey.type !== 'string') {
      if (crdtKey.elementCount > smallCountMax) this.#replaced.push(key)
      else this.#removeParts(key, crdtKey, (part) => part !== 'expiry')
    }
    this.watches.touch(key)
    this.#change(key, 'string', '', write(this.#register(key, 'string', ''), this.#owner.nextWrite(), value))
    if (expiresAt !== 'keep') this.setExpiry(key, expiresAt)
  }

  /** Whether `removeReplaced` has something to do. It must run before the command ends. */
  get hasReplaced(): boolean {
    return this.#replaced.length > 0
  }

  *removeReplaced(): Steps<void> {
    for (const key of this.#replaced.splice(0)) {
      const crdtKey = this.#data.key(key)
      // A script that was undone can leave its key here.
      if (crdtKey?.type === 'string')
        yield* this.#deleteParts(key, crdtKey, (part) => part !== 'string' && part !== 'expiry')
    }
  }

  /** Whether a write must first delete many expired elements. */
  isLargeAndExpired(key: string): boolean {
    const crdtKey = this.#data.key(key)
    return crdtKey !== undefined && crdtKey.elementCount > smallCountMax && crdtKey.expiresAt <= this.nowMs
  }

  /** The string's register, with its siblings and version vector. */
  stringRegister(key: string): StringRegister {
    return this.#register(key, 'string', '')
  }

  /**
   * Replaces the siblings of a string by `value`, or deletes them, except for `kept`: some of those in `stringRegister`. The key
   * keeps its TTL.
   */
  replaceStrings(key: string, kept: readonly DottedValue<string>[], value: string | undefined): void {
    const crdtKey = this.#writable(key)
    // A hidden type could reappear when the last write is gone.
    if (crdtKey !== undefined && value === undefined) {
      this.#removeParts(key, crdtKey, (part) => part !== 'string' && part !== 'expiry')
    }
    const before = this.stringRegister(key)
    const after =
      value === undefined ? this.#tombstoneOf(before) : write(before, this.#owner.nextWrite(), value)
    const register = dottedValuesOf(after.seen, [...kept, ...after.values])
    const { sums } = after
    this.watches.touch(key)
    this.#change(
      key,
      'string',
      '',
      sums === undefined ? register : { seen: register.seen, values: register.values, sums },
    )
  }

  field(key: string, field: string): string | undefined {
    return stringOf(this.#register(key, 'hash', field))
  }

  /** Increments the integer in a string or hash field. Returns the result, or the problem. */
  add(
    key: string,
    part: 'string' | 'hash',
    field: string,
    amount: bigint,
  ): bigint | 'no integer' | 'overflow' {
    this.#writable(key)
    const before = this.#register(key, part, field)
    const number = integerIn(before)
    if (number === undefined) return 'no integer'
    const register = addToString(before, this.#owner.nextWrite(), amount)
    if (register === undefined) return 'overflow'
    this.watches.touch(key)
    this.#change(key, part, field, register)
    return number + amount
  }

  /** Sets a field of a hash. Returns whether it is new. */
  setField(key: string, field: string, value: string): boolean {
    this.watches.touch(key)
    return this.#set(key, 'hash', field, value)
  }

  /** Adds a member to a set. Returns whether it is new. */
  addMember(key: string, member: string): boolean {
    const isNew = this.#set(key, 'set', member, true as const)
    if (isNew) this.watches.touch(key)
    return isNew
  }

  score(key: string, member: string): number | undefined {
    return scoreOf(this.#register(key, 'sortedSet', member))
  }

  /** Sets the score of a member. Returns whether the member is new. */
  setScore(key: string, member: string, score: number): boolean {
    if (this.score(key, member) !== score) this.watches.touch(key)
    return this.#set(key, 'sortedSet', member, score)
  }

  /** Returns the new score, or undefined if it is NaN: opposite infinities. */
  addToScore(key: string, member: string, amount: number): number | undefined {
    this.#writable(key)
    const before = this.#register(key, 'sortedSet', member)
    const name = this.#owner.nextWrite()
    const added = addToScore(before, name, amount)
    if (added === undefined) return undefined
    // A counter rounds in another order than Redis does. A single writer needs none.
    const register = this.isOnlyWriter ? write(before, name, (scoreOf(before) ?? 0) + amount) : added
    if (scoreOf(register) !== scoreOf(before)) this.watches.touch(key)
    this.#change(key, 'sortedSet', member, register)
    return scoreOf(register)
  }

  /** A live view of a sorted set, by score. */
  order(key: string): ScoreOrder {
    return this.#live(key)?.order ?? orderByScore([])
  }

  /** A live view of a list. */
  elements(key: string): Elements {
    return this.#live(key)?.elements ?? orderElements([])
  }

  setElement(key: string, position: number, value: string): void {
    this.watches.touch(key)
    this.#set(key, 'list', `${position}`, value)
  }

  removeElement(key: string, position: number): void {
    this.removeField(key, 'list', `${position}`)
  }

  /** A live view of a stream's entries. */
  entries(key: string): StreamEntries {
    return this.#live(key)?.entries ?? orderEntries()
  }

  /** A live view of a stream's consumer groups, by name. */
  groups(key: string): ReadonlyMap<string, StreamGroup> {
    return this.#live(key)?.groups ?? new Map()
  }

  streamValue(key: string, field: string): string | undefined {
    return stringOf(this.#register(key, 'stream', field))
  }

  setStreamValue(key: string, field: string, value: string): void {
    if (isEntryField(field) || this.count(key, 'stream') === 0) this.watches.touch(key)
    this.#set(key, 'stream', field, value)
  }

  /** Whether the set, sorted set or hash has this member or field. */
  has(key: string, part: FieldsName, field: string): boolean {
    return hasValue(this.#register(key, part, field))
  }

  /** How many members or fields there are. */
  count(key: string, part: FieldsName): number {
    return this.#live(key)?.count(part) ?? 0
  }

  /** The members or fields, in no particular order. Valid until the next change. */
  *fields(key: string, part: FieldsName): Iterable<string> {
    for (const [field, register] of this.#live(key)?.registers(part) ?? []) {
      if (hasValue(register)) yield field
    }
  }

  /** A live view of the members or fields, in hash order. */
  *byHash(key: string, part: FieldsName): Steps<HashOrder> {
    const crdtKey = this.#live(key)
    return crdtKey === undefined ? orderByHash([]) : yield* crdtKey.byHash(part)
  }

  /** Removes a member or field. Returns whether it was there. */
  removeField(key: string, part: FieldsName, field: string): boolean {
    const crdtKey = this.#live(key)
    const register = this.#register(key, part, field)
    if (crdtKey === undefined || !hasValue(register)) return false
    if (part !== 'stream' || isEntryField(field)) this.watches.touch(key)
    this.#change(key, part, field, this.#tombstoneOf(register))
    // An empty collection is deleted, with its expiry and its hidden types.
    if (crdtKey.count(part) === 0) this.#removeParts(key, crdtKey, () => true)
    return true
  }

  /** Returns whether the key existed. Also deletes the elements of a large expired key. */
  *remove(key: string): Steps<boolean> {
    const isThere = this.typeOf(key) !== undefined
    if (isThere) this.watches.touch(key)
    const crdtKey = this.#data.key(key)
    if (crdtKey !== undefined && (isThere || this.isLargeAndExpired(key)))
      yield* this.#deleteParts(key, crdtKey, () => true)
    return isThere
  }

  /**
   * Active expiry: scans about `countMax` keys and deletes the expired ones. Returns false if there is more to do.
   *
   * `watermarkMs`: this node has all writes that other nodes made up to then. A key that expired later stays, because another
   * node may have extended its TTL.
   */
  expireSome(watermarkMs: number, countMax: number): boolean {
    if (this.#expiring !== undefined) {
      const { key, expiry, steps } = this.#expiring
      let isDone = this.#data.key(key)?.expiry !== expiry
      const last = this.journal.changeCount + expiredElementsPerKey * countMax
      while (!isDone && this.journal.changeCount < last) isDone = steps.next().done === true
      if (isDone) this.#expiring = undefined
      return false
    }
    const { keys, isAll } = this.#data.expiredKeys(Math.min(this.nowMs, watermarkMs), countMax)
    const last = this.journal.changeCount + expiredElementsPerKey * 2 * countMax
    for (const key of keys) {
      const crdtKey = this.#data.key(key)
      if (crdtKey === undefined) continue
      const isLarge = crdtKey.elementCount > smallCountMax
      if (isLarge)
        this.#expiring ??= { key, expiry: crdtKey.expiry, steps: this.#deleteParts(key, crdtKey, () => true) }
      if (isLarge || this.journal.changeCount >= last) this.#data.expireLater(key)
      else this.#removeParts(key, crdtKey, () => true)
    }
    return isAll && this.#expiring === undefined && this.journal.changeCount < last
  }

  /** Infinity for none. */
  setExpiry(key: string, expiresAt: number): void {
    const register = this.#register(key, 'expiry', '')
    // The key has no expiry to clear.
    if (expiresAt === Number.POSITIVE_INFINITY && register.values.length === 0) return
    this.watches.touch(key)
    this.#change(key, 'expiry', '', write(register, this.#owner.nextWrite(), expiresAt))
  }

  /** The keys of a slot in pages, in no particular order. Yield after each page, also after an empty one. */
  keysOf(slot: number): Iterable<readonly string[]> {
    return this.#data.liveKeysOf(slot, this.nowMs)
  }

  /** Their number, in several terms. Yield after each. */
  keyCountsOf(slot: number): Iterable<number> {
    return this.#data.liveCountsOf(slot, this.nowMs)
  }

  #set<P extends FieldsName>(key: string, part: P, field: string, value: string | number | true): boolean {
    this.#writable(key)
    const register: Register<unknown> = this.#register(key, part, field)
    const isNew = !hasValue(register)
    this.#change(key, part, field, write(register, this.#owner.nextWrite(), value) as PartRegisters[P])
    return isNew
  }

  #live(key: string): CrdtKey | undefined {
    const crdtKey = this.#data.key(key)
    return crdtKey === undefined || crdtKey.expiresAt <= this.nowMs ? undefined : crdtKey
  }

  /**
   * Prepares a key for a write. It first deletes the remains of an expired key, which would otherwise reappear, and the expiry of
   * a deleted key, which another node may have set concurrently.
   */
  #writable(key: string): CrdtKey | undefined {
    const crdtKey = this.#data.key(key)
    if (crdtKey !== undefined && (crdtKey.expiresAt <= this.nowMs || crdtKey.type === undefined)) {
      this.#removeParts(key, crdtKey, () => true)
    }
    return crdtKey
  }

  #register<P extends PartName>(key: string, part: P, field: string): PartRegisters[P] {
    return this.#live(key)?.register(part, field) ?? emptyRegister
  }

  #removeParts(key: string, crdtKey: CrdtKey, isRemoved: (part: PartName) => boolean): void {
    finish(this.#deleteParts(key, crdtKey, isRemoved))
  }

  /** The expiry goes last, so an expired key stays hidden until it is gone. */
  *#deleteParts(key: string, crdtKey: CrdtKey, isRemoved: (part: PartName) => boolean): Steps<void> {
    for (const part of crdtKey.parts.filter(isRemoved)) {
      const removeAt = ([field, register]: [string, Register<unknown>]): void => {
        if (hasValue(register))
          this.#change(key, part, field, this.#tombstoneOf(crdtKey.register(part, field)))
      }
      if (part === 'string' || part === 'expiry') removeAt(['', crdtKey.register(part, '')])
      // A part without values can still have many tombstones.
      else if (crdtKey.count(part) > 0) yield* eachInSteps(crdtKey.registers(part), removeAt)
    }
  }

  #tombstoneOf<P extends Register<unknown>>(register: P): P {
    return remove<unknown, Amount>(register, this.#owner.nextWrite()) as P
  }

  #change<P extends PartName>(key: string, part: P, field: string, register: PartRegisters[P]): void {
    this.journal.change({ key, part, field, register })
    this.#data.use(key, this.#second())
  }
}
