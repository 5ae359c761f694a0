/**
 * The catalog of a data member. It follows the feed, and stores the entries that it needs in its private group 0, so that it can
 * start while the core is down.
 */
import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { Semaphore } from '../../base/queues/index.ts'
import { equalBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { accessName } from '../auth/index.ts'
import { Catalog, type CatalogChange } from '../catalog/index.ts'
import {
  type CoreCalls,
  FeedClient,
  hasReached,
  isBefore,
  membersEntryName,
  type Stamp,
  type Update,
} from '../feed/index.ts'
import { type CopyOptions, isCopied, isNeeded } from './catalog-copy.ts'
import { positionOfCoreMembers, withPosition } from './core-members.ts'
import {
  type DataMember,
  dataMembersName,
  decodeDataMembers,
  forgottenError,
  isSameAddress,
  removedError,
} from './data-members.ts'
import { announceAddress } from './member-address.ts'

interface MemberCatalogOptions extends CopyOptions {
  readonly node: Pick<QuorateNode<unknown>, 'fail'>
  readonly catalog: Catalog
  readonly logger: Logger
  readonly time: Time
  readonly core: CoreCalls
  readonly self: DataMember
}

type Entries = ReadonlyMap<string, Uint8Array>

/**
 * The position that a data member's polls report, so that only their digest counts. A core node stops if a poll names a position
 * that the core has lost. A data member must not cause that: it cannot help to recover, and it may have followed a forced cluster
 * that was given up.
 */
const earliestPosition = { term: 0, index: 1 }
const pauseMs = 1_000
const announceTimeoutMs = 2_000
/** A start with an older copy waits this long for a new one. */
const refreshMsMax = 3_000
const firstCopyMsMax = 30_000
/** Limit of one catalog command. */
const changesMax = 1_000
const changeTimeoutMs = 5_000

export class MemberCatalog {
  /**
   * The local catalog. It has only the copied entries, with versions of its own. `confirm` asks the core, but a commit stays on
   * this node.
   */
  readonly catalog: Catalog
  readonly #options: MemberCatalogOptions
  readonly #feed: FeedClient
  readonly #storing = new Semaphore(1)
  readonly #isCopied = Promise.withResolvers<void>()
  /** The needed entries as of `#fedStamp`, which may be behind the stored ones. */
  readonly #fed = new Map<string, Uint8Array>()
  #fedStamp: Stamp = { term: 0, index: 0, digest: 0n }
  #isFedStored = false
  /** The stored entries are at least as new as this. */
  #storedStamp = this.#fedStamp

  constructor(options: MemberCatalogOptions) {
    const { catalog, node, time } = options
    this.#options = options
    this.#isCopied.promise.catch(() => undefined)
    this.#feed = new FeedClient(
      { ...options, failed: (error) => node.fail(error) },
      {
        known: () => ({
          stamp: { ...this.#fedStamp, ...(this.#fedStamp.index > 0 && earliestPosition) },
          members: this.#fed.get(membersEntryName),
        }),
        hasReached: (stamp) => hasReached(this.#storedStamp, stamp),
        accept: (update) => this.#acceptOrPause(update),
        pollFailed: (error) => {
          if (error.code === 'stopped') this.#isCopied.reject(error)
        },
      },
    )
    this.catalog = new Catalog(
      {
        applied: catalog,
        readBarrier: ({ timeoutMs }) => this.#feed.confirm(timeoutMs),
        commit: (changes, commitOptions) => catalog.commit(changes, commitOptions),
      },
      time,
    )
  }

  /**
   * Resolves when the copy is up to date, or after some seconds if there is an older one.
   * Errors: `no-leader`, `stopped`.
   */
  async ready(): Promise<void> {
    const { time, catalog } = this.#options
    this.#feed.start()
    const hasCopy = catalog.get(membersEntryName) !== undefined
    const timer = time.startTimer(hasCopy ? refreshMsMax : firstCopyMsMax, () => {
      if (hasCopy) this.#isCopied.resolve()
      else
        this.#isCopied.reject(
          new QuorateError('no-leader', 'no member of the cluster has told this one who belongs to it'),
        )
    })
    await this.#isCopied.promise.finally(() => timer.cancel())
  }

  stop(): void {
    this.#feed.stop()
    this.#isCopied.reject(new QuorateError('stopped', 'this member has stopped'))
  }

  /** Applies and stores an update. Resolves with false if the core node that sent it is behind this node. */
  async #accept({ stamp, isWhole, commits }: Update): Promise<boolean> {
    const fed = this.#fed
    if (isWhole) fed.clear()
    for (const { name, value } of commits.flat()) {
      if (name !== membersEntryName && !isCopied(name, this.#options)) continue
      if (value !== undefined && isNeeded({ name, value })) fed.set(name, value)
      else fed.delete(name)
      this.#isFedStored = false
    }
    this.#fedStamp = stamp
    this.#announce()
    if (!this.#isFedStored) {
      const members = withPosition(fed.get(membersEntryName), stamp)
      this.#isFedStored = await this.#adopt(new Map([...fed, [membersEntryName, members]]))
    }
    if (this.#isFedStored) this.#storedStamp = stamp
    return this.#isFedStored
  }

  /** Tells the core if this node has restarted with another name or address. The next update repeats a lost announcement. */
  #announce(): void {
    const { core, self } = this.#options
    const listed = decodeDataMembers(this.#fed.get(dataMembersName)).members.find(({ id }) => id === self.id)
    if (listed === undefined || isSameAddress(listed, self)) return
    core.once(announceAddress, self, announceTimeoutMs).catch((error: unknown) => this.#note(error))
  }

  /** Accepts an update, and pauses if that fails. If the core node is behind, the next poll goes to another one. */
  async #acceptOrPause(update: Update): Promise<void> {
    const { core, time } = this.#options
    try {
      if (await this.#accept(update)) return
      core.skip()
    } catch (error) {
      this.#note(error)
    }
    await sleep(time, this.#storedStamp.index === 0 ? pauseMs / 10 : pauseMs)
  }

  #note(error: unknown): void {
    if (!isQuorateError(error)) throw error
    this.#options.logger.log('debug', 'cluster-not-copied', { cause: error.message })
  }

  /** Replaces the stored entries. Resolves with false if `entries` are older, or do not list this node. */
  #adopt(entries: Entries): Promise<boolean> {
    const { node, catalog, self } = this.#options
    return this.#storing.run(async () => {
      const { members, removed } = decodeDataMembers(entries.get(dataMembersName))
      if (removed.includes(self.id)) {
        node.fail(removedError())
        return false
      }
      const position = positionOfCoreMembers(entries.get(membersEntryName))
      const own = catalog.get(membersEntryName)
      if (isBefore(position, positionOfCoreMembers(own?.value))) return false
      if (members.every((other) => other.id !== self.id)) {
        // Every stored copy lists this node. Before the first one, the source may merely be behind.
        if (own !== undefined) node.fail(forgottenError())
        return false
      }
      await this.#store(entries)
      this.#isCopied.resolve()
      return true
    })
  }

  async #store(entries: Entries): Promise<void> {
    const { catalog } = this.#options
    const gone = catalog.entries('').filter(({ name }) => isCopied(name, this.#options) && !entries.has(name))
    const changed = [...entries].filter(([name, value]) => {
      const before = catalog.get(name)?.value
      return before === undefined || !equalBytes(before, value)
    })
    const changes: CatalogChange[] = [
      ...gone.map(({ name }) => ({ name, value: undefined, expected: undefined })),
      ...changed.map(([name, value]) => ({ name, value, expected: undefined })),
    ]
    // The entry `access` is written after the users, because it announces their change. The members with the log position go
    // last: after a crash before that, this copy counts as incomplete.
    const lastNames = [accessName, membersEntryName]
    changes.sort((one, other) => lastNames.indexOf(one.name) - lastNames.indexOf(other.name))
    for (let i = 0; i < changes.length; i += changesMax)
      await catalog.commit(changes.slice(i, i + changesMax), { timeoutMs: changeTimeoutMs })
  }
}
