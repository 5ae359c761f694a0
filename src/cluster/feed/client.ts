import { type BackoffPolicy, backoffMs, type Logger, sleep, type Time } from '../../base/io/index.ts'
import { crc32c, emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { CoreCalls } from './core-calls.ts'
import { confirmCatalog, pollFeed, pollWaitMs, type Stamp, type Update } from './messages.ts'

/** The copy that a client keeps up to date. */
export interface FeedTarget {
  /** Returns the state of the copy, which the next poll reports to the core. `members` is the value of `membersEntryName`. */
  known(): { readonly stamp: Stamp; readonly members: Uint8Array | undefined }
  /** Whether the readers of the copy see everything up to `stamp`. */
  hasReached(stamp: Stamp): boolean
  /** Gets the response to each poll. The next poll waits for it. */
  accept(update: Update): Promise<void>
  pollFailed?(error: QuorateError): void
}

interface FeedClientOptions {
  readonly time: Time
  readonly logger: Logger
  readonly core: CoreCalls
  /** Gets an error of the target, after which the client has stopped. */
  failed(error: unknown): void
}

interface Waiter {
  readonly stamp: Stamp
  end(error?: QuorateError): void
}

/**
 * The timeout of a poll, after which the next one goes to another core node. It doubles while polls time out, because all core
 * nodes may be slow.
 */
const pollTimeouts: BackoffPolicy = { firstMs: pollWaitMs + 1_000, maxMs: 16_000 }
const retryMs = 100

/** On a node outside the core: asks the core for changes, and lets callers wait for them. */
export class FeedClient {
  readonly #options: FeedClientOptions
  readonly #target: FeedTarget
  readonly #waiters = new Set<Waiter>()
  #running: Promise<void> | undefined
  #isStopped = false

  constructor(options: FeedClientOptions, target: FeedTarget) {
    this.#options = options
    this.#target = target
  }

  start(): void {
    this.#running ??= this.#run().catch((error: unknown) => {
      if (!this.#isStopped) this.#options.failed(error)
      this.stop()
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#options.core.stop()
    for (const waiter of this.#waiters) waiter.end(stoppedError())
  }

  /** Resolves when the target has every change that was committed before the call. Errors: those of `CoreCalls.call`. */
  async confirm(timeoutMs: number): Promise<void> {
    const { core, time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    const { stamp } = await core.call(confirmCatalog, undefined, { timeoutMs })
    await this.reach(stamp, endMs)
  }

  /**
   * Resolves when the target has everything up to `stamp`. Errors: `timeout`, `stopped`. The waiters need no limit of their own,
   * because the limit of pending RPCs slows down their callers.
   */
  async reach(stamp: Stamp, endMs: number): Promise<void> {
    const { time } = this.#options
    if (this.#isStopped) throw stoppedError()
    if (this.#target.hasReached(stamp)) return
    await new Promise<void>((resolve, reject) => {
      const waiter: Waiter = {
        stamp,
        end: (error) => {
          timer.cancel()
          this.#waiters.delete(waiter)
          if (error === undefined) resolve()
          else reject(error)
        },
      }
      const timer = time.startTimer(Math.max(1, endMs - time.monotonicMs()), () =>
        waiter.end(new QuorateError('timeout', 'the copy of the catalog on this node is behind')),
      )
      this.#waiters.add(waiter)
    })
  }

  async #run(): Promise<void> {
    const { time, logger, core } = this.#options
    const target = this.#target
    let timeoutCount = 0
    while (!this.#isStopped) {
      const { stamp, members = emptyBytes } = target.known()
      const poll = { stamp, membersChecksum: crc32c(members) }
      let update: Update
      try {
        update = await core.once(pollFeed, poll, backoffMs(pollTimeouts, timeoutCount))
        timeoutCount = 0
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'timeout') timeoutCount++
        logger.log('debug', 'catalog-not-fed', { cause: error.message })
        target.pollFailed?.(error)
        await sleep(time, retryMs)
        continue
      }
      if (this.#isStopped) return
      await target.accept(update)
      for (const waiter of this.#waiters) if (target.hasReached(waiter.stamp)) waiter.end()
    }
  }
}

function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'this node has stopped')
}
