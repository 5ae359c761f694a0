/**
 * schemas/json-schema: JSON Schema from draft 4 to 2020-12, without `$dynamicRef` and `$recursiveRef`.
 *
 * A reader is compatible if it provably allows all that the writer does. As with Confluent, it may require a property that has a
 * default. Confluent compares keyword by keyword and overlooks some, such as `format`, `if`, `patternProperties`, and
 * alternatives of `oneOf` that overlap; here those changes are refused unless they are proven.
 *
 * Invariant: a node runs no pattern on JavaScript's engine, which can take exponential time. A client program does, with a time
 * limit, when it encodes, or fills in the defaults of its own schema.
 *
 * Files in reading order: `rules`, `link`, `drafts`, `validator`, `patterns`, `cases`, `compare`, `sameness`,
 * `defaults`, `json-schema`.
 */
export { JsonSchema } from './json-schema.ts'
