import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { AccessControl } from '../../cluster/auth/index.ts'
import type { GroupZero } from './group-zero.ts'

const waitMs = 2_000
const retryMs = 100
const logEveryMs = 10_000

interface KnownUsersOptions {
  readonly node: GroupZero['node']
  readonly users: Pick<AccessControl, 'isEnabled'>
  readonly time: Time
  readonly logger: Logger
}

/**
 * For a node that starts without a leader: resolves when it can tell whether access control is on. A catalog without users looks
 * like that of an open cluster, so a node that has joined or is being repaired must serve no client before it has its state.
 * Error: `stopped`.
 */
export async function awaitKnownUsers({ node, users, time, logger }: KnownUsersOptions): Promise<void> {
  const wait = { timeoutMs: waitMs }
  let logMs = time.monotonicMs()
  // A node that has access control on is safe: it needs the access lease.
  while (!users.isEnabled) {
    try {
      // A member publishes its directory after it was added, so that entry follows all users from before.
      if (node.hasJoined) await node.published(wait)
      // Its own log is not enough: the commit index on disk may be before the entry that switched access control on.
      if (node.isStateRebuilt) await node.group.readBarrier(wait)
      return
    } catch (error) {
      if (!isQuorateError(error) || error.code === 'stopped') throw error
    }
    if (time.monotonicMs() >= logMs) {
      const cause = 'this member serves no clients before it has the users, and needs a leader to get them'
      logger.log('warn', 'waiting-for-users', { cause })
      logMs = time.monotonicMs() + logEveryMs
    }
    await sleep(time, retryMs)
  }
}
