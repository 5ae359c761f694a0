// Converts between the patterns of ACL rules and the key intervals of the cluster's permissions. Each character is a byte.
import { bytesFromLatin1, latin1FromBytes } from '../../base/util/index.ts'
import type { KeyInterval } from '../../cluster/auth/index.ts'

export function prefixInterval(prefix: string): KeyInterval {
  const key = bytesFromLatin1(prefix)
  const last = key.findLastIndex((byte) => byte < 0xff)
  if (last < 0) return { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd: Uint8Array.of(0) }
  const rangeEnd = key.slice(0, last + 1)
  rangeEnd[last] = (rangeEnd[last] as number) + 1
  return { key, rangeEnd }
}

/**
 * Returns the interval of the keys that a pattern matches. Undefined unless the pattern is a plain name, or a prefix with a final
 * `*`. A backslash escapes the next character.
 */
export function intervalOf(pattern: string): KeyInterval | undefined {
  const [, escaped, star] = /^((?:[^*?[\\]|\\.)*)(\*?)$/s.exec(pattern) ?? []
  if (escaped === undefined || pattern === '') return undefined
  const literal = escaped.replace(/\\(.)/gs, '$1')
  return star === '*'
    ? prefixInterval(literal)
    : { key: bytesFromLatin1(literal), rangeEnd: new Uint8Array(0) }
}

/**
 * Returns the pattern for an interval. An interval that is neither one key nor a prefix has none, and is shown as `FIRST..END`.
 */
export function patternOf({ key, rangeEnd }: KeyInterval): string {
  const [first, end] = [latin1FromBytes(key), latin1FromBytes(rangeEnd)]
  const literal = first.replace(/[*?[\]\\]/g, '\\$&')
  if (end === '') return literal
  if (end === '\0') return first === '' || first === '\0' ? '*' : `${first}..`
  return end === latin1FromBytes(prefixInterval(first).rangeEnd) ? `${literal}*` : `${first}..${end}`
}

/** Returns the part of a pattern before its first special character. */
export function literalPrefixOf(pattern: string): string {
  return /^[^*?[\\]*/.exec(pattern)?.[0] ?? ''
}
