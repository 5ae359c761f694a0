import type { JobCaller, JobNode, JobTopics } from './contract.ts'
import type { JobLog } from './job-log.ts'
import type { JobPermissions } from './permissions.ts'

/** What the writes, the streams and the reads of a service share. */
export interface ServiceParts {
  readonly node: JobNode
  readonly topics: JobTopics
  readonly log: JobLog
  readonly permissions: JobPermissions
}

/** Resolves when these queues are migrated. Returns undefined if none needs a migration, so that a write need not wait. */
export function awaitMigrations(
  topics: JobTopics,
  { timeoutMs }: JobCaller,
  queues: Iterable<string>,
): Promise<unknown> | undefined {
  const waits = Array.from(queues, (queue) => topics.migrated(queue, timeoutMs)).filter(Boolean)
  return waits.length === 0 ? undefined : Promise.all(waits)
}
