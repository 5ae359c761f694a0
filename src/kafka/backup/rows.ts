import {
  concatBytes,
  crc32c,
  emptyBytes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'

/** The state of all topics at one moment, as lines of JSON. docs/internals/formats/backups.md explains the fields. */
export type BackupRow =
  | HeadRow
  | CatalogRow
  | PartitionGroupRow
  | PartitionRow
  | {
      readonly kind: 'offset'
      readonly group: string
      readonly partition: string
      readonly offset: number
      readonly leaderEpoch: number
      readonly metadata: string
    }
  /** The saved state of a consumer group, in hex. */
  | { readonly kind: 'group'; readonly group: string; readonly state: string }
  /** How far a share group is in a partition. The state is in hex. */
  | {
      readonly kind: 'share'
      readonly partition: string
      readonly group: string
      readonly version: number
      readonly state: string
    }

export interface HeadRow {
  readonly kind: 'head'
  /** 2 if `undecided` has `afterInSlots`: a release that ignored this field would abort committed transactions. */
  readonly format: 1 | 2
  readonly cluster: string
  /** The id of the data directory of each member that has started, by the id of the member. All are in hex. */
  readonly directories?: Readonly<Record<string, string>>
  /** The revision of the keys that were saved before. It is set only in a list that is stored in a backup directory. */
  readonly revision?: number
  /** A producer id that was issued for this backup. A restored cluster begins its ids far above it. */
  readonly producerId: number
  /** `open` has the transactions whose outcome was open. Those with a number above `after` had not begun. */
  readonly undecided: {
    readonly after: number
    readonly open: readonly number[]
    /** If the slots were spread: for each, the last index in the log of its coordinator. */
    readonly afterInSlots?: readonly number[]
  }
}

export interface CatalogRow {
  readonly kind: 'catalog'
  readonly name: string
  readonly value: string
}

export interface PartitionGroupRow {
  readonly kind: 'eventGroup'
  readonly number: number
  /** Last entry of its log. */
  readonly index: number
  readonly term: number
}

export interface PartitionRow {
  readonly kind: 'partition'
  /** Id of the topic, "-" and the number of the partition. */
  readonly name: string
  readonly eventGroup: number
  readonly start: number
  readonly end: number
  /** Some records before this offset are missing, because newer ones have their keys. */
  readonly compactedEnd: number
  /** The partition is subject to compaction, so records can be removed although earlier ones stay. */
  readonly isCompacted: boolean
  /** Each leader epoch with its first offset. */
  readonly epochs: readonly (readonly [number, number])[]
  /** For each aborted transaction: its producer id, its first offset and the offset of its marker. */
  readonly aborted: readonly (readonly [number, number, number])[]
  /** The base offsets of the batches whose transactions came after the saved keys. It is not stored in a backup directory. */
  readonly late?: readonly number[] | undefined
  /** The files with the batches. It is set only in a list that is stored in a backup directory. */
  readonly files?: readonly BatchFile[]
}

export interface BatchFile {
  readonly name: string
  readonly bytes: number
}

interface EndRow {
  readonly kind: 'end'
  readonly rows: number
  /** CRC-32C of all lines before, in hex. */
  readonly checksum: string
}

/** Encodes the rows, with a last line that shows whether all of them are there and whole. */
export function* encodeRows(rows: Iterable<BackupRow>): Generator<Uint8Array, void, void> {
  let count = 0
  let checksum = 0
  for (const row of rows) {
    const line = utf8Encode(`${JSON.stringify(row)}\n`)
    checksum = crc32c(line, checksum)
    count++
    yield line
  }
  const end: EndRow = { kind: 'end', rows: count, checksum: checksum.toString(16) }
  yield utf8Encode(`${JSON.stringify(end)}\n`)
}

/** Collects lines from parts that are cut anywhere. Errors: `data-damaged`, `format-unsupported`. */
export class RowReader {
  readonly rows: BackupRow[] = []
  #rest: Uint8Array = emptyBytes
  #checksum = 0
  isComplete = false

  get checksum(): string {
    return this.#checksum.toString(16)
  }

  write(part: Uint8Array): void {
    const bytes = concatBytes([this.#rest, part])
    let start = 0
    for (let end = bytes.indexOf(newLine); end !== -1; end = bytes.indexOf(newLine, start)) {
      this.#take(bytes.subarray(start, end + 1))
      start = end + 1
    }
    this.#rest = bytes.subarray(start)
  }

  #take(line: Uint8Array): void {
    const row = parse(line)
    if (this.isComplete || row === undefined || (this.rows.length === 0) !== (row.kind === 'head'))
      throw damaged()
    if (row.kind === 'head' && row.format !== 1 && row.format !== 2)
      throw new QuorateError('format-unsupported', `a backup of topics has the unknown format ${row.format}`)
    if (row.kind === 'end') {
      if (row.rows !== this.rows.length || row.checksum !== this.checksum) throw damaged()
      this.isComplete = true
      return
    }
    this.#checksum = crc32c(line, this.#checksum)
    this.rows.push(row)
  }

  /** Returns all rows. Error: `data-damaged` if the last line is missing. */
  finish(): readonly BackupRow[] {
    if (!this.isComplete || this.#rest.length > 0) throw damaged()
    return this.rows
  }
}

const newLine = 10

function parse(line: Uint8Array): BackupRow | EndRow | undefined {
  try {
    return JSON.parse(utf8Decode(line) ?? '')
  } catch {
    return undefined
  }
}

function damaged(): QuorateError {
  return new QuorateError('data-damaged', 'the list of topics in the backup is damaged or incomplete')
}
