/**
 * backup/worker: the process in which a node runs its continuous backup.
 *
 * Files in reading order: `worker-process` is the side of the node, and `backup-worker` the program that it starts.
 * `backup-messages` has what they send to each other.
 */
export type { NodeCalls } from './backup-messages.ts'
export { runBackupWorker } from './worker-process.ts'
