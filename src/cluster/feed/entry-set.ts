import { crc32c, utf8Encode } from '../../base/util/index.ts'
import type { CatalogEntry } from '../catalog/index.ts'
import { type FedChange, membersEntryName } from './messages.ts'

/** Catalog entries with a digest that does not depend on the order of the changes. Both ends of the feed have one. */
export class EntrySet {
  digest = 0n
  /** The size of all names and values. */
  bytes = 0
  readonly #entries = new Map<string, CatalogEntry>()
  /** The entries sorted by name. Undefined until somebody needs the order. */
  #sorted: CatalogEntry[] | undefined

  get(name: string): CatalogEntry | undefined {
    return this.#entries.get(name)
  }

  /** Returns the entries whose names begin with `prefix`, sorted by name. */
  entries(prefix: string): readonly CatalogEntry[] {
    this.#sorted ??= [...this.#entries.values()].sort((left, right) => (left.name < right.name ? -1 : 1))
    const first = countWhile(this.#sorted, (name) => name < prefix)
    const end = countWhile(this.#sorted, (name) => name < prefix || name.startsWith(prefix))
    return this.#sorted.slice(first, end)
  }

  apply(changes: readonly FedChange[]): void {
    for (const { name, version, value } of changes) {
      const old = this.#entries.get(name)
      if (old !== undefined) this.#count(old, -1)
      const entry = value && { name, version, value }
      if (entry === undefined) this.#entries.delete(name)
      else {
        this.#entries.set(name, entry)
        this.#count(entry, 1)
      }
      if (this.#sorted === undefined) continue
      const at = countWhile(this.#sorted, (other) => other < name)
      this.#sorted.splice(at, old === undefined ? 0 : 1, ...(entry === undefined ? [] : [entry]))
    }
  }

  #count({ name, version, value }: CatalogEntry, sign: 1 | -1): void {
    this.bytes += sign * (name.length + value.length)
    if (name === membersEntryName) return
    const hash = (BigInt(crc32c(utf8Encode(`${version} ${name}`))) << 32n) | BigInt(crc32c(value))
    this.digest = BigInt.asUintN(64, this.digest + BigInt(sign) * mixed(hash))
  }
}

/** Returns the number of leading entries for which `holds` is true, by binary search. It must be false for all later ones. */
function countWhile(sorted: readonly CatalogEntry[], holds: (name: string) => boolean): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (holds((sorted[middle] as CatalogEntry).name)) low = middle + 1
    else high = middle
  }
  return low
}

/** Mixes the bits of a hash. A sum of plain checksums would not change if two entries exchanged their values. */
function mixed(hash: bigint): bigint {
  const product = BigInt.asUintN(64, (hash ^ (hash >> 32n)) * 0x9e37_79b9_7f4a_7c15n)
  return product ^ (product >> 29n)
}
