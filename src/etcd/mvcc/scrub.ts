import { compareBytes, copyBytes, emptyBytes } from '../../base/util/index.ts'
import { rowHash, type StateTable, stateTables, type Tables } from './tables.ts'

const sliceRowsMax = 256
const sliceBytesMax = 256 * 1024

/**
 * Reads all rows in slices and compares their sum with the content hash, while commands are applied between the slices.
 *
 * The sum follows each write to a row that was already read. A later row is read as it is then. If a command overwrites a damaged
 * row, it subtracts another hash from the content hash than was once added, so that difference stays too.
 */
export class StoreScrub {
  readonly #tables: Tables
  #hash = 0
  #rows = 0
  /** The rows before this key of this one of `stateTables` were read. */
  #table = 0
  #next: Uint8Array = emptyBytes

  constructor(tables: Tables) {
    this.#tables = tables
  }

  /** Yields the bytes of each slice. Returns false if the rows differ from those that were written. */
  *run(): Generator<number, boolean, void> {
    for (const table of stateTables) {
      for (const at = this.#table; this.#table === at;) yield this.#readSlice(table)
    }
    return this.#hash === this.#tables.contentHash && this.#rows === this.#tables.rowCount
  }

  /** A write has changed the content hash and the number of rows by these amounts. */
  written(table: StateTable, key: Uint8Array, hashChange: number, rowChange: number): void {
    const order = stateTables.indexOf(table) - this.#table || compareBytes(key, this.#next)
    if (order < 0) this.#add(hashChange, rowChange)
  }

  #readSlice(table: StateTable): number {
    let [rows, bytes] = [0, 0]
    const range = this.#next.length === 0 ? {} : { first: this.#next }
    const isOver = this.#tables.scanWritten(table, range, (key, value) => {
      if (rows === sliceRowsMax || bytes > sliceBytesMax) {
        this.#next = copyBytes(key)
        return false
      }
      this.#add(rowHash(table, key, value), 1)
      rows++
      bytes += key.length + value.length
      return true
    })
    if (isOver) {
      this.#table++
      this.#next = emptyBytes
    }
    return bytes
  }

  #add(hash: number, rows: number): void {
    this.#hash = (this.#hash + hash) >>> 0
    this.#rows += rows
  }
}
