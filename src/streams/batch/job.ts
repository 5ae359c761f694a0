import { sleep, type Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { describeGroup, type KafkaClient, type TopicPartition } from '../../kafka/client/index.ts'
import { type Bounds, isSame, isTransient, ProgramWorker, type TaskStatus } from '../worker/index.ts'
import type { BatchProgress, BatchResult, JobSettings, OffsetRange } from './contract.ts'
import { Election } from './election.ts'
import { hasEnded, type Run } from './journal.ts'
import { Pace, type Share } from './pace.ts'
import { checkTopicIds, timeFilter, wholeTopics } from './ranges.ts'
import { invalid, type Request } from './request.ts'
import { Steps } from './steps.ts'

const pollMs = 250
const retryMs = 1_000
/** A missing topic is tolerated for this long, because brokers learn of a new topic one after the other. */
const missingMsMax = 5_000
/** The longest wait for a worker to stop. Without brokers, it could never leave its groups or abort its transaction. */
const stopMsMax = 10_000
const cancelAttemptsMax = 10

/**
 * Works on a job until its output is published. Errors: `cancelled`, `stopped`, and those of the program. After any of them the
 * job can be resumed, unless it was cancelled as a whole.
 */
export function runJob(settings: JobSettings, request: Request): Promise<BatchResult> {
  return withSteps(settings, async (steps, client, signal) => {
    if (request.keys.length > 0 && settings.keyStore === undefined)
      throw invalid('a job over keys needs a client of a Quorate cluster, not one of brokers')
    const run = await steps.open(request)
    const wasPublished = hasEnded(run)
    try {
      if (!wasPublished) await new Participant(settings, { steps, client, run }).work(signal)
    } catch (error) {
      // An error after the end of the run is ignored: other workers delete the topics then. The clean-up below still runs,
      // because this worker may have created some of them again.
      await steps.journal.read('stable').catch(() => undefined)
      if (!hasEnded(run)) throw error
    }
    await steps.cleanUp()
    const { last } = run
    if (last.kind !== 'published')
      throw new QuorateError('cancelled', `the job ${settings.job} was cancelled`)
    return { job: settings.job, outputs: last.outputs, publishedAtMs: last.atMs, wasPublished }
  })
}

/** Discards a job that is not published, and ends its workers. Returns false if there is no such job, or it is published. */
export function cancelJob(settings: JobSettings): Promise<boolean> {
  return withSteps(settings, async (steps) => {
    const run = await steps.find()
    for (let attempt = 1; run !== undefined && !hasEnded(run); attempt++) {
      await steps.cancel(run).catch((error: unknown) => {
        if (attempt >= cancelAttemptsMax || !canRetry(error)) throw error
      })
    }
    await steps.cleanUp()
    return run?.last.kind === 'cancelled'
  })
}

/** Runs `work` with a client of its own. Its `signal` is aborted by the user's signal, and when the link closes. */
async function withSteps<Result>(
  settings: JobSettings,
  work: (steps: Steps, client: KafkaClient, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const { link, job } = settings
  const stopping = new AbortController()
  const { signal } = stopping
  const abort = (): void =>
    stopping.abort(
      new QuorateError('cancelled', `this worker has left the job ${job}`, {
        cause: settings.signal?.reason,
      }),
    )
  const run = async (): Promise<Result> => {
    signal.throwIfAborted()
    const client = (await link.client()).fork()
    const reading = { client, signal, decompress: link.compression.decompress }
    const late = Promise.withResolvers<never>()
    let timer: Timer | undefined
    signal.addEventListener('abort', () => {
      timer = link.time.startTimer(stopMsMax, () => late.reject(signal.reason))
    })
    try {
      return await Promise.race([work(new Steps(settings, reading), client, signal), late.promise])
    } finally {
      timer?.cancel()
      client.close()
    }
  }
  if (settings.signal?.aborted) abort()
  settings.signal?.addEventListener('abort', abort)
  const result = link.calls.run(undefined, run)
  const forget = link.beforeClose(async () => {
    stopping.abort(new QuorateError('stopped', 'the client was closed'))
    await Promise.allSettled([result])
  })
  try {
    return await result
  } finally {
    forget()
    settings.signal?.removeEventListener('abort', abort)
  }
}

/** One worker's part in a run. Each round does what the journal and the committed offsets call for. */
class Participant {
  readonly #settings: JobSettings
  readonly #steps: Steps
  readonly #client: KafkaClient
  readonly #run: Run
  /** This worker's part in the election. Undefined while it has left the job to faster workers. */
  #election: Election | undefined
  #working:
    | { readonly worker: ProgramWorker; readonly ranges: readonly OffsetRange[]; readonly pace: Pace }
    | undefined
  #failure: { readonly error: unknown } | undefined

  constructor(
    settings: JobSettings,
    parts: { readonly steps: Steps; readonly client: KafkaClient; readonly run: Run },
  ) {
    this.#settings = settings
    this.#steps = parts.steps
    this.#client = parts.client
    this.#run = parts.run
  }

  /** Resolves when the run has ended. */
  async work(signal: AbortSignal): Promise<void> {
    const { link, warn = link.warn, job } = this.#settings
    this.#takePart()
    try {
      for (let workedMs = link.time.monotonicMs(); !hasEnded(this.#run);) {
        signal.throwIfAborted()
        try {
          await this.#round()
          workedMs = link.time.monotonicMs()
        } catch (error) {
          signal.throwIfAborted()
          const isNew =
            isQuorateError(error, 'topic-not-found') && link.time.monotonicMs() - workedMs < missingMsMax
          if (this.#failure !== undefined || !(isNew || canRetry(error))) throw error
          if (!isNew) warn(`job ${job}: it tries again: ${(error as Error).message}`)
          await sleep(link.time, retryMs)
        }
      }
    } finally {
      await this.#leave()
    }
  }

  async #round(): Promise<void> {
    const [steps, run] = [this.#steps, this.#run]
    await steps.journal.read('stable')
    if (hasEnded(run)) return
    if (this.#failure !== undefined) throw this.#failure.error
    if (this.#election?.failure !== undefined && !canRetry(this.#election.failure))
      throw this.#election.failure
    if (run.last.kind === 'opened') {
      this.#report('preparing', [])
      if (this.#election?.isElected) return await steps.prepare(run)
    } else {
      this.#working ??= await this.#startWorker()
      const { tasks } = await this.#working.worker.status()
      const isFinished = tasks.every((task) => task.isFinished)
      this.#report(isFinished ? 'publishing' : 'running', tasks)
      if (isFinished && this.#election?.isElected) return await steps.publish(run)
      if (this.#election === undefined) await this.#returnIfAlone()
      else if (!isFinished && (await this.#isStraggler(tasks))) await this.#standAside()
    }
    await sleep(this.#client.time, pollMs)
  }

  async #startWorker(): Promise<{ worker: ProgramWorker; ranges: OffsetRange[]; pace: Pace }> {
    const [steps, run, client] = [this.#steps, this.#run, this.#client]
    const topicOf = (topic: string): string => steps.topicOf(run, topic)
    await checkTopicIds(client, run.opened)
    // This fails if a staged topic was deleted. The worker would create it again, and the job would publish only part of its
    // output.
    await wholeTopics(client, steps.plan.outputs.map(topicOf))
    const keyTopics = run.opened.request.keys.map(({ topic }) => topicOf(topic))
    const ranges = [...run.opened.ranges, ...(await wholeTopics(client, keyTopics))]
    const bounds: Bounds = {
      topicOf,
      rangeOf: (topic, partition) =>
        ranges.find((range) => isSame(range, { topic, partition })) ?? { start: 0, end: 0 },
      keeps: timeFilter(steps.plan, run.opened.request),
    }
    const name = steps.nameOf(run)
    const plan = steps.planOf(run)
    const stores = await this.#settings.openStores(name)
    const worker = await ProgramWorker.start({ ...this.#settings, plan, bounds, stores })
    worker.done.catch((error: unknown) => {
      this.#failure = { error }
    })
    return { worker, ranges, pace: new Pace() }
  }

  async #isStraggler(tasks: readonly TaskStatus[]): Promise<boolean> {
    const { members = [] } = (await describeGroup(this.#client, this.#steps.nameOf(this.#run))) ?? {}
    const tasksIn = (partitions: readonly TopicPartition[]): TaskStatus[] =>
      tasks.filter((task) => partitions.some((each) => isSame(each, task)))
    const shares = new Map<string, Share>()
    for (const { id, partitions } of members) {
      const theirs = tasksIn(partitions)
      const assignment = theirs.some(({ here }) => here === 'restoring')
        ? undefined
        : JSON.stringify(partitions)
      shares.set(id, { assignment, ...this.#offsetsOf(theirs) })
    }
    const me = members.find(({ partitions }) => tasksIn(partitions).some(({ here }) => here !== undefined))
    return this.#working?.pace.isStraggler(me?.id ?? '', shares, this.#client.time.monotonicMs()) === true
  }

  async #standAside(): Promise<void> {
    const { link, warn = link.warn, job } = this.#settings
    warn(`job ${job}: this worker is much slower than others, and leaves its partitions to them`)
    await this.#leave()
  }

  async #returnIfAlone(): Promise<void> {
    const group = await describeGroup(this.#client, this.#steps.electionGroupOf(this.#run))
    if ((group?.members.length ?? 0) > 0) return
    await this.#steps.journal.read('stable')
    if (hasEnded(this.#run)) return
    this.#working = undefined
    this.#takePart()
  }

  #takePart(): void {
    const { journal } = this.#steps
    this.#election = new Election(
      this.#client,
      this.#steps.electionGroupOf(this.#run),
      journal.topic,
      this.#settings.sessionMs,
    )
  }

  async #leave(): Promise<void> {
    await Promise.all([this.#election?.leave(), this.#working?.worker.stop()])
    this.#election = undefined
  }

  #report(phase: BatchProgress['phase'], tasks: readonly TaskStatus[]): void {
    const { offsetsRead, offsetsLeft } = this.#offsetsOf(tasks)
    this.#settings.onProgress?.({
      job: this.#settings.job,
      phase,
      offsetsRead,
      offsetCount: offsetsRead + offsetsLeft,
      tasksFinished: tasks.filter(({ isFinished }) => isFinished).length,
      taskCount: tasks.length,
    })
  }

  /** Returns how many offsets the source tasks among these have read, and how many they have left. */
  #offsetsOf(tasks: readonly TaskStatus[]): Pick<Share, 'offsetsRead' | 'offsetsLeft'> {
    let [offsetsRead, offsetsLeft] = [0, 0]
    for (const task of tasks) {
      const { start = 0, end = 0 } = this.#working?.ranges.find((range) => isSame(range, task)) ?? {}
      const offset = task.isFinished ? end : Math.min(Math.max(task.offset, start), end)
      offsetsRead += offset - start
      offsetsLeft += end - offset
    }
    return { offsetsRead, offsetsLeft }
  }
}

/** Whether a step may be repeated after this error. `session-expired` only means that another worker has fenced this one. */
function canRetry(error: unknown): boolean {
  return isTransient(error) || isQuorateError(error, 'session-expired')
}
