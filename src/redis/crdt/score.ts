import { add, countingSums, hasValue, type Register, type Write, write } from './register.ts'

/** The score of a sorted set member, with its increments. */
export type ScoreRegister = Register<number, number>

/** The score that clients see, or undefined if the member is not in the sorted set. */
export function scoreOf(register: ScoreRegister): number | undefined {
  if (!hasValue(register)) return undefined
  const start = register.values.at(-1)?.value ?? 0
  // The sums are always added in the order of their actors, because float addition is not associative.
  const score = countingSums(register).reduce((sum, { total, replaced }) => sum + (total - replaced), start)
  // The sums of two actors can be opposite infinities.
  return Number.isNaN(score) ? start : score
}

/** Increments the score. Undefined if the result is NaN: opposite infinities. */
export function addToScore(register: ScoreRegister, name: Write, amount: number): ScoreRegister | undefined {
  const score = (scoreOf(register) ?? 0) + amount
  if (Number.isNaN(score)) return undefined
  return Number.isFinite(amount) ? add(register, name, amount) : write(register, name, score)
}
