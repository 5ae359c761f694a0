import type { BackoffPolicy } from '../../base/io/index.ts'
import { isQuorateError, type QuorateError } from '../../base/util/index.ts'
import { notMigratedText } from '../../etcd/job-service/index.ts'

/** The backoff between the attempts of a request. */
export const retries: BackoffPolicy = { firstMs: 25, maxMs: 1_000, jitter: { min: 0.5, max: 1 } }
/** A call goes on for this long while the cluster does not respond. Elections and restarts take less. */
export const patienceMs = 60_000

/** Whether the request needs the upgrade of a node, or the migration of its queue that follows the last one. */
export function awaitsUpgrade(error: unknown): error is QuorateError {
  if (isQuorateError(error, 'unimplemented', 'cluster-version-too-low')) return true
  return (
    isQuorateError(error, 'leader-wait-timeout', 'connection-lost') && error.message.includes(notMigratedText)
  )
}

/** Whether an error says nothing about a job: the cluster is in trouble or full, or others keep changing the same keys. */
export function isClusterFailure(error: unknown): boolean {
  return isTransient(error) || isQuorateError(error, 'disk-full', 'conflict')
}

/** Whether the same request may succeed when the cluster has recovered. */
export function isTransient(error: unknown): boolean {
  return isQuorateError(
    error,
    'timeout',
    'outcome-unknown',
    'leader-wait-timeout',
    'revision-wait-timeout',
    'no-leader',
    'not-leader',
    'leader-changed',
    'overloaded',
    'connection-lost',
  )
}
