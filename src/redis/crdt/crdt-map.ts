import { assert, StringMap } from '../../base/util/index.ts'
import { type Timestamp, timestampAt } from '../clocks/index.ts'
import {
  type Hashed,
  hashed,
  type Order,
  orderByHash,
  pageOf,
  slotCount,
  slotOf,
} from '../structures/index.ts'
import { CrdtKey, type PartName, type PartRegisters, type RegisterChange } from './crdt-key.ts'
import { digestOfRegisters, SlotDigests } from './digests.ts'
import { PackedKeys } from './packed-keys.ts'
import { casActor, emptyRegister, hasValue, lastChange, type Register } from './register.ts'
import { bytesOfCollection, bytesOfKey, bytesOfRegister } from './sizes.ts'

/** A delta: the new state of one register. Merging it twice, or after a later one, changes nothing. */
export interface Update<P extends PartName = PartName> {
  /** Each character is a byte. */
  readonly key: string
  readonly part: P
  /** The member of a set or sorted set, the field of a hash, or the element of a list or stream. '' for the other parts. */
  readonly field: string
  readonly register: PartRegisters[P]
}

/** Whether the update carries a string that Paxos wrote. */
export function makesLinearizable({ part, register }: Update): boolean {
  return part === 'string' && register.values.some(({ actor }) => actor === casActor)
}

/** Identifies a register. */
export type RegisterName = Pick<Update, 'key' | 'part' | 'field'>

interface Slot {
  /** The keys that are not packed. */
  keys: StringMap<CrdtKey> | undefined
  /** No key expires before this time. An expiry index would need memory for each key. */
  firstExpiry: number
  /** All keys of a large slot, in an order in which a walk can pause. One hash tag can put millions of keys into a slot. */
  index: Order<Hashed> | undefined
  /** The pass of `expiredKeys` through this slot: the last key that it has visited, and the next value of `firstExpiry`. */
  pass: { after: Hashed | undefined; firstExpiry: number } | undefined
}

/** The keys that one step of a walk through a slot has found. `last` is where the next step continues, if there is one. */
interface KeyPage {
  readonly keys: readonly string[]
  readonly last: Hashed | undefined
}

/** Selects keys. `crdtKey` may be missing for a packed key; such a key always has a value. */
type KeyFilter = (expiresAt: number, crdtKey?: CrdtKey) => boolean

/** Tombstones of the same second are collected together. */
const tombstoneBucketSpan = timestampAt(1_000)

/** A slot with more keys gets an index, and is walked in pages. Evenly spread keys reach this at 67 million. */
const unindexedCountMax = 4_096
const pageSize = 256

/** The most keys to prefetch at once. More would be evicted from the CPU cache before their use. */
const prefetchedCountMax = 1_000

/** The CRDTs of all keys of one replica, by slot. */
export class CrdtMap {
  readonly #slots: (Slot | undefined)[] = new Array(slotCount).fill(undefined)
  readonly #packed: PackedKeys
  readonly #seed: number
  /** The registers that are tombstones, by the second of their last change. A register is listed at most once. */
  readonly #tombstones = new Map<number, StringMap<RegisterName>>()
  /**
   * If true, a new slot maintains its digest from the start. Otherwise the first `digestOf` computes it, which takes a second for
   * a slot with a million registers.
   */
  keepsDigests = false
  #digests: SlotDigests | undefined
  /** The last argument of `collectTombstonesBefore`. */
  watermark: Timestamp = 0
  /** An estimate of the memory of all values. */
  usedBytes = 0
  /** The number of keys with a TTL, including expired ones that are not deleted yet. */
  expiringCount = 0
  /** The slot at which `expiredKeys` continues. */
  #expirySlot = 0
  /** Caches the last lookup, even a miss: a command looks up the same key several times. */
  #lastKey: string | undefined
  #lastCrdtKey: CrdtKey | undefined
  #isLastObject = false

  /** `seed` is a secret random number against hash flooding. Only the speed depends on it. */
  constructor(seed = 0) {
    this.#packed = new PackedKeys(seed, slotOf)
    this.#seed = seed
  }

  /**
   * Returns the state of a key, even of a deleted one, or undefined.
   * The result shows later changes only until another key is looked up.
   */
  key(key: string): CrdtKey | undefined {
    if (key !== this.#lastKey) {
      const packed = this.#packed.get(key)
      const object = packed === undefined ? this.#slots[slotOf(key)]?.keys?.get(key) : undefined
      this.#lastKey = key
      this.#lastCrdtKey = packed === undefined ? object : new CrdtKey(packed.string, packed.expiry)
      this.#isLastObject = object !== undefined
    }
    return this.#lastCrdtKey
  }

  /** Keeps 32 bits about the accesses to a key, for eviction and OBJECT. They are neither stored nor replicated. */
  use(key: string, second: number): void {
    const crdtKey = this.key(key)
    if (crdtKey === undefined) return
    if (this.#isLastObject) crdtKey.lastUse = second
    else this.#packed.use(key, second)
  }

  /** Returns the value that `use` last stored for a key, or 0. */
  lastUse(key: string): number {
    const crdtKey = this.key(key)
    return crdtKey === undefined || this.#isLastObject ? (crdtKey?.lastUse ?? 0) : this.#packed.lastUse(key)
  }

  /** Brings registers into the CPU cache. Only the speed depends on it. */
  prefetch(registers: readonly Pick<RegisterName, 'key' | 'field'>[]): void {
    const [first] = registers
    if (registers.some(({ key }) => key !== first?.key))
      this.#packed.prefetch(registers.map(({ key }) => key))
    else if (first !== undefined) this.key(first.key)?.prefetch(registers.map(({ field }) => field))
  }

  get isEmpty(): boolean {
    return this.#packed.size === 0 && !this.#slots.some((slot) => (slot?.keys?.size ?? 0) > 0)
  }

  /** The keys that are not packed. All collections and all strings with siblings are among them. */
  *unpackedKeys(): Iterable<CrdtKey> {
    for (const slot of this.#slots) yield* slot?.keys?.values() ?? []
  }

  /**
   * Merges an update into its register.
   * With `isSuccessor`, the update was derived from the current state, and simply replaces it.
   */
  merge(update: Update, isSuccessor = false): RegisterChange {
    const { key, part, field } = update
    const found = this.key(key)
    const crdtKey = found ?? new CrdtKey()
    if (found === undefined) this.#addKey(key)
    if (part === 'expiry') this.expiringCount -= Number(Number.isFinite(crdtKey.expiresAt))
    const change = crdtKey.merge(update, isSuccessor, this.#seed)
    this.#measure(update, crdtKey, change)
    this.#store(key, crdtKey)
    this.#digests?.change(slotOf(key), update, change)
    if (part === 'expiry') this.#noteExpiry(key, crdtKey.expiresAt)
    const [earlier, bucket] = [tombstoneBucketOf(change.before), tombstoneBucketOf(change.after)]
    if (earlier !== bucket) this.#moveTombstone({ key, part, field }, earlier, bucket)
    return change
  }

  #measure({ key, part, field }: RegisterName, crdtKey: CrdtKey, { before, after }: RegisterChange): void {
    if (part === 'expiry') {
      this.expiringCount += Number(Number.isFinite(crdtKey.expiresAt))
      return
    }
    const name = part === 'string' ? key : field
    const oldBytes = bytesOfRegister(part, name, before)
    const bytes = bytesOfRegister(part, name, after)
    this.usedBytes += bytes - oldBytes
    if (part === 'string' || (oldBytes > 0 && bytes > 0) || oldBytes === bytes) return
    // The collection's own overhead counts from its first element until its last one is removed.
    if (crdtKey.count(part) === Number(bytes > 0))
      this.usedBytes += Math.sign(bytes - oldBytes) * bytesOfCollection(key)
  }

  /** An estimate of the memory of a key's value. */
  bytesOf(key: string): number {
    const crdtKey = this.key(key)
    return crdtKey === undefined ? 0 : bytesOfKey(key, crdtKey)
  }

  /** Undoes an uncommitted merge. `update` has the register's earlier state. */
  restore(update: Update): void {
    this.merge(update, true)
    if (update.register.seen.length === 0) this.#purge(this.key(update.key) as CrdtKey, update)
  }

  /** Prepares the slot and its index for a new key. Call it before the key is stored. */
  #addKey(key: string): void {
    const number = slotOf(key)
    const slot = this.#slots[number] ?? this.#beginSlot(number)
    if (
      slot.index === undefined &&
      this.#packed.countOf(number) + (slot.keys?.size ?? 0) >= unindexedCountMax
    )
      slot.index = orderByHash(this.#keysOf(number, () => true))
    slot.index?.add(hashed(key))
  }

  #beginSlot(number: number): Slot {
    const slot = { keys: undefined, firstExpiry: Number.POSITIVE_INFINITY, index: undefined, pass: undefined }
    this.#slots[number] = slot
    if (this.keepsDigests) this.#followDigest(number, [])
    return slot
  }

  #noteExpiry(key: string, expiresAt: number): void {
    const slot = this.#slotOf(key)
    slot.firstExpiry = Math.min(slot.firstExpiry, expiresAt)
    if (slot.pass !== undefined) slot.pass.firstExpiry = Math.min(slot.pass.firstExpiry, expiresAt)
  }

  #followDigest(slot: number, registers: Iterable<Update>): void {
    this.#digests ??= new SlotDigests()
    this.#digests.follow(slot, registers)
  }

  /** Returns the slot of a key, which must exist. */
  #slotOf(key: string): Slot {
    return this.#slots[slotOf(key)] as Slot
  }

  /** Stores the key of the last lookup after a change: packed if possible, otherwise as an object. */
  #store(key: string, crdtKey: CrdtKey): void {
    const isObject = !this.#packed.set(key, crdtKey.onlyString, crdtKey.expiry) && !crdtKey.isEmpty
    this.#lastCrdtKey = crdtKey.isEmpty ? undefined : crdtKey
    if (isObject === this.#isLastObject) return
    this.#isLastObject = isObject
    const slot = this.#slotOf(key)
    if (isObject) slot.keys = (slot.keys ?? new StringMap<CrdtKey>()).set(key, crdtKey)
    else slot.keys?.delete(key)
  }

  #moveTombstone(name: RegisterName, earlier: number | undefined, bucket: number | undefined): void {
    const id = idOf(name)
    const before = earlier === undefined ? undefined : this.#tombstones.get(earlier)
    if (before?.delete(id) === true && before.size === 0) this.#tombstones.delete(earlier as number)
    if (bucket === undefined) return
    const tombstones = this.#tombstones.get(bucket)
    if (tombstones === undefined) this.#tombstones.set(bucket, new StringMap<RegisterName>().set(id, name))
    else tombstones.set(id, name)
  }

  /**
   * Garbage-collects the tombstones below `watermark`, rounded down to the second. All replicas must have them, and no older
   * state may still arrive: it would resurrect the value. Replicas at the same watermark have equal digests.
   *
   * Returns false if it has stopped after `countMax` tombstones. Call it again then.
   */
  collectTombstonesBefore(watermark: Timestamp, countMax: number = Number.POSITIVE_INFINITY): boolean {
    this.watermark = watermark
    const end = Math.floor(watermark / tombstoneBucketSpan)
    let count = 0
    for (const [bucket, tombstones] of this.#tombstones) {
      if (bucket >= end) continue
      for (const [id, name] of tombstones) {
        if (count++ >= countMax) return false
        tombstones.delete(id)
        const crdtKey = this.key(name.key)
        if (crdtKey === undefined) continue
        const register = crdtKey.register(name.part, name.field)
        if (lastChange(register) < end * tombstoneBucketSpan) this.#purge(crdtKey, { ...name, register })
      }
      this.#tombstones.delete(bucket)
    }
    return true
  }

  #purge(crdtKey: CrdtKey, tombstone: Update): void {
    if (!crdtKey.purge(tombstone.part, tombstone.field)) return
    this.#digests?.change(slotOf(tombstone.key), tombstone, {
      before: tombstone.register,
      after: emptyRegister,
    })
    this.#store(tombstone.key, crdtKey)
    if (!crdtKey.isEmpty) return
    const slot = this.#slotOf(tombstone.key)
    if (slot.index?.remove(hashed(tombstone.key)) === true && slot.index.count === 0) slot.index = undefined
  }

  /**
   * Deletes all keys of a slot that only other nodes store from now on, and leaves no tombstones. Returns false if it was empty.
   */
  drop(slot: number): boolean {
    const keys = [...this.#keysOf(slot, () => true)]
    for (const key of keys) {
      const crdtKey = this.key(key) as CrdtKey
      for (const update of this.updatesOfKey(key)) {
        const { part, field, register } = update
        this.#moveTombstone(update, tombstoneBucketOf(register), undefined)
        if (part !== 'expiry')
          this.usedBytes -= bytesOfRegister(part, part === 'string' ? key : field, register)
      }
      for (const part of crdtKey.parts)
        if (part !== 'string' && part !== 'expiry' && crdtKey.count(part) > 0)
          this.usedBytes -= bytesOfCollection(key)
      this.expiringCount -= Number(Number.isFinite(crdtKey.expiresAt))
      this.#packed.delete(key)
    }
    this.#slots[slot] = undefined
    this.#digests?.drop(slot)
    this.#lastKey = undefined
    return keys.length > 0
  }

  /** The keys of a slot that have a value and expire after `nowMs`, in pages of bounded work. Keys may change between pages. */
  liveKeysOf(slot: number, nowMs: number): Iterable<readonly string[]> {
    return this.#pagesOf(slot, isLiveAt(nowMs))
  }

  /** Like `liveKeysOf`, but with all keys that `usedBytes` counts ('all'), or those that `expiringCount` counts ('expiring'). */
  storedKeysOf(slot: number, among: 'all' | 'expiring'): Iterable<readonly string[]> {
    if (among === 'all') return this.#pagesOf(slot, isLiveAt(Number.NEGATIVE_INFINITY))
    const { firstExpiry, pass } = this.#slots[slot] ?? {}
    return Number.isFinite(firstExpiry) || pass !== undefined ? this.#pagesOf(slot, Number.isFinite) : []
  }

  /** Returns the number of live keys in a slot, without pausing. */
  liveCountOf(slot: number, nowMs: number): number {
    const { firstExpiry, keys } = this.#slots[slot] ?? {}
    if (firstExpiry === undefined) return 0
    if (firstExpiry <= nowMs) return [...this.#keysOf(slot, isLiveAt(nowMs))].length
    let count = this.#packed.countOf(slot)
    for (const crdtKey of keys?.values() ?? []) if (crdtKey.type !== undefined) count++
    return count
  }

  /** Yields numbers whose sum is `liveCountOf`. Each takes bounded work, so the caller can pause between them. */
  *liveCountsOf(slot: number, nowMs: number): Iterable<number> {
    const { firstExpiry, keys } = this.#slots[slot] ?? {}
    if (firstExpiry === undefined) return
    if (firstExpiry > nowMs && (keys?.size ?? 0) <= unindexedCountMax) yield this.liveCountOf(slot, nowMs)
    else for (const page of this.liveKeysOf(slot, nowMs)) yield page.length
  }

  /** Returns the wanted keys of a slot in pages. A key that exists during the whole walk is in exactly one page. */
  #pagesOf(slot: number, isWanted: KeyFilter): Iterable<readonly string[]> {
    // Most slots of a small database are empty, and a generator for each would cost more than the rest of a KEYS.
    return this.#slots[slot] === undefined ? [] : this.#walk(slot, isWanted)
  }

  *#walk(slot: number, isWanted: KeyFilter): Iterable<readonly string[]> {
    for (let after: Hashed | undefined; this.#slots[slot] !== undefined;) {
      const { keys, last } = this.#pageOf(slot, after, isWanted)
      yield keys
      if (last === undefined) return
      // A full page was a step's work, however few of its keys are wanted. An empty page makes each caller yield.
      yield []
      after = last
    }
  }

  #pageOf(slot: number, after: Hashed | undefined, isWanted: KeyFilter): KeyPage {
    const index = this.#slots[slot]?.index
    if (index === undefined) return { keys: [...this.#keysOf(slot, isWanted)], last: undefined }
    const page = pageOf(index, after, pageSize)
    const keys = page.map(({ field }) => field)
    this.#packed.prefetch(keys)
    const accepts = (key: string): boolean => {
      const crdtKey = this.key(key) as CrdtKey
      return isWanted(crdtKey.expiresAt, crdtKey)
    }
    return { keys: keys.filter(accepts), last: page[pageSize - 1] }
  }

  /** The keys of a slot that `isWanted` accepts, including deleted ones. No key may change during the iteration. */
  *#keysOf(slot: number, isWanted: KeyFilter): Iterable<string> {
    assert(slot >= 0 && slot < slotCount, 'a slot is below 16,384')
    yield* this.#packed.keysOf(slot, isWanted)
    for (const [key, crdtKey] of this.#slots[slot]?.keys ?? [])
      if (isWanted(crdtKey.expiresAt, crdtKey)) yield key
  }

  /**
   * Keys that expire at `cutoffMs` or before. Each call continues where the last one stopped, and scans about `countMax` keys, or
   * one page with more. The caller deletes each key or calls `expireLater`. `isAll`: the call has covered all slots.
   */
  expiredKeys(
    cutoffMs: number,
    countMax: number,
  ): { readonly keys: readonly string[]; readonly isAll: boolean } {
    const keys: string[] = []
    let count = 0
    for (let left = slotCount; left > 0;) {
      if (count >= countMax) return { keys, isAll: false }
      const slot = this.#slots[this.#expirySlot]
      if (slot !== undefined && (slot.firstExpiry <= cutoffMs || slot.pass !== undefined)) {
        const pass = slot.pass ?? { after: undefined, firstExpiry: Number.POSITIVE_INFINITY }
        const page = this.#pageOf(this.#expirySlot, pass.after, (expiresAt) => {
          count++
          if (expiresAt > cutoffMs) pass.firstExpiry = Math.min(pass.firstExpiry, expiresAt)
          return expiresAt <= cutoffMs
        })
        keys.push(...page.keys)
        pass.after = page.last
        slot.pass = page.last === undefined ? undefined : pass
        if (slot.pass !== undefined) continue
        slot.firstExpiry = pass.firstExpiry
      }
      this.#expirySlot = (this.#expirySlot + 1) % slotCount
      left--
    }
    return { keys, isAll: true }
  }

  /** Makes `expiredKeys` return a key again. */
  expireLater(key: string): void {
    this.#noteExpiry(key, this.key(key)?.expiresAt ?? Number.POSITIVE_INFINITY)
  }

  /**
   * All registers of a slot. Together they include everything that the slot had when the iteration began. Keys may change
   * meanwhile.
   */
  *updatesOf(slot: number): Iterable<Update> {
    for (const keys of this.#pagesOf(slot, () => true)) {
      this.#packed.prefetch(keys.slice(0, prefetchedCountMax))
      for (const key of keys) yield* this.updatesOfKey(key)
    }
  }

  /** All registers of a key. */
  *updatesOfKey(key: string): Iterable<Update> {
    for (const part of this.key(key)?.parts ?? []) {
      // The key may have changed since the last part.
      for (const [field, register] of this.key(key)?.registers(part) ?? [])
        yield { key, part, field, register }
    }
  }

  /** A hash of all registers of a key, below 2^53. */
  digestOfKey(key: string): number {
    return digestOfRegisters(this.updatesOfKey(key))
  }

  /** A hash of all registers of a slot, below 2^53. 0 for an empty slot. */
  digestOf(slot: number): number {
    if (this.#slots[slot] === undefined) return 0
    if (this.#digests?.of(slot) === undefined) this.#followDigest(slot, this.updatesOf(slot))
    return this.#digests?.of(slot) ?? 0
  }
}

function isLiveAt(nowMs: number): KeyFilter {
  return (expiresAt, crdtKey) => expiresAt > nowMs && (crdtKey === undefined || crdtKey.type !== undefined)
}

/** A unique id of a register. */
export function idOf({ key, part, field }: RegisterName): string {
  return `${part} ${key.length} ${key}${field}`
}

/** The bucket of a tombstone. Undefined if the register has a value, or never had one. */
function tombstoneBucketOf(register: Register<unknown>): number | undefined {
  return hasValue(register) || register.seen.length === 0
    ? undefined
    : Math.floor(lastChange(register) / tombstoneBucketSpan)
}
