import { sleep, type Time } from '../../../base/io/index.ts'
import type { CommittedOffset, EventCommand, PartitionName } from '../../state/index.ts'
import type { GroupStore, OffsetsOfGroup } from '../contract/index.ts'
import type { Coordinators, Replica } from '../partitions/index.ts'

type Listener = Parameters<GroupStore['onCoordinating']>[0]

/**
 * How long a read of offsets waits for an election or a split. A follower that needs longer may be cut off, and its client is
 * better served elsewhere.
 */
const patienceMs = 5_000
const splitPollMs = 20

/** A period in which this node leads a coordinator, in one term and with the same slots. */
interface Tenure {
  readonly replica: Replica
  readonly term: number
  readonly slots: ReadonlySet<number> | undefined
}

/** Consumer groups in the state of the partition groups that have their slots. */
export class CoordinatorStore implements GroupStore {
  readonly #coordinators: Coordinators
  readonly #time: Time
  readonly #listeners: Listener[] = []
  readonly #tenures = new Map<number, Tenure>()

  constructor(coordinators: Coordinators, time: Time) {
    this.#time = time
    this.#coordinators = coordinators
  }

  onCoordinating(listener: Listener): void {
    this.#listeners.push(listener)
    for (const [number, { replica }] of this.#tenures) listener(number, new Map(replica.log.savedGroups()))
  }

  /** Notices that this node has become a coordinator, or no longer is one. */
  poll(): void {
    const led = [...this.#coordinators.led()]
    for (const [number, { replica, term, slots }] of this.#tenures) {
      // Another leader may have changed the groups between two terms of this one.
      if (led.includes(replica) && replica.term === term && replica.log.coordinator.slots === slots) continue
      this.#tenures.delete(number)
      for (const listener of this.#listeners) listener(number, undefined)
    }
    for (const replica of led) {
      const { number, term, log } = replica
      if (this.#tenures.has(number)) continue
      this.#tenures.set(number, { replica, term, slots: log.coordinator.slots })
      for (const listener of this.#listeners) listener(number, new Map(log.savedGroups()))
    }
  }

  coordinatorOf(group: string): number {
    return this.#coordinators.requireLed(group).number
  }

  commit(group: string, offsets: readonly CommittedOffset[], timeoutMs: number): Promise<void> {
    return this.#propose({ kind: 'commitOffsets', group, offsets }, timeoutMs)
  }

  /**
   * Neither a change of the leader nor a split may fail this read. librdkafka does not retry an OffsetFetch after
   * NOT_COORDINATOR or COORDINATOR_NOT_AVAILABLE: its consumer would keep the partitions, and read nothing until a rebalance.
   */
  async offsets(group: string, timeoutMs: number): Promise<OffsetsOfGroup> {
    const coordinators = this.#coordinators
    const patienceEndMs = this.#time.monotonicMs() + patienceMs
    let caughtUp: number | undefined
    for (;;) {
      while (coordinators.isBetweenCoordinators(group) && this.#time.monotonicMs() < patienceEndMs)
        await sleep(this.#time, splitPollMs)
      const replica = coordinators.requireLocal(group)
      // The loop repeats if a split has moved the consumer group during the wait, because the child may have accepted commits.
      if (replica.number === caughtUp)
        return {
          committed: [...replica.log.committedOffsets(group)],
          pending: replica.log.pendingOffsets(group),
        }
      await replica.catchUp(replica.isReady ? timeoutMs : Math.min(timeoutMs, patienceMs))
      caughtUp = replica.number
    }
  }

  hasOffsets(group: string): boolean {
    const [first] = this.#coordinators.requireLed(group).log.committedOffsets(group)
    return first !== undefined
  }

  deleteOffsets(
    group: string,
    partitions: readonly PartitionName[] | undefined,
    timeoutMs: number,
  ): Promise<void> {
    return this.#propose({ kind: 'deleteOffsets', group, partitions }, timeoutMs)
  }

  async expireOffsets(
    coordinator: number,
    isKept: (group: string) => boolean,
    unusedMs: number,
    timeoutMs: number,
  ): Promise<readonly string[]> {
    const { log } = this.#coordinators.requireWhole(coordinator)
    const hasUnused = (group: string): boolean =>
      log.consumerGroups.unusedOffsets(group, log.clockMs, unusedMs).length > 0
    const expired = [...log.groupsWithOffsets()].filter((group) => !isKept(group) && hasUnused(group))
    // A group that joins or commits meanwhile keeps its offsets: the command checks it again.
    for (const group of expired) await this.#propose({ kind: 'expireOffsets', group, unusedMs }, timeoutMs)
    return expired.filter((group) => !this.hasOffsets(group))
  }

  names(coordinator: number): readonly string[] {
    return [...this.#coordinators.requireWhole(coordinator).log.groupsWithOffsets()]
  }

  save(group: string, state: Uint8Array | undefined, timeoutMs: number): Promise<void> {
    return this.#propose({ kind: 'saveGroup', group, state }, timeoutMs)
  }

  /**
   * Proposes a command for the present term only. The next coordinator reads the groups once, when its tenure begins, so no
   * command of this one may be applied later.
   */
  async #propose(command: EventCommand & { readonly group: string }, timeoutMs: number): Promise<void> {
    const replica = this.#coordinators.requireLed(command.group)
    const { term } = this.#tenures.get(replica.number) ?? replica
    await replica.propose(command, 'done', timeoutMs, term)
  }
}
