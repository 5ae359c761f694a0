import { type NodeBudget, type Timer, unlimitedBudget } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { partitionName } from '../../broker/index.ts'
import type { PlacedShare } from '../../state/index.ts'
import { type DeadLetterOptions, DeadLetters } from './dead-letters.ts'
import { HostedShare, placeOf, type SharePlace } from './hosted-share.ts'
import { ShareMeasures } from './share-measures.ts'
import { ShareSessions } from './share-sessions.ts'
import { shareSettings } from './share-settings.ts'

const tickMs = 100
const confirmTimeoutMs = 10_000
/** Other work of the event loop runs after this many partitions of groups. */
const sliceSize = 50
/** Without a member for this long, a partition leaves the memory. */
const idleMsMax = 60_000
/** The groups of a partition are limited: any client can name a new one, and its progress is kept until somebody deletes it. */
const groupsPerPartitionMax = 1_000

interface ShareHostOptions extends DeadLetterOptions {
  readonly budget?: NodeBudget | undefined
}

/** The share groups in the partitions that this node leads. */
export class ShareHost {
  readonly sessions: ShareSessions
  readonly measures: ShareMeasures
  readonly #options: ShareHostOptions
  readonly #deadLetters: DeadLetters
  readonly #shares = new Map<string, HostedShare>()
  #ticker: Timer | undefined
  #isStopped = false

  constructor(options: ShareHostOptions) {
    this.#options = options
    this.sessions = new ShareSessions(options.budget ?? unlimitedBudget, ({ group, member, partitions }) => {
      for (const { topicId, partition } of partitions.values()) {
        const topic = options.broker.topicById(topicId)
        if (topic !== undefined) this.#release({ topic, partition, group }, member)
      }
    })
    this.#deadLetters = new DeadLetters(options)
    this.measures = new ShareMeasures(options, (place) => this.find(place))
    options.broker.shares.onLeading((shares) => void this.#takeOver(shares))
  }

  /** Loads the shares in which the previous leader has left dead records, so that these are copied even if no member comes. */
  async #takeOver(shares: Iterable<PlacedShare>): Promise<void> {
    const { broker, time, logger } = this.#options
    let visited = 0
    for (const saved of shares) {
      if (this.#isStopped) return
      const place = placeOf(broker, saved)
      try {
        if (place !== undefined && this.find(place) === undefined) {
          const nowMs = time.monotonicMs()
          const share = new HostedShare(broker, place, 0, nowMs)
          share.refresh(nowMs)
          if (share.share.deadRecords().length > 0) this.#add(share)
        }
      } catch (error) {
        if (!isQuorateError(error)) throw error
        const { group, partition } = saved
        logger.log('debug', 'share-not-taken-over', { group, partition, cause: error.message })
      }
      if (++visited % sliceSize === 0) await time.yieldTurn()
    }
  }

  #add(share: HostedShare): void {
    share.share.counts = this.measures.countsOf(share.place)
    this.#shares.set(keyOf(share.place), share)
    this.#schedule()
  }

  /**
   * Returns the up-to-date state of a group in a partition, and creates it for a new group. Errors: `not-leader`; for a new group
   * `invalid-argument`, and those of `Group.propose`.
   */
  async open(place: SharePlace): Promise<HostedShare> {
    const { broker, time, budget } = this.#options
    const { topic, partition, group } = place
    // This throws `not-leader` first, so that a node that does not lead can say so while group 0 is unreachable.
    broker.partition(topic, partition)
    // Where a group begins is chosen only once, and the catalog of this node may lack that setting.
    if (this.find(place) === undefined && broker.shares.find(topic, partition, group) === undefined)
      await broker.confirmCatalog(confirmTimeoutMs)
    const nowMs = time.monotonicMs()
    const { startOffset, endOffset } = broker.partition(topic, partition)
    const known = this.find(place)
    if (known !== undefined) {
      known.refresh(nowMs)
      // The counters are attached again: they are forgotten if the metrics were read before the first save of the group.
      known.share.counts = this.measures.countsOf(place)
      return known
    }
    const isNew = broker.shares.find(topic, partition, group) === undefined
    if (isNew && broker.shares.count(topic, partition) >= groupsPerPartitionMax) {
      const text = `${groupsPerPartitionMax} share groups read ${partitionName(topic, partition)}; delete some first`
      throw new QuorateError('invalid-argument', text)
    }
    const shortage = isNew ? budget?.shortage('kafka') : undefined
    if (shortage?.resource === 'memory' && shortage.isRefused)
      throw new QuorateError('overloaded', 'the node has no memory for another share group')
    const firstOffset = shareSettings(broker, place).beginsAtEnd ? endOffset : startOffset
    const share = new HostedShare(broker, place, firstOffset, nowMs)
    this.#add(share)
    share.refresh(nowMs)
    // A new group is saved at once. Otherwise one that begins at the end would begin at a later offset after a change of the
    // leader.
    try {
      await share.save()
    } catch (error) {
      this.#forget(share)
      throw error
    }
    return share
  }

  /** Returns the state in memory, or undefined if there is none or it is outdated. */
  find(place: SharePlace): HostedShare | undefined {
    const share = this.#shares.get(keyOf(place))
    if (share === undefined || share.isCurrent) return share
    this.#forget(share)
    return undefined
  }

  /** Releases all records that the member holds in this partition. */
  #release(place: SharePlace, member: string): void {
    const share = this.find(place)
    if (share === undefined) return
    share.share.release(member, this.#options.time.monotonicMs())
    share.changed()
  }

  /** Saves in the background; no member waits for it. */
  #save(share: HostedShare): void {
    share.save().catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      const { topic, partition, group } = share.place
      const fields = { group, partition: `${topic.name}-${partition}`, cause: error.message }
      this.#options.logger.log('debug', 'share-not-saved', fields)
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#ticker?.cancel()
  }

  #forget(share: HostedShare): void {
    this.#shares.delete(keyOf(share.place))
    share.end()
  }

  /** Ends expired locks. After a change, copies dead records and saves the state. */
  #look(share: HostedShare, nowMs: number): void {
    if (share.share.dueMs <= nowMs) {
      share.share.tick(nowMs)
      share.changed()
    }
    if (!share.hasChanged || nowMs < share.retryFromMs) return
    share.hasChanged = false
    this.#deadLetters.copyDead(share)
    this.#save(share)
  }

  #schedule(): void {
    if (this.#ticker !== undefined || this.#isStopped || this.#shares.size === 0) return
    this.#ticker = this.#options.time.startTimer(tickMs, () => {
      this.#ticker = undefined
      const nowMs = this.#options.time.monotonicMs()
      for (const share of this.#shares.values()) {
        if (!share.isCurrent || (share.isIdle && nowMs - share.usedMs > idleMsMax)) this.#forget(share)
        else this.#look(share, nowMs)
      }
      this.#schedule()
    })
  }
}

function keyOf({ topic, partition, group }: SharePlace): string {
  return `${partitionName(topic, partition)} ${group}`
}
