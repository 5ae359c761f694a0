/**
 * Leases with a deadline, which the SDK's option `ttlSeconds` uses. An ordinary lease begins anew under each leader. One with a
 * deadline ends at that time of the wall clock, also after stalls, failovers and restarts.
 */
import type { Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { CallOptions, Group } from '../../replication/groups/index.ts'
import { type ConsistentCore, deadlineClusterVersion, type LeaseRecord } from '../mvcc/index.ts'
import type { EtcdNode } from './node.ts'

/** Enough for the revokes of about 10,000 leases. A node whose clock is ahead of the leader's waits this long in vain. */
const overdueWaitMsMax = 4_000

/**
 * Resolves with whether a lease can have a deadline. The first call raises the cluster version. False: a node runs an
 * older build. Errors: those of a read barrier, and `leader-wait-timeout`.
 */
export async function canKeepDeadlines(
  { group, clusterVersion }: Pick<EtcdNode, 'group' | 'clusterVersion'>,
  options: CallOptions,
): Promise<boolean> {
  if (clusterVersion === undefined) return false
  if (clusterVersion.has(deadlineClusterVersion)) return true
  try {
    // Without a leader, this keeps the caller's timeout.
    await group.readBarrier(options)
    return await clusterVersion.reach(deadlineClusterVersion)
  } catch (error) {
    if (!isQuorateError(error, 'timeout', 'outcome-unknown', 'change-in-progress')) throw error
    // The grant has not been proposed yet.
    throw new QuorateError('leader-wait-timeout', error.message, { cause: error })
  }
}

/**
 * Resolves when the leases whose deadline has passed are gone, or after a few seconds. A starting node waits for this, so that
 * its first clients see no key that has expired while it was down.
 */
export async function awaitOverdueLeases(
  group: Pick<Group<unknown>, 'waitApplied'>,
  core: Pick<ConsistentCore, 'leaseRecords' | 'leaseTimes'>,
  time: Time,
): Promise<void> {
  const wallMs = time.wallMs()
  let overdue: LeaseRecord[] | undefined
  const areGone = (): boolean => {
    try {
      overdue ??= core.leaseRecords().filter(({ deadlineMs = Infinity }) => deadlineMs <= wallMs)
      for (let last = overdue.at(-1); last !== undefined; last = overdue.at(-1)) {
        if (core.leaseTimes(last.id, time.monotonicMs()) !== undefined) return false
        overdue.pop()
      }
      return true
    } catch (error) {
      // A snapshot is replacing the state.
      if (isQuorateError(error, 'leader-changed')) return false
      throw error
    }
  }
  await group.waitApplied(areGone, { timeoutMs: overdueWaitMsMax }).catch((error: unknown) => {
    if (!isQuorateError(error, 'revision-wait-timeout')) throw error
  })
}
