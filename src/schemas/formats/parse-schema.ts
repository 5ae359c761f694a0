import { isQuorateError } from '../../base/util/index.ts'
import { invalid, parseJson, type Schema, type SchemaSource, schemaLimits } from '../values/index.ts'
import { loadAvro, loadJsonSchema, loadProtobuf } from './lazy.cjs'

const languages = {
  AVRO: { name: 'Avro', parse: (source: SchemaSource) => new (loadAvro().AvroSchema)(source) },
  PROTOBUF: {
    name: 'Protobuf',
    parse: (source: SchemaSource) => new (loadProtobuf().ProtobufSchema)(source),
  },
  JSON: {
    name: 'JSON',
    parse: (source: SchemaSource) => new (loadJsonSchema().JsonSchema)(source),
  },
}

/** Parses a schema of any type. Error: `invalid-argument`, with the place and the cause. */
export function parseSchema(source: SchemaSource): Schema {
  const { text, imports = [] } = source
  const { importsMax, textBytesMax } = schemaLimits
  if (imports.length > importsMax) throw invalid(`the schema has more than ${importsMax} references`)
  const size = imports.reduce((sum, one) => sum + Buffer.byteLength(one.text), Buffer.byteLength(text))
  if (size > textBytesMax) throw invalid(`the schema and its references have more than ${textBytesMax} bytes`)
  const { name, parse } = languages[source.type]
  try {
    return parse(source)
  } catch (error) {
    throw explained(`invalid ${name} schema`, error)
  }
}

/**
 * Whether Confluent's registry may hold a text that `parseSchema` refuses. That registry checks only the grammar of the Protobuf
 * and the JSON Schema that it imports, and it knows more of both languages.
 */
export function isWellFormed({ type, text }: SchemaSource): boolean {
  try {
    if (type === 'PROTOBUF') loadProtobuf().checkOutline(text)
    else parseJson(text)
    return type !== 'AVRO'
  } catch (error) {
    if (!isQuorateError(error, 'invalid-argument')) throw error
    return false
  }
}

/** Puts `subject` before the message of an `invalid-argument` error. Returns any other error as it is. */
export function explained(subject: string, error: unknown): unknown {
  return isQuorateError(error, 'invalid-argument') ? invalid(`${subject}: ${error.message}`) : error
}
