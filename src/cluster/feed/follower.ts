import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { assert, crc32c, emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { Catalog, type CatalogChange, type CommitOptions } from '../catalog/index.ts'
import { requestOf, rpcKinds } from '../rpc/index.ts'
import type { CatalogCopy } from './copy.ts'
import type { CoreCalls } from './core-calls.ts'
import { forgottenOf, recoveryEntryName } from './lineage.ts'
import {
  decodeReceipt,
  decodeUpdate,
  encodeRequest,
  type FeedRequest,
  isBefore,
  membersEntryName,
  pollWaitMs,
  type Stamp,
  type Update,
} from './messages.ts'

interface FeedFollowerOptions {
  readonly time: Time
  readonly logger: Logger
  readonly copy: CatalogCopy
  readonly core: CoreCalls
  readonly name: string
  /** Runs before an update is stored. `entryAfter` gives the value that an entry will have. An error ends the node. */
  beforeUpdate(entryAfter: (name: string) => Uint8Array | undefined): Promise<void>
  failed(error: unknown): void
}

interface Waiter {
  readonly stamp: Stamp
  end(error?: QuorateError): void
}

/** A silent core node is left after the first limit. It doubles while the polls time out, because all may be slow. */
const pollTimeoutMs = { first: pollWaitMs + 1_000, max: 16_000 }
const retryMs = 100
const refusalPauseMs = 1_000

/** On a data node: keeps the copy up to date, and makes a `Catalog` of it. */
export class FeedFollower {
  readonly catalog: Catalog
  readonly #options: FeedFollowerOptions
  readonly #waiters = new Set<Waiter>()
  #running: Promise<void> | undefined
  #storing: Promise<unknown> | undefined
  #isStopped = false

  constructor(options: FeedFollowerOptions) {
    this.#options = options
    this.catalog = new Catalog(
      {
        applied: options.copy,
        readBarrier: ({ timeoutMs }) => this.#confirm(timeoutMs),
        commit: (changes, commitOptions) => this.#commit(changes, commitOptions),
      },
      options.time,
    )
  }

  start(): void {
    this.#running ??= this.#run().catch((error: unknown) => {
      if (!this.#isStopped) this.#options.failed(error)
      this.#end()
    })
  }

  /** Resolves when the file is no longer written. */
  async stop(): Promise<void> {
    this.#end()
    await this.#storing?.catch(() => undefined)
  }

  #end(): void {
    this.#isStopped = true
    this.#options.core.stop()
    for (const waiter of this.#waiters) waiter.end(stoppedError())
  }

  async #run(): Promise<void> {
    const { time, logger, copy, core } = this.#options
    let timeoutMs = pollTimeoutMs.first
    while (!this.#isStopped) {
      const membersChecksum = crc32c(copy.get(membersEntryName)?.value ?? emptyBytes)
      let response: Uint8Array
      try {
        response = await core.once(bytesOf({ kind: 'poll', stamp: copy.stamp, membersChecksum }), timeoutMs)
        timeoutMs = pollTimeoutMs.first
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'timeout') timeoutMs = Math.min(2 * timeoutMs, pollTimeoutMs.max)
        logger.log('debug', 'catalog-not-fed', { cause: error.message })
        await sleep(time, retryMs)
        continue
      }
      if (this.#isStopped) return
      const update = decodeUpdate(response)
      const accepting = this.#accept(update)
      this.#storing = accepting
      const forgotten = await accepting
      if (forgotten !== undefined) await this.#refuse(update, forgotten)
    }
  }

  /** Resolves with what the core has forgotten, if the update is refused for that. */
  async #accept(update: Update): Promise<string | undefined> {
    const { copy, beforeUpdate } = this.#options
    const changes = update.commits.flat()
    if (changes.length > 0) {
      await beforeUpdate((name) => {
        const last = changes.findLast((change) => change.name === name)
        return (last ?? (update.isWhole ? undefined : copy.get(name)))?.value
      })
    }
    // Any other update begins at the digest of the copy.
    if (update.isWhole) {
      const recovery = changes.find(({ name }) => name === recoveryEntryName)?.value
      const own = { stamp: copy.stamp, entries: copy.entries('') }
      const forgotten = forgottenOf(own, { stamp: update.stamp, entries: changes }, recovery)
      if (forgotten !== undefined) return forgotten
    }
    assert(!isBefore(update.stamp, copy.stamp), 'a core node that is behind the copy sends no update')
    await copy.accept(update)
    assert(copy.stamp.digest === update.stamp.digest, 'the copy is a state that the core had')
    for (const waiter of this.#waiters) if (copy.hasReached(waiter.stamp)) waiter.end()
    return undefined
  }

  /** The core must stop too: its own replicas would delete the topics that it does not know. */
  async #refuse({ stamp }: Update, forgotten: string): Promise<void> {
    const { core, time, logger, name } = this.#options
    const cause = `they lack ${forgotten}, which data node ${name} has seen`
    logger.log('error', 'voters-went-back', { cause })
    await core
      .once(bytesOf({ kind: 'ahead', term: stamp.term, cause }), refusalPauseMs)
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
      })
    await sleep(time, refusalPauseMs)
  }

  async #confirm(timeoutMs: number): Promise<void> {
    const { core, time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    const response = await core.read((limitMs) => bytesOf({ kind: 'confirm', timeoutMs: limitMs }), timeoutMs)
    await this.#reach(decodeReceipt(response).stamp, endMs)
  }

  async #commit(
    changes: readonly CatalogChange[],
    { timeoutMs, accessVersion, guard }: CommitOptions,
  ): Promise<number> {
    const { core, time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    const requestFor = (limitMs: number): Uint8Array =>
      bytesOf({ kind: 'commit', timeoutMs: limitMs, accessVersion, changes })
    const { stamp, version } = decodeReceipt(await core.write(requestFor, timeoutMs, guard))
    await this.#reach(stamp, endMs).catch((cause: unknown) => {
      throw new QuorateError('outcome-unknown', 'the change has not reached this node in time', { cause })
    })
    return version
  }

  /** Errors: `timeout`, `stopped`. The limit of pending RPCs slows down those who could add more waiters. */
  async #reach(stamp: Stamp, endMs: number): Promise<void> {
    const { copy, time } = this.#options
    if (this.#isStopped) throw stoppedError()
    if (copy.hasReached(stamp)) return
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
}

function bytesOf(request: FeedRequest): Uint8Array {
  return requestOf(rpcKinds.feed, encodeRequest(request))
}

function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'this node has stopped')
}
