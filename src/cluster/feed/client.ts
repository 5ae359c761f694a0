import { type BackoffPolicy, backoffMs, type Logger, sleep, type Time } from '../../base/io/index.ts'
import { crc32c, emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { CatalogCopy } from './copy.ts'
import type { CoreCalls } from './core-calls.ts'
import {
  confirmCatalog,
  hasReached,
  membersEntryName,
  pollFeed,
  pollWaitMs,
  type Stamp,
  type Update,
} from './messages.ts'

interface FeedClientOptions {
  readonly time: Time
  readonly logger: Logger
  readonly core: CoreCalls
  readonly copy: Pick<CatalogCopy, 'stamp' | 'get'>
  /** Whether the polls name the position of the copy, which stops a core that has lost that position. */
  readonly guardsCore: boolean
  /** Gets the response to each poll. The next poll waits for it. */
  accept(update: Update): Promise<void>
  /** Gets an error of `accept`, after which the client has stopped. */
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
/** No core is behind this position, so only the digest of a poll with it counts. */
const earliestPosition = { term: 0, index: 1 }

/** On a node outside the core: asks the core for changes, and lets callers wait for them. */
export class FeedClient {
  readonly #options: FeedClientOptions
  readonly #waiters = new Set<Waiter>()
  #running: Promise<void> | undefined
  #isStopped = false

  constructor(options: FeedClientOptions) {
    this.#options = options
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

  /** Resolves when the copy has every change that was committed before the call. Errors: those of `CoreCalls.call`. */
  async confirm(timeoutMs: number): Promise<void> {
    const { core, time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    const { stamp } = await core.call(confirmCatalog, undefined, { timeoutMs })
    await this.reach(stamp, endMs)
  }

  /**
   * Resolves when the copy has everything up to `stamp`. Errors: `timeout`, `stopped`. The waiters need no limit of their own,
   * because the limit of pending RPCs slows down their callers.
   */
  async reach(stamp: Stamp, endMs: number): Promise<void> {
    const { time, copy } = this.#options
    if (this.#isStopped) throw stoppedError()
    if (hasReached(copy.stamp, stamp)) return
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
    const { time, logger, core, copy, guardsCore, accept } = this.#options
    let timeoutCount = 0
    while (!this.#isStopped) {
      const stamp = guardsCore || copy.stamp.index === 0 ? copy.stamp : { ...copy.stamp, ...earliestPosition }
      const poll = { stamp, membersChecksum: crc32c(copy.get(membersEntryName)?.value ?? emptyBytes) }
      let update: Update
      try {
        update = await core.once(pollFeed, poll, backoffMs(pollTimeouts, timeoutCount))
        timeoutCount = 0
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'timeout') timeoutCount++
        logger.log('debug', 'catalog-not-fed', { cause: error.message })
        await sleep(time, retryMs)
        continue
      }
      if (this.#isStopped) return
      await accept(update)
      for (const waiter of this.#waiters) if (hasReached(copy.stamp, waiter.stamp)) waiter.end()
    }
  }
}

function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'this node has stopped')
}
