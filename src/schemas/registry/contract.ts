import type { SchemaReference, SchemaSource } from '../values/index.ts'

export interface RegistryRequest {
  readonly method: string
  /** The path with its query, encoded as in a URL. */
  readonly path: string
  readonly body?: string | undefined
}

export interface RegistryReply {
  readonly status: number
  /** The body in pieces, which may be read at any later time. */
  readonly body: Iterable<string>
}

export interface Outcome {
  /** The reply, which may be sent only if the changes take effect. */
  readonly reply: RegistryReply
  /**
   * The changes of the catalog, to apply all or none. An undefined value deletes the entry; `expected` is the version that it
   * must have.
   */
  readonly changes: readonly {
    readonly name: string
    readonly value: Uint8Array | undefined
    readonly expected: number | undefined
  }[]
}

export interface Entry {
  readonly name: string
  readonly value: Uint8Array
  readonly version: number
}

/** The reads of the catalog. */
export interface Entries {
  get(name: string): Entry | undefined
  /** Returns the entries with a prefix, sorted by name. */
  entries(prefix: string): readonly Entry[]
}

export type Operation = 'describe' | 'write' | 'delete' | 'alter-configs'

export interface Caller {
  /** The name of the user, or undefined if the caller has not logged in. */
  readonly user: string | undefined
  /** Whether the caller may do an operation on a topic. Without a topic, the operation is on the cluster. */
  allows(operation: Operation, topic: string | undefined): boolean
}

export interface Surroundings {
  readonly catalog: Entries
  readonly caller: Caller
  /**
   * Returns the parser's response to each request. If it lacks one, it may throw to interrupt the rules, and run them again when
   * it has it. So each run of the rules sees one state.
   */
  askAll(requests: readonly KeyedParserRequest[]): ParserResponse[]
}

export interface KeyedParserRequest {
  /** Within one registry request, equal keys stand for equal parser requests. */
  readonly key: string
  /** Builds the parser request. It may be called after `askAll` has thrown. */
  build(): ParserRequest
}

export interface Identification {
  /** The references, which go into the GUIDs. */
  readonly references: readonly SchemaReference[]
  readonly normalizes: boolean
  /** Set only in the mode IMPORT. */
  readonly importing?: { readonly hasGuid: boolean } | undefined
}

export type ParserRequest =
  /** Asks for the canonical `text` and its `guid`, the `literalGuid`, a `problemAsNew`, and in an import for `keepsText`. */
  | ({ readonly kind: 'identify'; readonly source: SchemaSource } & Identification)
  /** Asks for the `text` in another format. */
  | { readonly kind: 'format'; readonly source: SchemaSource; readonly format: string }
  /** Asks for the `index` of the first schema in `among` that has the same identity as `source`, or -1. */
  | { readonly kind: 'find'; readonly source: SchemaSource; readonly among: readonly SchemaSource[] }
  /** Asks for the `reasons` why the reader cannot read what the writer writes. */
  | { readonly kind: 'compare'; readonly reader: SchemaSource; readonly writer: SchemaSource }

export interface ParserResponse {
  /** Why the schema cannot be read. Then there is no `text` and no `guid`. */
  readonly problem?: string | undefined
  /** Why the schema may be imported or stay, but not be registered as a new one. */
  readonly problemAsNew?: string | undefined
  readonly text?: string
  readonly guid?: string
  /** The GUID of the text as it is written. */
  readonly literalGuid?: string
  /** True if an import stores the text as it is written, even with a `problem`. */
  readonly keepsText?: boolean
  readonly index?: number
  readonly reasons?: readonly string[]
}
