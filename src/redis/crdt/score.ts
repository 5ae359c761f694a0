import { add, countingSums, hasValue, type Place, type Write, write } from './place.ts'

/** The score of a member of a sorted set, and additions to it. */
export type ScorePlace = Place<number, number>

/** The score that clients see, or undefined if the member is not in the sorted set. */
export function scoreOf(place: ScorePlace): number | undefined {
  if (!hasValue(place)) return undefined
  const start = place.values.at(-1)?.value ?? 0
  // Always in the same order, because the sum of fractions depends on it.
  const score = countingSums(place).reduce((sum, { total, replaced }) => sum + (total - replaced), start)
  // Sums that have grown to infinity on two members can have no result.
  return Number.isNaN(score) ? start : score
}

/** Adds to the score. Undefined if the result is no number: opposite infinities. */
export function addToScore(place: ScorePlace, name: Write, amount: number): ScorePlace | undefined {
  const score = (scoreOf(place) ?? 0) + amount
  if (Number.isNaN(score)) return undefined
  return Number.isFinite(amount) ? add(place, name, amount) : write(place, name, score)
}
