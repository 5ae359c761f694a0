import { formatId, type NodeId } from '../../base/util/index.ts'
import type { Layout, Placement } from './placement.ts'
import { ringOf } from './ring.ts'

/** The members as this node knows them. Each change makes a new object. */
export interface MemberIds {
  /** The ids of all members, including this node. */
  readonly ids: readonly NodeId[]
  /** The ids of the removed members, which never return. */
  readonly removed: readonly NodeId[]
}

/** The replicas of one slot. */
export interface SlotReplicas {
  /** The replicas that have all data and serve clients, in the order in which requests try them. */
  readonly serving: readonly NodeId[]
  /** The replicas that receive all changes: the serving ones and, during a rebalance, the new ones. */
  readonly all: readonly NodeId[]
  /** A quorum is needed in each set: the serving replicas and, during a rebalance, the new ones. */
  readonly sets: readonly (readonly NodeId[])[]
}

export class Replicas {
  readonly isSharded: boolean
  /** True while a rebalance is under way. */
  readonly isMoving: boolean
  readonly #everybody: SlotReplicas
  readonly #layouts: readonly ((slot: number) => readonly NodeId[])[]
  readonly #known = new Map<number, SlotReplicas>()
  readonly #shared = new Map<string, SlotReplicas>()

  constructor(placement: Placement, members: MemberIds) {
    const { now, next } = placement
    const { ids } = members
    this.isMoving = next !== undefined
    this.isSharded = isSharded(placement)
    this.#everybody = { serving: ids, all: ids, sets: [ids] }
    this.#layouts = (next === undefined ? [now] : [now, next]).map((layout) => finderOf(layout, members))
  }

  /** Returns the replicas of a slot. Slots with the same replicas share one object. */
  of(slot: number): SlotReplicas {
    if (!this.isSharded) return this.#everybody
    let replicas = this.#known.get(slot)
    if (replicas === undefined) {
      replicas = this.#find(slot)
      this.#known.set(slot, replicas)
    }
    return replicas
  }

  stores(member: NodeId, slot: number): boolean {
    return !this.isSharded || this.of(slot).all.includes(member)
  }

  serves(member: NodeId, slot: number): boolean {
    return !this.isSharded || this.of(slot).serving.includes(member)
  }

  #find(slot: number): SlotReplicas {
    const sets = this.#layouts.map((find) => find(slot)).filter((set) => set.length > 0)
    const [serving] = sets
    // All replicas of the slot were removed. Until it has new ones, every node counts as one, so that none drops the slot's data.
    if (serving === undefined) return this.#everybody
    const name = sets.join(' ')
    const replicas = this.#shared.get(name) ?? { serving, all: [...new Set(sets.flat())], sets }
    this.#shared.set(name, replicas)
    return replicas
  }
}

/**
 * Returns the function from a slot to its replicas in a layout. It leaves out only removed nodes: a node that is merely unknown
 * here still counts for a majority.
 */
function finderOf(layout: Layout, { ids, removed }: MemberIds): (slot: number) => readonly NodeId[] {
  if (layout === 'all') return () => ids
  const left = new Map(layout.members.flatMap(({ id }) => (removed.includes(id) ? [] : [[formatId(id), id]])))
  const ring = ringOf(
    layout.members.map(({ id, zone }) => ({ id: formatId(id), zone })),
    layout.count,
  )
  return (slot) => ring(slot).flatMap(({ id }) => left.get(id) ?? [])
}

/** Whether the data is sharded, or on its way to be. If not, every node stores everything. */
export function isSharded({ now, next }: Placement): boolean {
  return now !== 'all' || next !== undefined
}
