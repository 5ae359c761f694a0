/**
 * Gives each row of a backend a checksum, and verifies it at each read. docs/internals/formats/keys.md describes the bytes.
 *
 *   stored value = u8 format (1) | value | u32 checksum of table, key, format and value
 *
 * A damaged key also misleads the search for other keys, and can end a range early. So a scan trusts no search: it begins at the
 * row before its range, the _anchor_, and steps from row to row up to the first one after it. If all of these are intact, no row
 * is missing between them. A read that finds no row confirms that with a scan.
 */
import {
  allocateMemory,
  compareBytes,
  copyBytes,
  crc32c,
  equalBytes,
  freeMemory,
  hexFromBytes,
  keyAfter,
  putBytes,
  QuorateError,
} from '../../base/util/index.ts'
import type { Batch, KeyRange, Pair, StoreBackend, StoreSize, TableName, VisitPair } from './contract.ts'
import { rangeInSlices } from './slices.ts'

/** The first byte of each row with a checksum. A meta row of a release without checksums begins with 3 instead. */
const rowFormat = 1
const checksumBytes = 4
const overheadBytes = 1 + checksumBytes
/** An error names a row by this much of its key. */
const namedKeyBytes = 12
/** The seed of the checksum for each table, so that a row is valid in one table only. */
const tableSeed: Readonly<Record<TableName, number>> = {
  meta: 1,
  links: 2,
  history: 3,
  revisions: 4,
  leases: 5,
  sessions: 6,
  jobs: 7,
}

/** Returns true if a release without checksums has written the rows of `backend`. */
export function lacksChecksums(backend: StoreBackend): boolean {
  const [row] = backend.range('meta', { limit: 1 })
  return row !== undefined && row.value[0] !== rowFormat
}

/** Returns the bytes that are stored for a value. */
export function storedValue(table: TableName, key: Uint8Array, value: Uint8Array): Uint8Array {
  return fillRow(new Uint8Array(value.length + overheadBytes), table, key, value)
}

export class CheckedBackend implements StoreBackend {
  /** Called when a read finds damage. The read throws the result. */
  onDamage: (cause: string) => Error = (cause) => new QuorateError('data-damaged', cause)
  readonly #rows: StoreBackend
  /**
   * The buffer with the stored values of the last commit. The next commit frees it, which is safe because only one runs at a
   * time.
   */
  #lastCommit = allocateMemory(0)

  constructor(rows: StoreBackend) {
    this.#rows = rows
  }

  get(table: TableName, key: Uint8Array): Uint8Array | undefined {
    const value = this.peek(table, key)
    return value === undefined ? undefined : copyBytes(value)
  }

  peek(table: TableName, key: Uint8Array): Uint8Array | undefined {
    const stored = this.#rows.peek(table, key)
    if (stored !== undefined) return this.#valueOf(table, key, stored)
    this.scan(table, { first: key, limit: 1 }, (found) => {
      if (equalBytes(found, key)) throw this.#damage(table, key, 'is out of order')
      return false
    })
    return undefined
  }

  range(table: TableName, range: KeyRange): IterableIterator<Pair> {
    return rangeInSlices(this, table, range)
  }

  scan(table: TableName, range: KeyRange, visit: VisitPair): boolean {
    const { first, end, reverse = false, limit = Number.POSITIVE_INFINITY } = range
    let anchor = this.#anchorOf(table, range)
    const walk: KeyRange = { reverse, limit: anchor === undefined ? limit : limit + 1 }
    if (anchor !== undefined && reverse) walk.end = keyAfter(anchor)
    else if (anchor !== undefined) walk.first = anchor
    let isWanted = true
    this.#rows.scan(table, walk, (key, stored) => {
      const value = this.#valueOf(table, key, stored)
      const isBelow = first !== undefined && compareBytes(key, first) < 0
      const isAbove = end !== undefined && compareBytes(key, end) >= 0
      const isBefore = reverse ? isAbove : isBelow
      if (isBefore && anchor !== undefined && equalBytes(key, anchor)) {
        anchor = undefined
        return true
      }
      if (isBefore || anchor !== undefined) throw this.#damage(table, key, 'is out of order')
      if (isBelow || isAbove) return false
      isWanted = visit(key, value)
      return isWanted
    })
    if (anchor !== undefined) throw this.#damage(table, anchor, 'is out of order')
    return isWanted
  }

  commit(batch: Batch): Promise<void> {
    freeMemory(this.#lastCommit)
    const memory = allocateMemory(storedBytesOf(batch))
    this.#lastCommit = memory
    let used = 0
    const stored = batch.map(({ table, changes }) => ({
      table,
      changes: changes.map((change) => {
        const { key, value } = change
        if (value === undefined) return change
        const row = new Uint8Array(memory.buffer, used, value.length + overheadBytes)
        used += row.length
        return { key, value: fillRow(row, table, key, value) }
      }),
    }))
    return this.#rows.commit(stored)
  }

  clear(): Promise<void> {
    return this.#rows.clear()
  }

  sizeBytes(): StoreSize {
    return this.#rows.sizeBytes()
  }

  close(): Promise<void> {
    return this.#rows.close()
  }

  /** Returns a view of the value in a stored row. */
  #valueOf(table: TableName, key: Uint8Array, stored: Uint8Array): Uint8Array {
    const end = stored.length - checksumBytes
    if (end < 1 || checksumOf(table, key, stored) !== readU32(stored, end))
      throw this.#damage(table, key, 'has a wrong checksum')
    return new Uint8Array(stored.buffer, stored.byteOffset + 1, end - 1)
  }

  /** Searches the key that comes just before the range, in its direction. */
  #anchorOf(table: TableName, { first, end, reverse }: KeyRange): Uint8Array | undefined {
    const start = reverse === true ? end : first
    if (start === undefined) return undefined
    const before = reverse === true ? { first: start, limit: 1 } : { end: start, reverse: true, limit: 1 }
    let anchor: Uint8Array | undefined
    this.#rows.scan(table, before, (key) => {
      anchor = key
      return false
    })
    return anchor
  }

  #damage(table: TableName, key: Uint8Array, what: string): Error {
    return this.onDamage(
      `the row ${hexFromBytes(key.subarray(0, namedKeyBytes))} of the table ${table} ${what}`,
    )
  }
}

function storedBytesOf(batch: Batch): number {
  let bytes = 0
  for (const { changes } of batch) {
    for (const { value } of changes) if (value !== undefined) bytes += value.length + overheadBytes
  }
  return bytes
}

function fillRow(row: Uint8Array, table: TableName, key: Uint8Array, value: Uint8Array): Uint8Array {
  row[0] = rowFormat
  putBytes(row, 1, value)
  const checksum = checksumOf(table, key, row)
  for (let i = 0; i < checksumBytes; i++) row[row.length - checksumBytes + i] = checksum >>> (8 * i)
  return row
}

function checksumOf(table: TableName, key: Uint8Array, row: Uint8Array): number {
  return crc32c(row, crc32c(key, tableSeed[table]), 0, row.length - checksumBytes)
}

function readU32(bytes: Uint8Array, at: number): number {
  let value = 0
  for (let i = 0; i < checksumBytes; i++) value |= (bytes[at + i] as number) << (8 * i)
  return value >>> 0
}
