/**
 * kafka/server/shares: the records of share groups in the partitions that this node leads. The rules are in `kafka/share-groups`.
 *
 * Files in reading order: `share-host` has the partitions, each a `hosted-share`. `share-sessions`, `share-settings`.
 * `dead-letters` copies the records that no member accepts, and `share-measures` is for the metrics.
 */
export type { HostedShare, SharePlace } from './hosted-share.ts'
export { ShareHost } from './share-host.ts'
export type { MeasuredShares, ShareWork } from './share-measures.ts'
export { isFailure, isLastOf, nameOf, type SessionPartition, type ShareSession } from './share-sessions.ts'
export { hintedShareLimits, lockMsIn, shareSettings } from './share-settings.ts'
