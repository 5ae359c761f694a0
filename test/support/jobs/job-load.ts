// What programs do with jobs under faults. They note all of it for `checkJobs`.

import { sleep } from '../../../src/base/io/index.ts'
import { isQuorateError, type SeededRandom } from '../../../src/base/util/index.ts'
import { isClusterFailure } from '../../../src/sdk/jobs/failures.ts'
import {
  type JobClient,
  type JobWorker,
  OpenJobs,
  type RunningJob,
  type TransactionKeys,
} from '../../../src/sdk/jobs/index.ts'
import { OpenTopic } from '../../../src/sdk/topics/index.ts'
import { type AddedJob, type JobHistory, type JobKind, type JobRun, jobRules } from './job-history.ts'
import type { PlainJobs } from './job-programs.ts'

const everyMs = 1_500
const durationsMs = [0, 0, 10, 300, 1_500]
/** This job takes longer than a lock lasts, in its first run. */
const longJob = { name: 'job 3', durationMs: 40_000 } as const

interface Plan {
  readonly name: string
  readonly kind: JobKind
  /** The handler throws in this many attempts. */
  readonly failures: number
  readonly durationMs: number
}

export interface LoadProgram {
  readonly name: string
  readonly client: JobClient
  readonly random: SeededRandom
  /** The functions that are called when it dies, or stalls for longer than a lock lasts. */
  readonly onKilled: Set<() => void>
  /** It has stalled for that long, and has not yet had the time to notice. */
  readonly isStale?: boolean
}

export interface JobLoadOptions {
  readonly history: JobHistory
  now(): number
  /** The wall clocks do not jump, and no other checker watches the keys. */
  readonly isAlone: boolean
  /** Called when the first run of the long job begins. */
  onLongRun?(program: LoadProgram, durationMs: number): void
}

export class JobLoad {
  readonly #options: JobLoadOptions
  #firstMs = 0
  #lastMs: number | undefined

  constructor(options: JobLoadOptions) {
    this.#options = options
  }

  async prepare(program: LoadProgram): Promise<void> {
    const jobs = queueOf(program, 'mail')
    await jobs.create()
    await Promise.all([jobs.setConcurrency(jobRules.concurrency), jobs.setKeyLimits({ inOrder: true })])
    const plan = { name: 'occurrence', kind: 'commit', failures: 0, durationMs: 0 } as const
    const { nextMs = 0 } = await jobs.schedule('tick', plan, {
      everyMs,
      missed: this.#options.isAlone ? 'all' : 'last',
    })
    this.#firstMs = nextMs
  }

  /** Adds one job: by a call, by a transaction, or as a record. One with an id of its own is repeated after an error. */
  async add(program: LoadProgram): Promise<void> {
    const { random, client } = program
    const { history, now, isAlone } = this.#options
    const name = `job ${history.added.length}`
    const way =
      name === longJob.name
        ? 'call'
        : random.pick(['call', 'call', 'key', 'key', 'id', 'transaction', 'record'] as const)
    const plan: Plan = {
      name,
      kind: random.pick(['plain', 'plain', 'commit', 'flow']),
      failures: random.pick([0, 0, 0, 1, jobRules.attempts]),
      durationMs: random.pick(durationsMs),
      ...(name === longJob.name && { ...longJob, failures: 0 }),
    }
    const key = way === 'key' ? random.pick(['a', 'b', 'c', 'd']) : undefined
    const delayMs = way === 'key' || way === 'record' ? 0 : random.pick([0, 0, 0, 100, 1_700])
    const added: AddedJob = {
      ...{ name, kind: plan.kind, program: program.name, key, isDoomed: plan.failures >= jobRules.attempts },
      ...{
        calledAt: now(),
        dueAt: isAlone ? now() + delayMs : undefined,
        acknowledgedAt: undefined,
        id: undefined,
      },
    }
    history.added.push(added)
    const jobs = queueOf(program, 'mail')
    const options = { key, delayMs, id: way === 'id' || way === 'transaction' ? name : undefined }
    const send = async (): Promise<{ readonly id: string } | undefined> => {
      if (way === 'record') return void (await new OpenTopic<Plan>(client.link, jobs.topic).publish(plan))
      if (way === 'transaction')
        return await client.keys.runTransaction((keys) => keys.addJob(jobs, plan, options))
      return await jobs.add(plan, options)
    }
    for (let left = options.id === undefined ? 1 : 20; left > 0 && added.acknowledgedAt === undefined; left--)
      try {
        added.id = (await send())?.id
        added.acknowledgedAt = now()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        await sleep(client.link.time, 200)
      }
  }

  /** Starts a worker for the jobs, and one for their children. An impatient one gives up its slower handlers. */
  async work(program: LoadProgram, isImpatient: boolean): Promise<JobWorker[]> {
    const { attempts, slots } = jobRules
    const options = { concurrency: slots, attempts, backoffMs: 200, interruptions: 100, onError: rethrowBugs }
    return await Promise.all([
      queueOf(program, 'mail').work((job) => this.#handle(program, job), {
        ...options,
        timeoutMs: isImpatient ? 1_000 : undefined,
      }),
      queueOf(program, 'parts').work(
        (job) => patiently(job, job.commit(this.#receipt(program, job.data.name))),
        options,
      ),
    ])
  }

  /** Returns what the workers have yet to do, or else completes the history. */
  async settle(program: LoadProgram): Promise<string | undefined> {
    const { history, isAlone } = this.#options
    const jobs = queueOf(program, 'mail')
    const [schedule] = await jobs.schedules()
    this.#lastMs = schedule?.lastMs ?? this.#lastMs
    await jobs.unschedule('tick')
    for (const name of ['mail', 'parts']) {
      const { pending, delayed } = await queueOf(program, name).counts()
      if (pending + delayed > 0) return `in ${name}, ${pending} jobs are pending, and ${delayed} are delayed`
    }
    const deadLetters = await Array.fromAsync(jobs.deadLetters(), ({ id, data, error }) => {
      const name = data?.name === 'occurrence' ? `occurrence ${id.split('/').at(-1)}` : `${data?.name}`
      return { name, id, error }
    })
    const receipts: string[] = []
    for (let after: string | undefined, isFirst = true; isFirst || after !== undefined; isFirst = false) {
      const page = await queueOf(program, 'receipts').list('waiting', { after })
      receipts.push(...page.jobs.map(({ data }) => `${data?.name}`))
      after = page.next
    }
    const occurrences: string[] = []
    for (let timeMs = this.#firstMs; isAlone && timeMs <= (this.#lastMs ?? this.#firstMs); timeMs += everyMs)
      occurrences.push(`occurrence ${timeMs}`)
    const count = isAlone
      ? await program.client.keys.runTransaction((keys) => keys.getJson<number>('count'))
      : undefined
    history.end = { deadLetters, receipts, occurrences, count }
    // A record becomes a job a moment after its acknowledgement.
    const unseen = history.added.find(
      ({ name, acknowledgedAt }) => acknowledgedAt && !history.runs.some((run) => run.name === name),
    )
    return unseen && `${unseen.name} has not run`
  }

  async #handle(program: LoadProgram, job: RunningJob<Plan>): Promise<void> {
    const { history, now, onLongRun } = this.#options
    const { id, data, attempt, signal, scheduledMs } = job
    const name = scheduledMs === undefined ? data.name : `occurrence ${scheduledMs}`
    const isRepeated = history.runs.some((earlier) => earlier.name === name)
    const run: JobRun = {
      name,
      id,
      worker: program.name,
      attempt,
      beganAt: now(),
      releasedAt: undefined,
      isFinished: false,
    }
    const release = (): void => {
      run.releasedAt ??= now()
      program.onKilled.delete(release)
    }
    history.runs.push(run)
    program.onKilled.add(release)
    signal.addEventListener('abort', release)
    if (signal.aborted || program.isStale === true) release()
    if (name === longJob.name && !isRepeated) onLongRun?.(program, data.durationMs)
    try {
      await sleep(program.client.link.time, isRepeated ? 0 : data.durationMs, signal)
      // It gives up without an error, which must not finish its job.
      if (signal.aborted) return
      if (attempt <= data.failures) throw new Error('planned')
      if (data.kind === 'flow') await patiently(job, this.#flow(program, job, run))
      const receipt = this.#receipt(program, name)
      // The commit frees the key of the job before its response arrives.
      if (data.kind !== 'plain')
        await patiently(
          job,
          job.commit((keys) => receipt(keys).then(release)),
        )
      run.isFinished = true
    } finally {
      release()
    }
  }

  async #flow(program: LoadProgram, job: RunningJob<Plan>, run: JobRun): Promise<void> {
    const { history, now } = this.#options
    const { name } = run
    const value = await job.step('first', () => {
      if (run.releasedAt === undefined) history.steps.push({ name, at: now(), value: undefined })
      return `${program.name} ${now()}`
    })
    history.steps.push({ name, at: now(), value })
    await job.commitStep('second', this.#receipt(program, `${name} step`))
    await job.sleep('nap', 300)
    const children = Array.from({ length: jobRules.childCount }, (_, at) => ({
      data: { ...job.data, name: `${name} child ${at}` },
    }))
    await job.children('parts', queueOf(program, 'parts'), children)
  }

  /** Returns a transaction that leaves a job in a queue without workers. */
  #receipt(program: LoadProgram, name: string): (keys: TransactionKeys) => Promise<void> {
    return async (keys) => {
      if (this.#options.isAlone) keys.putJson('count', ((await keys.getJson<number>('count')) ?? 0) + 1)
      await keys.addJob(queueOf(program, 'receipts'), { name, kind: 'plain', failures: 0, durationMs: 0 })
    }
  }
}

function queueOf({ client }: LoadProgram, name: string): PlainJobs<Plan> {
  return new OpenJobs(client, name) as unknown as PlainJobs<Plan>
}

/** The attempts of a job are planned, so a fault of the cluster uses up none. */
async function patiently(job: RunningJob<Plan>, work: Promise<void>): Promise<void> {
  try {
    await work
  } catch (error) {
    throw isQuorateError(error) && !isQuorateError(error, 'invalid-argument', 'job-failed')
      ? job.retryAfter(100)
      : error
  }
}

/** An error ends the run, unless a handler has planned it or a fault of the cluster has interrupted a step. */
function rethrowBugs(error: unknown, job: unknown): void {
  const isExpected = job === undefined || isClusterFailure(error) || (error as Error).message === 'planned'
  if (!isExpected) void Promise.reject(error)
}
