/**
 * rdb: Redis' format for files and for the payloads of DUMP. Pure: bytes in, parts of values out, and the reverse.
 *
 *     file    = ("REDIS" 4 digits | "VALKEY" 3 digits) (opcode ... | type key value)* 0xff u64 CRC-64
 *     payload = (type value | library*) u16 version u64 CRC-64
 *
 * Invariants
 * 1. The reader gives the same parts, however the bytes are split into chunks.
 * 2. It holds one string of the format and the pending entries of one consumer group or the idempotent ids of one stream,
 *    and no whole value or file.
 * 3. Bad input throws `data-damaged`, and a newer format or the value of a module other than JSON `format-unsupported`. Earlier
 *    parts have been emitted by then, so a caller that must change nothing reads twice.
 * 4. Redis 7.0 loads what the writer writes, unless that would lose state. Streams need Redis 7.2, field TTLs 7.4, and a stream
 *    with released entries or deduplication 8.8. A file does not announce its streams: Redis goes by the type of each value.
 *
 * Files in reading order: `format`, `crc64`, `input`, `lzf`, `packed`, `read-value`, `read-stream`, `modules`, `read-file`,
 * `output`, `write-value`, `write-stream`, `write-file`, `payload`.
 *
 * Sources: rdb.h, rdb.c and cluster.c of Redis 7.4; files of Redis 6.2 to 8.8 and Valkey 9.1.
 */
export type { Deduplication, Group, Part, Producer, StreamValue, Value } from './format.ts'
export { noDeduplication } from './format.ts'
export { Input } from './input.ts'
export { dumpLibraries, dumpValue, openPayload, type Payload, readLibraries, readPayload } from './payload.ts'
export { type FileItem, isRdbFile, readFile } from './read-file.ts'
export { FileWriter, writeDatabase, writeDumpedKey, writeKey } from './write-file.ts'
