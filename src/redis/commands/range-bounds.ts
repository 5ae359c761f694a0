import type { Scored } from '../structures/index.ts'
import { parseFloatArgument } from './numbers.ts'

/** An end of a range: whether a member lies before it. */
export type Bound = (one: Scored) => boolean

export const notFloat: { readonly error: string } = { error: 'ERR min or max is not a float' }
export const notLexRange: { readonly error: string } = { error: 'ERR min or max not valid string range item' }

/** `5` includes the score, `(5` does not. `isEnd`: the bound is the last one of the range. */
export function scoreBound(text: string, isEnd: boolean): Bound | undefined {
  const excludes = text.startsWith('(')
  const limit = parseFloatArgument(excludes ? text.slice(1) : text)
  if (limit === undefined) return undefined
  return excludes === isEnd ? ({ score }) => score < limit : ({ score }) => score <= limit
}

/** `[a` includes the member, `(a` does not, `-` is before all and `+` after all. */
export function memberBound(text: string, isEnd: boolean): Bound | undefined {
  if (text === '-') return () => false
  if (text === '+') return () => true
  if (!/^[[(]/.test(text)) return undefined
  const limit = text.slice(1)
  return text.startsWith('(') === isEnd ? ({ member }) => member < limit : ({ member }) => member <= limit
}
