import { emptyBytes, equalBytes, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { type Broker, partitionName, type Topic } from '../../broker/index.ts'
import { SharePartition } from '../../share-groups/index.ts'
import type { PlacedShare } from '../../state/index.ts'
import { shareSettings } from './share-settings.ts'

/** A share group in one partition. */
export interface SharePlace {
  readonly topic: Topic
  readonly partition: number
  readonly group: string
}

/** Undefined if the topic was deleted. */
export function placeOf(broker: Broker, { partition: name, group }: PlacedShare): SharePlace | undefined {
  const [id = '', partition] = name.split('-')
  const topic = broker.topicById(id)
  return topic === undefined ? undefined : { topic, partition: Number(partition), group }
}

const saveTimeoutMs = 10_000

/**
 * One partition for one share group, on the leader of the partition.
 *
 * Deliveries and acknowledgements are durable before members learn of them. One save is under way at a time, and
 * takes with it everything that changed since the one before. It has the whole state, which is a few bytes for each record that
 * is not done, because members mostly acknowledge in order.
 */
export class HostedShare {
  readonly place: SharePlace
  readonly share: SharePartition
  readonly #broker: Broker
  /** Kafka's leader epoch at the beginning. In another one, other leaders may have changed the state. */
  readonly #epoch: number
  #version: number
  #saved: Uint8Array
  #saving: Promise<void> | undefined
  #next: Promise<void> | undefined
  /** Another writer may have changed the saved state. It has to be read again. */
  #isOutdated = false
  /** Members that wait for a record. They look for one in turn. */
  readonly #waiting = new Set<() => void>()
  #endWatch: () => void = () => undefined
  usedMs: number
  /** Since the host has looked at it. */
  hasChanged = true
  /** A dead letter could not be written. Not before this time again. */
  retryFromMs = 0

  /** `firstOffset` is where a new group begins. Errors: those of `decodeSharePartition`, `not-leader`. */
  constructor(broker: Broker, place: SharePlace, firstOffset: number, nowMs: number) {
    const { topic, partition, group } = place
    const { limits } = shareSettings(broker, place)
    const saved = broker.shares.find(topic, partition, group)
    this.place = place
    this.#broker = broker
    this.#epoch = broker.leaderOf(topic, partition).epoch
    this.#version = saved?.version ?? 0
    this.#saved = saved?.state ?? emptyBytes
    this.share =
      saved === undefined
        ? new SharePartition(firstOffset, limits)
        : SharePartition.restore(saved.state, limits, nowMs)
    this.usedMs = nowMs
  }

  /** This node leads the partition since the state was read, and nobody else has changed it, such as an administrator. */
  get isCurrent(): boolean {
    const { topic, partition, group } = this.place
    if (this.#isOutdated || this.#broker.leaderOf(topic, partition).epoch !== this.#epoch) return false
    return (
      this.#saving !== undefined ||
      (this.#broker.shares.find(topic, partition, group)?.version ?? 0) === this.#version
    )
  }

  /** The saved state has everything, also how long a record has still to wait. */
  get isIdle(): boolean {
    return this.share.isDone && this.#waiting.size === 0 && !this.hasChanged
  }

  /** Takes over what has changed without the members: the time, the settings of the group, and deleted records. */
  refresh(nowMs: number): void {
    const { topic, partition } = this.place
    this.usedMs = nowMs
    this.share.limits = shareSettings(this.#broker, this.place).limits
    this.share.deletedBefore(this.#broker.partition(topic, partition).startOffset)
    this.share.tick(nowMs)
  }

  /** Resolves when every change before the call is durable. Errors: those of `Group.propose`, `not-leader`. */
  save(): Promise<void> {
    if (this.#saving === undefined) {
      this.#saving = this.#write().finally(() => {
        this.#saving = undefined
      })
      return this.#saving
    }
    // The save that is under way may have begun before the last change.
    const again = (): Promise<void> => {
      this.#next = undefined
      return this.save()
    }
    this.#next ??= this.#saving.then(again, again)
    return this.#next
  }

  async #write(): Promise<void> {
    const { topic, partition, group } = this.place
    const state = this.share.encode()
    if (equalBytes(state, this.#saved)) return
    try {
      const share = { group, version: this.#version, state }
      const version = await this.#broker.shares.save(topic, partition, share, saveTimeoutMs)
      if (version === undefined)
        throw new QuorateError(
          'not-leader',
          `somebody else has changed ${group} in ${partitionName(topic, partition)}`,
        )
      this.#version = version
      this.#saved = state
    } catch (error) {
      // After the other errors, nothing was done.
      if (isQuorateError(error, 'not-leader', 'outcome-unknown')) this.#isOutdated = true
      throw error
    }
  }

  /** `wake` is called when there may be a record for this member. Returns the function that ends this. */
  onOffer(wake: () => void): () => void {
    const { topic, partition } = this.place
    if (this.#waiting.size === 0)
      this.#endWatch = this.#broker.onAppended([partitionName(topic, partition)], () => this.offer())
    this.#waiting.add(wake)
    return () => {
      if (this.#waiting.delete(wake) && this.#waiting.size === 0) this.#endWatch()
    }
  }

  /**
   * There may be a record for a member. Only one member looks, because a thousand idle ones would do the same in vain. A member
   * that gets records, or has no time to look, offers the rest to the next one.
   */
  offer(): void {
    const [wake] = this.#waiting
    if (wake === undefined) return
    this.#waiting.delete(wake)
    this.#waiting.add(wake)
    wake()
  }

  /** There may be records for a member, or dead ones. */
  changed(): void {
    this.hasChanged = true
    this.offer()
  }

  /** This object is no longer used. Waiting fetches have to find the partition again. */
  end(): void {
    for (const wake of [...this.#waiting]) wake()
  }
}
