/**
 * cells: memory outside V8's heap, for the data of both kinds of database. Pure.
 *
 * Terms
 * - cell: a piece of memory, named by a number that stays the same when the cell is resized or moved.
 * - page: one buffer with cells of one size class.
 * - tidy: to free what was dropped, and to move cells together so that pages can be returned.
 *
 * Invariants
 * 1. The page and offset of a cell change only when that cell is resized or exchanged, and in `tidySome`.
 * 2. Any use of a freed cell fails an assertion, until its number is given out again.
 * 3. After tidying, a size class has less unused room than one and a half times its last page.
 *
 * Files in reading order: `size-class`, `places`, `cells`, `cell-index`, `items`, `copy-range`.
 *
 * Sources: Redis' listpack for the items, and Dragonfly's DashTable for an index that grows in independent parts.
 */
export { CellIndex } from './cell-index.ts'
export { Cells, costOf, type Dropped } from './cells.ts'
export { copyRange } from './copy-range.ts'
export {
  endOfText,
  ItemReader,
  isTextAt,
  putNumber,
  putSize,
  putText,
  sizeOfNumber,
  sizeOfSize,
  sizeOfText,
  startOfText,
} from './items.ts'
export { type Cell, noCell } from './places.ts'
