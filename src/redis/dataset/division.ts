import { assert } from '../../base/util/index.ts'
import { type Cell, noCell } from '../cells/index.ts'
import { slotCount, slotOf } from '../structures/index.ts'
import type { KeyIndex } from './key-index.ts'
import type { Values } from './values.ts'

/** A step visits about this many keys. An empty slot of the table counts as a quarter of a key. */
const keysPerStep = 128

/**
 * Moves the keys of a child from its parent's index to its own after a split, as a hash table rehashes incrementally. Both
 * databases move what they are about to look at, so neither sees that the rest has not moved yet. The cells stay where they are.
 */
export class Division {
  readonly #values: Values
  readonly #parent: KeyIndex
  readonly #child: KeyIndex
  /** The child has the slots of Redis Cluster from here on. */
  readonly #firstSlot: number
  #leftCount: number
  /** The slots of the table before this one are divided. */
  #position = 0

  /** `count` keys have to move. */
  constructor(
    values: Values,
    indexes: { parent: KeyIndex; child: KeyIndex },
    firstSlot: number,
    count: number,
  ) {
    this.#values = values
    this.#parent = indexes.parent
    this.#child = indexes.child
    this.#firstSlot = firstSlot
    this.#leftCount = count
  }

  get isDone(): boolean {
    return this.#leftCount === 0
  }

  step(): void {
    for (let visited = 0; visited < keysPerStep && !this.isDone; this.#position++) {
      assert(this.#position < slotCount, "the child's keys are in the parent's table")
      visited += Math.max(this.moveSlot(this.#position), 1 / 4)
    }
  }

  /** Moves a key if it belongs to the child. After the division, the parent's keys may be freed, so it must not look at them. */
  moveKey(key: string): void {
    if (this.isDone || slotOf(key) < this.#firstSlot) return
    const cell = this.#parent.table.find(key)
    if (cell === noCell) return
    this.#parent.delete(key, cell)
    this.#child.add(key, cell)
    this.#leftCount--
  }

  /** Moves the child's keys in one slot of the table. Returns how many keys it has visited. */
  moveSlot(slot: number): number {
    if (this.isDone || slot < this.#position) return 0
    const keys = this.#parent.table.keysIn(slot)
    for (const key of keys) this.moveKey(key)
    return keys.length
  }

  /**
   * Moves the child's expired keys.
   * Returns false, and moves nothing, if the parent's index has too many expired keys for one step.
   */
  moveExpired(nowMs: number): boolean {
    if (this.isDone) return true
    const expired: Cell[] = []
    if (this.#parent.expiring.visitExpired(nowMs, (cell) => expired.push(cell)).next().done !== true)
      return false
    for (const cell of expired) this.moveKey(this.#values.key.open(cell).key())
    return true
  }
}
