import { JobPermissions, mayUse } from '../../etcd/job-service/index.ts'
import type { QueueSource } from '../console/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import { userOf } from './console-redis.ts'

/** Job queues for the web console. The permissions come from the node's catalog, of which a data node has a copy. */
export function queuesForConsole(wired: WiredNode): QueueSource {
  const permissions = new JobPermissions({ users: wired.access.control, core: wired.core }, wired.catalog)
  return {
    time: wired.platform.time,
    rightsOf({ token, certificateName }, host, queue) {
      const caller = { identify: () => ({ user: userOf(wired, token, certificateName), host }) }
      const checks = permissions.of(caller)
      return { mayPause: mayUse(checks, 'change', queue), mayRepair: mayUse(checks, 'add', queue) }
    },
  }
}
