/**
 * feed: the catalog on a data node, which has no replica of group 0.
 *
 * A data node keeps a complete copy with the versions of the core, in memory and in a file, so it starts and serves while the
 * core is down. It asks one core node for changes, and that node holds the request until there are some. Commits and read
 * barriers go to the core, and end when the copy has caught up. So the users of `Catalog` need not know where they run.
 *
 * A copy is identified by a digest of its entries, not by a log index. So any core node can continue where another one ended,
 * also after its restart, and the survivor of a forced new cluster never sends changes for a history that it did not see.
 *
 * Invariants
 * 1. The copy is always a state that the core had: a commit arrives whole, and so does a full copy. Only a data member of 0.3.0
 *    begins with a part of one: see server/migrations.
 * 2. The copy is never replaced by an older one. A core that has gone back in time stops instead, or is ignored by a node without
 *    roles. Only a restart after damage or a full disk can make the copy older.
 * 3. The copy may be late. Whoever deletes data because an entry is missing needs a `ConfirmedCatalog`.
 *
 * Files in reading order: `messages`, `entry-set`, `source` (core node), `follower` with `client` and `core-calls` (data
 * node), `copy` (its file), `lineage` and `offers` (for a core that has gone back).
 * Format: docs/internals/formats/peers.md.
 */
export { CatalogCopy } from './copy.ts'
export { CoreCalls } from './core-calls.ts'
export { FeedFollower } from './follower.ts'
export { forgottenOf, recoveryEntryName } from './lineage.ts'
export { confirmCatalog, isBefore, type LogPosition, membersEntryName, unfedPrefix } from './messages.ts'
export { askForCopy, type OfferedCopy, offerCopy } from './offers.ts'
export { FeedSource } from './source.ts'
