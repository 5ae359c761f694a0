/**
 * base/queues: tasks that wait for their turn, within a bound, and a wait with a time limit.
 */
export { forEachParallel } from './for-each-parallel.ts'
export { Semaphore } from './semaphore.ts'
export { within } from './within.ts'
export { WorkQueue } from './work-queue.ts'
