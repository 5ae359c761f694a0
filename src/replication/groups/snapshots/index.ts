/**
 * groups/snapshots: the state of a group in a file. A snapshot lets the log be cut, brings a replica up to date, and is the first
 * state of the child of a split.
 *
 * Files in reading order: `snapshot-writer`, `snapshot-offers`, `snapshot-transfer`, `snapshot-install` with `load-snapshot`. For
 * a split: `seeding` with `seeds`, and `reseed` after a crash.
 */
export { loadSnapshot } from './load-snapshot.ts'
export { findUnsavedChildren, reseed } from './reseed.ts'
export { campaignAtOnce, Seeding } from './seeding.ts'
export { type Seed, Seeds } from './seeds.ts'
export { SnapshotInstall } from './snapshot-install.ts'
export { SnapshotOffers } from './snapshot-offers.ts'
export { SnapshotTransfer } from './snapshot-transfer.ts'
export { SnapshotWriter, snapshotsKept } from './snapshot-writer.ts'
