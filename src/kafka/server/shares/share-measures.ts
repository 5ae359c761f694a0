import type { Time } from '../../../base/io/index.ts'
import { isQuorateError, present } from '../../../base/util/index.ts'
import type { Broker } from '../../broker/index.ts'
import { newShareCounts, type ShareCounts, SharePartition } from '../../share-groups/index.ts'
import { type HostedShare, placeOf, type SharePlace } from './hosted-share.ts'
import { hintedShareLimits } from './share-settings.ts'

/** The work that a share group has left in a partition. */
export interface ShareLag {
  readonly group: string
  readonly topic: string
  readonly partition: number
  /** Everything before this offset is done. */
  readonly committed: number
  /** Records that are not done. */
  readonly records: number
  /** The records among them that consumers hold. */
  readonly held: number
}

/** The counters of a share group for a topic. */
export interface ShareWork {
  readonly group: string
  readonly topic: string
  readonly counts: Readonly<ShareCounts>
}

export interface MeasuredShares {
  readonly lags: readonly ShareLag[]
  readonly work: readonly ShareWork[]
  /** The sum over all groups, including those that `work` no longer has. */
  readonly total: Readonly<ShareCounts>
}

/**
 * The limit for the counted pairs of group and topic. It is reached only if groups come and go while nobody reads the metrics.
 */
const countedMax = 10_000
/** Other work of the event loop runs after this many partitions of groups. Each can have thousands of open records. */
const sliceSize = 50

/** Measures the share groups in the partitions that this node leads. */
export class ShareMeasures {
  readonly #options: { readonly broker: Broker; readonly time: Time }
  readonly #find: (place: SharePlace) => HostedShare | undefined
  readonly #work = new Map<string, ShareWork & { readonly counts: ShareCounts }>()
  readonly #forgotten = newShareCounts()

  constructor(
    options: { readonly broker: Broker; readonly time: Time },
    find: (place: SharePlace) => HostedShare | undefined,
  ) {
    this.#options = options
    this.#find = find
  }

  /** Returns the counters of a group for a topic. They outlive its members. */
  countsOf(place: SharePlace): ShareCounts {
    const key = keyOf(place)
    const known = this.#work.get(key)
    if (known !== undefined) return known.counts
    const [oldest] = this.#work.keys()
    if (oldest !== undefined && this.#work.size >= countedMax) this.#forget(oldest)
    const counts = newShareCounts()
    this.#work.set(key, { group: place.group, topic: place.topic.name, counts })
    return counts
  }

  /** Returns the measures, and forgets the counts of groups that were deleted and of partitions that another node leads. */
  async read(): Promise<MeasuredShares> {
    const { broker, time } = this.#options
    const lags: ShareLag[] = []
    const found = new Set<string>()
    for (const saved of broker.shares.led()) {
      const place = placeOf(broker, saved)
      if (place === undefined) continue
      found.add(keyOf(place))
      const lag = this.#lagOf(place, saved.state)
      if (lag !== undefined) lags.push(lag)
      if (lags.length % sliceSize === 0) await time.yieldTurn()
    }
    for (const key of this.#work.keys()) if (!found.has(key)) this.#forget(key)
    const work = [...this.#work.values()]
    const total = newShareCounts()
    for (const counts of [this.#forgotten, ...work.map((each) => each.counts)]) addTo(total, counts)
    return { lags, work, total }
  }

  #forget(key: string): void {
    addTo(this.#forgotten, present(this.#work.get(key), 'the group is counted').counts)
    this.#work.delete(key)
  }

  /**
   * Returns the lag, or undefined if this node cannot read the state: a later release has written it, or the node is stopping.
   */
  #lagOf(place: SharePlace, state: Uint8Array): ShareLag | undefined {
    const { broker } = this.#options
    const { topic, partition, group } = place
    try {
      const share =
        this.#find(place)?.share ?? SharePartition.restore(state, hintedShareLimits(broker, group), 0)
      const { startOffset, endOffset } = broker.shares.partition(topic, partition)
      share.deletedBefore(startOffset)
      const { startOffset: committed, heldCount: held } = share
      return { group, topic: topic.name, partition, committed, records: share.lag(endOffset), held }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }
}

function keyOf({ topic, group }: SharePlace): string {
  return `${topic.id} ${group}`
}

function addTo(sum: ShareCounts, counts: ShareCounts): void {
  sum.delivered += counts.delivered
  sum.expired += counts.expired
  sum.deadLetters += counts.deadLetters
  for (const type of ['gap', 'accept', 'release', 'reject', 'renew'] as const)
    sum.acknowledged[type] += counts.acknowledged[type]
}
