/**
 * Leases with a deadline, which the SDK's option `ttlSeconds` uses. An ordinary lease begins anew under each leader. One with a
 * deadline ends at that time of the wall clock, also after stalls, failovers and restarts.
 */
import type { Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import type { ConsistentCore, LeaseRecord } from '../mvcc/index.ts'

/** This wait is enough to revoke about 10,000 leases. A node whose clock is ahead of the leader's waits this long in vain. */
const overdueWaitMsMax = 4_000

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
