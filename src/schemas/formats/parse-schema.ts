import { isQuorateError } from '../../base/util/index.ts'
import { AvroSchema } from '../avro/index.ts'
import { invalid, type Schema, type SchemaSource, schemaLimits } from '../values/index.ts'

const languages = {
  AVRO: { name: 'Avro', parse: (source: SchemaSource) => new AvroSchema(source) },
}

/** Error: `invalid-argument`, with the place and the cause. */
export function parseSchema(source: SchemaSource): Schema {
  const { text, imports = [] } = source
  const { importsMax, textBytesMax } = schemaLimits
  if (imports.length > importsMax) throw invalid(`the schema has more than ${importsMax} references`)
  const size = imports.reduce((sum, one) => sum + Buffer.byteLength(one.text), Buffer.byteLength(text))
  if (size > textBytesMax) throw invalid(`the schema and its references have more than ${textBytesMax} bytes`)
  if (source.type !== 'AVRO') throw invalid(`schemas of the type ${source.type} are not supported`)
  const { name, parse } = languages[source.type]
  try {
    return parse(source)
  } catch (error) {
    throw isQuorateError(error) ? invalid(`invalid ${name} schema: ${error.message}`) : error
  }
}
