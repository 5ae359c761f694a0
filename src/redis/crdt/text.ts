import { LoneValue } from '../clocks/index.ts'
import { add, countingSums, LoneSum, type Place, type Write } from './place.ts'

/** Text of which each character is a byte, and additions to the number in it. */
export type TextPlace = Place<string, bigint>

const smallest = -(2n ** 63n)
const largest = 2n ** 63n - 1n

/** The text that clients see, or undefined if there is none. */
export function textOf(place: TextPlace): string | undefined {
  if (place instanceof LoneValue) return place.value
  const text = place.values.at(-1)?.value
  if (countingSums(place).length === 0) return text
  // Somebody can add to a number while somebody else replaces it by other text.
  return integerIn(place)?.toString() ?? text
}

/** The number in `place`, 0 if there is nothing, or undefined if there is other text. */
export function integerIn(place: TextPlace): bigint | undefined {
  if (place instanceof LoneSum) return clamp(place.total)
  const start = parseInteger(place.values.at(-1)?.value ?? '0')
  const sums = countingSums(place)
  if (start === undefined || sums.length === 0) return start
  return clamp(sums.reduce((number, { total, replaced }) => number + total - replaced, start))
}

/** Adds to the number in `place`. Undefined if there is other text, or if the result needs more than 64 bits. */
export function addToText(place: TextPlace, write: Write, amount: bigint): TextPlace | undefined {
  const before = integerIn(place)
  if (before === undefined || clamp(before + amount) !== before + amount) return undefined
  return add(place, write, amount)
}

/** An integer of 64 bits in its shortest form, or undefined. Redis takes no spaces, plus signs or leading zeros. */
export function parseInteger(text: string): bigint | undefined {
  if (!/^(0|-?[1-9][0-9]{0,18})$/.test(text)) return undefined
  const number = BigInt(text)
  return clamp(number) === number ? number : undefined
}

function clamp(number: bigint): bigint {
  return number < smallest ? smallest : number > largest ? largest : number
}
