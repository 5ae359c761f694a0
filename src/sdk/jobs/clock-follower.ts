import { AsyncLocalStorage } from 'node:async_hooks'
import type { ClockFollower } from '../../base/io/index.ts'
import { type JobName, jobState } from '../../etcd/codec/index.ts'
import type { Queue } from './new-jobs.ts'

/** The jobs whose results the current handler awaits. Only a test clock needs to know. */
const awaitedJobs = new AsyncLocalStorage<Set<JobName>>()

/** Notes that the current handler, if there is one, awaits a job. Returns the function that ends this. */
export function noteAwaited(job: JobName): () => void {
  const awaited = awaitedJobs.getStore()?.add(job)
  return () => void awaited?.delete(job)
}

/**
 * Tells a test clock whether the queue of a worker has work. It asks the cluster, because a worker learns of a job later than the
 * test that has added it. A handler that awaits the result of another job has no work until that job is over.
 */
export class QueueFollower implements ClockFollower {
  /**
   * The followers whose workers hold runs. It is static because the workers of a queue may belong to different clients of one
   * test cluster.
   */
  static readonly #all = new Set<QueueFollower>()
  begunCount = 0
  readonly #queue: Queue
  readonly #handlers = new Set<Set<JobName>>()
  #heldCount = 0
  #isStopping = false

  constructor(queue: Queue) {
    this.#queue = queue
  }

  following<Job>(handler: (job: Job) => unknown): (job: Job) => Promise<unknown> {
    return async (job) => {
      const awaited = new Set<JobName>()
      this.#handlers.add(awaited)
      try {
        return await awaitedJobs.run(awaited, handler, job)
      } finally {
        this.#handlers.delete(awaited)
        this.begunCount++
      }
    }
  }

  began(): void {
    this.begunCount++
    if (this.#heldCount++ === 0) QueueFollower.#all.add(this)
  }

  ended(): void {
    this.begunCount++
    if (--this.#heldCount === 0) QueueFollower.#all.delete(this)
  }

  stop(): void {
    this.#isStopping = true
  }

  async look(): ReturnType<ClockFollower['look']> {
    const { client, name } = this.#queue
    const { time } = client.link
    if (this.#isStopping) return { nextMs: Number.POSITIVE_INFINITY }
    const working = { busy: `a handler of the queue ${name} has not returned` }
    if (this.#heldCount > this.#waitingHandlers.length) return working
    const [queue] = (await client.read('describe', { queue: name, withSettings: false, keysMax: 0 })).queues
    const waiting = [...QueueFollower.#all]
      .filter(
        (each) => each.#queue.name === name && each.#queue.client.link.time.testClock === time.testClock,
      )
      .flatMap((each) => each.#waitingHandlers)
    if ((queue?.runs ?? 0) > waiting.length) return working
    for (const job of this.#waitingHandlers.flatMap((awaited) => [...awaited])) {
      const { status } = await client.read('get', job)
      if (status === undefined || status.state >= jobState.finished) return working
    }
    const nextMs = queue?.nextWorkMs || Number.POSITIVE_INFINITY
    return nextMs <= time.wallMs()
      ? { busy: `a delayed or recurring job of the queue ${name} is due` }
      : { nextMs }
  }

  get #waitingHandlers(): Set<JobName>[] {
    return [...this.#handlers].filter(({ size }) => size > 0)
  }
}
