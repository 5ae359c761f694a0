/**
 * aggregate: the pipeline of FT.AGGREGATE and its expression language. Pure. The caller matches the documents and reads them.
 *
 * 1. `readStep(args, at): { step: Step; end: number } | Refusal | undefined` reads the step that begins at `args[at]`. It returns
 *    undefined for any other word, such as PARAMS or WITHCURSOR, which the caller then reads.
 * 2. `planPipeline(steps, source, options): Pipeline<Doc> | Refusal` checks the properties and compiles the expressions.
 * 3. `pipeline.run(matches)` returns a `Result`, whose `read` returns all rows or one page as a reply.
 *
 * `parsePredicate(text): Predicate | Refusal` compiles an expression on its own.
 */
export type { Fields, Options, Pipeline, Predicate, Reader, Refusal, Result, Source, Value } from './contract.ts'
