import { assert } from '../../base/util/index.ts'

/** A full leaf is split before the next insert. */
const leafCountMax = 128
const width = 3

/** A member of a list, and its place in it. */
export interface Place {
  readonly rank: number
  readonly member: number
}

class Leaf {
  count = 0
  readonly numbers = new Float64Array(width * leafCountMax)
}

/**
 * Many sorted lists in one structure: a set of tuples (list, rank, member), in that order. They lie in a sorted list of sorted
 * leaves outside the JavaScript heap, so a million jobs give the garbage collector nothing to visit.
 */
export class TupleSet {
  /** Never empty. Only a single leaf may have no tuples. */
  #leaves: Leaf[] = [new Leaf()]
  /** The result of the last `#seek`. The slot may be the one after the leaf's last tuple. */
  #leaf = 0
  #slot = 0

  clear(): void {
    this.#leaves = [new Leaf()]
  }

  add(list: number, rank: number, member: number): void {
    assert(!this.#seek(list, rank, member), 'a tuple is added once')
    let leaf = this.#leaves[this.#leaf] as Leaf
    let slot = this.#slot
    if (leaf.count === leafCountMax) {
      const upper = new Leaf()
      upper.count = leaf.count = leafCountMax / 2
      upper.numbers.set(leaf.numbers.subarray(width * leaf.count))
      this.#leaves.splice(this.#leaf + 1, 0, upper)
      if (slot > leaf.count) {
        slot -= leaf.count
        leaf = upper
      }
    }
    const { numbers } = leaf
    const at = width * slot
    if (slot < leaf.count) numbers.copyWithin(at + width, at, width * leaf.count)
    numbers[at] = list
    numbers[at + 1] = rank
    numbers[at + 2] = member
    leaf.count++
  }

  delete(list: number, rank: number, member: number): void {
    assert(this.#seek(list, rank, member), 'a deleted tuple was in the set')
    const leaf = this.#leaves[this.#leaf] as Leaf
    leaf.numbers.copyWithin(width * this.#slot, width * (this.#slot + 1), width * leaf.count--)
    if (leaf.count < leafCountMax / 4) this.#shrunk(this.#leaf)
  }

  /** Returns the first place of a list from (rank, member) on. */
  first(list: number, rank: number = Number.NEGATIVE_INFINITY, member = 0): Place | undefined {
    this.#seek(list, rank, member)
    const leaf = this.#leaves[this.#leaf] as Leaf
    return this.#slot < leaf.count
      ? placeAt(leaf, this.#slot, list)
      : placeAt(this.#leaves[this.#leaf + 1], 0, list)
  }

  /** Returns the last place of a list before (rank, member). */
  last(list: number, rank: number = Number.POSITIVE_INFINITY, member = 0): Place | undefined {
    this.#seek(list, rank, member)
    if (this.#slot > 0) return placeAt(this.#leaves[this.#leaf], this.#slot - 1, list)
    const leaf = this.#leaves[this.#leaf - 1]
    return leaf && placeAt(leaf, leaf.count - 1, list)
  }

  /** Yields the places of a list from a rank on. The set may change meanwhile. */
  *from(list: number, rank?: number): Generator<Place, void, void> {
    for (let at = this.first(list, rank); at !== undefined; at = this.first(list, at.rank, at.member + 1))
      yield at
  }

  /**
   * Returns the number of places of a list before (rank, member). Its time is linear in the leaves that it passes, each of which
   * has about a hundred places.
   */
  count(list: number, rank: number = Number.POSITIVE_INFINITY, member = 0): number {
    this.#seek(list, rank, member)
    const endLeaf = this.#leaf
    let count = this.#slot
    this.#seek(list, Number.NEGATIVE_INFINITY, 0)
    for (let at = this.#leaf; at < endLeaf; at++) count += (this.#leaves[at] as Leaf).count
    return count - this.#slot
  }

  /** Finds the slot that a tuple has or would get. Returns whether it is there. */
  #seek(list: number, rank: number, member: number): boolean {
    const leaves = this.#leaves
    let low = 0
    let high = leaves.length - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (compare((leaves[middle] as Leaf).numbers, 0, list, rank, member) <= 0) low = middle
      else high = middle - 1
    }
    const { numbers, count } = leaves[low] as Leaf
    this.#leaf = low
    low = 0
    high = count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compare(numbers, width * middle, list, rank, member) < 0) low = middle + 1
      else high = middle
    }
    this.#slot = low
    return low < count && compare(numbers, width * low, list, rank, member) === 0
  }

  /** Joins a small leaf with the one before it, so that memory follows the number of tuples. */
  #shrunk(index: number): void {
    const leaf = this.#leaves[index] as Leaf
    const lower = this.#leaves[index - 1]
    if (lower !== undefined && lower.count + leaf.count <= leafCountMax / 2) {
      lower.numbers.set(leaf.numbers.subarray(0, width * leaf.count), width * lower.count)
      lower.count += leaf.count
      leaf.count = 0
    }
    if (leaf.count === 0 && this.#leaves.length > 1) this.#leaves.splice(index, 1)
  }
}

function compare(numbers: Float64Array, at: number, list: number, rank: number, member: number): number {
  return (
    (numbers[at] as number) - list ||
    (numbers[at + 1] as number) - rank ||
    (numbers[at + 2] as number) - member
  )
}

function placeAt(leaf: Leaf | undefined, slot: number, list: number): Place | undefined {
  if (leaf?.numbers[width * slot] !== list) return undefined
  return { rank: leaf.numbers[width * slot + 1] as number, member: leaf.numbers[width * slot + 2] as number }
}
