import { LoneValue } from '../clocks/index.ts'
import { finish, mixNumber, mixString, slotCount } from '../structures/index.ts'
import type { RegisterChange } from './crdt-key.ts'
import type { Register } from './register.ts'

/** Identifies a register. */
interface Name {
  readonly key: string
  readonly part: string
  readonly field: string
}

type RegisterContent = Name & { readonly register: Register<unknown> }

/** A digest has two halves of 32 bits, each from a hash with its own seed. */
const [lowSeed, highSeed] = [0x811c9dc5, 0x9747b28c]

/** Incrementally maintained digests of slots. They are in one array, which stays in the CPU cache. */
export class SlotDigests {
  readonly #halves = new Int32Array(2 * slotCount)
  readonly #isFollowed = new Uint8Array(slotCount)

  /** Returns the digest of a slot, or undefined if `follow` has not been called for it. */
  of(slot: number): number | undefined {
    if (this.#isFollowed[slot] === 0) return undefined
    return numberOf(this.#halves[2 * slot] as number, this.#halves[2 * slot + 1] as number)
  }

  /** Starts to maintain the digest of a slot. `registers` must be all registers that the slot has. */
  follow(slot: number, registers: Iterable<RegisterContent>): void {
    this.#halves.set(halvesOf(registers), 2 * slot)
    this.#isFollowed[slot] = 1
  }

  drop(slot: number): void {
    this.#isFollowed[slot] = 0
  }

  change(slot: number, name: Name, change: RegisterChange): void {
    if (this.#isFollowed[slot] === 0) return
    const halves = this.#halves
    halves[2 * slot] = (halves[2 * slot] as number) ^ differenceOf(hashOfName(lowSeed, name), change)
    halves[2 * slot + 1] = (halves[2 * slot + 1] as number) ^ differenceOf(hashOfName(highSeed, name), change)
  }
}

/** An order-independent hash of the registers, below 2^53. */
export function digestOfRegisters(registers: Iterable<RegisterContent>): number {
  return numberOf(...halvesOf(registers))
}

export function digestOfRegister(register: RegisterContent): number {
  return digestOfRegisters([register])
}

/** Whether a merge has changed the register. */
export function isChanged(change: RegisterChange): boolean {
  return differenceOf(lowSeed, change) !== 0 || differenceOf(highSeed, change) !== 0
}

/** The XOR of the hashes of all registers. So their order, which differs between replicas, does not matter. */
function halvesOf(registers: Iterable<RegisterContent>): [low: number, high: number] {
  let [low, high] = [0, 0]
  for (const content of registers) {
    low ^= hashOf(hashOfName(lowSeed, content), content.register)
    high ^= hashOf(hashOfName(highSeed, content), content.register)
  }
  return [low, high]
}

function numberOf(low: number, high: number): number {
  return (high & 0x1f_ffff) * 0x1_0000_0000 + (low >>> 0)
}

function differenceOf(seed: number, { before, after }: RegisterChange): number {
  return hashOf(seed, before) ^ hashOf(seed, after)
}

function hashOfName(seed: number, { key, part, field }: Name): number {
  // Peers compare digests, so the name of the string part in them must stay 'text'.
  return mixString(mixString(mixString(seed, key), part === 'string' ? 'text' : part), field)
}

/** Hashes the dots instead of the values: a dot identifies its write. */
function hashOf(seed: number, register: Register<unknown>): number {
  if (register instanceof LoneValue) {
    const { actor, timestamp } = register
    return finish(mixWrite(mixWrite(seed, actor, timestamp), actor, timestamp))
  }
  // The register was never written.
  if (register.seen.length === 0) return 0
  let hash = seed
  for (const { actor, through } of register.seen) hash = mixWrite(hash, actor, through)
  for (const { actor, timestamp } of register.values) hash = mixWrite(hash, actor, timestamp)
  for (const { actor, timestamp, replacedThrough } of register.sums ?? []) {
    hash = mixNumber(mixWrite(hash, actor, timestamp), replacedThrough)
  }
  return finish(hash)
}

function mixWrite(seed: number, actor: number, timestamp: number): number {
  return mixNumber(mixNumber(seed, actor), timestamp)
}
