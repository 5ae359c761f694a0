/**
 * streams/start: the calls that run a program as a stream or as a batch job. They check arguments and open the stores; the rest
 * is in streams/worker and streams/batch.
 *
 * Files in reading order: `contract` (the types that programs use), `start`, `options`, `batch`, `batch-input`.
 */
export { type BatchOptions, cancelBatch, runBatch } from './batch.ts'
export type { QueryOptions, StreamWorker, WorkerOptions } from './contract.ts'
export { resetProgram, startWorker } from './start.ts'
