/**
 * indexes: keeps the search indexes of one replica in step with its data. Pure. The indexes themselves are in `redis/search`,
 * which loads with the first definition.
 *
 * Terms
 * - definition: the arguments of FT.CREATE. It is stored in the system database, and is all that the log has of an index.
 * - build: the scan of a database that fills a new index.
 * - backlog: the keys that have changed since the index has read them.
 * - reading: a query's claim on one moment of the data. It is ready when the index has caught up with exactly that moment.
 *
 * Invariants
 * 1. Each covered key whose document differs from the index is in the backlog, or ahead of the build.
 * 2. While a reading waits, the index reads no document as of a later moment. So writes after a query never delay it.
 * 3. An index has the stored data, whatever the time. The caller makes sure that nothing has expired when a reading begins.
 *
 * Files in reading order: `definitions`, `live-index`, `indexes`, `cursors`. The reasons: docs/internals/design/redis-search.md.
 */
export { Cursors } from './cursors.ts'
export { Definitions, type StoredIndex } from './definitions.ts'
export { Indexes, noSuchIndex, search } from './indexes.ts'
export { type LiveIndex, type Reading, savedDocumentCountMin } from './live-index.ts'
