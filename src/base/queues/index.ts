/**
 * base/queues: tasks that wait for their turn, within a bound.
 */
export { WorkQueue } from './work-queue.ts'
