import { QuorateError } from '../../base/util/index.ts'
import type { CommittedOffset, PartitionName, StoredOffset } from '../state/index.ts'
import type { GroupStore } from './contract.ts'
import type { PartitionGroup } from './partition-group.ts'

/** The part of a partition group that is used here. */
type Coordinating = Pick<PartitionGroup, 'log' | 'term' | 'isReady' | 'requireReady' | 'confirm' | 'propose'>

type Listener = (saved: ReadonlyMap<string, Uint8Array> | undefined) => void

/**
 * Consumer groups in the state of the first partition group. Its leader is the coordinator of all consumer groups, so that a
 * group keeps its coordinator when partition groups are added.
 */
export class CoordinatorStore implements GroupStore {
  readonly #firstGroup: () => Coordinating | undefined
  readonly #listeners: Listener[] = []
  /** The term in which this node is the coordinator. */
  #term: number | undefined

  constructor(firstGroup: () => Coordinating | undefined) {
    this.#firstGroup = firstGroup
  }

  onCoordinating(listener: Listener): void {
    this.#listeners.push(listener)
    const group = this.#firstGroup()
    if (this.#term !== undefined && group !== undefined) listener(new Map(group.log.savedGroups()))
  }

  /** Notices that this node has become the coordinator, or no longer is. */
  poll(): void {
    const group = this.#firstGroup()
    const term = group?.isReady === true ? group.term : undefined
    if (term === this.#term) return
    // Another leader may have changed the groups between two terms of this one.
    if (this.#term !== undefined) for (const listener of this.#listeners) listener(undefined)
    this.#term = term
    if (group === undefined || term === undefined) return
    for (const listener of this.#listeners) listener(new Map(group.log.savedGroups()))
  }

  async commit(group: string, offsets: readonly CommittedOffset[], timeoutMs: number): Promise<void> {
    await this.#coordinated().propose({ kind: 'commitOffsets', group, offsets }, 'done', timeoutMs)
  }

  async offsets(group: string, timeoutMs: number): Promise<readonly StoredOffset[]> {
    const first = this.#coordinated()
    await first.confirm(timeoutMs)
    return [...first.log.committedOffsets(group)]
  }

  async deleteOffsets(
    group: string,
    partitions: readonly PartitionName[] | undefined,
    timeoutMs: number,
  ): Promise<void> {
    await this.#coordinated().propose({ kind: 'deleteOffsets', group, partitions }, 'done', timeoutMs)
  }

  async expireOffsets(
    hasMembers: (group: string) => boolean,
    unusedMs: number,
    timeoutMs: number,
  ): Promise<readonly string[]> {
    const { log } = this.#coordinated()
    const hasUnused = (group: string): boolean =>
      log.consumerGroups.unusedOffsets(group, log.clockMs, unusedMs).length > 0
    const expired = [...log.groupsWithOffsets()].filter((group) => !hasMembers(group) && hasUnused(group))
    // A group that joins or commits meanwhile keeps its offsets: the command checks it again.
    for (const group of expired)
      await this.#coordinated().propose({ kind: 'expireOffsets', group, unusedMs }, 'done', timeoutMs)
    const left = new Set(log.groupsWithOffsets())
    return expired.filter((group) => !left.has(group))
  }

  names(): readonly string[] {
    return [...this.#coordinated().log.groupsWithOffsets()]
  }

  async save(group: string, state: Uint8Array | undefined, timeoutMs: number): Promise<void> {
    await this.#coordinated().propose({ kind: 'saveGroup', group, state }, 'done', timeoutMs)
  }

  #coordinated(): Coordinating {
    const group = this.#firstGroup()
    if (group === undefined) throw new QuorateError('not-leader', 'there is no partition group yet')
    group.requireReady()
    return group
  }
}
