/**
 * migrations: everything that rewrites stored data of an older release. Data of every release opens, so a migration is never
 * deleted. test/released runs them on the data that the releases really wrote.
 *
 * | data of               | migration         | runs                                                |
 * | --------------------- | ----------------- | --------------------------------------------------- |
 * | 0.2.0 and older       | `store-checksums` | at the start, before the node loads its store       |
 * | 0.3.0 and older       | `pattern-roles`   | at a voter, before it serves and when users change  |
 * | 0.3.0 and older       | `member-entries`  | at a data member, before it serves                  |
 * | 0.3.0 and older       | `job-queues`      | at the leader, from cluster version 7 on            |
 *
 * Invariants
 * 1. A migration can be interrupted at any point, and then runs again.
 * 2. A migration recognises old data by its form, because it can also come from a backup or from an older node.
 *
 * The files of `job-queues` in reading order: `migrating-node`; `old-job-records` and `old-job-keys` (the old format);
 * `job-queues` (the steps at the leader); `old-key-copier` with `key-changes`; `old-job-translation` (for server/job-bridge,
 * which copies the records); `migration-gate` (the requests that wait).
 *
 * Old data that is only read needs no migration. Its decoder is beside the current one: see docs/internals/formats.
 */
export { JobQueueMigration } from './job-queues.ts'
export { moveMemberEntries } from './member-entries.ts'
export { oldQueueNamedBy, oldTopicSettings, topicsOf as oldTopicsOf } from './old-job-records.ts'
export { PatternRoleMigration } from './pattern-roles.ts'
export { addStoreChecksums } from './store-checksums.ts'
