import { compareBytes, copyBytes, emptyBytes } from '../../base/util/index.ts'
import { rowHash, type StateTable, stateTables, type Tables } from './tables.ts'

const sliceRowsMax = 256
const sliceBytesMax = 256 * 1024

/**
 * Reads all rows in slices and compares their sum with the content hash, while commands are applied between the slices.
 *
 * The sum follows each write to a row that was already read. A row that is not read yet counts with the value that it has when it
 * is read. Damage shows even if a command overwrites the row first: the write subtracts a different hash from the content hash
 * than was once added.
 */
export class StoreScrub {
  readonly #tables: Tables
  #hash = 0
  #rows = 0
  /** Position of the scrub: an index into `stateTables`, and the next key in that table. All rows before it were read. */
  #table = 0
  #next: Uint8Array = emptyBytes

  constructor(tables: Tables) {
    this.#tables = tables
  }

  /** Yields the number of bytes of each slice. Returns false if the rows differ from those that were written. */
  *run(): Generator<number, boolean, void> {
    for (const table of stateTables) {
      for (const at = this.#table; this.#table === at;) yield this.#readSlice(table)
    }
    return this.#hash === this.#tables.contentHash && this.#rows === this.#tables.rowCount
  }

  /** Called for each write, with its changes of the content hash and of the number of rows. */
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
