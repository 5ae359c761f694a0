import type { SchemaReference, SchemaType } from '../values/index.ts'

/** Sends one request of Confluent's REST API. It throws a retriable error if there is no response. */
export type RegistryCall = (request: {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  readonly path: string
  readonly body?: string
}) => Promise<{ readonly status: number; readonly body: string }>

/** A number, or a GUID, which only a header can have. */
export type SchemaId = number | string

/** A schema as the registry has it. */
export interface Definition {
  readonly type: SchemaType
  readonly text: string
  readonly references: readonly SchemaReference[]
}

export interface CodecSettings {
  readonly subject: string
  /** Values are written and read as this schema. Without it, they are written as `version` and read as they were written. */
  readonly definition?: Definition | undefined
  /**
   * Whether the definition is registered if it is new. Default: true. With false, it must be a version of the subject already.
   */
  readonly isRegistering?: boolean | undefined
  /** The version of the subject as which values are written, if there is no definition. Default: the latest. */
  readonly version?: number | undefined
  readonly message?: string | undefined
  readonly isJson?: boolean | undefined
  readonly isBigint?: boolean | undefined
  readonly valuesMax?: number | undefined
  /** If true, decoders return the JSON text of a value. */
  readonly isPrinted?: boolean | undefined
}

/** An encoder or a decoder throws `invalid-argument`, and only for a fault of the value or the record. */
export type Encoder = (value: unknown) => Uint8Array
export type Decoder = (bytes: Uint8Array) => unknown

/**
 * Gives encoders and decoders, or a promise of one while it has to ask the registry. If the promise rejects, the value or the
 * record is not the cause.
 */
export interface SchemaCodec {
  encoder(): Encoder | Promise<Encoder>
  /** Returns the decoder for the schema that a record names. `header` is the result of `idHeaderOf`. */
  decoderOf(bytes: Uint8Array, header?: Uint8Array): Decoder | Promise<Decoder>
}
