/**
 * streams/start: the calls that run a program as a stream. They check arguments and open the stores; the rest is in streams/worker.
 *
 * Files in reading order: `contract` (the types that programs use), `start`, `options`.
 */
export type { QueryOptions, StreamWorker, WorkerOptions } from './contract.ts'
export { linkOf, workerFields } from './options.ts'
export { resetProgram, startWorker } from './start.ts'
