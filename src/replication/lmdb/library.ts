// The used part of lmdb. Its CommonJS build must not be loaded as well, because both would share one native key buffer.
export { open } from 'lmdb'
