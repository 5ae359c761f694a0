import type { SchemaReference, SchemaSource } from '../values/index.ts'

export interface RegistryRequest {
  readonly method: string
  /** With the query, and encoded as in a URL. */
  readonly path: string
  readonly body?: string | undefined
}

export interface RegistryReply {
  readonly status: number
  /** In pieces, which may be read at any later time. */
  readonly body: Iterable<string>
}

export interface Outcome {
  /** Holds only if the changes take effect. */
  readonly reply: RegistryReply
  /** All or none. An undefined value deletes the entry; `expected` is the version that it must have. */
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
  /** Sorted by name. */
  entries(prefix: string): readonly Entry[]
}

export type Operation = 'describe' | 'write' | 'delete' | 'alter-configs'

export interface Caller {
  /** Undefined: it has not logged in. */
  readonly user: string | undefined
  /** Without a topic, the operation is on the cluster. */
  allows(operation: Operation, topic: string | undefined): boolean
}

export interface Surroundings {
  readonly catalog: Entries
  readonly caller: Caller
  /** It may throw to interrupt the rules, and run them again when it has the answers. So each run sees one state. */
  askAll(inquiries: readonly Inquiry[]): Answer[]
}

export interface Inquiry {
  /** Within one request, equal keys stand for equal questions. */
  readonly key: string
  /** It may be called later. */
  question(): Question
}

export interface Identification {
  /** They count in the GUIDs. */
  readonly references: readonly SchemaReference[]
  readonly normalizes: boolean
  /** Set in the mode IMPORT. */
  readonly importing?: { readonly hasGuid: boolean } | undefined
}

export type Question =
  /** For the canonical `text` and its `guid`, the `literalGuid`, a `problemAsNew`, and in an import for `keepsText`. */
  | ({ readonly kind: 'identify'; readonly source: SchemaSource } & Identification)
  /** For the `text` in another format. */
  | { readonly kind: 'format'; readonly source: SchemaSource; readonly format: string }
  /** For the `index` of the first of the others that has the same identity, or -1. */
  | { readonly kind: 'find'; readonly source: SchemaSource; readonly among: readonly SchemaSource[] }
  /** For the `reasons` why the reader cannot read what the writer writes. */
  | { readonly kind: 'compare'; readonly reader: SchemaSource; readonly writer: SchemaSource }

export interface Answer {
  /** Why the schema cannot be read. Then there is no `text` and no `guid`. */
  readonly problem?: string | undefined
  /** Why it may be imported or stay, but not be registered. */
  readonly problemAsNew?: string | undefined
  readonly text?: string
  readonly guid?: string
  /** Of the text as it is written. */
  readonly literalGuid?: string
  /** An import stores the text as it is written, even with a `problem`. */
  readonly keepsText?: boolean
  readonly index?: number
  readonly reasons?: readonly string[]
}
