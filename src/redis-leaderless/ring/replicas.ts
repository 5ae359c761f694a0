import { formatId, type NodeId } from '../../base/util/index.ts'
import type { Layout, Placement } from './placement.ts'
import { ringOf } from './ring.ts'

/** The members as this node knows them. Each change makes a new object. */
export interface MemberIds {
  /** Includes this node. */
  readonly ids: readonly NodeId[]
  /** They never return. */
  readonly removed: readonly NodeId[]
}

/** The replicas of one slot. */
export interface SlotReplicas {
  /** They have all data and serve clients. Requests go to the first one first. */
  readonly serving: readonly NodeId[]
  /** They receive all changes. */
  readonly all: readonly NodeId[]
  /** A quorum is needed in each set: the serving replicas and, during a rebalance, the new ones. */
  readonly sets: readonly (readonly NodeId[])[]
}

export class Replicas {
  readonly isSharded: boolean
  /** A rebalance is under way. */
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

  /** Slots with the same replicas have the same object. */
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
    // All its replicas were removed. Until it has new ones, no node may drop its data.
    if (serving === undefined) return this.#everybody
    const name = sets.join(' ')
    const replicas = this.#shared.get(name) ?? { serving, all: [...new Set(sets.flat())], sets }
    this.#shared.set(name, replicas)
    return replicas
  }
}

/** Only removed nodes are left out. One that is merely unknown here still counts for a majority. */
function finderOf(layout: Layout, { ids, removed }: MemberIds): (slot: number) => readonly NodeId[] {
  if (layout === 'all') return () => ids
  const left = new Map(layout.members.flatMap(({ id }) => (removed.includes(id) ? [] : [[formatId(id), id]])))
  const ring = ringOf(
    layout.members.map(({ id, zone }) => ({ id: formatId(id), zone })),
    layout.count,
  )
  return (slot) => ring(slot).flatMap(({ id }) => left.get(id) ?? [])
}

/** False: every node stores everything. */
export function isSharded({ now, next }: Placement): boolean {
  return now !== 'all' || next !== undefined
}
