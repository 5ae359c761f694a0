import { type JobOperation, jobState } from '../../etcd/codec/index.ts'
import { orThrow } from '../../etcd/job-service/index.ts'
import { type Committer, type OpenTransaction, refuseOptions, type TransactionInput } from '../api/index.ts'
import { readFields } from '../arguments/index.ts'
import { beginSend } from '../tracing/index.ts'
import type { JobClient } from './client.ts'
import type { AddedJob, TransactionKeys } from './contract.ts'
import { checkedJob, type Queue, traced } from './new-jobs.ts'
import { delay, jobFields, readId } from './options.ts'
import { explained } from './writer.ts'

/** Stands for the state of a job that does not exist. */
const missing = -1
const states: readonly number[] = [missing, ...Object.values(jobState)]
const isFree = (state: number): boolean => state === missing || state === jobState.cancelled
const isActive = (state: number): boolean => state !== missing && state < jobState.finished
const isPending = (state: number): boolean => state === jobState.waiting || state === jobState.delayed

/** The jobs of one run of a transaction's function. They commit with its keys and records, in one entry of the log. */
export class TransactionJobs implements Committer {
  readonly operations: JobOperation[] = []
  readonly #client: JobClient
  /** By queue and id: the state that the transaction has read, or has given to the job. */
  readonly #known = new Map<string, { readonly state: number; readonly isOwn: boolean }>()

  constructor(client: JobClient) {
    this.#client = client
  }

  static of(transaction: Pick<OpenTransaction, 'committer'>, client: JobClient): TransactionJobs {
    return transaction.committer(() => new TransactionJobs(client))
  }

  async commit(input: TransactionInput, signal: AbortSignal): Promise<boolean> {
    const results = await this.#client.port
      .transact(this.operations, input, signal)
      .catch((error: unknown) => {
        throw explained(error)
      })
    return orThrow(results[0]) !== undefined
  }

  /**
   * Returns whether the state of a job satisfies `holds`. If so, later calls of the transaction see the state `next`. It adds an
   * expectation, so the commit fails if the answer has changed by then.
   */
  async decide(queue: string, id: string, holds: (state: number) => boolean, next: number): Promise<boolean> {
    const known = this.#known.get(`${queue} ${id}`) ?? {
      state: (await this.#client.read('get', { queue, id })).status?.state ?? missing,
      isOwn: false,
    }
    const isTrue = holds(known.state)
    if (!known.isOwn) {
      const same = states.filter((state) => holds(state) === isTrue)
      const expect = {
        queue,
        id,
        states: same.filter((state) => state !== missing),
        mayBeMissing: same.includes(missing),
      }
      this.operations.push({ kind: 'expect', expect })
    }
    this.#known.set(`${queue} ${id}`, isTrue ? { state: next, isOwn: true } : known)
    return isTrue
  }

  /** Notes the state that an operation gives to a job whatever its state was. */
  assume(queue: string, id: string, state: number): void {
    this.#known.set(`${queue} ${id}`, { state, isOwn: true })
  }
}

/** Returns the calls of a transaction on one queue. Their operations keep the order of the calls. */
export function callsIn(transaction: OpenTransaction, queue: Queue): Partial<TransactionKeys> {
  const { client, name } = queue
  const perform = <Result>(
    id: string,
    operation: JobOperation,
    answer: (jobs: TransactionJobs) => Promise<Result>,
  ): Promise<Result> => {
    const jobs = TransactionJobs.of(transaction, client)
    jobs.operations.push(operation)
    return transaction.defer(`${name} ${id}`, () => answer(jobs))
  }
  return {
    addJob: (_, data, options): Promise<AddedJob> => {
      const fields = readFields('addJob', options, jobFields)
      const { job, replace } = checkedJob(queue, 'addJob', data, fields)
      const { id } = job
      const sending = beginSend(queue.destination)
      transaction.onEnd((error) => sending?.end(error, { 'message.id': id }))
      return perform(
        id,
        { kind: 'add', add: { queue: name, job: traced(job, sending), replace } },
        async (jobs) => {
          if (fields.id !== undefined && !replace)
            return { id, isNew: await jobs.decide(name, id, isFree, jobState.waiting) }
          jobs.assume(name, id, jobState.waiting)
          return { id, isNew: true }
        },
      )
    },
    cancelJob: (_, given, options?: unknown) => {
      refuseOptions('cancelJob', options)
      const id = readId(given, 'cancelJob')
      return perform(id, { kind: 'cancel', cancel: { queue: name, id } }, (jobs) =>
        jobs.decide(name, id, isActive, jobState.cancelled),
      )
    },
    postponeJob: (_, given, delayMs, options?: unknown) => {
      refuseOptions('postponeJob', options)
      const id = readId(given, 'postponeJob')
      const postpone = { queue: name, id, delayMs: delay(delayMs, 'postponeJob: delayMs') }
      return perform(id, { kind: 'postpone', postpone }, (jobs) =>
        jobs.decide(name, id, isPending, jobState.delayed),
      )
    },
  }
}
