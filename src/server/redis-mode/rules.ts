import type { ModeResponse } from './messages.ts'
import type { ModeRecord, RedisMode } from './record.ts'

/** Which requests for the always-writable database must wait. */
export type Fence = 'none' | 'writes' | 'all'

interface StartFacts {
  /** The node's `--redis-mode`. */
  readonly flag: RedisMode | undefined
  /** The data directory says that the node was fenced. */
  readonly hasMark: boolean
  /** The node has never opened a replica of the always-writable database. */
  readonly isNew: boolean
  readonly hasJoined: boolean
}

/** Attempts that keep failing pause the writes for about a tenth of the time. */
const retryFactorMax = 10
const [retryMsMin, retryMsMax] = [1_000, 30 * 60_000]

/** The local catalog does not count: after a start it can be behind, and the mode may have flipped meanwhile. */
export function fenceAtStart({ flag, hasMark, isNew, hasJoined }: StartFacts): Fence {
  return hasMark || (isNew && (hasJoined || flag === 'consistent')) ? 'all' : 'none'
}

/**
 * `record` comes from a linearizable read that began after the fence was set. A node that is told to be consistent serves the
 * other mode meanwhile only if it has such data: the clients of a new cluster must never see it.
 */
export function mayLiftFence(
  record: ModeRecord,
  node: { readonly flag: RedisMode | undefined; readonly isEmpty: boolean },
): boolean {
  if (record.mode === 'consistent' || record.isConverting === true) return false
  return node.flag !== 'consistent' || !node.isEmpty
}

/** Why a node with this flag must not start, if there is a reason. */
export function contradictionOf(flag: RedisMode | undefined, { mode }: ModeRecord): string | undefined {
  if (flag !== 'always-writable' || mode !== 'consistent') return undefined
  return (
    '--redis-mode always-writable contradicts the cluster: its Redis database 0 is consistent, and cannot be converted back. ' +
    'Leave the flag out, or set it to consistent'
  )
}

/** Why no attempt may begin, from each node's name and its response to `survey`. A string in its place says why there is none. */
export function obstacleOf(
  survey: readonly (readonly [name: string, response: ModeResponse | string])[],
): string | undefined {
  const obstacles = survey.flatMap(([name, response]) => {
    if (typeof response === 'string') return [`member ${name} ${response}`]
    if (response.flag === 'always-writable') return [`member ${name} runs with --redis-mode always-writable`]
    return response.isLoading === true ? [`member ${name} is new and still copies the data`] : []
  })
  return obstacles.length === 0 ? undefined : obstacles.join('; ')
}

/**
 * Whether database 0 is converted before a node is added. A second node would freeze lists and streams. An operator's choice
 * stands, and so does the mode of a cluster that has several nodes already.
 */
export function convertsBeforeGrowth(
  { mode }: ModeRecord,
  node: { readonly flag: RedisMode | undefined; readonly isAlone: boolean; readonly usesQueues: boolean },
): boolean {
  if (mode === 'consistent' || !node.isAlone) return false
  return node.flag === 'consistent' || (node.flag === undefined && mode === undefined && node.usesQueues)
}

/** The time between a failed attempt that took `pausedMs` and the next one. `failureCount` includes it. */
export function retryMsAfter(pausedMs: number, failureCount: number): number {
  const factor = Math.min(3 * (failureCount - 1), retryFactorMax)
  return Math.min(Math.max(retryMsMin, factor * pausedMs), retryMsMax)
}
