/**
 * redis-codec: the bytes of the Redis protocol (RESP2 and RESP3), as a server reads and writes them. Pure.
 *
 * Text is binary-safe: each character is a byte.
 *
 * Invariants
 * 1. A request is the same, however its bytes are cut into chunks.
 * 2. A reader never holds more than the largest request, and reserves memory only for bytes that have arrived.
 * 3. After a malformed request nothing more is read: its end is unknown.
 *
 * Files in reading order: `request-reader`, `inline-request`, `reply`, `long-reply`.
 *
 * Source: the protocol specification of Redis, versions 2 and 3.
 */

export { isShortReply, sizeOfReply, writeInSteps } from './long-reply.ts'
export { formatDouble, type Reply, writeReply } from './reply.ts'
export { type RequestLimits, RequestReader } from './request-reader.ts'
