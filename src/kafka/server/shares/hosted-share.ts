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

/** Returns the topic, the partition and the group of a saved share, or undefined if the topic was deleted. */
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
  /** Kafka's leader epoch when the state was read. In another epoch, other leaders may have changed the state. */
  readonly #epoch: number
  #version: number
  #saved: Uint8Array
  #saving: Promise<void> | undefined
  #next: Promise<void> | undefined
  /** Another writer may have changed the saved state. It has to be read again. */
  #isOutdated = false
  /** The wake-up functions of the members that wait for a record. They are called in rotation. */
  readonly #waiting = new Set<() => void>()
  #endWatch: () => void = () => undefined
  usedMs: number
  /** Whether the state has changed since the host last saved it and looked for dead records. */
  hasChanged = true
  /** After a dead letter could not be written, the time before which it is not tried again. */
  retryFromMs = 0

  /** Reads the saved state, or begins a new one at `firstOffset`. Errors: those of `decodeSharePartition`, `not-leader`. */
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

  /**
   * Whether this node has led the partition since the state was read, and nobody else, such as an administrator, has changed it.
   */
  get isCurrent(): boolean {
    const { topic, partition, group } = this.place
    if (this.#isOutdated || this.#broker.leaderOf(topic, partition).epoch !== this.#epoch) return false
    return (
      this.#saving !== undefined ||
      (this.#broker.shares.find(topic, partition, group)?.version ?? 0) === this.#version
    )
  }

  /**
   * Whether this object can be dropped without a loss: all delivered records are done, no member waits, and nothing is unsaved.
   */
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
      // Only after these errors may the saved state differ from the known one. After the others, nothing was written.
      if (isQuorateError(error, 'not-leader', 'outcome-unknown')) this.#isOutdated = true
      throw error
    }
  }

  /** Calls `wake` when there may be a record for this member. Returns the function that ends this. */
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
   * Wakes one waiting member, because there may be a record. A thousand idle members would all look in vain. A member that gets
   * records, or has no time to look, offers the rest to the next one.
   */
  offer(): void {
    const [wake] = this.#waiting
    if (wake === undefined) return
    this.#waiting.delete(wake)
    this.#waiting.add(wake)
    wake()
  }

  /** Notes a change after which there may be records for a member, or dead ones. */
  changed(): void {
    this.hasChanged = true
    this.offer()
  }

  /** Wakes all waiting fetches when this object is dropped, so that they look up the partition again. */
  end(): void {
    for (const wake of [...this.#waiting]) wake()
  }
}
