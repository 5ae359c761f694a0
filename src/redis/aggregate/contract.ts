// What the caller of a pipeline provides, and what it gets back.
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'

/** The value of a property. A string has one character for each byte. A property that a row lacks is `undefined`. */
export type Value = string | number | null | readonly Value[] | Entry | Selection

/** All values at a JSON path. Steps compute with the first, and a reply has the text of all. */
export interface Selection {
  readonly first: string | number | null
  readonly text: string
}

/** A row that the reducer COLLECT has gathered: alternating names and values. */
export interface Entry {
  readonly map: readonly Value[]
}

export interface Refusal {
  readonly error: string
}

/** Returns one property of a document, or undefined if the document lacks it. */
export type Reader<Doc> = (doc: Doc) => Value | undefined | Steps<Value | undefined | Refusal>

/**
 * The documents' side of a pipeline. `Doc` is whatever the caller needs to read one match. A pipeline keeps it, and reads each
 * property as late as possible, so that it loads nothing for a row that it drops. A `Doc` must stay readable until `run` ends.
 */
export interface Source<Doc> {
  /** The properties that the query computes, such as `__score` and the distances of vectors. Each row begins with them. */
  readonly computed: readonly (readonly [name: string, read: Reader<Doc>])[]
  /** Returns the reader of an attribute of the schema, or undefined if there is none. Steps may use it without LOAD. */
  attribute(name: string): Reader<Doc> | undefined
  /** Returns the reader for an argument of LOAD without its `@`: an attribute, a field of a hash, or a JSON path. */
  field(identifier: string): Reader<Doc> | Refusal
  /** Returns the names and values for `LOAD *`: the fields of a hash, or `$` with the text of a JSON document. */
  allFields(doc: Doc): Fields | Steps<Fields | Refusal>
  /** Returns the property `__key`. */
  key(doc: Doc): string
  /** Returns the terms of the query that the document contains, in the query's order, for `matched_terms()`. */
  matchedTerms(doc: Doc): readonly string[]
}

export type Fields = readonly (readonly [name: string, value: Value])[]

export interface Options {
  /** Returns the value of a parameter of PARAMS, whose name comes without the `$`. */
  readonly parameter: (name: string) => string | undefined
  /** The seed of RANDOM_SAMPLE. */
  readonly seed: number
  /** Replaces the defaults of `limits.ts`. */
  readonly limits?: Partial<Limits>
}

export interface Limits {
  /** The most rows that a sort keeps, and the most rows of a result. */
  readonly rowCountMax: number
  /** The most groups of one GROUPBY. */
  readonly groupCountMax: number
  /** The most memory that rows and groups take at one time, by an estimate that is the same on each replica. */
  readonly memoryBytesMax: number
  readonly workUnitsMax: number
}

/** A pipeline whose steps have been checked against its source. It runs once. */
export interface Pipeline<Doc> {
  /** Runs the steps on the matches. An `undefined` among them is a pause, so a generator can yield while it searches. */
  run(matches: Iterable<Doc | undefined>): Steps<Result | Refusal>
}

/** The rows that a pipeline has produced. It refers to no `Doc`, so a cursor can keep it after the view has closed. */
export interface Result {
  /** Returns the number of rows that have not been read. */
  rowsLeft(): number
  /** Returns the approximate memory of the rows that have not been read. */
  sizeBytes(): number
  /** Removes the next `count` rows, or all for `Infinity`, and returns them as the reply of FT.AGGREGATE without a cursor. */
  read(count: number, version: 2 | 3): Steps<Reply>
}

/** An expression on its own, such as the FILTER of FT.CREATE. */
export interface Predicate {
  /** The properties that it uses, without their `@`. They may include `__key`. */
  readonly properties: readonly string[]
  /** Returns whether it holds for the values of `properties`, in their order. It does not hold if its evaluation fails. */
  holds(values: readonly (Value | undefined)[]): boolean
}
