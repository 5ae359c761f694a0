// The used part of lmdb. Its CommonJS edition must not load beside this one, because both would share one native key buffer.
export { open } from 'lmdb'
