// The inner nodes of a tree. They are its only objects on the heap.
import type { Cell } from '../cells/index.ts'

/** The most children of a node. A fuller node is split in half. */
const childCountMax = 64

/** A node, or the cell of a piece. All children of a node are of one kind. */
export type Child = Node | Cell

export interface Node {
  readonly children: Child[]
  /** For each child, the weight of its first item and the number of its items. */
  readonly weights: number[]
  readonly counts: number[]
}

export function addChild(node: Node, at: number, child: Child, weight: number, count: number): void {
  node.children.splice(at, 0, child)
  node.weights.splice(at, 0, weight)
  node.counts.splice(at, 0, count)
}

export function removeChild(node: Node, at: number): void {
  node.children.splice(at, 1)
  node.weights.splice(at, 1)
  node.counts.splice(at, 1)
}

/** Returns the number of items in the children before index `end`. */
export function countUpTo({ counts }: Node, end: number): number {
  let count = 0
  for (let at = 0; at < end; at++) count += counts[at] as number
  return count
}

/** Updates `parent` after its child at `at` has gained `added` items (negative for a loss), and splits or merges that child. */
export function balance(parent: Node, at: number, added: number): void {
  const { children, weights } = parent.children[at] as Node
  if (children.length === 0) {
    removeChild(parent, at)
    return
  }
  parent.counts[at] = (parent.counts[at] as number) + added
  parent.weights[at] = weights[0] as number
  if (children.length > childCountMax) split(parent, at)
  else if (added < 0 && children.length <= childCountMax / 4 && !merge(parent, at - 1)) merge(parent, at)
}

/**
 * Returns the new root after the root `node`, which has `count` items, has changed. An overfull root is split under a new one,
 * and a root with one child is replaced by that child. Undefined if the tree is empty.
 */
export function rootOf(node: Node, count: number): Child | undefined {
  if (node.children.length > childCountMax) {
    const parent = { children: [node], weights: node.weights.slice(0, 1), counts: [count] }
    split(parent, 0)
    return parent
  }
  let root: Child | undefined = node
  while (typeof root === 'object' && root.children.length <= 1) root = root.children[0]
  return root
}

/** Splits the child at `at` in half. Both halves are new arrays, so they have no spare capacity. */
function split(parent: Node, at: number): void {
  const { children, weights, counts } = parent.children[at] as Node
  const half = children.length >> 1
  removeChild(parent, at)
  for (const [first, end] of [
    [half, children.length],
    [0, half],
  ]) {
    const part = {
      children: children.slice(first, end),
      weights: weights.slice(first, end),
      counts: counts.slice(first, end),
    }
    addChild(parent, at, part, part.weights[0] as number, countUpTo(part, part.counts.length))
  }
}

/** Merges the node at `at` with the next, if both exist and are small. */
function merge(parent: Node, at: number): boolean {
  if (at < 0 || at + 1 >= parent.children.length) return false
  const left = parent.children[at] as Node
  const right = parent.children[at + 1] as Node
  if (left.children.length + right.children.length > childCountMax / 2) return false
  left.children.push(...right.children)
  left.weights.push(...right.weights)
  left.counts.push(...right.counts)
  parent.counts[at] = countUpTo(left, left.counts.length)
  removeChild(parent, at + 1)
  return true
}
