export type SchemaType = 'AVRO' | 'PROTOBUF' | 'JSON'

/** A schema imports this version of a subject under `name`. */
export interface SchemaReference {
  /** The full name of an Avro type, the path in a Protobuf import, or the URL in a `$ref`. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

export interface SchemaImport {
  /** The name under which the schema is referenced. */
  readonly name: string
  readonly text: string
}

export interface SchemaSource {
  readonly type: SchemaType
  /** The text of the schema. For Protobuf, it is a .proto file or a FileDescriptorProto in base64. */
  readonly text: string
  /** All references, also the indirect ones, each after those that it needs. */
  readonly imports?: readonly SchemaImport[] | undefined
}

/** A valid schema. Its methods take bounded work, and throw `invalid-argument`. */
export interface Schema {
  readonly type: SchemaType
  /** A text that is the same for schemas that differ only in layout. It loses nothing that concerns a reader. */
  readonly canonical: string
  /** Returns a text that is also the same for schemas that differ in an order or a spelling without meaning. */
  normalized(): string
  /** Returns a text that is the same for schemas that a lookup in a subject treats as one. It is never stored. */
  identity(): string
  /** Returns a mistake that a stored schema may keep but a new one may not have, or undefined if there is none. */
  whyNotAsNew(): string | undefined
  /** Returns the text in a format: "serialized" for Protobuf, or "resolved" for Avro. Any other gives the canonical text. */
  formatted(format: string | undefined): string
  /** Returns the reasons why this schema cannot read all that `writer` allows. The list is empty only if it certainly can. */
  whyCannotRead(writer: Schema): string[]
  /** Returns a function that encodes a value to the bytes that follow the id of the schema in a record. */
  encoder(options: EncodeOptions): (value: unknown) => Uint8Array
  decoder(options: DecodeOptions): (bytes: Uint8Array) => unknown
}

export interface EncodeOptions {
  /** The name of a Protobuf message. Default: the first of the file. */
  readonly message?: string | undefined
  /**
   * True if the values come from `parseJsonAsWritten`. They are in the language's own JSON, or as `printJson` writes them: bytes
   * are in base64, and NaN and Infinity are strings.
   */
  readonly isJson?: boolean | undefined
}

export interface DecodeOptions {
  /** The reader's schema. The values get its fields instead of the writer's. */
  readonly reader?: Schema | undefined
  /** The name of the Protobuf message to expect, if serializers disagree about what the message indexes of a record mean. */
  readonly message?: string | undefined
  /** If true, every 64-bit integer is a bigint. Otherwise only those are that a number cannot hold. */
  readonly isBigint?: boolean | undefined
  /** True if the values will be printed as JSON, which an encoder with `isJson` must read as the same values. */
  readonly isPrinted?: boolean | undefined
  /** The most fields and elements in one record. Default: `schemaLimits.valuesMax`. */
  readonly valuesMax?: number | undefined
}

export const schemaLimits = {
  /** The size of a schema and its references together. */
  textBytesMax: 1_048_576,
  importsMax: 100,
  /** The nesting of the JSON of a schema, and of a value. */
  depthMax: 200,
  /** The fields and elements in one record. Some take no bytes, so the record's size does not bound them. */
  valuesMax: 5_000_000,
  /** The steps of one comparison of two schemas. */
  compareStepsMax: 500_000,
  reasonsMax: 20,
} as const

/** One version of a subject in a registry. */
export interface SchemaVersion {
  readonly version: number
  readonly id: number
  readonly type: SchemaType
  readonly text: string
  readonly references: readonly SchemaReference[]
}
