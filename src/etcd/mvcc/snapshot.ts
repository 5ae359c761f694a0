import {
  ByteReader,
  ByteWriter,
  compareBytes,
  copyBytes,
  emptyBytes,
  keyAfter,
  latin1FromBytes,
  QuorateError,
} from '../../base/util/index.ts'
import { type KeyRange, keySizeMax, type Pair } from '../../replication/tables/index.ts'
import { catalogRowKeySizeMax, catalogRowsPrefix } from './catalog.ts'
import { leaseRowKeySize, leaseRowsPrefix } from './lease-table.ts'
import { readRevision, writeRevision } from './meta-row.ts'
import { RevisionGaps } from './revision-gaps.ts'
import { recordSize, revisionKey, revisionKeySize, revisionOfKey, subOfKey } from './rows.ts'
import { responseRowKeySize, responseRowsPrefix, sessionRowKeySize, sessionRowsPrefix } from './sessions.ts'
import { skipMarkSize } from './skipped-revisions.ts'
import { prefixRange, type StateTable, type Tables } from './tables.ts'

/**
 * Writes and reads snapshots, as a sequence of bytes that is cut into chunks anywhere. docs/internals/formats/keys.md describes
 * each byte.
 *   snapshot = item*;  item = u8 kind | sized key | sized value
 *
 * A snapshot has only what cannot be derived: leases, sessions with their responses, the catalog, the rows of
 * jobs, and all records since the last compaction.
 * The receiver rebuilds the key index, `history`, and the keys attached to leases.
 */
const snapshotVersion = 1
export const chunkSize: number = 64 * 1024
const rowsPerSlice = 512

export const itemKind = { head: 1, lease: 2, session: 3, revision: 4, end: 5, catalog: 6, job: 7 } as const

/** The part of the state that is not in a table. */
export interface SnapshotHead {
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly digest: number
  readonly revision: number
  readonly compactRevision: number
}

// ---- writing a snapshot -----------------------------------------------------------------------------------

interface Section {
  readonly table: StateTable
  readonly kind: number
  /** The rows that are not copied yet. */
  range: KeyRange
}

/**
 * Encodes the state as of one applied index while later commands are applied.
 *
 * Records never change. So it is enough to stop at the revision of the snapshot and to pause compaction. Rows of leases,
 * sessions and jobs do change. When a command first writes one that is not copied yet, `beforeWrite` saves the old value, which
 * goes into the next chunk, and the scan skips the row.
 *
 * The memory does not grow with the time or the number of commands. Each row of the snapshot is saved at most once, and only
 * until it is sent. A name is kept only while its row exists and lies ahead of the scan.
 */
export class SnapshotEncoder {
  readonly #tables: Tables
  /** Each revision above `compactRevision` and up to `revision` must have all its records. */
  readonly #complete: Pick<SnapshotHead, 'compactRevision' | 'revision'>
  readonly #gaps = new RevisionGaps()
  #sections: Section[]
  #areSectionsNarrowed = false
  readonly #out = new ByteWriter(2 * chunkSize)
  #sent = 0
  #items = 0
  /** The old values that are not encoded yet. */
  readonly #saved: (Pair & { readonly kind: number })[] = []
  /** The names of the rows ahead of the scan that have been written since the snapshot began. */
  readonly #skipped = new Set<string>()
  #isOver = false

  /** With `after`, the snapshot has only the records of later revisions, and no other rows. */
  constructor(tables: Tables, head: SnapshotHead, after?: number) {
    this.#tables = tables
    this.#complete = { revision: head.revision, compactRevision: Math.max(head.compactRevision, after ?? 0) }
    const rows = [
      prefixSection('leases', itemKind.lease, leaseRowsPrefix),
      prefixSection('sessions', itemKind.session, sessionRowsPrefix),
      prefixSection('sessions', itemKind.session, responseRowsPrefix),
      prefixSection('sessions', itemKind.catalog, catalogRowsPrefix),
      { table: 'jobs', kind: itemKind.job, range: {} } as const,
    ]
    const range = { first: revisionKey((after ?? -1) + 1, 0), end: revisionKey(head.revision + 1, 0) }
    this.#sections = [
      ...(after === undefined ? rows : []),
      { table: 'revisions', kind: itemKind.revision, range },
    ]
    this.#item(itemKind.head, emptyBytes, encodeHead(head))
  }

  /** The old values and the names that it has in memory. */
  get heldCount(): number {
    return this.#saved.length + this.#skipped.size
  }

  /** Called before a row is written. */
  beforeWrite(table: StateTable, key: Uint8Array, old: Uint8Array | undefined, isDeletion: boolean): void {
    if (table === 'revisions') return
    const section = this.#sections.find((one) => one.table === table && isWithin(one.range, key))
    if (section === undefined) return
    const name = rowName(table, key)
    if (old !== undefined && !this.#skipped.has(name))
      this.#saved.push({ kind: section.kind, key, value: old })
    if (isDeletion) this.#skipped.delete(name)
    else this.#skipped.add(name)
  }

  /** Returns the next chunk, or undefined at the end. Error `data-damaged`: the store has lost a record. */
  next(): Uint8Array | undefined {
    for (;;) {
      const waiting = this.#out.size - this.#sent
      if (waiting >= chunkSize || (this.#isOver && waiting > 0))
        return this.#chunk(Math.min(waiting, chunkSize))
      if (this.#isOver) return undefined
      this.#rewind()
      const rows = this.#slice()
      // Return a smaller chunk after many small rows, so that no call takes long.
      if (rows === rowsPerSlice && this.#out.size > 0) return this.#chunk(Math.min(this.#out.size, chunkSize))
    }
  }

  #slice(): number {
    // It reads the store, so it cannot happen in the constructor, whose callers expect no damage.
    if (!this.#areSectionsNarrowed)
      this.#sections = this.#sections.flatMap((section) => this.#narrowed(section))
    this.#areSectionsNarrowed = true
    if (this.#saved.length > 0) return this.#savedSlice()
    const section = this.#sections[0]
    if (section === undefined) {
      this.#finish()
      return 0
    }
    const { table, kind, range } = section
    // Most rows are records, which never change, so the search for their names is left out.
    const mayChange = table !== 'revisions'
    let rows = 0
    const isOver = this.#tables.scan(table, range, (key, value) => {
      if (!mayChange) {
        this.#gaps.add(revisionOfKey(key), subOfKey(key), recordSize(value) === skipMarkSize)
        this.#item(kind, key, value.subarray(0, recordSize(value)))
      } else if (this.#skipped.size === 0 || !this.#skipped.delete(rowName(table, key)))
        this.#item(kind, key, value)
      if (this.#hasRoom(++rows)) return true
      section.range = { ...range, first: keyAfter(key) }
      return false
    })
    if (isOver) this.#sections.shift()
    return rows
  }

  #savedSlice(): number {
    let rows = 0
    for (; this.#hasRoom(rows); rows++) {
      const row = this.#saved.pop()
      if (row === undefined) break
      this.#item(row.kind, row.key, row.value)
    }
    return rows
  }

  #hasRoom(rows: number): boolean {
    return rows < rowsPerSlice && this.#out.size - this.#sent < chunkSize
  }

  /**
   * Returns a section for each kind of row, which is the first byte of a key, and ends it after its last row. Jobs have growing
   * numbers, so later ones lie outside of all sections, and cost nothing.
   */
  #narrowed(section: Section): Section[] {
    if (section.table === 'revisions') return [section]
    const sections: Section[] = []
    for (let { range } = section; ;) {
      const [last] = this.#tables.range(section.table, { ...range, reverse: true, limit: 1 })
      if (last === undefined) return sections
      const first = Uint8Array.of(last.key[0] as number)
      sections.unshift({ ...section, range: { first, end: keyAfter(last.key) } })
      range = { ...range, end: first }
    }
  }

  #finish(): void {
    // A snapshot with a gap must fail: it would release the log, which may have the only other copy of the lost record.
    this.#gaps.check(this.#complete)
    const count = new ByteWriter(8)
    count.u53(this.#items)
    this.#item(itemKind.end, emptyBytes, count.copy())
    this.#isOver = true
  }

  #item(kind: number, key: Uint8Array, value: Uint8Array): void {
    this.#items++
    this.#out.u8(kind)
    this.#out.sized(key)
    this.#out.sized(value)
  }

  #chunk(size: number): Uint8Array {
    const chunk = this.#out.view().slice(this.#sent, this.#sent + size)
    this.#sent += size
    return chunk
  }

  /** Frees the memory of sent bytes. The rest is smaller than a chunk. */
  #rewind(): void {
    if (this.#sent === 0) return
    const rest = this.#out.view().slice(this.#sent)
    this.#out.reset()
    this.#out.raw(rest)
    this.#sent = 0
  }
}

function prefixSection(table: StateTable, kind: number, prefix: number): Section {
  return { table, kind, range: prefixRange(Uint8Array.of(prefix)) }
}

function isWithin({ first, end }: KeyRange, key: Uint8Array): boolean {
  return (
    (end === undefined || compareBytes(key, end) < 0) &&
    (first === undefined || compareBytes(key, first) >= 0)
  )
}

function rowName(table: StateTable, key: Uint8Array): string {
  return table + latin1FromBytes(key)
}

export function encodeHead(head: SnapshotHead): Uint8Array {
  const writer = new ByteWriter(64)
  writer.u8(snapshotVersion)
  writer.u53(head.appliedIndex)
  writer.u53(head.appliedTerm)
  writer.u32(head.digest)
  writer.u53(head.revision)
  writeRevision(writer, head.compactRevision)
  return writer.copy()
}

// ---- installing a snapshot --------------------------------------------------------------------------------

/** Receives the items of a snapshot in order. The head comes first. */
export interface SnapshotRows {
  head(head: SnapshotHead): void
  lease(key: Uint8Array, value: Uint8Array): void
  session(key: Uint8Array, value: Uint8Array): void
  catalog(key: Uint8Array, value: Uint8Array): void
  job(key: Uint8Array, value: Uint8Array): void
  /** Most items are records, so they are not copied: `value` is valid only during the call. */
  revision(key: Uint8Array, value: Uint8Array): void
}

/**
 * Joins chunks and decodes their items.
 * Errors: `data-damaged`, `format-unsupported`, `frame-malformed`.
 */
export class SnapshotDecoder {
  readonly #sink: SnapshotRows
  /** The start of an item that continues in the next chunk. */
  readonly #left = new ByteWriter()
  #items = 0
  #lastRevision: Uint8Array = emptyBytes
  #isOver = false

  constructor(sink: SnapshotRows) {
    this.#sink = sink
  }

  write(chunk: Uint8Array): void {
    const left = this.#left
    let at = 0
    while (left.size > 0 && at < chunk.length) {
      // The item is completed byte by byte until its size is known.
      const missing = (itemSize(left.view(), 0) ?? left.size + 1) - left.size
      left.raw(chunk.subarray(at, at + missing))
      at += missing
      if (this.#takeItems(left.view(), 0) > 0) left.reset()
    }
    if (at < chunk.length) left.raw(chunk.subarray(this.#takeItems(chunk, at)))
  }

  finish(): void {
    if (this.#isOver && this.#left.size === 0) return
    throw new QuorateError('data-damaged', 'the snapshot is incomplete: its last item is missing')
  }

  /** Decodes the whole items from `first` on. Returns the position after them. */
  #takeItems(bytes: Uint8Array, first: number): number {
    for (let at = first; ;) {
      const size = itemSize(bytes, at)
      if (size === undefined || at + size > bytes.length) return at
      const reader = new ByteReader(bytes, at, at + size)
      const [kind, key, value] = [reader.u8(), copyBytes(reader.sized()), reader.sized()]
      this.#take(kind, key, kind === itemKind.revision ? value : copyBytes(value))
      at += size
    }
  }

  /** Tells whether the key has the layout of its table. Records must come in revision order. */
  #isKey(kind: number, key: Uint8Array): boolean {
    const isRow = (prefix: number, size: number): boolean => key[0] === prefix && key.length === size
    if (kind === itemKind.lease) return isRow(leaseRowsPrefix, leaseRowKeySize)
    if (kind === itemKind.session)
      return isRow(sessionRowsPrefix, sessionRowKeySize) || isRow(responseRowsPrefix, responseRowKeySize)
    if (kind === itemKind.catalog)
      return key[0] === catalogRowsPrefix && key.length > 1 && key.length <= catalogRowKeySizeMax
    if (kind === itemKind.job) return key.length > 0 && key.length <= keySizeMax
    if (kind !== itemKind.revision) return true
    return key.length === revisionKeySize && compareBytes(key, this.#lastRevision) > 0
  }

  #take(kind: number, key: Uint8Array, value: Uint8Array): void {
    const isFirst = this.#items === 0
    if (isFirst !== (kind === itemKind.head) || this.#isOver || !this.#isKey(kind, key)) {
      throw new QuorateError('data-damaged', `item ${this.#items} of the snapshot is out of place`)
    }
    this.#items++
    switch (kind) {
      case itemKind.head:
        this.#sink.head(decodeHead(value))
        return
      case itemKind.lease:
        this.#sink.lease(key, value)
        return
      case itemKind.session:
        this.#sink.session(key, value)
        return
      case itemKind.catalog:
        this.#sink.catalog(key, value)
        return
      case itemKind.job:
        this.#sink.job(key, value)
        return
      case itemKind.revision:
        this.#lastRevision = key
        this.#sink.revision(key, value)
        return
      case itemKind.end: {
        const count = new ByteReader(value).u53()
        if (count !== this.#items - 1) {
          throw new QuorateError(
            'data-damaged',
            `the snapshot has ${this.#items - 1} items instead of ${count}`,
          )
        }
        this.#isOver = true
        return
      }
      default:
        throw new QuorateError('format-unsupported', `the snapshot has an item of the unknown kind ${kind}`)
    }
  }
}

/** Size of the item at `at`, or undefined while its lengths are incomplete. */
function itemSize(bytes: Uint8Array, at: number): number | undefined {
  const key = lengthAt(bytes, at + 1)
  if (key === undefined) return undefined
  const value = lengthAt(bytes, key.end + key.length)
  return value === undefined ? undefined : value.end + value.length - at
}

function lengthAt(bytes: Uint8Array, at: number): { length: number; end: number } | undefined {
  let length = 0
  let scale = 1
  for (let i = at; i < bytes.length && i < at + 5; i++) {
    const byte = bytes[i] as number
    length += (byte & 0x7f) * scale
    if (byte < 0x80) return { length, end: i + 1 }
    scale *= 0x80
  }
  if (bytes.length >= at + 5)
    throw new QuorateError('data-damaged', 'an item of the snapshot has an invalid length')
  return undefined
}

function decodeHead(value: Uint8Array): SnapshotHead {
  const reader = new ByteReader(value)
  const version = reader.u8()
  if (version !== snapshotVersion) {
    throw new QuorateError(
      'format-unsupported',
      `the snapshot has version ${version}, supported is ${snapshotVersion}`,
    )
  }
  const head = {
    appliedIndex: reader.u53(),
    appliedTerm: reader.u53(),
    digest: reader.u32(),
    revision: reader.u53(),
    compactRevision: readRevision(reader),
  }
  reader.finish('the head of a snapshot')
  return head
}
