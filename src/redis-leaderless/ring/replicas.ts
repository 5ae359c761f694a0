import { formatId, type NodeId } from '../../base/util/index.ts'
import type { Layout, Placement } from './placement.ts'
import { ringOf } from './ring.ts'

/** Who belongs to the cluster, as a member knows it now. Another object after each change. */
export interface MemberIds {
  /** Also this member. */
  readonly ids: readonly NodeId[]
  /** They never return. */
  readonly removed: readonly NodeId[]
}

/** Who has a copy of one slot. */
export interface SlotReplicas {
  /** They have everything, and answer clients. The first one is asked first. */
  readonly serving: readonly NodeId[]
  /** They get all changes. */
  readonly all: readonly NodeId[]
  /** Each of them must have its majority or its copies: the serving keepers and, while data moves, the coming ones. */
  readonly sets: readonly (readonly NodeId[])[]
}

/** Finds the keepers of slots. */
export class Replicas {
  readonly isSharded: boolean
  /** Data moves to other keepers. */
  readonly isMoving: boolean
  readonly #everybody: SlotReplicas
  readonly #layouts: readonly ((slot: number) => readonly NodeId[])[]
  readonly #known = new Map<number, SlotReplicas>()
  /** Slots with the same keepers share an object. */
  readonly #shared = new Map<string, SlotReplicas>()

  constructor(placement: Placement, members: MemberIds) {
    const { now, next } = placement
    const { ids } = members
    this.isMoving = next !== undefined
    this.isSharded = isSharded(placement)
    this.#everybody = { serving: ids, all: ids, sets: [ids] }
    this.#layouts = (next === undefined ? [now] : [now, next]).map((layout) => finderOf(layout, members))
  }

  /** Slots with the same keepers have the same object. */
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
    // All of its keepers were removed. Until it has new ones, nobody may drop what is written there.
    if (serving === undefined) return this.#everybody
    const name = sets.join(' ')
    const replicas = this.#shared.get(name) ?? { serving, all: [...new Set(sets.flat())], sets }
    this.#shared.set(name, replicas)
    return replicas
  }
}

/** Only removed members are left out. One that is merely unknown here still counts for a majority. */
function finderOf(layout: Layout, { ids, removed }: MemberIds): (slot: number) => readonly NodeId[] {
  if (layout === 'all') return () => ids
  const left = new Map(layout.members.flatMap(({ id }) => (removed.includes(id) ? [] : [[formatId(id), id]])))
  const ring = ringOf(
    layout.members.map(({ id, zone }) => ({ id: formatId(id), zone })),
    layout.count,
  )
  return (slot) => ring(slot).flatMap(({ id }) => left.get(id) ?? [])
}

/** False: every member keeps everything. */
export function isSharded({ now, next }: Placement): boolean {
  return now !== 'all' || next !== undefined
}
