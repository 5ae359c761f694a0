/**
 * streams/disk: the stores of `streams/state` in a directory.
 *
 *   DIRECTORY/PROGRAM/worker-N/TASK.store
 *
 * A worker locks the first folder `worker-N` that is free. So any number of workers can be given one directory, and a restarted
 * one finds the state of its predecessor. Each store is a folder of its own.
 */
export { openStores, removeStores, type StoresOptions } from './directory.ts'
