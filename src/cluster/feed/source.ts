import type { Time } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { crc32c, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../catalog/index.ts'
import { type NodeRpc, serve } from '../rpc/index.ts'
import { EntrySet } from './entry-set.ts'
import {
  commitToCatalog,
  confirmCatalog,
  type FedChange,
  isBefore,
  membersEntryName,
  type Poll,
  pollFeed,
  pollWaitMs,
  type Receipt,
  reportAhead,
  type Stamp,
  type Update,
  unfedPrefix,
} from './messages.ts'

export interface FeedSourceOptions {
  readonly time: Time
  readonly rpc: Pick<NodeRpc, 'handle'>
  readonly catalog: Catalog
  /** The state machine of group 0. */
  readonly applied: { readonly appliedTerm: number; readonly appliedIndex: number }
  hasLeader(): boolean
  /** The value of `membersEntryName`. */
  members(): Uint8Array
  /** Ends the node. */
  failed(error: unknown): void
}

interface PastCommit {
  readonly digestBefore: bigint
  readonly changes: readonly FedChange[]
  readonly bytes: number
}

/** The most commits that are kept for updates. A data node that is further behind gets a full copy. */
const historyCommitsMax = 4_096
const historyBytesMax = 8 * 1024 * 1024
/** The most polls that may wait. Each data node has one, and perhaps an abandoned one. */
const pollsMax = 1_000
const callMsMax = 60_000
const lagMsMax = 500

/** On a core node: serves the requests of data nodes. It does nothing before the first one. */
export class FeedSource {
  readonly #options: FeedSourceOptions
  readonly #polls = new Set<() => void>()
  #entries: EntrySet | undefined
  #history: PastCommit[] = []
  #historyBytes = 0

  constructor(options: FeedSourceOptions) {
    const { rpc, catalog, time } = options
    this.#options = options
    // The listener is never removed, not even while the node stops. Otherwise a stamp would pair the newest index with an
    // outdated digest.
    catalog.onChange((names) => this.#changed(names))
    serve(rpc, pollFeed, (poll) => this.#poll(poll))
    serve(rpc, confirmCatalog, async (_, context): Promise<Receipt> => {
      await catalog.confirm(this.#admit(context))
      return { stamp: this.#stamp, version: 0 }
    })
    serve(rpc, commitToCatalog, async ({ changes, accessVersion }, context): Promise<Receipt> => {
      const timeoutMs = this.#admit(context)
      const guard = WriteGuard.ofForwarded(time)
      const version = await catalog.commit(changes, { timeoutMs, accessVersion, guard })
      return { stamp: this.#stamp, version }
    })
    serve(rpc, reportAhead, ({ term, cause }) => {
      // A complaint about another term is ignored: that update may have come from before a recovery, or from another core.
      if (term === this.#stamp.term) this.#wentBack(cause)
    })
  }

  /** Ends the wait of all polls. */
  wake(): void {
    for (const end of this.#polls) end()
  }

  /** Returns the timeout of a call. Without a leader it refuses at once, because another core node may know one. */
  #admit({ timeoutMs }: { readonly timeoutMs: number }): number {
    if (!this.#options.hasLeader()) throw noLeaderError()
    return Math.min(timeoutMs, callMsMax)
  }

  async #poll(poll: Poll): Promise<Update> {
    const { hasLeader } = this.#options
    const news = this.#newsFor(poll)
    if (news !== undefined) return news
    if (hasLeader()) await this.#nextChange()
    const later = this.#newsFor(poll)
    if (later !== undefined) return later
    // Without a leader, this node cannot know that there is nothing new.
    if (!hasLeader()) throw noLeaderError()
    if (!isBefore(this.#stamp, poll.stamp)) return { stamp: this.#stamp, isWhole: false, commits: [] }
    await this.#checkLag(poll.stamp)
    throw noLeaderError()
  }

  /**
   * Stops this node if it is behind a data node even after a read barrier. A data node has seen only committed entries, so that
   * cannot happen in a sound core.
   */
  async #checkLag(known: Stamp): Promise<void> {
    try {
      await this.#options.catalog.confirm(lagMsMax)
    } catch (error) {
      if (isQuorateError(error)) return
      throw error
    }
    const stamp = this.#stamp
    // Index 0 proves nothing: a snapshot has just begun to replace the state.
    if (stamp.index > 0 && isBefore(stamp, known))
      this.#wentBack(`a data node has seen entry ${known.index} of term ${known.term}`)
  }

  #wentBack(cause: string): void {
    const text =
      `the voters have gone back in time, as after a start from old copies of their disks: ${cause}. Stop all voters, and ` +
      'start this one with --force-new-cluster. It then replaces its catalog with the newest one of the data nodes.'
    this.#options.failed(new QuorateError('data-wiped', text))
  }

  /** Returns the update for a poll, or undefined if the caller knows at least as much as this node. */
  #newsFor({ stamp: known, membersChecksum }: Poll): Update | undefined {
    const stamp = this.#stamp
    if (isBefore(stamp, known)) return undefined
    const members = { name: membersEntryName, version: 0, value: this.#options.members() }
    const memberCommits = crc32c(members.value) === membersChecksum ? [] : [[members]]
    if (stamp.digest === known.digest && known.index > 0)
      return memberCommits.length === 0 ? undefined : { stamp, isWhole: false, commits: memberCommits }
    const first = this.#history.findLastIndex(({ digestBefore }) => digestBefore === known.digest)
    if (first < 0 || known.index === 0)
      return { stamp, isWhole: true, commits: [[members, ...this.#fed.entries('')]] }
    const commits = this.#history.slice(first).map(({ changes }) => changes)
    return { stamp, isWhole: false, commits: [...memberCommits, ...commits] }
  }

  #nextChange(): Promise<void> {
    if (this.#polls.size >= pollsMax)
      throw new QuorateError('overloaded', 'too many data nodes wait for the feed')
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel()
        this.#polls.delete(end)
        resolve()
      }
      const timer = this.#options.time.startTimer(pollWaitMs, end)
      this.#polls.add(end)
    })
  }

  get #stamp(): Stamp {
    const { appliedTerm: term, appliedIndex: index } = this.#options.applied
    return { term, index, digest: this.#fed.digest }
  }

  get #fed(): EntrySet {
    if (this.#entries === undefined) {
      const { catalog } = this.#options
      this.#entries = new EntrySet()
      this.#entries.apply(catalog.entries('').filter(({ name }) => !name.startsWith(unfedPrefix)))
    }
    return this.#entries
  }

  #changed(names: ReadonlySet<string> | undefined): void {
    const { catalog } = this.#options
    const entries = this.#entries
    if (entries === undefined) return
    if (names === undefined) {
      this.#entries = undefined
      this.#history = []
      this.#historyBytes = 0
    } else {
      const changes = [...names]
        .filter((name) => !name.startsWith(unfedPrefix))
        .map((name): FedChange => catalog.get(name) ?? { name, version: 0, value: undefined })
      if (changes.length === 0) return
      const bytes = changes.reduce((sum, { name, value }) => sum + name.length + (value?.length ?? 0), 0)
      this.#remember({ digestBefore: entries.digest, changes, bytes })
      entries.apply(changes)
    }
    this.wake()
  }

  #remember(commit: PastCommit): void {
    this.#history.push(commit)
    this.#historyBytes += commit.bytes
    while (this.#history.length > historyCommitsMax || this.#historyBytes > historyBytesMax)
      this.#historyBytes -= this.#history.shift()?.bytes ?? 0
  }
}

function noLeaderError(): QuorateError {
  return new QuorateError('no-leader', 'the core of the cluster has no leader')
}
