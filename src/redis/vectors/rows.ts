import type { Elements } from './contract.ts'

const pageLengthMax = 64 * 1024

/**
 * A table whose rows have `width` elements. It is kept in pages, so growth never copies more than one of them. The first page
 * grows by doubling, so a small table is small.
 */
export class Rows<Page extends Elements | Int32Array> {
  readonly width: number
  allocatedBytes = 0
  readonly #allocate: (length: number) => Page
  readonly #shift: number
  readonly #mask: number
  readonly #pages: Page[] = []

  constructor(width: number, allocate: (length: number) => Page) {
    this.width = width
    this.#allocate = allocate
    this.#shift = Math.max(0, Math.floor(Math.log2(pageLengthMax / width)))
    this.#mask = (1 << this.#shift) - 1
  }

  /** Makes sure that a row exists. A new row holds zeros. Pages that were returned before may be replaced. */
  ensure(row: number): void {
    const number = row >> this.#shift
    const old = this.#pages[number]
    if (old !== undefined && this.startOf(row) < old.length) return
    const rowCount = number === 0 ? 1 << (32 - Math.clz32(row)) : this.#mask + 1
    const page = this.#allocate(rowCount * this.width)
    if (old !== undefined) page.set(old)
    this.#pages[number] = page
    this.allocatedBytes += page.byteLength - (old?.byteLength ?? 0)
  }

  pageOf(row: number): Page {
    return this.#pages[row >> this.#shift] as Page
  }

  /** Returns the position of a row in its page. */
  startOf(row: number): number {
    return (row & this.#mask) * this.width
  }
}

/** Rows of numbers that are read one at a time. */
export class NumberRows {
  readonly rows: Rows<Float64Array>

  constructor(width: number) {
    this.rows = new Rows(width, (length) => new Float64Array(length))
  }

  get(row: number, column: number): number {
    return this.rows.pageOf(row)[this.rows.startOf(row) + column] as number
  }

  set(row: number, column: number, value: number): void {
    this.rows.pageOf(row)[this.rows.startOf(row) + column] = value
  }
}
