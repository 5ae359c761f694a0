import { latin1FromBytes } from '../../base/util/index.ts'

/** The keys of a watcher: one key, or all keys in [first, end). An undefined `end` means no upper bound. */
export type WatchedKeys =
  | { readonly kind: 'key'; readonly key: Uint8Array }
  | { readonly kind: 'range'; readonly first: Uint8Array; readonly end: Uint8Array | undefined }

/** V8 hashes a longer string by its length alone. So a longer key is kept as a range that contains nothing else. */
const hashedKeyBytesMax = 16_383

/**
 * Finds the watchers of a changed key without asking all of them. Most watchers have a single key, which a map finds.
 * An interval index finds those with ranges. So the cost does not grow with other watchers, except for the logarithm of
 * their number.
 *
 * `T` is anything that the caller registers. Event filters and revisions are not checked here.
 */
export class WatchRegistry<T> {
  readonly #keys = new Map<string, Set<T>>()
  readonly #ranges = new IntervalIndex<T>()
  #size = 0
  #keyBytes = 0

  /** Size of the keys and range ends of all watchers. */
  get keyBytes(): number {
    return this.#keyBytes
  }

  get size(): number {
    return this.#size
  }

  add(watched: WatchedKeys, value: T): void {
    this.#size++
    this.#keyBytes += bytesOf(watched)
    if (watched.kind === 'range' || watched.key.length > hashedKeyBytesMax) {
      this.#ranges.add(intervalOf(watched), value)
      return
    }
    const key = latin1FromBytes(watched.key)
    const values = this.#keys.get(key)
    if (values === undefined) this.#keys.set(key, new Set([value]))
    else values.add(value)
  }

  /** Removes what `add` added with the same arguments. */
  remove(watched: WatchedKeys, value: T): void {
    this.#size--
    this.#keyBytes -= bytesOf(watched)
    if (watched.kind === 'range' || watched.key.length > hashedKeyBytesMax) {
      this.#ranges.remove(intervalOf(watched), value)
      return
    }
    const key = latin1FromBytes(watched.key)
    const values = this.#keys.get(key)
    values?.delete(value)
    if (values?.size === 0) this.#keys.delete(key)
  }

  /** Calls `visit` for each group of watchers that `key` matches. A group has the watchers of one key or of one range. */
  visit(key: Uint8Array, visit: (group: ReadonlySet<T>) => void): void {
    if (this.#size === 0) return
    const text = latin1FromBytes(key)
    const values = this.#keys.get(text)
    if (values !== undefined) visit(values)
    if (this.#ranges.size > 0) this.#ranges.visit(text, visit)
  }
}

function bytesOf(watched: WatchedKeys): number {
  return watched.kind === 'key' ? watched.key.length : watched.first.length + (watched.end?.length ?? 0)
}

function intervalOf(watched: WatchedKeys): TextInterval {
  if (watched.kind === 'key') {
    const first = latin1FromBytes(watched.key)
    return { first, end: `${first}\0` }
  }
  const end = watched.end === undefined ? undefined : latin1FromBytes(watched.end)
  return { first: latin1FromBytes(watched.first), end }
}

// ---- ranges -----------------------------------------------------------------------------------------------

/** Half-open interval of keys, as strings with one character per byte. An undefined `end` means no upper bound. */
interface TextInterval {
  readonly first: string
  readonly end: string | undefined
}

interface Node<T> extends TextInterval {
  readonly values: Set<T>
  readonly priority: number
  /** Largest end in this subtree. Undefined means no upper bound. */
  endMax: string | undefined
  left: Node<T> | undefined
  right: Node<T> | undefined
}

/**
 * Finds all values whose interval contains a key, in O(log n + found).
 *
 * A treap ordered by (first, end), where each node knows the largest end below it. Equal intervals share a node, so a
 * thousand watchers of one prefix cost one search. Priorities come from a fixed sequence, so the same calls build the
 * same tree and visit in the same order.
 *
 * Sources: Seidel and Aragon, "Randomized search trees", 1996; Cormen et al., interval trees by augmentation.
 */
class IntervalIndex<T> {
  #root: Node<T> | undefined
  #sequence = 0x2545_f491
  #size = 0

  /** Number of different intervals. */
  get size(): number {
    return this.#size
  }

  add(interval: TextInterval, value: T): void {
    for (let node = this.#root; node !== undefined;) {
      const order = compareIntervals(interval, node)
      if (order === 0) {
        node.values.add(value)
        return
      }
      node = order < 0 ? node.left : node.right
    }
    const { first, end } = interval
    const [left, right] = split(this.#root, interval)
    const priority = this.#nextPriority()
    const node: Node<T> = {
      first,
      end,
      values: new Set([value]),
      priority,
      endMax: end,
      left: undefined,
      right: undefined,
    }
    this.#root = merge(merge(left, node), right)
    this.#size++
  }

  remove(interval: TextInterval, value: T): void {
    this.#root = this.#removed(this.#root, interval, value)
  }

  /** Calls `visit` with the values of each interval that contains `key`, in the order of the intervals. */
  visit(key: string, visit: (group: ReadonlySet<T>) => void): void {
    visitNode(this.#root, key, visit)
  }

  #removed(node: Node<T> | undefined, interval: TextInterval, value: T): Node<T> | undefined {
    if (node === undefined) return undefined
    const order = compareIntervals(interval, node)
    if (order < 0) node.left = this.#removed(node.left, interval, value)
    else if (order > 0) node.right = this.#removed(node.right, interval, value)
    else {
      node.values.delete(value)
      if (node.values.size === 0) {
        this.#size--
        return merge(node.left, node.right)
      }
    }
    refresh(node)
    return node
  }

  #nextPriority(): number {
    let next = this.#sequence
    next ^= next << 13
    next ^= next >>> 17
    next ^= next << 5
    this.#sequence = next
    return next
  }
}

function visitNode<T>(node: Node<T> | undefined, key: string, visit: (group: ReadonlySet<T>) => void): void {
  if (node === undefined || (node.endMax !== undefined && node.endMax <= key)) return
  visitNode(node.left, key, visit)
  if (node.first > key) return
  if (node.end === undefined || key < node.end) visit(node.values)
  visitNode(node.right, key, visit)
}

/** Splits a tree into the intervals before and after `interval`, which is in neither part. */
function split<T>(
  node: Node<T> | undefined,
  interval: TextInterval,
): [Node<T> | undefined, Node<T> | undefined] {
  if (node === undefined) return [undefined, undefined]
  if (compareIntervals(node, interval) < 0) {
    const [left, right] = split(node.right, interval)
    node.right = left
    refresh(node)
    return [node, right]
  }
  const [left, right] = split(node.left, interval)
  node.left = right
  refresh(node)
  return [left, node]
}

/** Joins two trees. All intervals of the first one sort before those of the second. */
function merge<T>(left: Node<T> | undefined, right: Node<T> | undefined): Node<T> | undefined {
  if (left === undefined) return right
  if (right === undefined) return left
  if (left.priority > right.priority) {
    left.right = merge(left.right, right)
    refresh(left)
    return left
  }
  right.left = merge(left, right.left)
  refresh(right)
  return right
}

function refresh<T>(node: Node<T>): void {
  node.endMax = laterEnd(node.end, laterEnd(endMaxOf(node.left), endMaxOf(node.right)))
}

/** A missing subtree has the lowest possible end, the empty string. */
function endMaxOf<T>(node: Node<T> | undefined): string | undefined {
  return node === undefined ? '' : node.endMax
}

function laterEnd(left: string | undefined, right: string | undefined): string | undefined {
  if (left === undefined || right === undefined) return undefined
  return left > right ? left : right
}

function compareIntervals(left: TextInterval, right: TextInterval): number {
  if (left.first !== right.first) return left.first < right.first ? -1 : 1
  if (left.end === right.end) return 0
  if (left.end === undefined) return 1
  if (right.end === undefined) return -1
  return left.end < right.end ? -1 : 1
}
