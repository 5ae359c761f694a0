/**
 * base/queues: tasks that wait for their turn, within a bound.
 */
export { Semaphore } from './semaphore.ts'
export { WorkQueue } from './work-queue.ts'
