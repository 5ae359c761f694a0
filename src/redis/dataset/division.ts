import { assert, eachInSteps, type Steps } from '../../base/util/index.ts'
import { hashOfString, slotCount, slotOf } from '../structures/index.ts'
import type { Entry, KeyIndex } from './key-index.ts'

/** A step visits about so many keys. An empty slot of the table counts as a quarter. */
const keysPerStep = 128

/**
 * Moves the entries of a child from its parent's index to its own after a split, as a hash table rehashes incrementally. Both
 * databases move what they are about to look at, so neither sees that the rest has not moved yet.
 */
export class Division {
  readonly #parent: KeyIndex
  readonly #child: KeyIndex
  /** The child has the slots of Redis Cluster from here on. */
  readonly #firstSlot: number
  #leftCount: number
  /** The slots of the table before this one are divided. */
  #position = 0

  /** `count` keys have to move. */
  constructor(parent: KeyIndex, child: KeyIndex, firstSlot: number, count: number) {
    this.#parent = parent
    this.#child = child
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

  moveKey(key: string, hash: number): void {
    const entry = this.#parent.table.get(key, hash)
    if (entry !== undefined) this.#move(entry)
  }

  /** For a slot of the table. Returns how many keys it has visited. */
  moveSlot(slot: number): number {
    if (slot < this.#position) return 0
    const entries = this.#parent.table.slot(slot)
    for (const entry of entries) this.#move(entry)
    return entries.length
  }

  moveExpired(nowMs: number): Steps<void> {
    const { expiring } = this.#parent
    const count = expiring.countBefore(({ score }) => score <= nowMs)
    return eachInSteps(expiring.slice(0, count), ({ member }) => this.moveKey(member, hashOfString(member)))
  }

  #move(entry: Entry): void {
    if (slotOf(entry.key) < this.#firstSlot) return
    this.#parent.delete(entry)
    this.#child.add(entry)
    this.#leftCount--
  }
}
