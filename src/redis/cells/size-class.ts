import { allocateView, type MemoryView, present } from '../../base/util/index.ts'
import { type Cell, noCell } from './places.ts'

/** The size of a cell's header, which precedes its content and holds the cell's number, or `noCell` if it is free. */
export const headSize = 4
/** A larger cell has a page of its own. */
const sharedSizeMax = 64 * 1024
const sizeStep = 8
/** A capacity exceeds the size by less than this. */
export const sizeStepMax = 2_048
const pageSizes = { min: 1_024, doubledMax: 64 * 1024, max: 8 * 1024 * 1024 }
const noOffset = -1

/** The capacities of the size classes: multiples of `sizeStep`, at most a sixteenth apart where that step allows it. */
const capacities: readonly number[] = Array.from({ length: sharedSizeMax / sizeStep }, (_, i) => i + 1)
  .filter((steps) => steps % Math.max(1, 2 ** (31 - Math.clz32(steps) - 4)) === 0)
  .map((steps) => steps * sizeStep)
const classBySteps = new Uint8Array(sharedSizeMax / sizeStep + 1)
for (const [number, capacity] of capacities.entries()) classBySteps.fill(number + 1, capacity / sizeStep + 1)

/** Returns the number of the size class for a size. Undefined for a large cell, which gets a page of its own. */
export function classOf(size: number): number | undefined {
  return size > sharedSizeMax ? undefined : classBySteps[(size + sizeStep - 1) >> 3]
}

export function capacityOf(size: number): number {
  const number = classOf(size)
  return number === undefined ? Math.ceil(size / sizeStepMax) * sizeStepMax : (capacities[number] as number)
}

/** A page as its allocator sees it. An offset is that of a cell's content. */
export class CellPage {
  /** The page's memory. Owners get only this view, so that all code that copies bytes sees objects of one shape. */
  readonly view: MemoryView
  readonly bytes: Uint8Array
  readonly numbers: DataView
  readonly number: number
  /** The capacity of each cell of the page, in bytes. */
  readonly capacity: number
  readonly cellCount: number
  readonly sizeClass: SizeClass | undefined
  usedCount = 0
  /** The memory from here on has never been touched, so it is not resident. */
  #freshOffset = headSize
  /** The head of the free list. Each freed cell begins with the offset of the next. */
  #freeOffset = noOffset

  constructor(number: number, capacity: number, cellCount: number, sizeClass: SizeClass | undefined) {
    this.view = allocateView(cellCount * (headSize + capacity))
    this.bytes = this.view.bytes
    this.numbers = this.view.numbers
    this.number = number
    this.capacity = capacity
    this.cellCount = cellCount
    this.sizeClass = sizeClass
  }

  /** Assigns a free place to the cell, and returns its offset. The page must have room. */
  take(cell: Cell): number {
    let offset = this.#freeOffset
    if (offset !== noOffset) this.#freeOffset = this.numbers.getInt32(offset, true)
    else {
      offset = this.#freshOffset
      this.#freshOffset += headSize + this.capacity
    }
    this.usedCount++
    this.setCellAt(offset, cell)
    return offset
  }

  free(offset: number): void {
    this.setCellAt(offset, noCell)
    this.numbers.setInt32(offset, this.#freeOffset, true)
    this.#freeOffset = offset
    this.usedCount--
  }

  cellAt(offset: number): Cell {
    return this.numbers.getInt32(offset - headSize, true)
  }

  setCellAt(offset: number, cell: Cell): void {
    this.numbers.setInt32(offset - headSize, cell, true)
  }
}

/** The pages with cells of one capacity. It grows and shrinks at its last page. */
export class SizeClass {
  readonly capacity: number
  /** The last page, while tidying moves its cells to the other pages. It gets no new cells. */
  leaving: CellPage | undefined
  /** The cells of `leaving` before this offset have moved. */
  leavingOffset = 0
  readonly #pages: CellPage[] = []
  /** The pages with room, without `leaving`. */
  readonly #open: CellPage[] = []
  #cellCount = 0
  #usedCount = 0

  constructor(capacity: number) {
    this.capacity = capacity
  }

  /** Whether the class could give up its last page, and still have enough room not to need a new page soon. */
  get isSparse(): boolean {
    const count = this.#pages.length
    if (count < 2) return false
    return this.#cellCount - this.#usedCount >= 1.5 * (this.#pages[count - 1] as CellPage).cellCount
  }

  /** A page with room, or undefined if one must be added. */
  openPage(): CellPage | undefined {
    if (this.#open.length === 0) this.cancelLeaving()
    return this.#open.length === 0 ? undefined : this.#open[this.#open.length - 1]
  }

  /** Adds a page. Many classes have few cells, so pages begin small. Later ones add a sixteenth, so even a huge class has few. */
  addPage(number: number): CellPage {
    const stride = headSize + this.capacity
    const held = this.#cellCount * stride
    const wanted = Math.max(pageSizes.min, Math.min(held, pageSizes.doubledMax), held / 16)
    const cellCount = Math.max(1, Math.floor(Math.min(wanted, pageSizes.max) / stride))
    const page = new CellPage(number, this.capacity, cellCount, this)
    this.#pages.push(page)
    this.#open.push(page)
    this.#cellCount += cellCount
    return page
  }

  /** Returns the offset for a cell in `page`, which must be the page that `openPage` or `addPage` has just returned. */
  take(page: CellPage, cell: Cell): number {
    this.#usedCount++
    if (page.usedCount + 1 === page.cellCount) this.#open.pop()
    return page.take(cell)
  }

  free(page: CellPage, offset: number): void {
    this.#usedCount--
    if (page.usedCount === page.cellCount && page !== this.leaving) this.#open.push(page)
    page.free(offset)
  }

  beginLeaving(): CellPage {
    const page = present(this.#pages.at(-1), 'a sparse class has pages')
    const at = this.#open.indexOf(page)
    if (at >= 0) this.#open.splice(at, 1)
    this.leaving = page
    this.leavingOffset = headSize
    return page
  }

  /** Stops emptying the leaving page and lets it take cells again, because the class has filled up. */
  cancelLeaving(): void {
    const page = this.leaving
    if (page !== undefined && page.usedCount < page.cellCount) this.#open.push(page)
    this.leaving = undefined
  }

  /** Removes the leaving page, which must be empty. */
  endLeaving(): void {
    this.#cellCount -= (this.#pages.pop() as CellPage).cellCount
    this.leaving = undefined
  }
}
