/**
 * redis-mode: the rules for the mode of Redis database 0, and for its conversion from always writable to consistent.
 *
 * Terms
 * - record: the catalog entry with the mode.
 * - fence: what a node holds back from its clients during a conversion. It survives a restart.
 * - attempt: one run of the conversion by the leader of the consistent databases. It ends in one commit of the record, which
 *   either flips the mode or aborts.
 *
 * Invariants
 * 1. A consistent database never becomes always writable again.
 * 2. The mode flips only while every node is fenced, and after all of their writes are committed in the consistent database.
 * 3. A node lifts its fence only if a linearizable read that began after the fence was set finds no attempt.
 * 4. A node that joins begins fenced, because an attempt may have missed it.
 *
 * Files in reading order: `record`, `rules`, `messages`.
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
  contradictionOf,
  convertsBeforeGrowth,
  type Fence,
  fenceAtStart,
  mayLiftFence,
  obstacleOf,
  retryMsAfter,
} from './rules.ts'
