import { crc32c, utf8Encode } from '../../base/util/index.ts'
import type { CatalogEntry } from '../catalog/index.ts'
import { type FedChange, membersEntryName } from './messages.ts'

/** Results of `entries` that are kept until one of their entries changes. */
const prefixesMax = 64

/** Catalog entries with a digest that does not depend on the order of the changes. Both ends of the feed have one. */
export class EntrySet {
  digest = 0n
  /** Of all names and values. */
  bytes = 0
  readonly #entries = new Map<string, CatalogEntry>()
  readonly #byPrefix = new Map<string, readonly CatalogEntry[]>()

  get(name: string): CatalogEntry | undefined {
    return this.#entries.get(name)
  }

  /** In the order of their names. */
  entries(prefix: string): readonly CatalogEntry[] {
    let found = this.#byPrefix.get(prefix)
    if (found === undefined) {
      found = [...this.#entries.values()]
        .filter(({ name }) => name.startsWith(prefix))
        .sort((left, right) => (left.name < right.name ? -1 : 1))
      if (this.#byPrefix.size >= prefixesMax) this.#byPrefix.clear()
      this.#byPrefix.set(prefix, found)
    }
    return found
  }

  apply(changes: readonly FedChange[]): void {
    for (const prefix of this.#byPrefix.keys())
      if (changes.some(({ name }) => name.startsWith(prefix))) this.#byPrefix.delete(prefix)
    for (const { name, version, value } of changes) {
      const old = this.#entries.get(name)
      if (old !== undefined) this.#count(old, -1)
      if (value === undefined) this.#entries.delete(name)
      else {
        const entry = { name, version, value }
        this.#entries.set(name, entry)
        this.#count(entry, 1)
      }
    }
  }

  #count({ name, version, value }: CatalogEntry, sign: 1 | -1): void {
    this.bytes += sign * (name.length + value.length)
    if (name === membersEntryName) return
    const hash = (BigInt(crc32c(utf8Encode(`${version} ${name}`))) << 32n) | BigInt(crc32c(value))
    this.digest = BigInt.asUintN(64, this.digest + BigInt(sign) * mixed(hash))
  }
}

/** A sum of plain checksums would not change if two entries exchanged their values. */
function mixed(hash: bigint): bigint {
  const product = BigInt.asUintN(64, (hash ^ (hash >> 32n)) * 0x9e37_79b9_7f4a_7c15n)
  return product ^ (product >> 29n)
}
