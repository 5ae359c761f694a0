import { assert, StringMap } from '../../base/util/index.ts'
import { type Timestamp, timestampAt } from '../clocks/index.ts'
import { CrdtKey, type PartName, type PartRegisters, type RegisterChange } from './crdt-key.ts'
import { digestOfRegisters, SlotDigests } from './digests.ts'
import { PackedKeys } from './packed-keys.ts'
import { emptyRegister, hasValue, lastChange, type Register } from './register.ts'
import { slotCount, slotOf } from './slot.ts'

/** The new content of a place. Merging it twice, or after a later one, changes nothing. */
export interface Update<P extends PartName = PartName> {
  /** Each character is a byte. */
  readonly key: string
  readonly part: P
  /** The member of a set or sorted set, or the field of a hash. '' for the other parts. */
  readonly field: string
  readonly register: PartRegisters[P]
}

/** Where a place is. */
export type RegisterName = Pick<Update, 'key' | 'part' | 'field'>

interface Slot {
  /** Those that are not packed. */
  keys: StringMap<CrdtKey> | undefined
  /** No key ends before this time. An index of all ends would need memory for each key. */
  firstEnd: number
}

/** Removals are forgotten together if they were made in the same second. */
const removalsStep = timestampAt(1_000)

/** All keys of a slot can end at once. Who removes them needs more time for each than for the look at it. */
const endedPerLook = 10

/** More would leave the cache of the processor again before their turn. */
const prefetchedCountMax = 1_000

/** All keys of one member, in slots. */
export class CrdtMap {
  readonly #slots: (Slot | undefined)[] = new Array(slotCount).fill(undefined)
  readonly #packed: PackedKeys
  readonly #seed: number
  /** By the number of their step. Each is here once, also if clients write and remove it all the time. */
  readonly #removals = new Map<number, StringMap<RegisterName>>()
  /**
   * Digests of new slots follow their changes from the start. Otherwise that begins when somebody asks, which takes a second for
   * a slot with a million places.
   */
  keepsDigests = false
  #digests: SlotDigests | undefined
  /** The last one of `collectTombstonesBefore`. */
  watermark: Timestamp = 0
  /** The slot in which `expiredKeys` goes on. */
  #nextSwept = 0
  /** The key that was asked for last, also a missing one: a command asks for the same key several times. */
  #lastKey: string | undefined
  #lastKnown: CrdtKey | undefined
  #isLastObject = false

  /** `seed` is a random number that clients must not know. Nothing but the speed depends on it. */
  constructor(seed = 0) {
    this.#packed = new PackedKeys(seed, slotOf)
    this.#seed = seed
  }

  /**
   * What is known about a key, also about a removed one. Undefined if there is nothing. It follows the changes of the key until
   * another one is asked for.
   */
  key(key: string): CrdtKey | undefined {
    if (key !== this.#lastKey) {
      const packed = this.#packed.get(key)
      const object = packed === undefined ? this.#slots[slotOf(key)]?.keys?.get(key) : undefined
      this.#lastKey = key
      this.#lastKnown = packed === undefined ? object : new CrdtKey(packed.text, packed.end)
      this.#isLastObject = object !== undefined
    }
    return this.#lastKnown
  }

  /** Notes when a client has used a key, in seconds since any start. It stays in the memory of this member. */
  use(key: string, second: number): void {
    const known = this.key(key)
    if (known === undefined) return
    if (this.#isLastObject) known.lastUse = second
    else this.#packed.use(key, second)
  }

  /** The last `second` of `use`, or 0. */
  lastUse(key: string): number {
    const known = this.key(key)
    return known === undefined || this.#isLastObject ? (known?.lastUse ?? 0) : this.#packed.lastUse(key)
  }

  /** These places will be asked for soon. Nothing but the speed depends on it. */
  prefetch(registers: readonly Pick<RegisterName, 'key' | 'field'>[]): void {
    const [first] = registers
    if (registers.some(({ key }) => key !== first?.key))
      this.#packed.prefetch(registers.map(({ key }) => key))
    else if (first !== undefined) this.key(first.key)?.prefetch(registers.map(({ field }) => field))
  }

  get isEmpty(): boolean {
    return this.#packed.size === 0 && !this.#slots.some((slot) => (slot?.keys?.size ?? 0) > 0)
  }

  /** `isNext`: the place was made from the one that is here, so nothing of that is missing in it. */
  merge(update: Update, isNext = false): RegisterChange {
    const { key, part, field } = update
    let known = this.key(key)
    if (known === undefined) {
      known = new CrdtKey()
      this.#beginSlot(slotOf(key))
    }
    const change = known.merge(update, isNext, this.#seed)
    this.#store(key, known)
    this.#digests?.change(slotOf(key), update, change)
    if (part === 'expiry') {
      const slot = this.#slotOf(key)
      slot.firstEnd = Math.min(slot.firstEnd, known.endsAt)
    }
    const [earlier, step] = [removalStepOf(change.before), removalStepOf(change.after)]
    if (earlier !== step) this.#moveRemoval({ key, part, field }, earlier, step)
    return change
  }

  /** Undoes a merge that nobody has seen: `update` has the place as it was before. */
  restore(update: Update): void {
    this.merge(update, true)
    if (update.register.seen.length === 0) this.#forget(this.key(update.key) as CrdtKey, update)
  }

  #beginSlot(number: number): void {
    if (this.#slots[number] !== undefined) return
    this.#slots[number] = { keys: undefined, firstEnd: Number.POSITIVE_INFINITY }
    if (this.keepsDigests) this.#followDigest(number, [])
  }

  #followDigest(slot: number, registers: Iterable<Update>): void {
    this.#digests ??= new SlotDigests()
    this.#digests.follow(slot, registers)
  }

  /** Of a key that is known. */
  #slotOf(key: string): Slot {
    return this.#slots[slotOf(key)] as Slot
  }

  /** Keeps the key that was asked for last in the form that suits it after a change. */
  #store(key: string, known: CrdtKey): void {
    const isObject = !this.#packed.set(key, known.onlyText, known.end) && !known.isForgotten
    this.#lastKnown = known.isForgotten ? undefined : known
    if (isObject === this.#isLastObject) return
    this.#isLastObject = isObject
    const slot = this.#slotOf(key)
    if (isObject) slot.keys = (slot.keys ?? new StringMap<CrdtKey>()).set(key, known)
    else slot.keys?.delete(key)
  }

  #moveRemoval(name: RegisterName, earlier: number | undefined, step: number | undefined): void {
    const id = idOf(name)
    const before = earlier === undefined ? undefined : this.#removals.get(earlier)
    if (before?.delete(id) === true && before.size === 0) this.#removals.delete(earlier as number)
    if (step === undefined) return
    const removals = this.#removals.get(step)
    if (removals === undefined) this.#removals.set(step, new StringMap<RegisterName>().set(id, name))
    else removals.set(id, name)
  }

  /**
   * Forgets removals from before `watermark`, to the second. Only when all copies of the data have them, and nothing older can
   * arrive: an older copy would bring the value back. Copies that have forgotten up to the same horizon have equal digests.
   *
   * Returns false if it has stopped after `countMax` removals. Call it again then.
   */
  collectTombstonesBefore(watermark: Timestamp, countMax: number = Number.POSITIVE_INFINITY): boolean {
    this.watermark = watermark
    const end = Math.floor(watermark / removalsStep)
    let count = 0
    for (const [step, removals] of this.#removals) {
      if (step >= end) continue
      for (const [id, name] of removals) {
        if (count++ >= countMax) return false
        removals.delete(id)
        const known = this.key(name.key)
        if (known === undefined) continue
        const register = known.register(name.part, name.field)
        if (lastChange(register) < end * removalsStep) this.#forget(known, { ...name, register })
      }
      this.#removals.delete(step)
    }
    return true
  }

  #forget(known: CrdtKey, removed: Update): void {
    if (!known.forget(removed.part, removed.field)) return
    this.#digests?.change(slotOf(removed.key), removed, { before: removed.register, after: emptyRegister })
    this.#store(removed.key, known)
  }

  /** Forgets everything in a slot, because only other members keep it. Returns false if there was nothing. */
  drop(slot: number): boolean {
    const keys = [...this.#keysOf(slot, () => true)]
    for (const key of keys) {
      for (const update of this.updatesOfKey(key))
        this.#moveRemoval(update, removalStepOf(update.register), undefined)
      this.#packed.delete(key)
    }
    this.#slots[slot] = undefined
    this.#digests?.drop(slot)
    this.#lastKey = undefined
    return keys.length > 0
  }

  /** The keys of a slot that have a value and end after `nowMs`. */
  liveKeysOf(slot: number, nowMs: number): readonly string[] {
    if (this.#slots[slot] === undefined) return []
    return [...this.#packed.keysOf(slot, (endsAt) => endsAt > nowMs), ...this.#liveObjectsOf(slot, nowMs)]
  }

  /** How many of them there are. */
  liveCountOf(slot: number, nowMs: number): number {
    const firstEnd = this.#slots[slot]?.firstEnd
    if (firstEnd === undefined) return 0
    if (firstEnd <= nowMs) return this.liveKeysOf(slot, nowMs).length
    return this.#packed.countOf(slot) + this.#liveObjectsOf(slot, nowMs).length
  }

  #liveObjectsOf(slot: number, nowMs: number): readonly string[] {
    const keys: string[] = []
    for (const [key, known] of this.#slots[slot]?.keys ?? []) {
      if (known.type !== undefined && known.endsAt > nowMs) keys.push(key)
    }
    return keys
  }

  /** The keys of a slot whose end `isWanted` accepts, also removed ones. No key may change before the last one is taken. */
  *#keysOf(slot: number, isWanted: (endsAt: number) => boolean): Iterable<string> {
    assert(slot >= 0 && slot < slotCount, 'a slot is below 16,384')
    yield* this.#packed.keysOf(slot, isWanted)
    for (const [key, { endsAt }] of this.#slots[slot]?.keys ?? []) if (isWanted(endsAt)) yield key
  }

  /**
   * Keys that end at `endMs` or before, also removed ones. Each call goes on where the last one has stopped, and looks at about
   * `countMax` keys, or at one slot with more. `isAll`: it has looked at all slots.
   */
  expiredKeys(
    endMs: number,
    countMax: number,
  ): { readonly keys: readonly string[]; readonly isAll: boolean } {
    const keys: string[] = []
    let count = 0
    for (let left = slotCount; left > 0; left--) {
      if (count >= countMax) return { keys, isAll: false }
      const number = this.#nextSwept
      const slot = this.#slots[number]
      if (slot !== undefined && slot.firstEnd <= endMs) {
        let firstEnd = Number.POSITIVE_INFINITY
        const hasExpired = (endsAt: number): boolean => {
          count++
          if (endsAt > endMs) firstEnd = Math.min(firstEnd, endsAt)
          return endsAt <= endMs
        }
        for (const key of this.#keysOf(number, hasExpired)) {
          // The next call finds the others here.
          if (keys.push(key) >= endedPerLook * countMax) return { keys, isAll: false }
        }
        slot.firstEnd = firstEnd
      }
      this.#nextSwept = (number + 1) % slotCount
    }
    return { keys, isAll: true }
  }

  /** `expiredKeys` has named the key, and it is still there. */
  sweepAgain(key: string): void {
    const slot = this.#slotOf(key)
    slot.firstEnd = Math.min(slot.firstEnd, this.key(key)?.endsAt ?? slot.firstEnd)
  }

  /**
   * All places of a slot. Who merges them has everything that this slot knew when the first one was taken. Keys may change
   * meanwhile.
   */
  *updatesOf(slot: number): Iterable<Update> {
    if (this.#slots[slot] === undefined) return
    const keys = [...this.#keysOf(slot, () => true)]
    this.#packed.prefetch(keys.slice(0, prefetchedCountMax))
    for (const key of keys) yield* this.updatesOfKey(key)
  }

  /** All places of a key. */
  *updatesOfKey(key: string): Iterable<Update> {
    for (const part of this.key(key)?.parts ?? []) {
      // The key may have changed since the last part.
      for (const [field, register] of this.key(key)?.registers(part) ?? [])
        yield { key, part, field, register }
    }
  }

  /** A number below 2^53 that is equal if everything at the key is. */
  digestOfKey(key: string): number {
    return digestOfRegisters(this.updatesOfKey(key))
  }

  /** A number below 2^53 that is equal if the slots of two members are. 0 for a slot without keys. */
  digestOf(slot: number): number {
    if (this.#slots[slot] === undefined) return 0
    if (this.#digests?.of(slot) === undefined) this.#followDigest(slot, this.updatesOf(slot))
    return this.#digests?.of(slot) ?? 0
  }
}

/** A text that no other place has. */
export function idOf({ key, part, field }: RegisterName): string {
  return `${part} ${key.length} ${key}${field}`
}

/** The step in which a place was removed last. Undefined if it has a value, or never had one. */
function removalStepOf(register: Register<unknown>): number | undefined {
  return hasValue(register) || register.seen.length === 0
    ? undefined
    : Math.floor(lastChange(register) / removalsStep)
}
