/**
 * streams/disk: the stores of `streams/state` in a directory, on LMDB.
 *
 *   DIRECTORY/PROGRAM/worker-N/TASK.store
 *
 * A worker locks the first folder `worker-N` that is free. So any number of workers can be given one directory, and a restarted
 * one finds the state of its predecessor. Each store is an environment of its own: to drop a task is to remove a folder.
 */
export { openStores, removeStores, type StoresOptions } from './directory.ts'
