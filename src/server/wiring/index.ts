/**
 * wiring: connects the protocols of a node with each other.
 *
 * Files: `record-transactions`, `topic-backups`.
 */
export { recordTransactions } from './record-transactions.ts'
export { topicBackupsOf } from './topic-backups.ts'
