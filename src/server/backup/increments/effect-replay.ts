import { type Effect, effectsInChunks, encodeEffects, renameCountIn } from '../../../redis/dataset/index.ts'
import { effectSeries } from './redis-changes.ts'
import type { Replay } from './replay.ts'

/**
 * Yields the chunks of a Redis group: those of the base, and then those of the increments. The first increments repeat effects
 * that the base has. Repeating is harmless except across a rename, so the effects up to the last rename in the base are left out.
 */
export function* replayedEffects(replay: Replay, group: number): Iterable<Uint8Array> {
  const series = effectSeries(group)
  const baseCount = replay.baseCountOf(series)
  const base = (): Iterable<Uint8Array> => slice(replay.spool.read(series), 0, baseCount)
  const later = (): Iterable<Uint8Array> => slice(replay.spool.read(series), baseCount)
  const repeatedCount = baseCount === 0 ? 0 : countRepeated(base, later)
  if (repeatedCount === 0) return yield* replay.spool.read(series)
  yield* base()
  yield* encodeEffects(slice(effectsInChunks(later()), repeatedCount))
}

/** How many of the later effects lead up to the last rename that the base has. */
function countRepeated(base: () => Iterable<Uint8Array>, later: () => Iterable<Uint8Array>): number {
  let [count, repeatedCount] = [0, 0]
  let savedCount: number | undefined
  for (const effect of effectsInChunks(later())) {
    count++
    const renameCount = renameCountIn(effect)
    if (renameCount === undefined) continue
    savedCount ??= lastRenameCount(effectsInChunks(base()))
    if (renameCount > savedCount) break
    repeatedCount = count
  }
  return repeatedCount
}

function lastRenameCount(effects: Iterable<Effect>): number {
  let count = 0
  for (const effect of effects) count = effect.kind === 'reset' ? 0 : (renameCountIn(effect) ?? count)
  return count
}

function* slice<Item>(
  items: Iterable<Item>,
  first: number,
  end: number = Number.POSITIVE_INFINITY,
): Iterable<Item> {
  let at = 0
  for (const item of items) {
    if (at === end) return
    if (at++ >= first) yield item
  }
}
