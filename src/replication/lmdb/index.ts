/**
 * lmdb: the backend of `tables` on a real disk.
 *
 * Files in reading order: `store`, `bytes`, `space`; the checks of a file before LMDB opens it: `file`, `layout`, `pages`.
 */
export { openLmdbStore } from './store.ts'
