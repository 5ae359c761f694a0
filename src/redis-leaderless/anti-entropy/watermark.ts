import type { NodeId } from '../../base/util/index.ts'
import { type Timestamp, timestampAt } from '../../redis/clocks/index.ts'

/** A node's replication progress, which it reports in every header. */
export interface Progress {
  readonly epoch: number
  /** All writes of the node up to this timestamp are durable on all their replicas. 0 if unknown. */
  readonly stable: Timestamp
}

/** The GC watermark moves in steps, because each step makes nodes refuse the requests that are in flight. */
const step = timestampAt(5_000)

/**
 * Returns the GC watermark: the lowest stable timestamp of all members, rounded down to `step`. A report from another epoch
 * counts as 0, because its node may since have become the only one with the tombstones of a removed node.
 */
export function watermarkOf(
  members: readonly NodeId[],
  epoch: number,
  progress: ReadonlyMap<NodeId, Progress>,
): Timestamp {
  const stable = members.map((id) => {
    const known = progress.get(id)
    return known?.epoch === epoch ? known.stable : 0
  })
  return Math.floor(Math.min(...stable) / step) * step
}

/** Returns a hash that changes with every change of the members or the placement. Its input never returns to an earlier value. */
export function epochOf(members: readonly NodeId[], removed: readonly NodeId[], placement?: number): number {
  let [low, high] = [0x811c9dc5, members.length]
  const version = placement === undefined ? [] : [0n, BigInt(placement)]
  for (const id of [...sorted(members), 0n, ...sorted(removed), ...version]) {
    for (const word of [Number(id & 0xffff_ffffn), Number(id >> 32n)]) {
      low = Math.imul(low ^ word, 0x85ebca6b)
      low ^= low >>> 13
      high = Math.imul(high ^ low, 0xc2b2ae35)
      high ^= high >>> 16
    }
  }
  return (high & 0x1f_ffff) * 0x1_0000_0000 + (low >>> 0)
}

function sorted(ids: readonly NodeId[]): readonly NodeId[] {
  return [...ids].sort((one, other) => (one < other ? -1 : 1))
}
