/**
 * schemas/avro: Avro's schemas, schema resolution and binary encoding, after the specification of Avro 1.12.
 *
 * This module interprets schemas, and generates no code. avsc compiles each record type with `new Function` as it parses, so it
 * cannot run in a node; the tests compare with it. Compatibility is that of Java's SchemaCompatibility, which Confluent calls,
 * and is stricter where Java would read a wrong value or fail later: another logical type, another scale of a decimal, and a
 * default that does not fit its field.
 *
 * Files in reading order: `types`, `parse`, `print`, `defaults`, `resolution`, `json-encoding`, `encode`, `decode`, `decimal`,
 * `avro-schema`.
 */
export { AvroSchema } from './avro-schema.ts'
