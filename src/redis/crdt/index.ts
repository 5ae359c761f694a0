/**
 * shared-data: the data of Redis clients, in a form that several members can change at the same time without asking each other.
 * Pure: the current time is an input.
 *
 * Terms
 * - part: what a key has of one type (text, set, hash, sorted set, list, stream), and its expiry.
 * - place: one element of a part: the text of a key, a member of its set, a field of its hash, an
 *   element of its list. versions explains what it holds.
 * - update: the new content of one place. Members send each other updates, and keep them on disk.
 * - packed: kept as bytes in a cell outside the heap, not as objects. Nothing outside this module can tell.
 * - slot: one of 16,384 portions of the keys, by a hash of the key.
 *
 * Rules for changes that were made without knowledge of each other
 * 1. Text, and the value of a field: the last write wins.
 * 2. Increments by whole numbers all count, as long as the text is a number. A write of the text replaces those that it has seen.
 *    An increment by a fraction is such a write.
 * 3. Members of sets and sorted sets, fields, and whole keys: a removal takes only what it has seen, so what was added meanwhile
 *    stays.
 * 4. Scores: the last write wins, and increments all count.
 * 5. Expiry: of two ends that were set, the later one wins. A write without an end only undoes one that it has seen, so a text
 *    that one member writes for good can end because another member has set an end meanwhile.
 * 6. A key has one type: that of its last write. Whatever else was written to it meanwhile is hidden, and goes with the next
 *    removal of the key.
 *
 * Lists have no such rule: the order of elements that several members have moved is not that of anybody. Neither have streams:
 * their readers go on after the last entry that they have seen. So only one member may change them.
 *
 * Invariants
 * 1. Copies that have merged the same updates, in any order, any number of times, answer alike and have equal digests.
 * 2. The digest of a slot covers all its places, also the removed ones. Two copies with the same digest need no comparison.
 *
 * Files in reading order: `register`, `text`, `score`, `order`, `score-order`, `hash`, `hash-order`, `list-places`,
 * `list-positions`, `stream-groups`, `stream-places`, `cells`, `cell-index`, `packed-keys`, `hash-places`, `shared-key`,
 * `digests`, `shared-data`, `slot`, `update-codec`.
 *
 * Source of the rules: the documentation of Active-Active databases of Redis.
 */

export { type CrdtKey, isLinearizable, type PartName, type PartRegisters, type TypeName } from './crdt-key.ts'
export { CrdtMap, idOf, type RegisterName, type Update } from './crdt-map.ts'
export { digestOfRegister, isChanged } from './digests.ts'
export { type HashOrder, orderByHash } from './hash-order.ts'
export { positionFor, spread } from './list-positions.ts'
export { type Element, type Elements, orderElements } from './list-registers.ts'
export {
  type Amount,
  casActor,
  emptyRegister,
  hasValue,
  type Register,
  remove,
  type Write,
  write,
} from './register.ts'
export { addToScore, type ScoreRegister, scoreOf } from './score.ts'
export { orderByScore, type Scored, type ScoreOrder } from './score-order.ts'
export { slotCount, slotOf } from './slot.ts'
export {
  consumerField,
  type Deliveries,
  type Delivery,
  deliveryField,
  encodeDelivery,
  groupField,
  type StreamConsumer,
  type StreamGroup,
} from './stream-groups.ts'
export { isEntryField, orderEntries, type StreamEntries, type StreamEntry } from './stream-registers.ts'
export { addToString, integerIn, parseInteger, type StringRegister, stringOf } from './string.ts'
export { readUpdate, writeUpdate } from './update-codec.ts'
