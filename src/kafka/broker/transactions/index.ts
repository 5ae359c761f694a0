/**
 * kafka/broker/transactions: writes that happen together or not at all, although they are in several groups.
 *
 * Files in reading order:
 * - Transactions of Kafka: `transaction-coordinator` ends them, and `joined-partitions` saves it calls. `producer-ids` is the one
 *   counter for producers.
 * - etcd transactions: `outbox` appends their records. `topic-records` makes batches of them, and `outbox-queues` sorts them.
 */
export { Outbox } from './outbox.ts'
export { ProducerIds } from './producer-ids.ts'
export type { TopicRecord } from './topic-records.ts'
export { TransactionCoordinator, type TransactionCoordinatorOptions } from './transaction-coordinator.ts'
