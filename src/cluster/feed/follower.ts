import { type BackoffPolicy, backoffMs, type Logger, sleep, type Time } from '../../base/io/index.ts'
import { assert, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { Catalog, type CatalogChange, type CommitOptions } from '../catalog/index.ts'
import { FeedClient } from './client.ts'
import type { CatalogCopy } from './copy.ts'
import type { CoreCalls } from './core-calls.ts'
import { forgottenOf, recoveryEntryName } from './lineage.ts'
import { commitToCatalog, isBefore, reportAhead, type Update } from './messages.ts'

interface FeedFollowerOptions {
  readonly time: Time
  readonly logger: Logger
  readonly copy: CatalogCopy
  readonly core: CoreCalls
  readonly name: string
  /**
   * Whether a core that has gone back in time must stop. If false, the copy waits until the core is at a later position, and is
   * then replaced, whatever the core has forgotten.
   */
  readonly guardsCore: boolean
  /** Runs before an update is stored. `entryAfter` gives the value that an entry will have. An error ends the node. */
  beforeUpdate(entryAfter: (name: string) => Uint8Array | undefined): Promise<void>
  failed(error: unknown): void
}

const refusalPauseMs = 1_000
/** The pauses after updates that are older than the copy. Each may be a full copy, and a core can stay behind for long. */
const olderPauses: BackoffPolicy = { firstMs: 100, maxMs: 2_000 }

/** On a data node: keeps the copy up to date, and makes a `Catalog` of it. */
export class FeedFollower {
  readonly catalog: Catalog
  readonly #options: FeedFollowerOptions
  readonly #client: FeedClient
  #storing: Promise<unknown> | undefined
  #olderCount = 0

  constructor(options: FeedFollowerOptions) {
    const { copy } = options
    this.#options = options
    this.#client = new FeedClient({ ...options, accept: (update) => this.#receive(update) })
    this.catalog = new Catalog(
      {
        applied: copy,
        readBarrier: ({ timeoutMs }) => this.#client.confirm(timeoutMs),
        commit: (changes, commitOptions) => this.#commit(changes, commitOptions),
      },
      options.time,
    )
  }

  start(): void {
    this.#client.start()
  }

  /** Resolves when the file is no longer written. */
  async stop(): Promise<void> {
    this.#client.stop()
    await this.#storing?.catch(() => undefined)
  }

  async #receive(update: Update): Promise<void> {
    const { copy, core, time, guardsCore } = this.#options
    if (!guardsCore && isBefore(update.stamp, copy.stamp)) {
      // The core node could not tell from the poll that it is behind. Another one may have caught up.
      core.skip()
      return await sleep(time, backoffMs(olderPauses, this.#olderCount++))
    }
    this.#olderCount = 0
    const accepting = this.#accept(update)
    this.#storing = accepting
    const forgotten = await accepting
    if (forgotten !== undefined) await this.#refuse(update, forgotten)
  }

  /**
   * Stores and applies an update. If the core has gone back in time, refuses it instead, and resolves with what the core has
   * forgotten.
   */
  async #accept(update: Update): Promise<string | undefined> {
    const { copy, beforeUpdate, guardsCore } = this.#options
    const changes = update.commits.flat()
    if (changes.length > 0) {
      await beforeUpdate((name) => {
        const last = changes.findLast((change) => change.name === name)
        return (last ?? (update.isWhole ? undefined : copy.get(name)))?.value
      })
    }
    // Only a full copy needs this check. Any other update begins at the digest of this copy, and so continues it.
    if (update.isWhole && guardsCore) {
      const recovery = changes.find(({ name }) => name === recoveryEntryName)?.value
      const own = { stamp: copy.stamp, entries: copy.entries('') }
      const forgotten = forgottenOf(own, { stamp: update.stamp, entries: changes }, recovery)
      if (forgotten !== undefined) return forgotten
    }
    assert(!isBefore(update.stamp, copy.stamp), 'a core node that is behind the copy sends no update')
    await copy.accept(update)
    assert(copy.stamp.digest === update.stamp.digest, 'the copy is a state that the core had')
    return undefined
  }

  /**
   * Tells the core that it has gone back in time, which stops it. Otherwise its replicas would delete the topics that it does not
   * know.
   */
  async #refuse({ stamp }: Update, forgotten: string): Promise<void> {
    const { core, time, logger, name } = this.#options
    const cause = `they lack ${forgotten}, which data node ${name} has seen`
    logger.log('error', 'voters-went-back', { cause })
    await core.once(reportAhead, { term: stamp.term, cause }, refusalPauseMs).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
    })
    await sleep(time, refusalPauseMs)
  }

  async #commit(
    changes: readonly CatalogChange[],
    { timeoutMs, accessVersion, guard }: CommitOptions,
  ): Promise<number> {
    const { core, time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    const { stamp, version } = await core.call(
      commitToCatalog,
      { accessVersion, changes },
      { timeoutMs, guard },
    )
    await this.#client.reach(stamp, endMs).catch((cause: unknown) => {
      throw new QuorateError('outcome-unknown', 'the change has not reached this node in time', { cause })
    })
    return version
  }
}
