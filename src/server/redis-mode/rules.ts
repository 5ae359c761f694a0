import type { ModeRecord, RedisMode } from './record.ts'

/** Which requests for the always-writable database must wait. */
export type Fence = 'none' | 'writes' | 'all'

/** What a node's flags say about the mode. */
export interface ModeFlags {
  readonly redisMode?: RedisMode | undefined
  readonly redisCopies: Readonly<Record<'kept' | 'writes' | 'reads', string | number>>
  readonly redisSplitRule?: string | undefined
  readonly clockErrorMs?: number | undefined
}

interface StartFacts {
  /** The node's `--redis-mode`. */
  readonly flag: RedisMode | undefined
  /** The data directory says that the node was fenced. */
  readonly hasMark: boolean
  /** The node has never opened a replica of the always-writable database. */
  readonly isNew: boolean
  readonly hasJoined: boolean
  /** Its catalog has the record. */
  readonly hasRecord: boolean
}

/** Attempts that keep failing pause the writes for about a tenth of the time. */
const retryFactorMax = 10
const [retryMsMin, retryMsMax] = [1_000, 30 * 60_000]
/** Memory and disk space do not return as soon as a node does. */
const shortageRetryMs = 60_000

/** The first flag of the always-writable mode that does not have its default, if there is one. */
export function alwaysWritableFlagOf(flags: ModeFlags): string | undefined {
  const { redisCopies: copies, redisSplitRule = 'keep-all', clockErrorMs = 0 } = flags
  if (copies.kept !== 'all') return '--redis-copies'
  if (copies.writes !== 'one') return '--redis-write-copies'
  if (copies.reads !== 'one') return '--redis-read-copies'
  if (redisSplitRule !== 'keep-all') return '--redis-split-rule'
  return clockErrorMs > 0 ? '--clock-error' : undefined
}

/** The flag by which a node chooses the always-writable mode, if it does. */
export function choosingFlagOf(flags: ModeFlags): string | undefined {
  if (flags.redisMode === undefined) return alwaysWritableFlagOf(flags)
  return flags.redisMode === 'always-writable' ? '--redis-mode always-writable' : undefined
}

/** Returns the fence with which a node starts. It ignores the mode in the local catalog, which can be behind after a start. */
export function fenceAtStart({ flag, hasMark, isNew, hasJoined, hasRecord }: StartFacts): Fence {
  return hasMark || (isNew && (hasJoined || !hasRecord || flag === 'consistent')) ? 'all' : 'none'
}

/**
 * Whether the node may serve always-writable requests. `record` comes from a linearizable read that began after the fence was
 * set. Without a record, the cluster may be new. A node with `--redis-mode consistent` serves the other mode only if it has such
 * data.
 */
export function mayLiftFence(
  record: ModeRecord | undefined,
  node: { readonly flag: RedisMode | undefined; readonly isEmpty: boolean },
): boolean {
  if (record === undefined || record.mode === 'consistent' || record.isConverting === true) return false
  return node.flag !== 'consistent' || !node.isEmpty
}

/** Why a node with this flag must not start, if there is a reason. */
export function contradictionOf(flag: RedisMode | undefined, { mode }: ModeRecord): string | undefined {
  if (flag !== 'always-writable' || mode !== 'consistent') return undefined
  return (
    '--redis-mode always-writable contradicts the cluster: its Redis database 0 is consistent, and cannot be converted back. ' +
    'Leave the flag out. A new cluster needs it on all members from their first start'
  )
}

/** The time between a failed attempt that took `pausedMs` and the next one. `failureCount` includes it. */
export function retryMsAfter(pausedMs: number, failureCount: number, isShortage: boolean): number {
  const factor = Math.min(3 * (failureCount - 1), retryFactorMax)
  const leastMs = isShortage ? shortageRetryMs * failureCount : retryMsMin
  return Math.min(Math.max(leastMs, factor * pausedMs), retryMsMax)
}
