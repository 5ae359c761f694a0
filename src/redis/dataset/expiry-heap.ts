import { assert, type Steps } from '../../base/util/index.ts'
import type { Cell, Cells } from '../cells/index.ts'
import { heapPositionOf, setHeapPosition } from './key-cell.ts'

/**
 * The children of each node of the heap. A wide node is cheap, because their times share a cache line or two. A deep heap is not,
 * because each level writes to the cell of another key.
 */
const childCount = 8
const partBits = 14
const partSize = 2 ** partBits
const firstSize = 8
const visitedPerStep = 4_096

/** The memory of a key in the heap. */
export const heapEntryBytes = 12

/** The keys with a TTL: a min-heap of their expiries, in arrays that grow and shrink by parts. Each key knows its position. */
export class ExpiryHeap {
  count = 0
  readonly #cells: Cells
  readonly #times: Float64Array[] = []
  readonly #keys: Int32Array[] = []

  constructor(cells: Cells) {
    this.#cells = cells
  }

  /** Returns the expiry at a position of the heap. Position 0 has the earliest. */
  timeAt(position: number): number {
    return (this.#times[position >> partBits] as Float64Array)[position & (partSize - 1)] as number
  }

  cellAt(position: number): Cell {
    return (this.#keys[position >> partBits] as Int32Array)[position & (partSize - 1)] as Cell
  }

  add(cell: Cell, expiresAt: number): void {
    this.#makeRoom()
    this.#settle(this.count++, cell, expiresAt)
  }

  /** Changes the expiry of the key that is now at `position`. */
  update(position: number, cell: Cell, expiresAt: number): void {
    this.#settle(position, cell, expiresAt)
  }

  remove(cell: Cell): void {
    const position = this.positionOf(cell)
    const last = --this.count
    if (position < last) this.#settle(position, this.cellAt(last), this.timeAt(last))
    // The last part is freed only with half a part of slack, so that the next key does not allocate it again.
    if (last >= (this.#times.length - 1.5) * partSize) return
    this.#times.pop()
    this.#keys.pop()
  }

  positionOf(cell: Cell): number {
    const position = heapPositionOf(this.#cells, cell)
    assert(position < this.count && this.cellAt(position) === cell, 'a key knows its position in the heap')
    return position
  }

  /** Visits the keys that have expired, and only these. Between the steps, the only allowed change is to add unexpired keys. */
  *visitExpired(nowMs: number, visit: (cell: Cell) => void): Steps<void> {
    const positions = this.count > 0 && this.timeAt(0) <= nowMs ? [0] : []
    for (let visited = 1; positions.length > 0; visited++) {
      const position = positions.pop() as number
      visit(this.cellAt(position))
      const first = childCount * position + 1
      for (let child = first; child < Math.min(first + childCount, this.count); child++)
        if (this.timeAt(child) <= nowMs) positions.push(child)
      if (visited % visitedPerStep === 0) yield
    }
  }

  /** Puts the key into the gap at this position, and moves it up or down to its place. */
  #settle(gap: number, cell: Cell, expiresAt: number): void {
    let position = gap
    while (position > 0) {
      const parent = ((position - 1) / childCount) | 0
      if (this.timeAt(parent) <= expiresAt) break
      this.#put(position, this.cellAt(parent), this.timeAt(parent))
      position = parent
    }
    while (position >= gap && childCount * position + 1 < this.count) {
      const child = this.#earliestChildOf(position)
      if (this.timeAt(child) >= expiresAt) break
      this.#put(position, this.cellAt(child), this.timeAt(child))
      position = child
    }
    this.#put(position, cell, expiresAt)
  }

  #earliestChildOf(position: number): number {
    let earliest = childCount * position + 1
    const end = Math.min(earliest + childCount, this.count)
    for (let child = earliest + 1; child < end; child++)
      if (this.timeAt(child) < this.timeAt(earliest)) earliest = child
    return earliest
  }

  #put(position: number, cell: Cell, expiresAt: number): void {
    const times = this.#times[position >> partBits] as Float64Array
    const keys = this.#keys[position >> partBits] as Int32Array
    times[position & (partSize - 1)] = expiresAt
    keys[position & (partSize - 1)] = cell
    setHeapPosition(this.#cells, cell, position)
  }

  /** Makes room for one more key. The first part grows with its keys, because most databases have few. */
  #makeRoom(): void {
    const number = this.count >> partBits
    const [times, keys] = [this.#times[number], this.#keys[number]]
    if (times !== undefined && (this.count & (partSize - 1)) < times.length) return
    const size = number === 0 ? Math.max(firstSize, 2 * this.count) : partSize
    this.#times[number] = new Float64Array(size)
    this.#keys[number] = new Int32Array(size)
    this.#times[number].set(times ?? [])
    this.#keys[number].set(keys ?? [])
  }
}
