// What the server sees of an index. All strings have one character for each byte.
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { StoredParts } from '../json/index.ts'

export interface Refusal {
  readonly error: string
}

/** The value of a key. It must not change during the steps that read it. */
export type Document =
  | {
      readonly type: 'hash'
      get(field: string): string | undefined
      /** Returns all names and values, alternating. */
      all(): readonly string[] | Steps<readonly string[]>
    }
  | { readonly type: 'json'; readonly parts: StoredParts }

/** The part of a definition that tells which keys an index follows. */
export interface Coverage {
  readonly on: 'hash' | 'json'
  /** A key must begin with one of them. There is at least one, which can be empty. */
  readonly prefixes: readonly string[]
  /** The arguments of FT.CREATE after the name, from which `parseDefinition` returns the same definition. */
  readonly args: readonly string[]
}

export interface IndexOptions {
  /** Seeds the hash of keys. */
  readonly seed: number
}

/** The index of one definition. FT.ALTER makes a new definition, for which the owner builds a new index. */
export interface Index {
  readonly definition: Coverage
  readonly documentCount: number
  /** The memory that it holds. It is cheap to read. */
  readonly bytes: number
  /** How many updates had a document that did not fit the schema. */
  readonly failureCount: number
  /** Whether `maintain` has something to do. */
  readonly needsMaintenance: boolean
  /**
   * Replaces the document of a key that has one of the prefixes. Undefined, or a document of the other type, removes it.
   * One update runs at a time, and views see it from its last step on. An update that is ended by `return` changes nothing.
   */
  update(key: string, document: Document | undefined): Steps<void>
  /** Does about a millisecond of compaction or of linking vectors. It may run between the steps of anything else. */
  maintain(): void
  /** Returns the documents as of now. The caller must close the view. */
  openView(): View
  /** Returns the vector graphs as chunks of bytes, or no chunks if there are none. Updates may run between its steps. */
  saveGraphs(): Steps<readonly Uint8Array[]>
  /**
   * Takes the chunks of `saveGraphs` as a hint, before the first update. Each vector that is then added takes its saved place, so
   * old chunks are safe. Nothing is linked until `endRestore`.
   */
  restoreGraphs(chunks: readonly Uint8Array[]): Steps<void>
  /** Call it when the build has ended. It does nothing if no graph was restored. */
  endRestore(): void
}

/** The commands that read an index. `args` are those after the name of the index. An error is a reply. */
export interface View {
  search(args: readonly string[], reader: Reader): Steps<Reply>
  /** With WITHCURSOR the result has a cursor, from which the caller reads the first batch too. It outlives the view. */
  aggregate(
    args: readonly string[],
    reader: Reader,
  ): Steps<{ readonly reply: Reply } | { readonly cursor: Cursor }>
  tagValues(field: string, reader: Reader): Steps<Reply>
  info(facts: IndexFacts, reader: Reader): Steps<Reply>
  /** Returns the keys of all documents that the reader may read, for FT.DROPINDEX with DD. */
  keys(reader: Pick<Reader, 'mayRead'>): Steps<readonly string[]>
  close(): void
}

/** The client of one command. */
export interface Reader {
  readonly version: 2 | 3
  /** Undefined if the client may read all keys, which is much faster. */
  readonly mayRead: ((key: string) => boolean) | undefined
  /** Returns the document that a key of the view had when the view was opened. */
  load(key: string): Document | undefined
  /** Reads a clock, for the option TIMEOUT. */
  nowMs(): number
}

/** The rows of an FT.AGGREGATE that a client has not read yet. */
export interface Cursor {
  /** The value of MAXIDLE, or its default. */
  readonly idleMsMax: number
  readonly bytes: number
  readonly isDone: boolean
  /** Returns the next batch. The reply to the client is `[batch, id]`, with the id 0 once the cursor is done. */
  read(count: number | undefined, version: 2 | 3): Steps<Reply>
}

/** What FT.INFO reports and only the owner of an index knows. */
export interface IndexFacts {
  readonly name: string
  /** From 0 to 1. It is 1 when the build has ended. */
  readonly builtShare: number
  /** The open cursors of this index and of all indexes, and how many one user can have. */
  readonly cursors: { readonly count: number; readonly allCount: number; readonly countMax: number }
}
