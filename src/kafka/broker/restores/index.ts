/**
 * kafka/broker/restores: takes one topic from a backup into the running cluster. `server/backup/parts` sends the steps.
 *
 * Invariants
 * 1. Clients see the topic only when it is complete, with the progress of its groups. Until then its name is taken.
 * 2. The catalog and the partitions have all progress, so any node can take the next step.
 * 3. A step that arrives twice or late changes nothing.
 *
 * Files in reading order: `topic-restores`, `batch-pieces`.
 */
export { TopicRestores } from './topic-restores.ts'
