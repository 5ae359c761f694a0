// Redis stores a small set of integers as a sorted array, and programs see that order.
import { parseInteger, parseSmallInteger } from '../structures/index.ts'
import type { Keyspace } from './keyspace.ts'

/** Redis' default of `set-max-intset-entries`. */
export const integerSetCountMax = 512

/** Whether the set could be such a set of integers. It checks only the size and one member. */
export function mayBeIntegerSet(keyspace: Keyspace, key: string): boolean {
  return keyspace.count(key, 'set') <= integerSetCountMax && isInteger(keyspace.someMember(key) ?? '')
}

/** Returns the members in ascending order if they are such a set, and otherwise as they are. */
export function inIntegerOrder(members: readonly string[]): readonly string[] {
  if (members.length > integerSetCountMax || !members.every(isInteger)) return members
  const numbers = members.map(parseSmallInteger)
  // Small integers are sorted in a typed array, which calls no comparison function.
  return numbers.includes(undefined)
    ? members.toSorted(compareIntegers)
    : Array.from(new Float64Array(numbers as number[]).sort(), String)
}

function isInteger(member: string): boolean {
  return (parseSmallInteger(member) ?? parseInteger(member)) !== undefined
}

/** Compares as doubles, which is fast, and as `bigint` only where doubles cannot tell two large integers apart. */
function compareIntegers(one: string, other: string): number {
  return Number(one) - Number(other) || (BigInt(one) < BigInt(other) ? -1 : 1)
}
