/**
 * shared-placement: moves the data of Redis clients when members come and go.
 *
 * The placement is an entry of the catalog. The leader of group 0 asks all members how far they are, and writes the next version;
 * `ring` has the rules. Nobody plans which slot goes when: members compare their data after each version (`shared-exchange`), and
 * after a crash they go on where it differs.
 *
 * Invariants
 * 1. A member never returns to an earlier version: it keeps the placement in the log of its data, before its effects.
 * 2. A member that runs is only removed when those that stay have its data and what it has decided. From then on, it answers a
 *    write only when another member has it.
 *
 * Files in reading order: `messages`, `agreed-placement`, `placer`, `hand-over`.
 */

export { Drain, requestDrain } from './drain.ts'
export { readRequest, requestStatus, writeDrainResponse, writeStatus } from './messages.ts'
export { Placer } from './placer.ts'
export { placementInCatalog, placementName, type StoredPlacement } from './stored-placement.ts'
