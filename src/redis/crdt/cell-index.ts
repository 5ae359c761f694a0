import { type Address, noAddress } from './cells.ts'

/** Each table grows and shrinks on its own, so no request waits for all of them. */
const tableBits = 6
const entryCountMin = 4
/** Shared by all tables that never had an entry. */
const noEntries = new Int32Array(2)

/**
 * An open-addressing hash index of cells, with linear probing. An entry is a hash and an address plus one, so that zeroed memory
 * is free. A lookup reads one cache line of a table, and then only cells with the same hash.
 */
export class CellIndex {
  readonly #tables: Int32Array[] = new Array(2 ** tableBits).fill(noEntries)
  readonly #counts: number[] = new Array(2 ** tableBits).fill(0)

  /** The first cell with this hash. With `before`, the next one after that. Then `noAddress`. */
  find(hash: number, before: Address = noAddress): Address {
    const table = this.#tableOf(hash)
    let at = before === noAddress ? homeOf(table, hash) : nextOf(table, positionOf(table, hash, before))
    while (table[at + 1] !== 0 && table[at] !== hash) at = nextOf(table, at)
    return (table[at + 1] as number) - 1
  }

  /** Prefetches the start of the probe sequence. */
  touch(hash: number): number {
    const table = this.#tableOf(hash)
    return table[homeOf(table, hash)] as number
  }

  add(hash: number, address: Address): void {
    this.#count(hash, 1)
    put(this.#tableOf(hash), hash, address)
  }

  move(hash: number, from: Address, to: Address): void {
    const table = this.#tableOf(hash)
    table[positionOf(table, hash, from) + 1] = to + 1
  }

  remove(hash: number, address: Address): void {
    const table = this.#tableOf(hash)
    const mask = table.length - 1
    let gap = positionOf(table, hash, address)
    // Backward-shift deletion: a probe stops at a free entry, so each later entry whose probe crosses the gap moves into it.
    for (let at = nextOf(table, gap); table[at + 1] !== 0; at = nextOf(table, at)) {
      if (((at - homeOf(table, table[at] as number)) & mask) < ((at - gap) & mask)) continue
      table[gap] = table[at] as number
      table[gap + 1] = table[at + 1] as number
      gap = at
    }
    table[gap + 1] = 0
    this.#count(hash, -1)
  }

  /** Keeps the table between an eighth and three quarters full. */
  #count(hash: number, change: 1 | -1): void {
    const number = hash >>> (32 - tableBits)
    const count = (this.#counts[number] as number) + change
    this.#counts[number] = count
    const old = this.#tableOf(hash)
    const room = old.length / 2
    const wanted = Math.max(
      entryCountMin,
      count > 0.75 * room ? 2 * room : count < room / 8 ? room / 2 : room,
    )
    if (wanted === room) return
    const table = new Int32Array(2 * wanted)
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] !== 0) put(table, old[at] as number, (old[at + 1] as number) - 1)
    }
    this.#tables[number] = table
  }

  #tableOf(hash: number): Int32Array {
    return this.#tables[hash >>> (32 - tableBits)] as Int32Array
  }
}

function put(table: Int32Array, hash: number, address: Address): void {
  const at = positionOf(table, hash, noAddress)
  table[at] = hash
  table[at + 1] = address + 1
}

/** The position of a cell's entry, or of the first free one. */
function positionOf(table: Int32Array, hash: number, address: Address): number {
  let at = homeOf(table, hash)
  while (table[at + 1] !== address + 1 && table[at + 1] !== 0) at = nextOf(table, at)
  return at
}

function homeOf(table: Int32Array, hash: number): number {
  return (hash << 1) & (table.length - 1)
}

function nextOf(table: Int32Array, at: number): number {
  return (at + 2) & (table.length - 1)
}
