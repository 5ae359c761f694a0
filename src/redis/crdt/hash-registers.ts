import { StringMap } from '../../base/util/index.ts'
import { hashOfString } from '../structures/index.ts'
import { PackedKeys } from './packed-keys.ts'
import type { StringRegister } from './string.ts'

/** A hash begins to pack its fields at this many. For fewer, packing would need more memory than it saves. */
const objectCountMax = 512
/** Packed fields are spread over this many chains, so that an iteration has to list the names of only one chain at a time. */
const chainCount = 64

/** The registers of a hash by their fields. A large hash packs them where it can. */
export class HashRegisters {
  /** The registers that are not packed. A field that is here never moves into a cell. */
  readonly #objects = new StringMap<StringRegister>()
  #packed: PackedKeys | undefined
  readonly #seed: number

  /** `seed` is the hash seed for `PackedKeys`. */
  constructor(seed: number) {
    this.#seed = seed
  }

  get size(): number {
    return this.#objects.size + (this.#packed?.size ?? 0)
  }

  get(field: string): StringRegister | undefined {
    return this.#packed?.get(field)?.string ?? this.#objects.get(field)
  }

  set(field: string, register: StringRegister): void {
    if (this.#objects.size >= objectCountMax) this.#packed ??= new PackedKeys(this.#seed, chainOf)
    const mayPack = this.#packed !== undefined && (this.#packed.has(field) || !this.#objects.has(field))
    if (!mayPack || this.#packed?.set(field, register, undefined) !== true) this.#objects.set(field, register)
  }

  delete(field: string): void {
    this.#packed?.delete(field)
    this.#objects.delete(field)
  }

  prefetch(fields: readonly string[]): void {
    this.#packed?.prefetch(fields)
  }

  /** Fields may change meanwhile. No surviving field is missed, because fields only move to `#objects`, which come last. */
  *[Symbol.iterator](): Iterator<[string, StringRegister]> {
    for (let chain = 0; this.#packed !== undefined && chain < chainCount; chain++) {
      for (const field of [...this.#packed.keysOf(chain, () => true)]) {
        const register = this.#packed.get(field)?.string
        if (register !== undefined) yield [field, register]
      }
    }
    yield* this.#objects
  }
}

function chainOf(field: string): number {
  return hashOfString(field) % chainCount
}
