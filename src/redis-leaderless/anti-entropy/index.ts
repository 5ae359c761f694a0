/**
 * shared-exchange: keeps the data of Redis clients equal on all members of a cluster, while each of them accepts writes.
 *
 * Every member sends what its clients change to each other keeper, in batches. After a start, a change of the members, or when
 * too much waits, it compares digests with the other one instead, and sends what that one lacks. `shared-data` has the rules by
 * which changes merge. So members that can reach each other have the same data soon, whatever happened before.
 *
 * Terms
 * - link: what a member does to keep one other member up to date. There is one in each direction.
 * - sweep: all changes that waited on a link at one moment.
 * - settled: all own writes up to this stamp are durable on every member.
 * - horizon: all members have all removals up to this stamp, so that they can forget them.
 * - epoch: a number that stands for the members of the cluster, for those that were removed, and for the keepers.
 * - keeper: a member that keeps a slot. `ring` says who that is.
 *
 * Invariants
 * 1. Nothing leaves a member before it is durable there, and it counts as copied when it is durable at the other one.
 * 2. A message shows places as they are when it is written, never as they were. A member that has forgotten removals takes
 *    changes only from one that knows the same horizon. So no old message brings back what was removed.
 * 3. The horizon only grows. A member counts for it as long as it belongs to the cluster, also while it is away.
 * 4. A stamp that is too far ahead is refused before anything of its message is merged.
 * 5. Messages of channels arrive once or not at all, and after the changes that were made before them.
 * 6. Who has data of a slot that it does not keep drops it when all keepers have it. Until then the horizon waits, because nobody
 *    tells this member what was removed there.
 *
 * Files in reading order: `contract`, `copy-count`, `watermark`, `digests`, `messages`, `waiting-places`, `link`, `problems`,
 * `antiEntropy`.
 */

export { AntiEntropy, type AntiEntropyOptions } from './anti-entropy.ts'
export { actorOf, type LocalReplica, type Members } from './contract.ts'
export { countOf, type Quorum } from './quorum.ts'
