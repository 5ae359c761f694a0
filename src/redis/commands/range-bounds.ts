import type { Scored } from '../structures/index.ts'
import { parseFloatArgument } from './numbers.ts'

/** An end of a range, as a test whether a member lies before that end. */
export type Bound = (one: Scored) => boolean

export const notFloat: { readonly error: string } = { error: 'ERR min or max is not a float' }
export const notLexRange: { readonly error: string } = { error: 'ERR min or max not valid string range item' }

/** Parses a bound by score: `5` includes the score, `(5` does not. `isEnd` is true for the upper bound. */
export function scoreBound(text: string, isEnd: boolean): Bound | undefined {
  const excludes = text.startsWith('(')
  const limit = parseFloatArgument(excludes ? text.slice(1) : text)
  if (limit === undefined) return undefined
  return excludes === isEnd ? ({ score }) => score < limit : ({ score }) => score <= limit
}

/** Parses a bound by member: `[a` includes the member, `(a` does not, `-` is before all and `+` after all. */
export function memberBound(text: string, isEnd: boolean): Bound | undefined {
  if (text === '-') return () => false
  if (text === '+') return () => true
  if (!/^[[(]/.test(text)) return undefined
  const limit = text.slice(1)
  return text.startsWith('(') === isEnd ? ({ member }) => member < limit : ({ member }) => member <= limit
}
