/**
 * aggregate: the pipeline of FT.AGGREGATE and its expression language. Pure. The caller matches the documents and reads them.
 *
 * 1. `readStep` reads one step from the arguments. It leaves any other word, such as PARAMS or WITHCURSOR, to the caller.
 * 2. `planPipeline` checks the properties of the steps against a `Source`, and compiles their expressions.
 * 3. `Pipeline.run` turns the matches into a `Result`, whose `read` returns all rows or one page as a reply.
 *
 * `parsePredicate` compiles an expression on its own, for the FILTER of FT.CREATE.
 *
 * Terms
 * - step: one LOAD, GROUPBY, APPLY, FILTER, SORTBY or LIMIT. It is not related to the `Steps` between two pauses.
 * - property: a named value of a row. Its slot is its index among the row's values.
 * - stage: the work of a step on one row. A property is loaded by a stage just before its first use.
 *
 * Invariants
 * 1. Strings are UTF-8 with one character for each byte. Functions count and compare bytes.
 * 2. The same steps, matches and seed give the same rows. Sorts are stable, and groups keep the order of their first rows.
 * 3. A result is whole. A limit, or a missing value in an expression, refuses the command before any row is read.
 * 4. The work between two pauses is bounded by `Budget`, whatever the values are.
 *
 * Files in reading order: `contract`, `limits`, `values`. Expressions: `expressions`, `operators`, `functions`, `calendar`,
 * `time-formats`. Pipelines: `words`, `step-parser`, `pipeline`, `scope`, `sorting`, `groups`, `identity-map`, `reducers`,
 * `result`.
 *
 * Sources: the command reference and the search manual of Redis 8, and where they are silent, the replies of RediSearch 2.10.
 */
export type { Options, Predicate, Refusal, Result, Selection, Source, Value } from './contract.ts'
export { parsePredicate } from './expressions.ts'
export { planPipeline } from './pipeline.ts'
export { sortedIndexes } from './sorting.ts'
export { readStep, type Step } from './step-parser.ts'
