import { QuorateError } from '../../base/util/index.ts'
import { type JobOperation, jobState } from '../../etcd/codec/index.ts'
import { orThrow } from '../../etcd/job-service/index.ts'
import type { Removal, RemovalStep } from './queue-data.ts'
import { findQueue, type QueueVisit } from './queue-reader.ts'

const stepLettersMax = 200

/** The dead letters that a user has agreed to remove: at most `count`, and none that came after `untilMs`. */
export interface Letters {
  readonly queue: string
  readonly count: number
  readonly untilMs: number
}

/** Pauses or resumes a queue. Error `topic-not-found` if it does not exist, because the change would create it. */
export async function setPaused(visit: QueueVisit, queue: string, isPaused: boolean): Promise<void> {
  if ((await findQueue(visit, queue)) === undefined)
    throw new QuorateError('topic-not-found', 'There is no such queue.')
  const configure = { queue, isPaused, concurrency: undefined, rate: undefined, keys: undefined }
  await write(visit, [{ kind: 'configure', configure }])
}

/** Removes a job if it is a dead letter. Numbers are never used again, so a repeated request removes no other job. */
export async function removeLetter(
  visit: QueueVisit,
  letter: { readonly queue: string; readonly number: number },
  removal: Removal,
): Promise<RemovalStep> {
  return { removedCount: await write(visit, [operationOf(removal, letter)]), isDone: true }
}

/** Retries or deletes the oldest of the letters, at most `stepLettersMax`. */
export async function removeLetters(
  visit: QueueVisit,
  { queue, count, untilMs }: Letters,
  removal: Removal,
): Promise<RemovalStep> {
  const request = { queue, state: jobState.dead, limit: stepLettersMax, after: '', dataBytesMax: 0 }
  const { jobs, next } = await visit.calls.jobs('List', request)
  const operations = jobs
    .slice(0, count)
    .flatMap(({ status }) => (status !== undefined && status.timeMs <= untilMs ? status.number : []))
    .map((number) => operationOf(removal, { queue, number }))
  const removedCount = operations.length === 0 ? 0 : await write(visit, operations)
  return { removedCount, isDone: next === '' || operations.length < jobs.length }
}

function operationOf(
  removal: Removal,
  job: { readonly queue: string; readonly number: number },
): JobOperation {
  return removal === 'retry' ? { kind: 'retry', retry: job } : { kind: 'discard', discard: job }
}

/** Returns how many of the operations have changed something. */
async function write({ calls }: QueueVisit, operations: readonly JobOperation[]): Promise<number> {
  const { results } = await calls.jobs('Write', {
    operations,
    txn: undefined,
    records: [],
    session: 0n,
    request: 0,
  })
  return results.map(orThrow).filter(({ changed }) => changed).length
}
