import type { Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { startOfShare } from '../../share-groups/index.ts'
import { type EventLog, type PartitionState, startOfLast, unreadBytes } from '../../state/index.ts'
import type { BindingSettings, LoggedSettings } from '../changes/index.ts'
import { type BacklogStore, partitionName, type Topic } from '../contract/index.ts'
import type { PartitionGroup, Traffic } from '../partitions/index.ts'
import type { CommittedOffsets, Place } from './committed-offsets.ts'

export interface BacklogsOptions {
  readonly time: Pick<Time, 'monotonicMs'>
  readonly traffic: Traffic
  readonly committed: Pick<CommittedOffsets, 'placesIn' | 'confirm'>
  readonly settings: Pick<LoggedSettings, 'bind'>
  /** Returns the partition's group. Error: `not-leader` unless this node leads it. */
  leaderOf(topic: Topic, partition: number): LeadingGroup
}

type LeadingGroup = Pick<PartitionGroup, 'number' | 'partition' | 'propose' | 'catchUp' | 'term'> & {
  readonly log: Pick<EventLog, 'sharesIn'>
}

/**
 * A group that commits nothing for this time, although there is something to read, has no members or is stuck. It no longer
 * counts: otherwise a group that nobody needs would stop the producers for ever. A Java consumer has to ask for records every
 * five minutes, so a slow one is not mistaken for it.
 */
const silentMsMax = 10 * 60 * 1_000
/** The committed offsets are read again after this time. */
const checkMs = 100
/** A producer waits this long for the settings. Its batch is stored also if nothing can be dropped. */
const bindMsMax = 500
/** After such a wait has failed, nothing is dropped for this time, so that not every batch waits. */
const bindPauseMs = 5_000
const partitionsMax = 10_000

/** A consumer group or share group at the last check of a partition. */
interface Reader {
  readonly commit: unknown
  /** The last time at which the group committed, or had nothing to read. */
  readonly activeMs: number
}

interface Readers {
  readonly checkedMs: number
  readonly byGroup: ReadonlyMap<string, Reader>
  /** Offset of the slowest group that counts. Undefined: there is none. */
  readonly slowest: number | undefined
}

/** The records that consumer groups have not read, in the partitions that this node leads. */
export class Backlogs implements BacklogStore {
  readonly #options: BacklogsOptions
  readonly #readers = new Map<string, Readers>()
  readonly #drops = new Map<string, Promise<void>>()
  /** By partition group, the time at which its `bindPauseMs` ends. */
  readonly #bindFromMs = new Map<number, number>()

  constructor(options: BacklogsOptions) {
    this.#options = options
  }

  confirm(topic: Topic, partition: number): Promise<void> {
    return this.#options.committed.confirm(partitionName(topic, partition))
  }

  bytes(topic: Topic, partition: number): number {
    const name = partitionName(topic, partition)
    const group = this.#options.leaderOf(topic, partition)
    const state = group.partition(name)
    const slowest = this.#slowest(name, group, state)
    return slowest === undefined ? 0 : unreadBytes(state, slowest)
  }

  async drop(topic: Topic, partition: number, bytesMax: number, timeoutMs: number): Promise<void> {
    const name = partitionName(topic, partition)
    // Only one drop runs for a partition: two at the same time would count the dropped records twice.
    const running = this.#drops.get(name)
    if (running !== undefined) {
      await running
      return
    }
    const drop = this.#drop(topic, name, partition, bytesMax, timeoutMs)
    this.#drops.set(name, drop)
    try {
      await drop
    } finally {
      this.#drops.delete(name)
    }
  }

  async #drop(
    topic: Topic,
    name: string,
    partition: number,
    bytesMax: number,
    timeoutMs: number,
  ): Promise<void> {
    const { leaderOf, traffic, committed } = this.#options
    // Records that were committed a moment ago must not count as dropped.
    await committed.confirm(name, 0)
    const settings = await this.#bind(leaderOf(topic, partition))
    // The caller has taken `bytesMax` from the configuration of `topic`, so that must still be the current one.
    if (settings?.configurationOf(topic.id) !== topic.configuration) return
    const group = leaderOf(topic, partition)
    const state = group.partition(name)
    const startOffset = startOfLast(bytesMax, state)
    const slowest = this.#slowest(name, group, state, 0)
    const first = Math.max(state.startOffset, slowest ?? startOffset)
    if (startOffset <= first) return
    const trims = [{ partition: name, startOffset }]
    await group.propose({ kind: 'trim', trims }, 'trimmed', timeoutMs, group.term)
    traffic.dropped(topic, startOffset - first)
  }

  /** Returns the current settings, or undefined if they cannot be confirmed in time. */
  async #bind(group: LeadingGroup): Promise<BindingSettings | undefined> {
    const { time, settings } = this.#options
    if (time.monotonicMs() < (this.#bindFromMs.get(group.number) ?? 0)) return undefined
    try {
      return await settings.bind(group, bindMsMax)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#bindFromMs.set(group.number, time.monotonicMs() + bindPauseMs)
      return undefined
    }
  }

  #slowest(
    name: string,
    group: LeadingGroup,
    { stableOffset }: PartitionState,
    ageMsMax = checkMs,
  ): number | undefined {
    const nowMs = this.#options.time.monotonicMs()
    const before = this.#readers.get(name)
    if (before !== undefined && nowMs - before.checkedMs < ageMsMax) return before.slowest
    const byGroup = new Map<string, Reader>()
    let slowest: number | undefined
    for (const place of this.#places(name, group)) {
      const { offset, commit } = place
      const known = before?.byGroup.get(place.group)
      let activeMs = nowMs
      if (offset < stableOffset) {
        activeMs = known !== undefined && known.commit === commit ? known.activeMs : nowMs - place.ageMs
      }
      byGroup.set(place.group, { commit, activeMs })
      if (nowMs - activeMs < silentMsMax) slowest = Math.min(slowest ?? offset, offset)
    }
    if (this.#readers.size >= partitionsMax) this.#readers.clear()
    this.#readers.set(name, { checkedMs: nowMs, byGroup, slowest })
    return slowest
  }

  *#places(name: string, { log }: LeadingGroup): Generator<Place, void, void> {
    yield* this.#options.committed.placesIn(name)
    for (const { group, state, version } of log.sharesIn(name))
      yield { group, offset: startOfShare(state), commit: version, ageMs: 0 }
  }
}
