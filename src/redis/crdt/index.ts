/**
 * crdt: Redis data as delta-state CRDTs, which several nodes can write without coordination. Pure: the current time is an input.
 *
 * Every string, hash field, set member, score, list element, stream entry and expiry is a multi-value register with a dotted
 * version vector (`redis/clocks`). A delete leaves a tombstone, which is garbage-collected at a watermark.
 *
 * Concurrent writes
 * 1. Strings and hash values are read last-writer-wins (LWW). A float increment is such a write.
 * 2. Integer increments form a counter like a PN-counter, with a signed sum for each actor. They all count while the string is an
 *    integer. A write resets only the increments that it has seen.
 * 3. Sets, sorted sets, hashes and the keys themselves are add-wins (observed-remove): a delete removes only what it has seen.
 * 4. A score is LWW, with a counter for its increments.
 * 5. The later expiry wins. A write without a TTL clears only an expiry that it has seen, so its value can still expire by a
 *    concurrent EXPIRE.
 * 6. A key has the type of its last write. Other types that were written concurrently are hidden, and go with the next delete.
 *
 * Lists and streams have no rule, so only one node may write them: a merged list would have an order that no client made, and a
 * stream reader would miss entries that are merged in behind its position.
 *
 * Terms
 * - part: the registers of one type within a key, or its expiry.
 * - update: a delta, the new state of one register. Nodes send and log updates.
 * - packed: stored as bytes in a cell outside the heap. Other modules cannot tell.
 *
 * Invariants
 * 1. Replicas that have merged the same updates, in any order and any number of times, give the same replies and digests.
 * 2. The digest of a slot covers all its registers, including tombstones.
 *
 * Files in reading order: `register`, `string`, `score`, `crdt-key`, `crdt-map`, `digests`, `update-codec`,
 * `large-siblings`. Collections: `hash-registers`, `list-registers`, `stream-registers`.
 * Packing: `packed-keys`.
 *
 * Source of the rules: the documentation of Redis's Active-Active databases.
 */

export { slotCount, slotOf } from '../structures/index.ts'
export { type CrdtKey, isLinearizable, type PartName, type PartRegisters } from './crdt-key.ts'
export { CrdtMap, idOf, makesLinearizable, type RegisterName, type Update } from './crdt-map.ts'
export { digestOfRegister, isChanged } from './digests.ts'
export { withoutLargeSiblings } from './large-siblings.ts'
export { type Element, type Elements, orderElements } from './list-registers.ts'
export {
  type Amount,
  casActor,
  countingSums,
  emptyRegister,
  hasValue,
  ordinaryCasActor,
  type Register,
  remove,
  type Write,
  write,
} from './register.ts'
export { addToScore, scoreOf } from './score.ts'
export { addToString, integerIn, stringOf } from './string.ts'
export { readUpdate, writeUpdate } from './update-codec.ts'
