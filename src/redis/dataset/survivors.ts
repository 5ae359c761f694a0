// A trim that removes most of a collection writes what stays into a new one. The old one is the undo, and is freed in steps.
import { type Steps, someInSteps } from '../../base/util/index.ts'
import { changeBytes, type Ranks } from '../commands/index.ts'
import type { Scored, StreamEntry } from '../structures/index.ts'
import type { Collection } from './collection.ts'
import { type Scalar, sizeOfEffect } from './effects.ts'
import type { List } from './list.ts'
import type { Stream } from './stream.ts'

type Pair = readonly [field: Scalar, value: Scalar]

/** A trim rebuilds a collection only if it removes at least 256 items, and 4 for each that stays. Fewer are quick to remove. */
const [removedCountMin, removedPerSurvivorMin] = [256, 4]
/** The survivors may take at most this share of a transaction's limit, because the removals that they replace would not count. */
const limitShare = 1 / 16

/**
 * The items that stay if a list, a sorted set or a stream keeps only these ranks. Undefined if it is better to remove the
 * others. `isTooMuch` is the limit of a transaction.
 */
export function* survivorsOf(
  key: string,
  collection: Collection,
  kept: Ranks,
  isTooMuch: (bytes: number) => boolean,
): Steps<readonly Pair[] | undefined> {
  const { type, items } = collection
  const removedCount = (type === 'stream' ? (items as Stream).entries : items).count - (kept.end - kept.first)
  if (removedCount < Math.max(removedCountMin, removedPerSurvivorMin * (items.count - removedCount)))
    return undefined
  const survivors: Pair[] = []
  let bytes = 0
  const isTooLarge = yield* someInSteps(itemsAt(collection, kept), (pair) => {
    survivors.push(pair)
    bytes += changeBytes + sizeOfEffect({ kind: type, database: 0, key, field: pair[0], value: pair[1] })
    return isTooMuch(bytes / limitShare)
  })
  return isTooLarge ? undefined : survivors
}

function* itemsAt(collection: Collection, { first, end }: Ranks): Iterable<Pair> {
  const { type, items } = collection
  for (let rank = first; rank < end; rank++) {
    if (type === 'list') {
      const list = items as List
      yield [list.at(rank)?.position as number, list.slice(rank, rank + 1)[0] as string]
    } else if (type === 'stream') {
      const { id, value } = (items as Stream).entries.at(rank) as StreamEntry
      yield [id, value]
    } else {
      const { member, score } = collection.order.at(rank) as Scored
      yield [member, score]
    }
  }
  if (type === 'stream') yield* (items as Stream).others()
}
