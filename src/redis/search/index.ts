/**
 * search: the indexes of the `FT.*` commands, and their queries. Pure. It loads with the first index, so other modules import
 * only its types, and reach the rest through a `lazy.cjs`. The stemmers are plain imports that load with this module.
 *
 * Terms
 * - segment: a small index for documents with neighbouring ids. The open one takes new documents, and sealed ones never change.
 * - doc: the number of a document within its segment. A document's id is unique in the index, and a change gives it a new one.
 * - term: a word, stem or tag in the dictionary of a segment. A posting says that a document has a term.
 * - view: the documents as of one version of the index. A part is a segment as a view sees it.
 *
 * Invariants
 * 1. A key has at most one document in each version.
 * 2. Nothing that a view reads changes for it: segments only grow or are replaced, and each deletion has its version.
 * 3. A reply depends only on the documents of the view, and not on their ids or segments, unless it comes from an HNSW graph.
 *    Ties follow the keys.
 * 4. A query that passes a limit gets an error, and never a part of its result.
 *
 * Files in reading order. Definitions: `contract`, `limits`, `arguments`, `schema`, `vector-options`, `definition`.
 * Text: `words`, `languages`, `terms`. Storage: `arrays`, `document-table`, `column`, `postings`, `sealed-terms`, `open-terms`,
 * `segment`, `merge`, `vector-fields`. Updates: `properties`, `extraction`, `insertion`, `snapshot`, `search-index`.
 * Syntax: `query`, `query-scanner`, `field-clauses`, `query-parser`, `request`. Matching: `scorers`, `expansion`, `plan`, `hits`,
 * `matching`, `proximity`, `key-order`, `execution`, `ranking`. Commands: `search-command`, `aggregate-command`, `info-command`,
 * `view`.
 *
 * Sources: the command reference and the search manual of Redis 8, and where they are silent, the replies of RediSearch 2.10.
 * The reasons: docs/internals/design/redis-search.md.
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
export { alterDefinition, type Definition, parseDefinition } from './definition.ts'
export { createIndex } from './search-index.ts'
