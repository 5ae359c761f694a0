/**
 * kafka/compression: the codecs of record batches. LZ4 and Snappy are implemented here, because they must stop at a limit for the
 * output and yield to the event loop; gzip and zstd come from the platform. The server compresses only the batches that it
 * rewrites.
 *
 * Terms
 * - portable: every Kafka consumer can read the compressed bytes. The LZ4 format allows more than Java's consumer does.
 *
 * Files in reading order: `record-compression`; `expansion-queue`; `lz4` with `xxhash32`, and `snappy`; `lz77` has what
 * both share.
 */
export { type BorrowedRecords, ExpansionQueue } from './expansion-queue.ts'
export { compressLz4, decompressLz4 } from './lz4.ts'
export { createRecordCompression, noCompression, type RecordCompression } from './record-compression.ts'
export { compressSnappy, decompressSnappy } from './snappy.ts'
