/**
 * schemas/move: copies a registry with Confluent's REST API into Quorate's, exactly or not at all.
 *
 * Invariants
 * 1. The target is closed for new schemas from the first request until all is verified. Otherwise a new schema could get an id
 *    that old records carry, and they would be decoded with it.
 * 2. The source is only read.
 * 3. Every step can be repeated, so a move that failed or was killed can be run again.
 *
 * Files in reading order: `move`, `snapshot`, `verify`.
 */
export { type Moved, moveRegistry } from './move.ts'
