import { assert } from '../../base/util/index.ts'
import { slotCount } from '../structures/index.ts'

/** The slots in [first, end). */
export interface SlotRange {
  readonly first: number
  readonly end: number
}

/** A shard has the slots from its first one up to that of the next shard. */
export interface ShardStart {
  readonly group: number
  readonly first: number
}

export interface Shard extends ShardStart, SlotRange {}

/** The shard of each slot. */
export class SlotTable {
  /** The shards, in the order of their slots. */
  readonly shards: readonly Shard[]

  /** `starts` may be in any order and have repeats. One of them must begin at slot 0. */
  constructor(starts: Iterable<ShardStart>) {
    const sorted = [...new Map(Array.from(starts, ({ first, group }) => [first, group]))].sort(
      ([one], [other]) => one - other,
    )
    assert(sorted[0]?.[0] === 0, 'a shard has the first slot')
    this.shards = sorted.map(([first, group], at) => ({
      group,
      first,
      end: sorted[at + 1]?.[0] ?? slotCount,
    }))
  }

  at(slot: number): Shard {
    let [low, high] = [0, this.shards.length - 1]
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if ((this.shards[middle] as Shard).first <= slot) low = middle
      else high = middle - 1
    }
    return this.shards[low] as Shard
  }

  of(group: number): Shard | undefined {
    return this.shards.find((shard) => shard.group === group)
  }
}

/** Divides the slots evenly among the groups. */
export function evenStarts(groups: readonly number[]): ShardStart[] {
  return groups.map((group, at) => ({ group, first: Math.round((at * slotCount) / groups.length) }))
}
