// The rows of the table `jobs`. docs/internals/formats/jobs.md describes them.
//   key = u8 kind | u48 number | [u8 part | name of a step | u32 slot of a child]
import { concatBytes, utf8Encode } from '../../base/util/index.ts'
import type { KeyRange, VisitPair } from '../../replication/tables/index.ts'

/** The table, as the state machine of the keys lends it. Each write names the old value. */
export interface JobTable {
  get(key: Uint8Array): Uint8Array | undefined
  scan(range: KeyRange, visit: VisitPair): boolean
  put(key: Uint8Array, value: Uint8Array, old: Uint8Array | undefined): void
  delete(key: Uint8Array, old: Uint8Array): void
}

/** The first byte of a row's key. A start reads all kinds before `part`, to rebuild the index. */
export const rowKinds = { head: 0, queue: 1, worker: 2, line: 3, schedule: 4, job: 5, part: 6 } as const
/** The further rows that belong to a job. Only `positions` belongs to a queue. */
export const parts = { data: 0, notes: 1, next: 2, step: 3, child: 4, positions: 5 } as const

const rowKeySize = 7
/** What a row costs besides its bytes: its share of a page of the store, and its places in the index. */
const rowOverheadBytes = 64

export function rowKey(kind: number, number: number, size: number = rowKeySize): Uint8Array {
  const key = new Uint8Array(size)
  key[0] = kind
  key[1] = number / 2 ** 40
  key[2] = number / 2 ** 32
  key[3] = number >>> 24
  key[4] = number >>> 16
  key[5] = number >>> 8
  key[6] = number
  return key
}

export function partKey(owner: number, part: number): Uint8Array {
  const key = rowKey(rowKinds.part, owner, rowKeySize + 1)
  key[rowKeySize] = part
  return key
}

export function stepKey(job: number, name: string): Uint8Array {
  return concatBytes([partKey(job, parts.step), utf8Encode(name)])
}

export function childKey(parent: number, slot: number): Uint8Array {
  return concatBytes([
    partKey(parent, parts.child),
    Uint8Array.of(slot >>> 24, slot >>> 16, slot >>> 8, slot),
  ])
}

export function stepsRange(job: number): KeyRange {
  return { first: partKey(job, parts.step), end: partKey(job, parts.step + 1) }
}

/** Writes rows, and adds up what they cost for the quota. */
export class Rows {
  usedBytes = 0
  readonly table: JobTable

  constructor(table: JobTable) {
    this.table = table
  }

  /** Replaces a row whose value the caller knows. Undefined stands for no row. */
  write(key: Uint8Array, value: Uint8Array | undefined, old: Uint8Array | undefined): void {
    this.usedBytes += costOf(key, value) - costOf(key, old)
    if (value !== undefined) this.table.put(key, value, old)
    else if (old !== undefined) this.table.delete(key, old)
  }

  set(key: Uint8Array, value: Uint8Array | undefined): void {
    this.write(key, value, this.table.get(key))
  }

  read<Row>(key: Uint8Array, decode: (bytes: Uint8Array) => Row): Row | undefined {
    const bytes = this.table.get(key)
    return bytes && decode(bytes)
  }
}

function costOf(key: Uint8Array, value: Uint8Array | undefined): number {
  return value === undefined ? 0 : rowOverheadBytes + key.length + value.length
}
