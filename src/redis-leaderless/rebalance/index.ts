/**
 * rebalance: moves Redis data when nodes join or leave, and drains a node before its removal.
 *
 * The placement is a catalog entry. The leader of group 0 polls all nodes and writes the next version by the rules of `ring`.
 * There is no transfer plan: each version starts `anti-entropy`, which copies what differs and so also resumes after a crash.
 *
 * Invariants
 * 1. A node never returns to an earlier version: it logs the placement with its data, before any of its effects.
 * 2. A live node is removed only after the remaining nodes have its data and its Paxos decisions. Once it drains, it acknowledges
 *    a write only when another node has it.
 *
 * Files in reading order: `messages`, `stored-placement`, `placer`, `drain`.
 */

export { Drain, requestDrain } from './drain.ts'
export { readRequest, writeDrainResponse, writeStatus } from './messages.ts'
export { Placer } from './placer.ts'
export {
  fixedPlacement,
  placementInCatalog,
  type StoredPlacement,
  slotHolders,
} from './stored-placement.ts'
