import { sleep } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { groupOf, partitionName } from '../../kafka/broker/index.ts'
import type { BridgeNode, Source } from './contract.ts'

const partitionsPerCall = 256
/** A call returns after this time if no partition has new records. */
const waitMs = 2_000
const timeoutMs = 2 * waitMs
const retryMs = 100

/** Partitions of one group that share a call. */
interface Lane {
  readonly group: number
  readonly partitions: Map<string, { end: number; readonly changed: () => void }>
  /** Each loop of calls has a number, and ends when the lane has another one. 0: the next loop has yet to begin. */
  loop: number
}

/** Tells when partitions have new committed records. A call waits at the leader of their group, so an idle queue costs little. */
export class EndWatch {
  readonly #node: BridgeNode
  readonly #lanes = new Set<Lane>()
  #loopCount = 0

  constructor(node: BridgeNode) {
    this.#node = node
  }

  /**
   * Watches a partition from the next `start` until the signal is aborted. `changed` is called once at first, and then whenever
   * the end of the partition has moved.
   */
  add({ topic, partition }: Source, changed: () => void, signal: AbortSignal): void {
    const [group, name] = [groupOf(topic, partition), partitionName(topic, partition)]
    const found = this.#lanes
      .values()
      .find((each) => each.group === group && each.partitions.size < partitionsPerCall)
    const lane: Lane = found ?? { group, partitions: new Map(), loop: 0 }
    this.#lanes.add(lane)
    lane.partitions.set(name, { end: -1, changed })
    lane.loop = 0
    signal.addEventListener('abort', () => {
      lane.partitions.delete(name)
      if (lane.partitions.size === 0) this.#lanes.delete(lane)
    })
  }

  /** Makes new calls for the partitions that were added, because a call that waits does not have them. */
  start(): void {
    for (const lane of this.#lanes) if (lane.loop === 0) this.#watch(lane).catch(this.#node.failed)
  }

  async #watch(lane: Lane): Promise<void> {
    const { broker, time } = this.#node
    const loop = ++this.#loopCount
    const isCurrent = (): boolean => lane.loop === loop && lane.partitions.size > 0
    lane.loop = loop
    while (isCurrent()) {
      const known = Object.fromEntries(lane.partitions.entries().map(([name, { end }]) => [name, end]))
      try {
        const ends = await broker.committed.awaitEnds(lane.group, { known, waitMs }, timeoutMs)
        for (const [name, end] of isCurrent() ? Object.entries(ends) : []) {
          const watched = lane.partitions.get(name)
          if (watched !== undefined) watched.end = end
          watched?.changed()
        }
      } catch (error) {
        // After a split, the bridge adds the partitions again with their new groups.
        if (!isQuorateError(error)) throw error
        if (isCurrent()) await sleep(time, retryMs)
      }
    }
  }
}
