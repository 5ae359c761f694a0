import type { SchemaSource } from '../values/index.ts'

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
  /**
   * Within one request, equal keys stand for equal questions. It may throw to interrupt the rules, and run them again when it has
   * the answer. So each run sees one state. `question` may be called later.
   */
  ask(key: string, question: () => Question): Answer
}

/** A schema imports this version under `name`. */
export interface Reference {
  readonly name: string
  readonly subject: string
  readonly version: number
}

export type Question =
  /** For the `text` to store, and its `guid`. */
  | {
      readonly kind: 'identify'
      readonly source: SchemaSource
      readonly references: readonly Reference[]
      readonly normalizes: boolean
    }
  /** For the `text` in another format. */
  | { readonly kind: 'format'; readonly source: SchemaSource; readonly format: string }
  /** For the `guid` that it would have with its references inlined. */
  | { readonly kind: 'inline'; readonly source: SchemaSource }
  /** For the `reasons` why the reader cannot read what the writer writes. */
  | { readonly kind: 'compare'; readonly reader: SchemaSource; readonly writer: SchemaSource }

export interface Answer {
  /** Why a schema is invalid. Then there is nothing else. */
  readonly problem?: string
  readonly text?: string
  readonly guid?: string
  readonly reasons?: readonly string[]
}
