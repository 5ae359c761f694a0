import { assert, present } from '../../base/util/index.ts'
import { type Rows, rowKey } from './rows.ts'
import type { TupleSet } from './tuple-set.ts'

export type Mutable<Row> = { -readonly [Field in keyof Row]: Row[Field] }

export interface EntityKind<Row> {
  readonly kind: number
  readonly decode: (bytes: Uint8Array) => Row
  readonly encode: (row: Row) => Uint8Array
  /** Returns the lists that the row is in, each followed by its rank. They must depend on nothing but the row. */
  readonly placesOf: (row: Row) => readonly number[]
}

interface Open<Row> {
  row: Row | undefined
  /** The row as the table has it. */
  readonly stored: Uint8Array | undefined
  places: readonly number[]
  isChanged: boolean
}

/**
 * The rows of one kind, as objects. A command changes an object and calls `save`, which moves it in the index at once. The table
 * gets each changed row once, at the end of the command. Between commands no object is kept.
 */
export class Entities<Row extends { readonly number: number }> {
  readonly #kind: EntityKind<Row>
  readonly #rows: Rows
  readonly #index: TupleSet
  /** The rows that the current command has read or created, by their numbers. Undefined between commands. */
  #open: Map<number, Open<Mutable<Row>>> | undefined
  /** The result of the command's last `lookUp`. Most operations name the same queue and worker as the one before. */
  #lastFound: Open<Mutable<Row>> | undefined

  constructor(kind: EntityKind<Row>, rows: Rows, index: TupleSet) {
    this.#kind = kind
    this.#rows = rows
    this.#index = index
  }

  /** Returns the row with this number, if there is one. Within a command, that is always the same object. */
  find(number: number): Mutable<Row> | undefined {
    const open = this.#open?.get(number)
    if (open !== undefined) return open.row
    const { kind, decode, placesOf } = this.#kind
    const stored = this.#rows.table.get(rowKey(kind, number))
    if (stored === undefined) return undefined
    const row = decode(stored)
    this.#open?.set(number, { row, stored, places: placesOf(row), isChanged: false })
    return row
  }

  get(number: number): Mutable<Row> {
    return present(this.find(number), 'the index and other rows name only rows that exist')
  }

  /** Returns the only row with this rank in a list for which `matches` holds. Ranks that are hashes can collide. */
  lookUp(list: number, rank: number, matches: (row: Row) => boolean): Mutable<Row> | undefined {
    const last = this.#lastFound
    if (last?.row !== undefined && hasPlace(last.places, list, rank) && matches(last.row)) return last.row
    const index = this.#index
    for (let at = index.first(list, rank); at?.rank === rank; at = index.first(list, rank, at.member + 1)) {
      const row = this.get(at.member)
      if (!matches(row)) continue
      this.#lastFound = this.#open?.get(at.member)
      return row
    }
    return undefined
  }

  /** Adds a row, which must then be saved. */
  create(row: Row): Mutable<Row> {
    const open = present(this.#open, 'only a command creates rows')
    open.set(row.number, { row, stored: undefined, places: [], isChanged: true })
    return row
  }

  save(row: Row): void {
    this.#move(row, this.#kind.placesOf(row))
  }

  delete(row: Row): void {
    this.#move(row, []).row = undefined
  }

  /** Puts a stored row into the index. */
  load(bytes: Uint8Array): void {
    const row = this.#kind.decode(bytes)
    const places = this.#kind.placesOf(row)
    for (let at = 0; at < places.length; at += 2)
      this.#index.add(places[at] as number, places[at + 1] as number, row.number)
  }

  begin(): void {
    this.#open = new Map()
  }

  /** Writes the rows that the command has changed. */
  commit(): void {
    const { kind, encode } = this.#kind
    for (const [number, { row, stored, isChanged }] of this.#open ?? [])
      if (isChanged) this.#rows.write(rowKey(kind, number), row && encode(row), stored)
    this.abandon()
  }

  abandon(): void {
    this.#open = undefined
    this.#lastFound = undefined
  }

  #move(row: Row, places: readonly number[]): Open<Mutable<Row>> {
    const open = this.#open?.get(row.number)
    assert(open?.row === row, 'a command changes only the rows that it has opened')
    const old = open.places
    for (let at = 0; at < old.length; at += 2) {
      const list = old[at] as number
      const rank = old[at + 1] as number
      if (!hasPlace(places, list, rank)) this.#index.delete(list, rank, row.number)
    }
    for (let at = 0; at < places.length; at += 2) {
      const list = places[at] as number
      const rank = places[at + 1] as number
      if (!hasPlace(old, list, rank)) this.#index.add(list, rank, row.number)
    }
    open.places = places
    open.isChanged = true
    return open
  }
}

function hasPlace(places: readonly number[], list: number, rank: number): boolean {
  for (let at = 0; at < places.length; at += 2) if (places[at] === list) return places[at + 1] === rank
  return false
}
