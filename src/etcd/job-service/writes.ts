import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { JobError, JobOperation, JobResult, PutSchedule } from '../codec/index.ts'
import { jobLimits, queueOf, validateOperation, validateTransaction } from '../jobs/index.ts'
import type { TransactionOperation } from '../mvcc/index.ts'
import type { JobCaller, JobKeys, JobWriteOptions } from './contract.ts'
import type { Decision, Prepared } from './job-log.ts'
import { calendarOf } from './occurrences.ts'
import { type Checks, topicOfQueue } from './permissions.ts'
import { awaitMigrations, type ServiceParts } from './service-parts.ts'

/** Checks the operations of a client, and proposes them as one command. */
export class JobWrites {
  readonly #parts: ServiceParts

  constructor(parts: ServiceParts) {
    this.#parts = parts
  }

  /** See `JobService.write`. */
  async write(
    caller: JobCaller,
    operations: readonly JobOperation[],
    options: JobWriteOptions = {},
  ): Promise<readonly JobResult[]> {
    const { transaction, records = [], session } = options
    const count = operations.reduce(
      (sum, each) => sum + (each.kind === 'children' ? each.children.jobs.length : 1),
      0,
    )
    if (count > jobLimits.operations || operations.length > jobLimits.operations)
      throw new QuorateError(
        'too-many-operations',
        `${count} operations on jobs, the limit is ${jobLimits.operations}`,
      )
    if (operations.length === 0) throw new QuorateError('invalid-argument', 'the request has no operation')
    const names = operations.flatMap((each) =>
      each.kind === 'children' ? [queueOf(each), each.children.queue] : queueOf(each),
    )
    const migrated = awaitMigrations(this.#parts.topics, caller, new Set(names))
    if (migrated !== undefined) await migrated
    const prepare = (): Prepared => {
      const checks = this.#parts.permissions.of(caller)
      if (session !== undefined) checks?.lease(session.session)
      if (transaction === undefined) return { ...this.#eachChecked(operations, checks), session }
      validateKeys(transaction)
      validateTransaction(operations)
      checks?.transaction(transaction, records)
      return { operations: operations.map((each) => this.#checked(each, checks, true)), session }
    }
    if (transaction === undefined && records.length > 0)
      throw new QuorateError('invalid-argument', 'records need a transaction')
    if (transaction === undefined) return (await this.#parts.log.propose(caller, prepare)).results
    const decide = (additions: JobKeys['additions'], timeoutMs: number): Promise<Decision> =>
      this.#parts.log.propose({ ...caller, timeoutMs }, () => ({
        ...prepare(),
        keys: { transaction, additions },
      }))
    if (records.length === 0) return (await decide([], caller.timeoutMs)).results
    if (session !== undefined)
      throw new QuorateError('invalid-argument', 'a transaction with records takes no session')
    // The permissions are checked first, because the errors of the outbox tell which topics exist.
    prepare()
    return (await this.#parts.topics.transact(records, caller.timeoutMs, decide)).decision.results
  }

  /**
   * Returns the checked operations. The error of a refused one goes into the command in its place, so that a retry in its session
   * gets the same results.
   */
  #eachChecked(given: readonly JobOperation[], checks: Checks | undefined): Prepared {
    const refusals: JobError[] = []
    const operations = given.map((operation): JobOperation => {
      try {
        return this.#checked(operation, checks, false)
      } catch (error) {
        if (
          !isQuorateError(
            error,
            'invalid-argument',
            'request-too-large',
            'permission-denied',
            'topic-not-found',
          )
        )
          throw error
        refusals.push({ code: error.code, message: error.message })
        return { kind: 'none' }
      }
    })
    return { operations, refusals }
  }

  /** Checks an operation, and adds what the state machine cannot compute: the next occurrence, or the id of a topic. */
  #checked(operation: JobOperation, checks: Checks | undefined, isInTransaction: boolean): JobOperation {
    validateOperation(operation, isInTransaction)
    checks?.operation(operation)
    if (operation.kind === 'schedule')
      return { kind: 'schedule', schedule: this.#withNext(operation.schedule) }
    if (operation.kind !== 'bridge') return operation
    const { queue } = operation.bridge
    const topicId = this.#parts.topics.idOf(topicOfQueue(queue))
    if (topicId === undefined)
      throw new QuorateError('topic-not-found', `there is no topic ${topicOfQueue(queue)}`)
    return { kind: 'bridge', bridge: { queue, topicId } }
  }

  #withNext({ queue, schedule: given }: PutSchedule): PutSchedule {
    const schedule = { ...(given as NonNullable<typeof given>), lastMs: 0 }
    if (schedule.cron !== '') schedule.timeZone ||= 'UTC'
    const nextMs = calendarOf(schedule)(this.#parts.node.time.wallMs())
    if (nextMs === undefined)
      throw new QuorateError('invalid-argument', 'schedule: cron matches no time in the future')
    return { queue, schedule: { ...schedule, nextMs } }
  }
}

/** The response has no results for keys, so the transaction must not ask for any. */
function validateKeys({ success, failure }: TransactionOperation): void {
  const isBlind = success.every(
    (each) => (each.kind === 'put' || each.kind === 'deleteRange') && !each.previous,
  )
  if (!isBlind || failure.length > 0)
    throw new QuorateError(
      'invalid-argument',
      'a transaction with jobs can only put and delete keys, and has no failure',
    )
}
