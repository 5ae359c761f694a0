import { eachInSteps, finish, type Steps } from '../../base/util/index.ts'
import { type DottedValue, dottedValuesOf, isSeen, type Seen, wallTimeOf } from '../clocks/index.ts'
import type { ReplySink } from '../codec/index.ts'
import {
  type Amount,
  addToScore,
  addToString,
  type CrdtKey,
  type CrdtMap,
  countingSums,
  type Element,
  type Elements,
  emptyRegister,
  hasValue,
  integerIn,
  orderElements,
  type PartName,
  type PartRegisters,
  type Register,
  remove,
  scoreOf,
  stringOf,
  type Update,
  type Write,
  write,
} from '../crdt/index.ts'
import {
  type CommonTypeName,
  type HashOrder,
  isEntryField,
  noEntries,
  orderByHash,
  orderByScore,
  positionFor,
  type ScoreOrder,
  type StreamEntries,
  type StreamGroup,
  type StreamProducers,
  slotCount,
  spread,
  type TypeName,
} from '../structures/index.ts'
import { Journal } from './journal.ts'
import { KeyUses } from './key-uses.ts'
import type {
  FieldParts,
  KeyCounts,
  KeySample,
  Keyspace,
  ListView,
  Ranks,
  ScoredView,
  Side,
  Versions,
} from './keyspace.ts'
import { showElementTexts, showFieldTexts, showScoredTexts, showTextOrNothing } from './shown-items.ts'
import { Watches } from './watches.ts'

/** The collections of this database. No key has another type, so no command asks for one. */
type CollectionName = Exclude<CommonTypeName, 'string'>

/** The node that runs the commands. */
export interface KeyspaceOwner {
  /** Unix milliseconds. Commands of one transaction see the same time. */
  readonly nowMs: number
  /** The longest string, in bytes. */
  readonly stringSizeMax: number
  /** Whether no other node writes the data. Lists and streams need this, because they do not merge. */
  readonly isOnlyWriter?: boolean
  /** A number in [0, 1). */
  random(): number
  /** The dot for a new write. */
  nextWrite(): Write
  /** Persists a change and sends it to the other replicas. */
  keep(update: Update): void
  /** A lower bound of the time on all nodes' clocks. It is set only for linearizable requests. */
  readonly earliestMs?: number
}

/** A key with more elements is deleted in steps. */
const smallCountMax = 256
/** `expireSome` deletes this many elements of large keys for each key that it may scan. */
const expiredElementsPerKey = 10

/** The deletion of a large expired key, over several calls of `expireSome`. It is void once the key has another expiry. */
interface Expiring {
  readonly key: string
  readonly expiry: CrdtKey['expiry']
  readonly steps: Steps<void>
}

/** The keys of an always-writable database. */
export class CrdtKeyspace implements Keyspace {
  readonly removesInSteps = true
  readonly catchUpMs = 0
  /** All changes of the data go through this journal. */
  readonly journal: Journal
  /** Called for each key that this node has deleted after its expiry. It must not run requests. */
  expired: (key: string) => void = () => undefined
  readonly #data: CrdtMap
  readonly #owner: KeyspaceOwner
  readonly watches: Watches
  readonly uses: KeyUses
  readonly counts: KeyCounts = { hits: 0, misses: 0, expired: 0 }
  /** Large keys that a string has replaced. The string hides their elements until `removeReplaced` deletes them. */
  #replaced: string[] = []
  #expiring: Expiring | undefined

  constructor(data: CrdtMap, owner: KeyspaceOwner) {
    this.#data = data
    this.#owner = owner
    this.watches = new Watches((key) =>
      data.key(key)?.type === undefined ? undefined : data.key(key)?.expiresAt,
    )
    this.uses = new KeyUses(data, owner)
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

  random(): number {
    return this.#owner.random()
  }

  typeOf(key: string): TypeName | undefined {
    this.uses.touch(key, true)
    return this.peekType(key)
  }

  peekType(key: string): TypeName | undefined {
    return this.#live(key)?.type
  }

  idleSeconds(key: string): number {
    return this.uses.idleSeconds(key)
  }

  setUse(key: string, idleSeconds: number, frequency: number | undefined): void {
    this.uses.set(key, idleSeconds, frequency)
  }

  describe(key: string): KeySample | undefined {
    const expiresAt = this.expiryOf(key)
    if (expiresAt === undefined) return undefined
    return { ...this.uses.describe(key), key, expiresAt, bytes: this.#data.bytesOf(key) }
  }

  /** Deletes a key, also one that has expired. */
  *evict(key: string): Steps<void> {
    const crdtKey = this.#data.key(key)
    this.watches.touch(key)
    if (crdtKey !== undefined) yield* this.#deleteParts(key, crdtKey, () => true)
  }

  isTaken(key: string): boolean {
    const crdtKey = this.#data.key(key)
    return crdtKey?.type !== undefined && crdtKey.expiresAt > (this.#owner.earliestMs ?? this.nowMs)
  }

  takenString(key: string): string {
    return stringOf(this.#data.key(key)?.register('string', '') ?? emptyRegister) ?? ''
  }

  expiryOf(key: string): number | undefined {
    const crdtKey = this.#live(key)
    return crdtKey?.type === undefined ? undefined : crdtKey.expiresAt
  }

  showString(key: string, out: ReplySink): TypeName | undefined {
    this.uses.touch(key, true)
    const found = this.#live(key)
    showTextOrNothing(found?.type === 'string' ? found.string : undefined, out)
    return found?.type
  }

  string(key: string): string | undefined {
    return this.#live(key)?.string
  }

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

  get hasReplaced(): boolean {
    return this.#replaced.length > 0
  }

  *removeReplaced(): Steps<void> {
    for (const key of this.#replaced.splice(0)) {
      const crdtKey = this.#data.key(key)
      // The type is checked, because a script that was undone can leave a key in the list that is no string.
      if (crdtKey?.type === 'string')
        yield* this.#deleteParts(key, crdtKey, (part) => part !== 'string' && part !== 'expiry')
    }
  }

  isLargeAndExpired(key: string): boolean {
    const crdtKey = this.#data.key(key)
    return crdtKey !== undefined && crdtKey.elementCount > smallCountMax && crdtKey.expiresAt <= this.nowMs
  }

  stringSize(key: string): number {
    return this.string(key)?.length ?? 0
  }

  stringRange(key: string, first: number, end: number): string {
    return this.string(key)?.slice(first, end) ?? ''
  }

  setRange(key: string, offset: number, part: string): void {
    const value = this.string(key) ?? ''
    const head = value.slice(0, offset).padEnd(offset, '\0')
    this.setString(key, head + part + value.slice(offset + part.length), 'keep')
  }

  versions(key: string): Versions {
    const register = this.#register(key, 'string', '')
    const values = register.values
      .slice(0, -1)
      .map(({ value, timestamp }) => [value, wallTimeOf(timestamp)] as const)
    const text = stringOf(register)
    // Increments are no versions of their own: they count on top of the last string.
    const timestamps = [...register.values, ...countingSums(register)].map(({ timestamp }) => timestamp)
    if (text !== undefined) values.push([text, wallTimeOf(Math.max(...timestamps))])
    return { seen: register.seen, values }
  }

  /** Undefined if `seen` misses an increment: a sum cannot be replaced in part, because only its last total is known. */
  unseenVersions(key: string, seen: readonly Seen[]): readonly string[] | undefined {
    const areSumsSeen = countingSums(this.#register(key, 'string', '')).every(({ actor, timestamp }) =>
      isSeen(seen, { actor, timestamp, value: 0 }),
    )
    return areSumsSeen ? this.#unseen(key, seen).map(({ value }) => value) : undefined
  }

  #unseen(key: string, seen: readonly Seen[]): DottedValue<string>[] {
    return this.#register(key, 'string', '').values.filter((value) => !isSeen(seen, value))
  }

  replaceVersions(key: string, seen: readonly Seen[], value: string | undefined): void {
    const kept = this.#unseen(key, seen)
    const old = this.#register(key, 'string', '')
    if (value === undefined && kept.length === old.values.length && countingSums(old).length === 0) return
    const crdtKey = this.#writable(key)
    // A delete also removes the types that the string hides, because they could reappear once it is gone.
    if (crdtKey !== undefined && value === undefined) {
      this.#removeParts(key, crdtKey, (part) => part !== 'string' && part !== 'expiry')
    }
    const before = this.#register(key, 'string', '')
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

  showField(key: string, field: string, out: ReplySink): void {
    showTextOrNothing(this.field(key, field), out)
  }

  showFields(key: string, parts: FieldParts, out: ReplySink): Steps<void> {
    return showFieldTexts(this.#pairs(key, parts), parts, out)
  }

  *#pairs(key: string, parts: FieldParts): Iterable<readonly [string, string]> {
    if (parts === 'members') for (const member of this.fields(key, 'set')) yield [member, '']
    else for (const field of this.fields(key, 'hash')) yield [field, this.field(key, field) ?? '']
  }

  someMember(key: string): string | undefined {
    const [member] = this.fields(key, 'set')
    return member
  }

  field(key: string, field: string): string | undefined {
    return stringOf(this.#register(key, 'hash', field))
  }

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

  setField(key: string, field: string, value: string): boolean {
    this.watches.touch(key)
    return this.#set(key, 'hash', field, value)
  }

  addMember(key: string, member: string): boolean {
    const isNew = this.#set(key, 'set', member, true as const)
    if (isNew) this.watches.touch(key)
    return isNew
  }

  score(key: string, member: string): number | undefined {
    return scoreOf(this.#register(key, 'sortedSet', member))
  }

  setScore(key: string, member: string, score: number): boolean {
    if (this.score(key, member) !== score) this.watches.touch(key)
    return this.#set(key, 'sortedSet', member, score)
  }

  addToScore(key: string, member: string, amount: number): number | undefined {
    this.#writable(key)
    const before = this.#register(key, 'sortedSet', member)
    const name = this.#owner.nextWrite()
    const added = addToScore(before, name, amount)
    if (added === undefined) return undefined
    // A single writer stores the sum itself: it needs no counter, which would round in another order than Redis does.
    const register = this.isOnlyWriter ? write(before, name, (scoreOf(before) ?? 0) + amount) : added
    if (scoreOf(register) !== scoreOf(before)) this.watches.touch(key)
    this.#change(key, 'sortedSet', member, register)
    return scoreOf(register)
  }

  order(key: string): ScoreOrder {
    return this.#live(key)?.order ?? orderByScore([])
  }

  showScored(key: string, ranks: Ranks, view: ScoredView, out: ReplySink): number {
    return showScoredTexts(this.order(key), ranks, view, out)
  }

  showElements(key: string, ranks: Ranks, out: ReplySink): number {
    return showElementTexts(this.elements(key), ranks, out)
  }

  elements(key: string): ListView {
    return new Values(this.#elements(key))
  }

  pushElement(key: string, side: Side, value: string): void {
    const elements = this.#elements(key)
    // At the ends of a list, there is always a free position.
    this.setElement(key, positionFor(elements, side === 'LEFT' ? 0 : elements.count) as number, value)
  }

  *insertElement(key: string, index: number, value: string): Steps<void> {
    const elements = this.#elements(key)
    if (positionFor(elements, index) === undefined) {
      const { first, positions } = spread(elements, index)
      const moved = elements.slice(first, first + positions.length)
      for (const [i, position] of positions.entries()) {
        this.setElement(key, position, valueIn(moved[i] as Element))
        yield
      }
      const kept = new Set(positions)
      yield* eachInSteps(
        moved,
        ({ position }) => kept.has(position) || this.removeField(key, 'list', `${position}`),
      )
    }
    this.setElement(key, positionFor(elements, index) as number, value)
  }

  replaceElement(key: string, index: number, value: string): void {
    this.setElement(key, (this.#elements(key).at(index) as Element).position, value)
  }

  removeElement(key: string, index: number): void {
    this.removeField(key, 'list', `${(this.#elements(key).at(index) as Element).position}`)
  }

  /** Writes the element at a position. A position is not an index: see `Element`. */
  setElement(key: string, position: number, value: string): void {
    this.watches.touch(key)
    this.#set(key, 'list', `${position}`, value)
  }

  #elements(key: string): Elements {
    return this.#live(key)?.elements ?? orderElements([])
  }

  entries(key: string): StreamEntries {
    return this.#live(key)?.entries ?? noEntries
  }

  groups(key: string): ReadonlyMap<string, StreamGroup> {
    return this.#live(key)?.groups ?? new Map()
  }

  producers(key: string): StreamProducers | undefined {
    return this.#live(key)?.producers
  }

  streamValue(key: string, field: string): string | undefined {
    return stringOf(this.#register(key, 'stream', field))
  }

  removeEntry(key: string, id: string): void {
    this.removeField(key, 'stream', id)
  }

  setStreamValue(key: string, field: string, value: string): void {
    if (isEntryField(field) || this.count(key, 'stream') === 0) this.watches.touch(key)
    else this.watches.touchGroups(key)
    this.#set(key, 'stream', field, value)
  }

  has(key: string, part: CollectionName, field: string): boolean {
    return hasValue(this.#register(key, part, field))
  }

  count(key: string, part: CollectionName): number {
    return this.#live(key)?.count(part) ?? 0
  }

  *fields(key: string, part: CollectionName): Iterable<string> {
    for (const [field, register] of this.#live(key)?.registers(part) ?? []) {
      if (hasValue(register)) yield field
    }
  }

  *byHash(key: string, part: CollectionName): Steps<HashOrder> {
    const crdtKey = this.#live(key)
    return crdtKey === undefined ? orderByHash([]) : yield* crdtKey.byHash(part)
  }

  removeField(key: string, part: CollectionName, field: string): boolean {
    const crdtKey = this.#live(key)
    const register = this.#register(key, part, field)
    if (crdtKey === undefined || !hasValue(register)) return false
    if (part !== 'stream' || isEntryField(field)) this.watches.touch(key)
    else this.watches.touchGroups(key)
    this.#change(key, part, field, this.#tombstoneOf(register))
    // An empty collection is deleted, with its expiry and its hidden types.
    if (crdtKey.count(part) === 0) this.#removeParts(key, crdtKey, () => true)
    return true
  }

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

  setExpiry(key: string, expiresAt: number): void {
    const register = this.#register(key, 'expiry', '')
    // The key has no expiry to clear.
    if (expiresAt === Number.POSITIVE_INFINITY && register.values.length === 0) return
    this.watches.touch(key)
    this.#change(key, 'expiry', '', write(register, this.#owner.nextWrite(), expiresAt))
  }

  keysOf(slot: number): Iterable<readonly string[]> {
    return this.#data.liveKeysOf(slot, this.nowMs)
  }

  nextSlot(first: number): number {
    return first
  }

  *keyCount(): Steps<number> {
    let count = 0
    for (let slot = 0; slot < slotCount; slot++) {
      for (const more of this.#data.liveCountsOf(slot, this.nowMs)) {
        count += more
        yield
      }
    }
    return count
  }

  *flush(): Steps<void> {
    for (let slot = 0; slot < slotCount; slot++) {
      for (const keys of this.keysOf(slot)) {
        for (const key of keys) {
          yield* this.remove(key)
          yield
        }
        yield
      }
    }
  }

  #set<P extends CollectionName>(
    key: string,
    part: P,
    field: string,
    value: string | number | true,
  ): boolean {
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

  /** Deletes the selected parts of a key. The expiry is deleted last, so an expired key stays hidden until it is gone. */
  *#deleteParts(key: string, crdtKey: CrdtKey, isRemoved: (part: PartName) => boolean): Steps<void> {
    const isExpiring = crdtKey.type !== undefined && crdtKey.expiresAt <= this.nowMs && isRemoved('expiry')
    for (const part of crdtKey.parts.filter(isRemoved)) {
      const removeAt = ([field, register]: [string, Register<unknown>]): void => {
        if (hasValue(register))
          this.#change(key, part, field, this.#tombstoneOf(crdtKey.register(part, field)))
      }
      if (part === 'string' || part === 'expiry') removeAt(['', crdtKey.register(part, '')])
      // A part without values is skipped, because it can still have many tombstones to walk through.
      else if (crdtKey.count(part) > 0) yield* eachInSteps(crdtKey.registers(part), removeAt)
    }
    if (!isExpiring) return
    this.counts.expired++
    this.expired(key)
  }

  #tombstoneOf<P extends Register<unknown>>(register: P): P {
    return remove<unknown, Amount>(register, this.#owner.nextWrite()) as P
  }

  #change<P extends PartName>(key: string, part: P, field: string, register: PartRegisters[P]): void {
    this.journal.change({ key, part, field, register })
    this.uses.touch(key, false)
  }
}

class Values implements ListView {
  readonly #elements: Elements

  constructor(elements: Elements) {
    this.#elements = elements
  }

  get count(): number {
    return this.#elements.count
  }

  slice(first: number, end: number): readonly string[] {
    return this.#elements.slice(first, end).map(valueIn)
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const element of this.#elements) yield valueIn(element)
  }
}

function valueIn({ register }: Element): string {
  return stringOf(register) ?? ''
}
