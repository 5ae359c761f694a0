/**
 * The most items of a node; a fuller one is split in half. Nodes are small because each item that moves costs a write barrier.
 */
const nodeSizeMax = 64

/** Negative if `one` comes first, positive if `other` does, 0 for the same item. */
export type Compare<T> = (one: T, other: T) => number

/** Maps an item to a number that never decreases along the order, so that only items of equal weight need `Compare`. */
type Weight<T> = (item: T) => number

/** A node of the tree. Only the root can be empty. */
interface Node<T> {
  /** The items of a leaf. An inner node has the first item of each child here. */
  readonly items: T[]
  /** The weights of `items`. A search reads these, which are adjacent in memory, because reading an item is a cache miss. */
  readonly weights: number[]
  /** The children of an inner node. Undefined in a leaf. */
  readonly children: Node<T>[] | undefined
  /** The number of items in the leaves of this subtree. */
  count: number
}

/** The read-only view that commands have of a sorted set of distinct items. Ranks begin at 0. */
export interface OrderView<T> extends Iterable<T> {
  readonly count: number
  at(rank: number): T | undefined
  /** The items with the ranks [first, end). */
  slice(first: number, end: number): readonly T[]
  /** The number of items that satisfy `isBefore`, which must hold for a prefix of the order and must not keep its argument. */
  countBefore(isBefore: (one: T) => boolean): number
  /** The number of items in front of `one`, which need not be in the order. */
  rankOf(one: T): number
}

const noWeight = (): number => 0

/** A sorted set of distinct items with ranks from 0: a B+ tree with counts. Nodes are never merged; an empty one is removed. */
export class Order<T> implements OrderView<T> {
  readonly #compare: Compare<T>
  readonly #weightOf: Weight<T>
  #root: Node<T> = nodeOf([], [], undefined)

  /** `items` come in any order. */
  constructor(compare: Compare<T>, items: Iterable<T>, weightOf: Weight<T> = noWeight) {
    this.#compare = compare
    this.#weightOf = weightOf
    for (const one of items) this.add(one)
  }

  get count(): number {
    return this.#root.count
  }

  add(one: T): void {
    const root = this.#root
    const weight = this.#weightOf(one)
    // Unlike `push`, a literal reserves no room, and many sets stay at one item.
    if (root.count === 0) this.#root = nodeOf([one], [weight], undefined)
    else this.#add(root, one, weight)
    if (root.items.length <= nodeSizeMax) return
    this.#root = nodeOf(root.items.slice(0, 1), root.weights.slice(0, 1), [root])
    splitChild(this.#root, 0)
  }

  /** The stored item that compares equal to `one`. */
  find(one: T): T | undefined {
    const weight = this.#weightOf(one)
    for (let node = this.#root; ;) {
      const at = this.#countUpTo(node, one, weight) - 1
      if (at < 0) return undefined
      if (node.children === undefined) return this.#isAt(node, at, one) ? node.items[at] : undefined
      node = node.children[at] as Node<T>
    }
  }

  /** Returns whether the item was there. */
  remove(one: T): boolean {
    const isRemoved = this.#remove(this.#root, one, this.#weightOf(one))
    while (this.#root.children?.length === 1) this.#root = this.#root.children[0] as Node<T>
    return isRemoved
  }

  countBefore(isBefore: (one: T) => boolean): number {
    let count = 0
    for (let node = this.#root; ;) {
      const { items, children } = node
      const end = countWhile(items.length, (at) => isBefore(items[at] as T))
      if (children === undefined || end === 0) return count + end
      for (let at = 0; at < end - 1; at++) count += (children[at] as Node<T>).count
      node = children[end - 1] as Node<T>
    }
  }

  rankOf(one: T): number {
    return this.countBefore((other) => this.#compare(other, one) < 0)
  }

  at(position: number): T | undefined {
    if (position === 0) return this.#root.items[0]
    return position === this.count - 1 ? lastOf(this.#root) : this.slice(position, position + 1)[0]
  }

  slice(first: number, end: number): readonly T[] {
    const found: T[] = []
    collect(this.#root, first, end, found)
    return found
  }

  /** Iterates in order. The order must not change meanwhile. */
  *[Symbol.iterator](): Iterator<T> {
    for (let first = 0; first < this.count; first += nodeSizeMax)
      yield* this.slice(first, first + nodeSizeMax)
  }

  #add(node: Node<T>, one: T, weight: number): void {
    const end = this.#countUpTo(node, one, weight)
    node.count++
    if (node.children === undefined) {
      insertAt(node, end, one, weight)
      return
    }
    const at = Math.max(0, end - 1)
    const child = node.children[at] as Node<T>
    this.#add(child, one, weight)
    if (end === 0) copyFirst(node, at, child)
    if (child.items.length > nodeSizeMax) splitChild(node, at)
  }

  #remove(node: Node<T>, one: T, weight: number): boolean {
    const at = this.#countUpTo(node, one, weight) - 1
    if (at < 0) return false
    const child = node.children?.[at]
    if (child === undefined ? !this.#isAt(node, at, one) : !this.#remove(child, one, weight)) return false
    node.count--
    if (child === undefined || child.count === 0) removeAt(node, at)
    else if (node.items[at] !== child.items[0]) copyFirst(node, at, child)
    return true
  }

  /** The number of the node's items that do not come after `one`. */
  #countUpTo({ items, weights }: Node<T>, one: T, weight: number): number {
    let low = 0
    let high = weights.length
    // Orders without weights are mostly those of streams, which grow at one end and shrink at the other, so try the ends first.
    if (this.#weightOf === noWeight && high > 2) {
      if (this.#compare(items[high - 1] as T, one) <= 0) return high
      if (this.#compare(items[1] as T, one) > 0) high = 1
    }
    while (low < high) {
      const middle = (low + high) >>> 1
      const other = weights[middle] as number
      if (other === weight ? this.#compare(items[middle] as T, one) <= 0 : other < weight) low = middle + 1
      else high = middle
    }
    return low
  }

  #isAt({ items }: Node<T>, at: number, one: T): boolean {
    return items[at] === one || this.#compare(items[at] as T, one) === 0
  }
}

function lastOf<T>({ items, children }: Node<T>): T | undefined {
  return children === undefined ? items.at(-1) : lastOf(children.at(-1) as Node<T>)
}

function nodeOf<T>(items: T[], weights: number[], children: Node<T>[] | undefined): Node<T> {
  return {
    items,
    weights,
    children,
    count: children?.reduce((sum, { count }) => sum + count, 0) ?? items.length,
  }
}

/** Inserts an item by moving the later ones in a loop, because `splice` takes several times as long. */
function insertAt<T>({ items, weights }: Node<T>, index: number, one: T, weight: number): void {
  items.push(one)
  weights.push(weight)
  for (let at = items.length - 1; at > index; at--) {
    items[at] = items[at - 1] as T
    weights[at] = weights[at - 1] as number
  }
  items[index] = one
  weights[index] = weight
}

function removeAt<T>({ items, weights, children }: Node<T>, index: number): void {
  for (let at = index + 1; at < items.length; at++) {
    items[at - 1] = items[at] as T
    weights[at - 1] = weights[at] as number
  }
  items.pop()
  weights.pop()
  children?.splice(index, 1)
}

function copyFirst<T>(parent: Node<T>, at: number, child: Node<T>): void {
  parent.items[at] = child.items[0] as T
  parent.weights[at] = child.weights[0] as number
}

/** Splits the child at `at` in half. Both halves are new arrays, so they have no spare capacity. */
function splitChild<T>(parent: Node<T>, at: number): void {
  const { items, weights, children } = (parent.children as Node<T>[])[at] as Node<T>
  const part = (first: number, end: number): Node<T> =>
    nodeOf(items.slice(first, end), weights.slice(first, end), children?.slice(first, end))
  const half = nodeSizeMax / 2
  parent.children?.splice(at, 1, part(0, half), part(half, items.length))
  insertAt(parent, at + 1, items[half] as T, weights[half] as number)
}

/** Appends the items at the positions [first, end) of the node to `found`. */
function collect<T>({ items, children }: Node<T>, first: number, end: number, found: T[]): void {
  if (children === undefined) {
    for (let at = Math.max(0, first); at < Math.min(end, items.length); at++) found.push(items[at] as T)
    return
  }
  let start = 0
  for (const child of children) {
    if (start >= end) return
    if (start + child.count > first) collect(child, first - start, end - start, found)
    start += child.count
  }
}

/** Binary search: the number of indexes from 0 on that satisfy `condition`. */
export function countWhile(count: number, condition: (index: number) => boolean): number {
  let low = 0
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1
    if (condition(middle)) low = middle + 1
    else high = middle
  }
  return low
}
