import { assert } from '../base/index.ts'
import { type Stamp, stampAt } from '../versions/index.ts'
import { finish, mixNumber, mixText } from './hash.ts'
import { hasValue, lastChange, type Place } from './place.ts'
import { type PartName, type PartPlaces, type PlaceChange, SharedKey } from './shared-key.ts'
import { slotCount, slotOf } from './slot.ts'

/** The new content of a place. Merging it twice, or after a later one, changes nothing. */
export interface Update<P extends PartName = PartName> {
  /** Each character is a byte. */
  readonly key: string
  readonly part: P
  /** The member of a set or sorted set, or the field of a hash. '' for the other parts. */
  readonly field: string
  readonly place: PartPlaces[P]
}

/** Where a place is. */
export type PlaceName = Pick<Update, 'key' | 'part' | 'field'>

interface Slot {
  readonly keys: Map<string, SharedKey>
  /** Follows all changes since somebody has asked for it. */
  digest: Digest | undefined
  /** No key ends before this time. An index of all ends would need memory for each key. */
  firstEnd: number
}

/** The hashes of all places, added bit by bit without carry. So their order, which differs between members, does not matter. */
interface Digest {
  low: number
  high: number
}

/** Removals are forgotten together if they were made in the same second. */
const removalsStep = stampAt(1_000)

/** All keys of a slot can end at once. Who removes them needs more time for each than for the look at it. */
const endedPerLook = 10

/** All keys of one member, in slots. */
export class SharedData {
  readonly #slots: (Slot | undefined)[] = new Array(slotCount).fill(undefined)
  #keyCount = 0
  /** By the number of their step. Each is here once, also if clients write and remove it all the time. */
  readonly #removals = new Map<number, Map<string, PlaceName>>()
  /**
   * Digests of new slots follow their changes from the start. Otherwise that begins when somebody asks, which takes a second for
   * a slot with a million places.
   */
  keepsDigests = false
  /** The last one of `forgetBefore`. */
  horizon: Stamp = 0
  /** The slot in which `endedKeys` goes on. */
  #nextSwept = 0
  /** The key that was asked for last, also a missing one: a command asks for the same key several times. */
  #lastKey = ''
  #lastSlot = slotOf('')
  #lastKnown: SharedKey | undefined

  /** What is known about a key, also about a removed one. Undefined if there is nothing. */
  key(key: string): SharedKey | undefined {
    if (key !== this.#lastKey) {
      this.#lastKey = key
      this.#lastSlot = slotOf(key)
      this.#lastKnown = this.#slots[this.#lastSlot]?.keys.get(key)
    }
    return this.#lastKnown
  }

  get isEmpty(): boolean {
    return this.#keyCount === 0
  }

  /** `isNext`: the place was made from the one that is here, so nothing of that is missing in it. */
  merge({ key, part, field, place }: Update, isNext = false): PlaceChange {
    let known = this.key(key)
    const number = this.#lastSlot
    const slot = this.#slots[number] ?? {
      keys: new Map(),
      digest: this.keepsDigests ? { low: 0, high: 0 } : undefined,
      firstEnd: Number.POSITIVE_INFINITY,
    }
    this.#slots[number] = slot
    if (known === undefined) {
      known = new SharedKey()
      this.#keyCount++
      slot.keys.set(key, known)
      this.#lastKnown = known
    }
    const change = known.merge(part, field, place, isNext)
    if (slot.digest !== undefined) {
      mix(slot.digest, { key, part, field, place: change.before })
      mix(slot.digest, { key, part, field, place: change.after })
    }
    if (part === 'expiry') slot.firstEnd = Math.min(slot.firstEnd, known.endsAt)
    const [earlier, step] = [removalStepOf(change.before), removalStepOf(change.after)]
    if (earlier !== step) this.#moveRemoval({ key, part, field }, earlier, step)
    return change
  }

  #moveRemoval(name: PlaceName, earlier: number | undefined, step: number | undefined): void {
    const id = idOf(name)
    const before = earlier === undefined ? undefined : this.#removals.get(earlier)
    if (before?.delete(id) === true && before.size === 0) this.#removals.delete(earlier as number)
    if (step === undefined) return
    const removals = this.#removals.get(step)
    if (removals === undefined) this.#removals.set(step, new Map([[id, name]]))
    else removals.set(id, name)
  }

  /**
   * Forgets removals from before `horizon`, to the second. Only when all copies of the data have them, and nothing older can
   * arrive: an older copy would bring the value back. Copies that have forgotten up to the same horizon have equal digests.
   */
  forgetBefore(horizon: Stamp): void {
    this.horizon = horizon
    const end = Math.floor(horizon / removalsStep)
    for (const [step, removals] of this.#removals) {
      if (step >= end) continue
      this.#removals.delete(step)
      for (const name of removals.values()) {
        const known = this.key(name.key)
        if (known === undefined) continue
        const place = known.place(name.part, name.field)
        if (lastChange(place) < end * removalsStep) this.#forget(known, { ...name, place })
      }
    }
  }

  #forget(known: SharedKey, removed: PlaceContent): void {
    const slot = this.#slots[slotOf(removed.key)]
    if (slot === undefined || !known.forget(removed.part, removed.field)) return
    if (slot.digest !== undefined) mix(slot.digest, removed)
    if (!known.isForgotten) return
    slot.keys.delete(removed.key)
    this.#keyCount--
    if (known === this.#lastKnown) this.#lastKnown = undefined
  }

  /** Forgets everything in a slot, because only other members keep it. Returns false if there was nothing. */
  drop(slot: number): boolean {
    const keys = this.#slots[slot]?.keys
    if (keys === undefined) return false
    for (const update of this.updatesOf(slot)) {
      this.#moveRemoval(update, removalStepOf(update.place), undefined)
    }
    this.#keyCount -= keys.size
    this.#slots[slot] = undefined
    if (slot === this.#lastSlot) this.#lastKnown = undefined
    return keys.size > 0
  }

  /** The keys of a slot, also the removed ones. Valid until the next change. */
  keysOf(slot: number): Iterable<[string, SharedKey]> {
    assert(slot >= 0 && slot < slotCount, 'a slot is below 16,384')
    return this.#slots[slot]?.keys ?? []
  }

  /**
   * Keys that end at `endMs` or before, also removed ones. Each call goes on where the last one has stopped, and looks at about
   * `countMax` keys, or at one slot with more. `isAll`: it has looked at all slots.
   */
  endedKeys(endMs: number, countMax: number): { readonly keys: readonly string[]; readonly isAll: boolean } {
    const keys: string[] = []
    let count = 0
    for (let left = slotCount; left > 0; left--) {
      if (count >= countMax) return { keys, isAll: false }
      const slot = this.#slots[this.#nextSwept]
      this.#nextSwept = (this.#nextSwept + 1) % slotCount
      if (slot === undefined || slot.firstEnd > endMs) continue
      count += slot.keys.size
      const { firstEnd } = slot
      slot.firstEnd = Number.POSITIVE_INFINITY
      for (const [key, { endsAt }] of slot.keys) {
        if (endsAt > endMs) slot.firstEnd = Math.min(slot.firstEnd, endsAt)
        else if (keys.push(key) >= endedPerLook * countMax) {
          // The next call finds the others here.
          slot.firstEnd = firstEnd
          this.#nextSwept = (this.#nextSwept + slotCount - 1) % slotCount
          return { keys, isAll: false }
        }
      }
    }
    return { keys, isAll: true }
  }

  /** All places of a slot. Who merges them has everything that this slot knows. */
  *updatesOf(slot: number): Iterable<Update> {
    for (const [key, known] of this.keysOf(slot)) yield* updatesIn(key, known)
  }

  /** All places of a key. */
  updatesOfKey(key: string): Iterable<Update> {
    const known = this.key(key)
    return known === undefined ? [] : updatesIn(key, known)
  }

  /** A number below 2^53 that is equal if everything at the key is. */
  digestOfKey(key: string): number {
    const digest = { low: 0, high: 0 }
    for (const update of this.updatesOfKey(key)) mix(digest, update)
    return numberOf(digest)
  }

  /** A number below 2^53 that is equal if the slots of two members are. 0 for a slot without keys. */
  digestOf(slot: number): number {
    const own = this.#slots[slot]
    if (own === undefined) return 0
    if (own.digest === undefined) {
      own.digest = { low: 0, high: 0 }
      for (const update of this.updatesOf(slot)) mix(own.digest, update)
    }
    return numberOf(own.digest)
  }
}

/** A text that no other place has. */
export function idOf({ key, part, field }: PlaceName): string {
  return `${part} ${key.length} ${key}${field}`
}

/** The step in which a place was removed last. Undefined if it has a value, or never had one. */
function removalStepOf(place: Place<unknown>): number | undefined {
  return hasValue(place) || place.seen.length === 0 ? undefined : Math.floor(lastChange(place) / removalsStep)
}

function* updatesIn(key: string, known: SharedKey): Iterable<Update> {
  for (const part of known.parts) {
    for (const [field, place] of known.places(part)) yield { key, part, field, place }
  }
}

/** A number below 2^53 that is equal if the place is. */
export function digestOfPlace(update: PlaceContent): number {
  const digest = { low: 0, high: 0 }
  mix(digest, update)
  return numberOf(digest)
}

type PlaceContent = PlaceName & { readonly place: Place<unknown> }

/** Adds a place, or takes it out if it is in the digest. */
function mix(digest: Digest, update: PlaceContent): void {
  // There is no such place.
  if (update.place.seen.length === 0) return
  digest.low ^= hashOf(update, 0x811c9dc5)
  digest.high ^= hashOf(update, 0x9747b28c)
}

function numberOf({ low, high }: Digest): number {
  return (high & 0x1f_ffff) * 0x1_0000_0000 + (low >>> 0)
}

/** The stamps stand for the values: no two writes have the same. */
function hashOf({ key, part, field, place }: PlaceContent, seed: number): number {
  let hash = mixText(mixText(mixText(seed, key), part), field)
  for (const { actor, through } of place.seen) hash = mixNumber(mixNumber(hash, actor), through)
  for (const { actor, stamp } of place.values) hash = mixNumber(mixNumber(hash, actor), stamp)
  for (const { actor, stamp, replacedThrough } of place.sums ?? []) {
    hash = mixNumber(mixNumber(mixNumber(hash, actor), stamp), replacedThrough)
  }
  return finish(hash)
}
