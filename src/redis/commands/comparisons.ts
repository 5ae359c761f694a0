// The conditions of SET and DELEX on the value of a string.
import type { Steps } from '../../base/util/index.ts'
import type { Refusal } from './command.ts'
import type { Keyspace } from './keyspace.ts'
import { xxh3 } from './xxh3.ts'

export interface Comparison {
  /** Whether the operand is the digest of a value, and not the value itself. */
  readonly isOfDigest: boolean
  /** If true, the comparison holds when the two differ. */
  readonly isNegated: boolean
  readonly operand: string
}

const kinds: ReadonlyMap<string, Omit<Comparison, 'operand'>> = new Map([
  ['IFEQ', { isOfDigest: false, isNegated: false }],
  ['IFNE', { isOfDigest: false, isNegated: true }],
  ['IFDEQ', { isOfDigest: true, isNegated: false }],
  ['IFDNE', { isOfDigest: true, isNegated: true }],
])

const digestSize = 16

/** Parses a comparison whose `option` is in upper case. Undefined if the option is no comparison, or lacks its operand. */
export function readComparison(option: string, operand: string | undefined): Comparison | undefined {
  const kind = kinds.get(option)
  return kind === undefined || operand === undefined ? undefined : { ...kind, operand }
}

/** Whether the comparison holds for a string. */
export function* compare(comparison: Comparison, value: string): Steps<boolean | Refusal> {
  if (!comparison.isOfDigest) return holdsFor(comparison, value)
  if (comparison.operand.length !== digestSize)
    return { error: 'ERR must be exactly 16 hexadecimal characters' }
  return holdsFor(comparison, yield* xxh3(value))
}

/** Like `compare`, for the string at a key that exists. The string is not read if its size already decides. */
export function* compareAt(
  keyspace: Keyspace,
  key: string,
  comparison: Comparison,
): Steps<boolean | Refusal> {
  const { isOfDigest, isNegated, operand } = comparison
  if (!isOfDigest && keyspace.stringSize(key) !== operand.length) return isNegated
  return yield* compare(comparison, keyspace.string(key) ?? '')
}

/** `found` is the value or its digest, whichever the comparison is about. */
export function holdsFor({ isOfDigest, isNegated, operand }: Comparison, found: string): boolean {
  const isEqual = found === (isOfDigest ? operand.toLowerCase() : operand)
  return isEqual !== isNegated
}
