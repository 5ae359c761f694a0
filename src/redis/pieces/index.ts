/**
 * pieces: one ordered structure outside V8's heap, for the items of all large collections. Pure.
 *
 * Terms
 * - item: a weight, which is a number, with a name and a value. A tree may have no names, or no values.
 * - piece: one cell with up to 4 KiB of neighbouring items, or with one larger item.
 *
 * Invariants
 * 1. No piece and no node is empty, and a node knows the first weight and the count of each child.
 * 2. A piece uses at least half of its cell, unless it has grown at an end of its node.
 * 3. A change copies a few pieces at most, and visits one node on each level and its neighbours.
 * 4. Nothing keeps a page or an offset beyond one call, so cells may move between any two.
 *
 * Files in reading order: `piece`, `nodes`, `piece-tree`, `packed-order`.
 * The reasons: docs/internals/design/redis-collections.md.
 *
 * Sources: Redis' quicklist and the nodes of its streams for packed leaves, and Dragonfly's B+ tree for sorted sets.
 */
export { PackedOrder, type Packing } from './packed-order.ts'
export type { Item, PieceItems, Shape, TextSink } from './piece.ts'
export { type Owner, PieceTree } from './piece-tree.ts'
