import { type JobPriority, moveOf, newState, plainId, type Transaction } from '../../kafka/jobs/index.ts'
import type { Sending } from '../tracing/index.ts'
import type { AddedJob } from './contract.ts'
import type { JobStore } from './store.ts'

/** Of one call of `addAll`, at the same time. */
const writesMax = { records: 2_000, transactions: 64 } as const

/** A job whose arguments are checked. */
export interface CheckedJob {
  readonly value: Uint8Array
  readonly id: string | undefined
  readonly hasStatus: boolean
  readonly delayMs: number
  readonly keepMs: number
  readonly replace: boolean
  readonly priority: JobPriority
}

/** What a job is a part of. */
interface Circumstances {
  readonly sending: Sending | undefined
  readonly transaction?: Transaction
}

/** The topics of the queue must exist. A transaction orders the jobs of one id by itself. */
export function addJob(store: JobStore, job: CheckedJob, circumstances: Circumstances): Promise<AddedJob> {
  const write = (): Promise<AddedJob> => writeJob(store, job, circumstances)
  return job.id === undefined || circumstances.transaction !== undefined
    ? write()
    : store.inTurn(job.id, write)
}

async function writeJob(
  store: JobStore,
  job: CheckedJob,
  { sending, transaction }: Circumstances,
): Promise<AddedJob> {
  const { value, id, hasStatus, delayMs, keepMs, replace, priority } = job
  const { queue } = store
  if (priority !== 'normal') await store.preparePriority(priority)
  const record = sending === undefined ? { value } : { value, headers: sending.headersWith() }
  const token = store.newToken()
  const dueMs = delayMs > 0 ? Math.ceil(queue.time.wallMs() + delayMs) : 0
  if (hasStatus) {
    const state = { ...newState(id ?? token, dueMs), token, priority }
    const statuses = transaction === undefined ? queue.statuses : queue.statuses.within(transaction)
    return { id: state.id, isNew: await statuses.add(state, record, { keepMs, replaces: replace }) }
  }
  const state = { ...newState(plainId(queue.name, token), dueMs), priority }
  const move = moveOf(record, state, queue.time.wallMs())
  if (transaction === undefined) await queue.write(move)
  else queue.keys.append(transaction, move)
  return { id: state.id, isNew: true }
}

/** The results are in the order of the jobs. It ends early when the signal is aborted. */
export async function addJobs(
  store: JobStore,
  jobs: readonly CheckedJob[],
  { signal, sending }: { readonly signal: AbortSignal | undefined; readonly sending: Sending | undefined },
): Promise<AddedJob[]> {
  const { publisher } = store.link
  const laneCount = jobs.some(({ hasStatus }) => hasStatus) ? writesMax.transactions : writesMax.records
  const added: AddedJob[] = []
  // All lanes share it, and the first that fails or is cancelled ends it for the others.
  const left = (function* () {
    yield* jobs.entries()
  })()
  const lane = async (): Promise<void> => {
    for (const [i, job] of left) {
      while (publisher.isFull) await publisher.hasRoom()
      if (signal?.aborted === true) return
      added[i] = await addJob(store, job, { sending })
    }
  }
  await Promise.all(Array.from({ length: Math.min(laneCount, jobs.length) }, lane))
  return added
}
