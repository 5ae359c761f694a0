/**
 * schemas/formats: one entry to the three schema languages.
 *
 * Invariants: parsing, comparing and decoding never turn a schema into code, take bounded work, and fetch nothing.
 */
export { guidOf } from './guid.ts'
export { explained, isWellFormed, parseSchema } from './parse-schema.ts'
