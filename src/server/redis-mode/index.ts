/**
 * redis-mode: the rules for the mode of Redis database 0, and for its conversion from always writable to consistent.
 *
 * A new cluster is consistent, unless a node chooses the other mode. Always-writable data for which nobody has made that choice
 * comes from an older release or its backup. It is served until all nodes can convert it.
 *
 * Terms
 * - record: the catalog entry with the mode.
 * - survey: a request to all nodes for their flags, their data and their room.
 * - fence: what a node holds back from its clients during a conversion. It survives a restart.
 * - attempt: one run of the conversion by the leader of the consistent databases. It ends in one commit of the record, which
 *   either flips the mode or aborts.
 *
 * Invariants
 * 1. A consistent database never becomes always writable again.
 * 2. The mode flips only while every node is fenced, and after all of their writes are committed in the consistent database.
 * 3. A node lifts its fence only if a linearizable read that began after the fence was set finds a record without an attempt.
 * 4. A new node begins fenced. So a new cluster has no writes before its first record, and no attempt misses a node that joins.
 *
 * Files in reading order: `record`, `rules`, `survey`, `messages`.
 */
export {
  decodeModeRequest,
  decodeModeResponse,
  encodeModeMessage,
  type ModeRequest,
  type ModeResponse,
} from './messages.ts'
export {
  decodeModeRecord,
  encodeModeRecord,
  type ModeRecord,
  modeRecordName,
  type RedisMode,
  redisModes,
} from './record.ts'
export {
  alwaysWritableFlagOf,
  choosingFlagOf,
  contradictionOf,
  type Fence,
  fenceAtStart,
  type ModeFlags,
  mayLiftFence,
  retryMsAfter,
} from './rules.ts'
export { decisionOf, obstacleOf, roundFailureOf, type SurveyedNode } from './survey.ts'
