/**
 * json: the documents of the consistent databases, their paths, and the code of the `JSON.*` commands. Pure. It loads with the
 * first command that needs it, so other modules import only its types, and reach the rest through a `lazy.cjs`.
 *
 * To read documents elsewhere: `parsePath` once, then `valuesAt(keyspace.documents.partsOf(key), path)`. Each value is JSON text,
 * whose kind `kindOf` tells, and `contentsOf` unquotes a string.
 * `DatasetOwner.changed` and `Dataset.applied` report the key for each changed part, but not for an undo. A document is whole
 * only between commands, or on a follower between commit units.
 *
 * Terms
 * - part: a name with a text, as a field of a hash. A document is stored, logged and undone part by part.
 * - slot: a value, as canonical JSON text or as a reference to a node.
 * - node: an array or object that is too large to be one text. Its members and the pages of its elements are parts.
 *
 * Invariants
 * 1. Texts are UTF-8 with one character for each byte, as in requests and replies. Numbers stay text, and so keep their digits.
 * 2. A change writes the parts of the changed value, and at most a few pages for each level of the array that holds it.
 * 3. Each part is reachable from the root exactly once. A command that is refused has changed no part.
 * 4. The text of each stored document is within the limits of `parseJson`, so that it can be restored.
 *
 * Files in reading order. Values: `limits`, `slots`, `scalars`, `parser`, `long-text`, `printer`, `cbor`.
 * Storage: `parts`, `sequence`, `children`, `edits`, `documents`. Paths: `path-parser`, `selection`, `comparisons`, `patterns`.
 * Commands: `requests`, `get-commands`, `read-commands`, `set-commands`, `edit-commands`, `remove-commands`, `commands`.
 *
 * Sources: the command reference of Redis, the replies of Redis 8.8, and RFC 7396.
 * The reasons: docs/internals/design/redis-json.md.
 */
export { ok } from '../codec/index.ts'
export { jsonFromCbor } from './cbor.ts'
export { type CommandName, commands } from './commands.ts'
export { documentText, outlineLengthOf, outlineOf, prepareDocument, valuesAt } from './documents.ts'
export { numbersInResp2 } from './edit-commands.ts'
export { Budget } from './limits.ts'
export { type DocumentStore, type StoredParts, withBudget } from './parts.ts'
export { type Path, parsePath } from './path-parser.ts'
export { contentsOf } from './scalars.ts'
export { kindOf } from './slots.ts'
