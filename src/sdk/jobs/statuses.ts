import { backoffMs, randomUnit, type Timer } from '../../base/io/index.ts'
import { type ErrorCode, QuorateError } from '../../base/util/index.ts'
import {
  type JobChange,
  type JobName,
  type JobStatus,
  type JobWatch,
  jobState,
} from '../../etcd/codec/index.ts'
import type { KafkaLink } from '../topics/index.ts'
import { isTransient, retries } from './failures.ts'
import type { JobPort } from './port.ts'
import { explained } from './writer.ts'

const watchesPerRequest = 1_000
/** The stream stays open for this long after its last watch, for programs that await one result after the other. */
const lingerMs = 10_000

/** Gets each status of a job. The last call has a job that is over, undefined for one that is missing, or an error. */
export type StatusListener = (status: JobStatus | undefined, error?: unknown) => void

/** The one stream over which a program learns the statuses of all jobs that it waits for. It survives its connections. */
export class StatusStream {
  readonly #link: Pick<KafkaLink, 'time' | 'entropy'>
  readonly #port: JobPort
  readonly #watches = new Map<number, { readonly watch: JobWatch; readonly listener: StatusListener }>()
  #lastId = 0
  #added: JobWatch[] = []
  #removed: JobWatch[] = []
  #stream: ReturnType<JobPort['watch']> | undefined
  /** Opens the stream again, or closes it when it is idle. */
  #timer: Timer | undefined
  #failureCount = 0
  #isFlushing = false

  constructor(link: Pick<KafkaLink, 'time' | 'entropy'>, port: JobPort) {
    this.#link = link
    this.#port = port
  }

  /** Returns the function that ends the watch early. */
  watch({ queue, id }: JobName, listener: StatusListener): () => void {
    const watch = { watchId: ++this.#lastId, queue, id }
    this.#watches.set(watch.watchId, { watch, listener })
    this.#added.push(watch)
    this.#flushLater()
    return () => {
      if (!this.#watches.delete(watch.watchId)) return
      this.#removed.push(watch)
      this.#flushLater()
    }
  }

  /** Fails all watches. */
  end(error: unknown): void {
    const watches = [...this.#watches.values()]
    this.#watches.clear()
    this.#close()
    for (const { listener } of watches) listener(undefined, error)
  }

  #close(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#stream?.close()
    this.#stream = undefined
  }

  #flushLater(): void {
    if (this.#isFlushing) return
    this.#isFlushing = true
    void this.#link.time.yieldTurn().then(() => this.#flush())
  }

  #flush(): void {
    let [add, remove] = [this.#added.filter(({ watchId }) => this.#watches.has(watchId)), this.#removed]
    this.#isFlushing = false
    this.#added = []
    this.#removed = []
    if (this.#stream === undefined) {
      if (this.#timer !== undefined || this.#watches.size === 0) return
      this.#stream = this.#port.watch({
        onResponse: ({ changes }) => this.#received(changes),
        onEnd: (error) => this.#ended(error),
      })
      add = Array.from(this.#watches.values(), ({ watch }) => watch)
      remove = []
    }
    for (let at = 0; at < Math.max(add.length, remove.length); at += watchesPerRequest)
      this.#stream.send({
        add: add.slice(at, at + watchesPerRequest),
        remove: remove.slice(at, at + watchesPerRequest),
      })
    this.#timer?.cancel()
    this.#timer =
      this.#watches.size === 0 ? this.#link.time.startTimer(lingerMs, () => this.#close()) : undefined
  }

  #received(changes: readonly JobChange[]): void {
    this.#failureCount = 0
    for (const { watchId, status, error } of changes) {
      const listener = this.#watches.get(watchId)?.listener
      if (status === undefined || status.state >= jobState.finished) this.#watches.delete(watchId)
      listener?.(status, error && new QuorateError(error.code as ErrorCode, error.message))
    }
    if (this.#watches.size === 0) this.#flushLater()
  }

  #ended(error: unknown): void {
    this.#stream = undefined
    if (!isTransient(error)) {
      this.end(explained(error))
      return
    }
    const { time, entropy } = this.#link
    this.#timer?.cancel()
    this.#timer = time.startTimer(backoffMs(retries, this.#failureCount++, randomUnit(entropy)), () => {
      this.#timer = undefined
      this.#flushLater()
    })
  }
}
