import type { CatalogEntry } from '../../../cluster/catalog/index.ts'
import { type Frame, frameOf } from './frames.ts'

/** How one kind of row is named and encoded. A row that is `===` to a saved one has not changed, and is not encoded again. */
export interface RowKind<Row> {
  readonly prefix: string
  nameOf(row: Row): string
  encode(row: Row): Uint8Array
}

const rowsPerStep = 1_000

export function catalogRows(prefix: string): RowKind<CatalogEntry> {
  return { prefix, nameOf: ({ name }) => name, encode: ({ value }) => value }
}

/** The rows that the increments have saved so far. */
export class RowSet {
  readonly #saved = new Map<string, ReadonlySet<unknown>>();

  /** Yields the frames that turn the saved rows of a kind into `rows`, with pauses between them. */
  *update<Row>({ prefix, nameOf, encode }: RowKind<Row>, rows: Iterable<Row>): Iterable<Frame | undefined> {
    const before = (this.#saved.get(prefix) ?? new Set()) as ReadonlySet<Row>
    const now = new Set<Row>()
    const written = new Set<string>()
    let count = 0
    for (const row of rows) {
      if (++count % rowsPerStep === 0) yield undefined
      now.add(row)
      if (before.has(row)) continue
      const name = nameOf(row)
      written.add(name)
      yield frameOf('put', prefix + name, encode(row))
    }
    for (const row of before) {
      if (++count % rowsPerStep === 0) yield undefined
      if (!now.has(row) && !written.has(nameOf(row))) yield frameOf('delete', prefix + nameOf(row))
    }
    this.#saved.set(prefix, now)
  }
}
