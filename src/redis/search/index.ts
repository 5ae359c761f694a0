/**
 * search: the indexes of the `FT.*` commands, and their queries. Pure. It loads with the first index, so other modules import
 * only its types, and reach the rest through a `lazy.cjs`. The stemmer is a plain import that loads with this module.
 *
 * Its functions:
 * - `parseDefinition(args): Definition | Refusal`, for the arguments of FT.CREATE after the name. A definition is a `Coverage`.
 * - `alterDefinition(definition, args): Definition | Refusal`, for the arguments of FT.ALTER after the name.
 * - `createIndex(definition, options: IndexOptions): Index`.
 */
export type {
  Coverage,
  Cursor,
  Document,
  Index,
  IndexFacts,
  IndexOptions,
  Reader,
  Refusal,
  View,
} from './contract.ts'
