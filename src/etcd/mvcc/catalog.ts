import {
  assert,
  ByteReader,
  ByteWriter,
  emptyBytes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type {
  CatalogAddition,
  CatalogChange,
  CatalogEntry,
  CatalogReads,
} from '../../cluster/catalog/index.ts'
import { type CatalogCommand, type Refusal, refuse } from './contract.ts'
import { chainDigest, prefixRange, rowHash, type Tables } from './tables.ts'

/** The limits affect the state, so they must be the same on all replicas and in all versions of the program. */
const nameBytesMax = 1_000
const valueBytesMax = 1024 * 1024
const changesMax = 1_000
/** Limit for the names and values of all entries together, because they are in memory. */
const bytesMax = 64 * 1024 * 1024

/** The entry that changes with every change of users and permissions. */
export const accessEntryName = 'access'

/** Returns the version of the entry `access`, to be sent as a command's `accessVersion`. Undefined: there is no such entry. */
export function currentAccessVersion(catalog: CatalogReads): number | undefined {
  return catalog.get(accessEntryName)?.version
}

/**
 * Small named entries that all members share: what the cluster needs to know about itself. Clients of etcd do not see
 * them. The entries are in memory, and each has a row in the table `sessions`:
 *   3 | name -> u53 version | value
 *
 * The version of an entry is the index of the log entry that wrote it. So an entry that is deleted and created again
 * never has an earlier version.
 */
export class Catalog implements CatalogReads {
  readonly #tables: Tables
  #entries = new Map<string, CatalogEntry>()
  /** All entries in the order of their names. Undefined until somebody needs that order. */
  #sorted: CatalogEntry[] | undefined
  #bytes = 0
  readonly #listeners = new Set<(names: ReadonlySet<string> | undefined) => void>()
  /** Names of the entries that have changed since the last `notify`. Undefined: all may have. */
  changed: Set<string> | undefined = new Set()

  constructor(tables: Tables) {
    this.#tables = tables
  }

  // ---- reads ----------------------------------------------------------------------------------------------

  get(name: string): CatalogEntry | undefined {
    return this.#entries.get(name)
  }

  entries(prefix: string): readonly CatalogEntry[] {
    this.#sorted ??= [...this.#entries.values()].sort((left, right) => (left.name < right.name ? -1 : 1))
    const first = placeOf(this.#sorted, prefix)
    let end = first
    while (this.#sorted[end]?.name.startsWith(prefix)) end++
    return this.#sorted.slice(first, end)
  }

  onChange(listener: (names: ReadonlySet<string> | undefined) => void): () => void {
    // Each call gets its own wrapper, so that a listener that is added twice must also be removed twice.
    const call = (names: ReadonlySet<string> | undefined): void => listener(names)
    this.#listeners.add(call)
    return () => void this.#listeners.delete(call)
  }

  /** Calls the listeners with the names of the changed entries. Must not run in the middle of a command or a restore. */
  notify(): void {
    const names = this.changed
    this.changed = new Set()
    for (const listener of this.#listeners) listener(names)
  }

  // ---- changes --------------------------------------------------------------------------------------------

  /** Returns why a command must be refused, or undefined. A command that is not refused can be applied completely. */
  check({ changes }: CatalogCommand): Refusal | undefined {
    if (changes.length > changesMax) {
      return refuse('too-many-operations', `${changes.length} catalog changes, allowed are ${changesMax}`)
    }
    const names = new Set<string>()
    let bytes = this.#bytes
    for (const change of changes) {
      const { name, expected } = change
      const refusal = checkSizes(change)
      if (refusal !== undefined) return refusal
      if (names.has(name)) return refuse('invalid-argument', `the catalog entry ${name} is changed twice`)
      names.add(name)
      const entry = this.#entries.get(name)
      const version = entry?.version ?? 0
      if (expected !== undefined && expected !== version) {
        const text = `the catalog entry ${name} has version ${version} instead of ${expected} (0: it does not exist)`
        return refuse('catalog-changed', text)
      }
      bytes += sizeOf(name, change.value) - sizeOf(name, entry?.value)
    }
    if (bytes <= bytesMax || bytes <= this.#bytes) return undefined
    return refuse('request-too-large', `the catalog would have ${bytes} bytes, allowed are ${bytesMax}`)
  }

  /** Applies a checked command. `index` is that of its log entry. Returns a hash of all changes for the digest. */
  apply({ changes }: CatalogCommand, index: number): number {
    // A damaged row must end the command before its first change, because readers see the entries at once.
    const oldRows = changes.map(({ name }) =>
      this.#entries.has(name) ? this.#tables.get('sessions', catalogKey(name)) : undefined,
    )
    let hash = changes.length
    for (const [i, { name, value }] of changes.entries())
      hash = chainDigest(hash, this.#change(name, value, index, oldRows[i]))
    return hash
  }

  #change(
    name: string,
    value: Uint8Array | undefined,
    version: number,
    oldRow: Uint8Array | undefined,
  ): number {
    const key = catalogKey(name)
    const old = this.#entries.get(name)
    assert((old === undefined) === (oldRow === undefined), 'each catalog entry has a row')
    this.#bytes += sizeOf(name, value) - sizeOf(name, old?.value)
    if (value !== undefined) {
      const row = encodeCatalogRow(version, value)
      this.#set(decodeCatalogEntry(key, row))
      return this.#tables.put('sessions', key, row, oldRow)
    }
    if (oldRow !== undefined) {
      this.#tables.delete('sessions', key, oldRow)
      this.#entries.delete(name)
      this.#noteChange(name)
    }
    return rowHash('sessions', key, emptyBytes)
  }

  /** Replaces all entries, because a store was opened or a snapshot installed. Their rows are in the store already. */
  replace(entries: readonly CatalogEntry[]): void {
    this.#entries = new Map(entries.map((entry) => [entry.name, entry]))
    this.#bytes = entries.reduce((bytes, { name, value }) => bytes + sizeOf(name, value), 0)
    this.#sorted = undefined
    this.changed = undefined
  }

  #set(entry: CatalogEntry): void {
    this.#entries.set(entry.name, entry)
    this.#noteChange(entry.name)
  }

  #noteChange(name: string): void {
    this.changed?.add(name)
    if (this.#sorted === undefined) return
    const entry = this.#entries.get(name)
    const at = placeOf(this.#sorted, name)
    this.#sorted.splice(at, this.#sorted[at]?.name === name ? 1 : 0, ...(entry === undefined ? [] : [entry]))
  }
}

/** Returns the index of the first entry whose name is not before `name`. */
function placeOf(sorted: readonly CatalogEntry[], name: string): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((sorted[middle] as CatalogEntry).name < name) low = middle + 1
    else high = middle
  }
  return low
}

/** The position of a command in the log. It grows from one command to the next, also after a new cluster was forced. */
interface LogPlace {
  readonly term: number
  readonly index: number
}

/**
 * Name of an entry that a command adds: `prefix | 14 hex digits of the term | "-" | 14 hex digits of the index`. So no two
 * commands add the same name, and names with one prefix sort in the order of the log.
 */
export function additionName(prefix: string, { term, index }: LogPlace): string {
  return `${prefix}${hexDigits(term)}-${hexDigits(index)}`
}

function hexDigits(number: number): string {
  return number.toString(16).padStart(14, '0')
}

/** The additions of a transaction as a command that can be checked and applied. */
export function additionsAt(additions: readonly CatalogAddition[], place: LogPlace): CatalogCommand {
  const changes = additions.map(({ prefix, value }) => ({
    name: additionName(prefix, place),
    value,
    expected: 0,
  }))
  return { kind: 'catalog', changes }
}

function checkSizes({ name, value }: CatalogChange): Refusal | undefined {
  const nameBytes = utf8Encode(name).length
  if (nameBytes < 1 || nameBytes > nameBytesMax) {
    const text = `the name of a catalog entry has ${nameBytes} bytes, allowed are 1 to ${nameBytesMax}`
    return refuse('invalid-argument', text)
  }
  if (value === undefined || value.length <= valueBytesMax) return undefined
  const text = `the catalog entry ${name} would have ${value.length} bytes, allowed are ${valueBytesMax}`
  return refuse('request-too-large', text)
}

/** Number of bytes that an entry adds to the catalog. 0 if it does not exist. */
function sizeOf(name: string, value: Uint8Array | undefined): number {
  return value === undefined ? 0 : utf8Encode(name).length + value.length
}

// ---- rows -------------------------------------------------------------------------------------------------

/** First byte of the row keys. The table `sessions` has other rows with 1 and 2. */
export const catalogRowsPrefix = 3
export const catalogRowKeySizeMax: number = 1 + nameBytesMax

export function catalogKey(name: string): Uint8Array {
  const writer = new ByteWriter(1 + name.length)
  writer.u8(catalogRowsPrefix)
  writer.raw(utf8Encode(name))
  return writer.copy()
}

export function encodeCatalogRow(version: number, value: Uint8Array): Uint8Array {
  const writer = new ByteWriter(8 + value.length)
  writer.u53(version)
  writer.raw(value)
  return writer.view()
}

/** Decodes a row. The value of the entry shares the memory of `row`. */
export function decodeCatalogEntry(key: Uint8Array, row: Uint8Array): CatalogEntry {
  const name = utf8Decode(key.subarray(1))
  if (name === undefined) throw new QuorateError('data-damaged', 'the name of a catalog entry is not UTF-8')
  const reader = new ByteReader(row)
  return { name, version: reader.u53(), value: reader.raw(reader.remaining) }
}

/** Reads all entries from the store. */
export function readCatalog(tables: Tables): CatalogEntry[] {
  const rows = tables.range('sessions', prefixRange(Uint8Array.of(catalogRowsPrefix)))
  return Array.from(rows, ({ key, value }) => decodeCatalogEntry(key, value))
}
