import { QuorateError, utf8Encode } from '../../../base/util/index.ts'
import {
  arrayOf,
  type CatalogChange,
  type CatalogEntry,
  type CatalogReads,
  objectOf,
} from '../../../cluster/catalog/index.ts'
import { slotOf } from '../../state/index.ts'
import type { CoordinatorMap } from '../contract/index.ts'
import type { Replica } from './group-access.ts'
import { allSlots, firstGroupNumber, slotsOf } from './group-slots.ts'

const entryName = 'coordinators'

interface SlotSplit {
  readonly child: number
  readonly slots?: readonly number[]
}

interface SlotTable {
  readonly entry: CatalogEntry | undefined
  /** The partition group of each slot. */
  readonly groups: readonly number[]
  /** The distinct values of `groups`. */
  readonly numbers: readonly number[]
}

/** Which partition groups coordinate the consumer groups and transactions. Format: docs/internals/formats/catalog.md. */
export class Coordinators implements CoordinatorMap {
  readonly #catalog: Pick<CatalogReads, 'get'>
  readonly #local: (number: number) => Replica | undefined
  #unrecorded: readonly SlotSplit[] = []
  #table: SlotTable = tableOf(undefined, [])

  constructor(catalog: Pick<CatalogReads, 'get'>, local: (number: number) => Replica | undefined) {
    this.#catalog = catalog
    this.#local = local
  }

  numberOf(id: string): number {
    const { numbers, groups } = this.#read()
    return groups[numbers.length === 1 ? 0 : slotOf(id)] ?? firstGroupNumber
  }

  get numbers(): readonly number[] {
    return this.#read().numbers
  }

  /** The coordinators that this node leads. */
  *led(): Generator<Replica, void, void> {
    for (const number of this.numbers) {
      const replica = this.#local(number)
      if (replica?.isReady === true) yield replica
    }
  }

  /** The coordinator of a consumer group or a transactional id. Error: `not-leader` unless this node leads it. */
  requireLed(id: string): Replica {
    const replica = this.requireLocal(id)
    replica.requireReady()
    return replica
  }

  /** Like `requireLed`, but the replica may be a follower. */
  requireLocal(id: string): Replica {
    const replica = this.#require(this.numberOf(id))
    if (!replica.log.coordinator.hasGivenAway(id)) return replica
    throw new QuorateError('not-leader', `another group coordinates "${id}" now`)
  }

  /** Whether a split is moving the id to a new coordinator that this node does not run or know yet. */
  isBetweenCoordinators(id: string): boolean {
    const number = this.numberOf(id)
    const replica = this.#local(number)
    return replica?.log.coordinator.hasGivenAway(id) ?? this.#unrecorded.some(({ child }) => child === number)
  }

  /**
   * Returns the replica of a coordinator, for requests that list everything it has. Error: `not-leader` unless this node leads
   * the group and knows all its splits.
   */
  requireWhole(number: number): Replica {
    const replica = this.#require(number)
    replica.requireReady()
    const named = this.#read().groups.filter((group) => group === number)
    if (slotsOf(replica).length === named.length) return replica
    throw new QuorateError('not-leader', `partition group ${number} is being split`)
  }

  /**
   * Makes the slots follow these splits, although the catalog does not have them yet. Parents must come before their children.
   */
  showSplits(unrecorded: readonly SlotSplit[]): void {
    this.#unrecorded = unrecorded
    this.#table = tableOf(this.#catalog.get(entryName), unrecorded)
  }

  slotsIn(number: number): readonly number[] {
    const { groups } = this.#read()
    return allSlots.filter((slot) => groups[slot] === number)
  }

  /** What a split of this group takes: half of its slots. */
  slotsToGive(parent: number): readonly number[] {
    const own = this.slotsIn(parent)
    return own.slice(Math.ceil(own.length / 2))
  }

  /** The change of the catalog after `child` has got `slots`. */
  changesFor(child: number, slots: readonly number[]): readonly CatalogChange[] {
    if (slots.length === 0) return []
    const { entry, groups } = tableOf(this.#catalog.get(entryName), [{ child, slots }])
    const value = utf8Encode(JSON.stringify({ ...objectOf(entry?.value), groups }))
    return [{ name: entryName, value, expected: entry?.version ?? 0 }]
  }

  #require(number: number): Replica {
    const replica = this.#local(number)
    if (replica === undefined)
      throw new QuorateError('not-leader', `this node does not run partition group ${number}`)
    return replica
  }

  #read(): SlotTable {
    const entry = this.#catalog.get(entryName)
    if (entry?.version !== this.#table.entry?.version) this.#table = tableOf(entry, this.#unrecorded)
    return this.#table
  }
}

function tableOf(entry: CatalogEntry | undefined, splits: readonly SlotSplit[]): SlotTable {
  const stored = entry === undefined ? [] : arrayOf(objectOf(entry.value).groups)
  const groups = allSlots.map((slot) => Number(stored[slot] ?? firstGroupNumber))
  for (const { child, slots = [] } of splits) for (const slot of slots) groups[slot] = child
  return { entry, groups, numbers: [...new Set(groups)] }
}
