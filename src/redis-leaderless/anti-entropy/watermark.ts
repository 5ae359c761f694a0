import type { NodeId } from '../../base/util/index.ts'
import { type Timestamp, timestampAt } from '../../redis/clocks/index.ts'

/** What a member says about itself in every message. */
export interface Progress {
  readonly epoch: number
  /** All its writes up to here are durable on every member. 0 if it does not know. */
  readonly stable: Timestamp
}

/** The horizon moves in steps. At each one, members refuse a few messages that were written before it. */
const step = timestampAt(5_000)

/**
 * The horizon as far as these members know, or 0. A member counts with what it has said as long as it belongs to the same epoch:
 * before that, it may have had removals of a member that is gone, and nobody else may have them.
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

/** Changes with every member that comes or goes and with every placement, and never has an old value again. */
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
