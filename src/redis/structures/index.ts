/**
 * structures: the data structures that the always-writable and the consistent databases share. Pure.
 *
 * Files in reading order: `values`, `hash`, `slot`, `order` with its uses `score-order`, `hash-order`, `stream-entries`,
 * `stream-groups` and `stream-producers`, then `list-positions`.
 */

export { finish, hashOfString, mixNumber, mixString, seededHashOf, TwoHashes } from './hash.ts'
export { type Hashed, type HashOrder, hashed, orderByHash, pageOf } from './hash-order.ts'
export { positionFor, spread } from './list-positions.ts'
export { countWhile, Order, type OrderView } from './order.ts'
export { orderByScore, type Scored, type ScoreOrder } from './score-order.ts'
export { slotCount, slotOf } from './slot.ts'
export {
  entriesOf,
  isEntryField,
  noEntries,
  orderEntries,
  type StreamEntries,
  type StreamEntry,
} from './stream-entries.ts'
export {
  consumerField,
  type Delivery,
  type DeliveryOrder,
  decodeConsumer,
  decodeDelivery,
  deliveryAt,
  deliveryCountMax,
  deliveryField,
  encodeConsumer,
  encodeDelivery,
  groupField,
  isConsumerField,
  type StreamConsumer,
  type StreamGroup,
  StreamGroups,
} from './stream-groups.ts'
export {
  encodeProduction,
  idempotentIdOf,
  isProductionField,
  type Production,
  productionField,
  StreamProducers,
} from './stream-producers.ts'
export { type CommonTypeName, parseDigits, parseInteger, parseSmallInteger, type TypeName } from './values.ts'
