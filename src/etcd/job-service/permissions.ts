import { isQuorateError, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { AclDirectory, authorize } from '../../cluster/auth/index.ts'
import type { CatalogReads } from '../../cluster/catalog/index.ts'
import { type JobOperation, jobState } from '../codec/index.ts'
import { isRandomId, queueOf } from '../jobs/index.ts'
import { type ConsistentCoreReads, prefixRange, type TransactionOperation } from '../mvcc/index.ts'
import type { JobCaller, JobNode, JobRecord } from './contract.ts'

/**
 * What a use of the queue NAME needs: an operation on the topic NAME.jobs, which guards the data of jobs, and access to the keys
 * with the prefix NAME.jobs/, which guards their statuses and the settings. Neither has to exist.
 */
const needs = {
  count: { topic: 'describe', keys: undefined },
  addPlain: { topic: 'write', keys: undefined },
  add: { topic: 'write', keys: 'write' },
  status: { topic: undefined, keys: 'read' },
  change: { topic: undefined, keys: 'write' },
  data: { topic: 'read', keys: 'read' },
  work: { topic: 'read', keys: 'write' },
  remove: { topic: 'delete', keys: 'write' },
} as const

export type Use = keyof typeof needs

export function topicOfQueue(queue: string): string {
  return `${queue}.jobs`
}

/**
 * Returns a key for each queue in which a lease keeps a worker alive. A client needs write access to all of them to revoke that
 * lease, as if they were attached to it.
 */
export function workerKeysOf({ jobs }: ConsistentCoreReads, lease: bigint): Uint8Array[] {
  return jobs.queuesOfLease(lease).map((queue) => utf8Encode(`${topicOfQueue(queue)}/`))
}

/** Checks what a client may do with queues. Errors: `permission-denied`, `user-name-empty`, `auth-token-invalid`. */
export class JobPermissions {
  readonly #node: Pick<JobNode, 'users' | 'core'>
  readonly #acls: AclDirectory

  constructor(node: Pick<JobNode, 'users' | 'core'>, catalog: CatalogReads = node.core.catalog) {
    this.#node = node
    this.#acls = new AclDirectory(catalog)
  }

  /** Changes with each change of users or permissions. */
  get version(): number {
    return this.#node.users?.version ?? 0
  }

  /**
   * Returns the checks for a client, or undefined if it may do everything. They cache what has passed, so they must not be kept
   * across an `await`.
   */
  of({ identify }: Pick<JobCaller, 'identify'>): Checks | undefined {
    const { users, core } = this.#node
    if (users?.isEnabled !== true || identify === undefined) return undefined
    const client = identify()
    users.checkAuthenticated(client.user)
    const topics = authorize({ users, rules: () => this.#acls.at(users.version) }, client)
    const passed = new Set<string>()
    const checkTopic = (operation: 'describe' | 'read' | 'write' | 'delete', topic: string): void => {
      if (!topics.allows(operation, 'topic', topic))
        throw new QuorateError('permission-denied', `no permission to ${operation} the topic ${topic}`)
    }
    const use = (wanted: Use, queue: string): void => {
      if (passed.has(`${wanted} ${queue}`)) return
      const { topic, keys } = needs[wanted]
      if (topic !== undefined) checkTopic(topic, topicOfQueue(queue))
      const { first: key, end: rangeEnd } = prefixRange(utf8Encode(`${topicOfQueue(queue)}/`))
      const interval = { key: key as Uint8Array, rangeEnd: rangeEnd as Uint8Array }
      if (keys !== undefined) users.checkInterval(client.user, 'read', interval)
      if (keys === 'write') users.checkInterval(client.user, 'write', interval)
      passed.add(`${wanted} ${queue}`)
    }
    const keysOf: Parameters<typeof users.checkLease>[3] = function* (lease, skipTo) {
      yield* workerKeysOf(core, lease)
      yield* core.leaseKeys(lease, skipTo)
    }
    return {
      use,
      operation(operation) {
        use(useOf(operation), queueOf(operation))
        if (operation.kind === 'children') use('add', operation.children.queue)
        if (operation.kind === 'bridge') use('data', operation.bridge.queue)
      },
      lease: (lease) => users.checkLease(client.user, 'write', BigInt.asUintN(64, lease), keysOf),
      transaction(transaction, records) {
        users.checkOperation(client.user, transaction, keysOf)
        for (const { topic } of records) checkTopic('write', topic)
      },
    }
  }
}

/** The permission checks for one client. Each throws `permission-denied`. */
export interface Checks {
  use(wanted: Use, queue: string): void
  operation(operation: JobOperation): void
  lease(lease: bigint): void
  transaction(transaction: TransactionOperation, records: readonly JobRecord[]): void
}

export function mayUse(checks: Checks | undefined, use: Use, queue: string): boolean {
  try {
    checks?.use(use, queue)
    return true
  } catch (error) {
    if (!isQuorateError(error, 'permission-denied')) throw error
    return false
  }
}

function useOf(operation: JobOperation): Use {
  switch (operation.kind) {
    case 'add': {
      // A random id that is forgotten with its job can neither reveal nor displace another job.
      const { job, replace } = operation.add
      return !replace && job?.keepMs === 0 && isRandomId(job.id) ? 'addPlain' : 'add'
    }
    case 'expect':
      return 'status'
    case 'cancel':
    case 'postpone':
    case 'send':
    case 'configure':
    case 'schedule':
    case 'unschedule':
      return 'change'
    case 'retry':
    case 'discard':
      return 'add'
    case 'drain':
      return operation.drain.state === jobState.dead ? 'add' : 'remove'
    case 'obliterate':
    case 'bridge':
      return 'remove'
    default:
      return 'work'
  }
}
