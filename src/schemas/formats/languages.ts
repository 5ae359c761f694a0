/** Each language is loaded with its first schema. The build replaces this file, and bundles each with its packages. */
import type { AvroSchema } from '../avro/index.ts'
import type { JsonSchema } from '../json-schema/index.ts'
import type { checkOutline, ProtobufSchema } from '../protobuf/index.ts'

interface Languages {
  readonly avro: { readonly AvroSchema: typeof AvroSchema }
  readonly protobuf: {
    readonly ProtobufSchema: typeof ProtobufSchema
    readonly checkOutline: typeof checkOutline
  }
  readonly 'json-schema': { readonly JsonSchema: typeof JsonSchema }
}

export function loadLanguage<Name extends keyof Languages>(name: Name): Languages[Name] {
  return process.getBuiltinModule('node:module').createRequire(import.meta.filename)(`../${name}/index.ts`)
}
