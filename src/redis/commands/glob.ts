/** For each byte, whether it matches: 1 or 0. */
type ByteSet = Uint8Array

/** The part of a pattern between two stars. It matches strings of one size. */
interface Segment {
  /** Literal strings, and a set for each `?` or `[...]`. */
  readonly tokens: (string | ByteSet)[]
  size: number
}

/** The most stars, question marks and classes in one pattern. */
const wildcardCountMax = 4_096
/** Bounds the total size of the inner segments with a `?` or a class. Searching them costs a step per 32 bytes. */
const wildSizeMax = 1_024
/** Up to this many comparisons, a naive search is cheaper than building a table. */
const plainSearchCostMax = 16_384
const anyByte: ByteSet = new Uint8Array(256).fill(1)
const tooComplex = { error: 'ERR The pattern has too many wildcards' }

/** A Redis glob pattern: `*`, `?`, `[a-z]`, `[^a]`, and `\` to escape. */
export class Glob {
  /** Its approximate memory use. */
  readonly heldBytes: number
  readonly #segments: readonly Segment[]

  static parse(pattern: string): Glob | { readonly error: string } {
    const segments = readSegments(pattern)
    if (segments === undefined) return tooComplex
    const wild = segments.slice(1, -1).filter(({ tokens }) => tokens.some((one) => typeof one !== 'string'))
    return wild.reduce((sum, { size }) => sum + size, 0) > wildSizeMax ? tooComplex : new Glob(segments)
  }

  private constructor(segments: readonly Segment[]) {
    this.#segments = segments
    this.heldBytes = segments.reduce((sum, { tokens, size }) => sum + size + 400 * tokens.length, 0)
  }

  /** Takes linear time: the leftmost match of a segment leaves the most room for the later ones, so there is no backtracking. */
  matches(text: string): boolean {
    const segments = this.#segments
    const first = segments[0] as Segment
    if (segments.length === 1) return text.length === first.size && isAt(first, text, 0)
    const last = segments[segments.length - 1] as Segment
    const end = text.length - last.size
    if (end < first.size || !isAt(first, text, 0) || !isAt(last, text, end)) return false
    let at = first.size
    for (let i = 1; i < segments.length - 1 && at <= end; i++) at = endOf(segments[i] as Segment, text, at)
    return at <= end
  }
}

/** Splits a pattern at its stars. Returns undefined if it has too many wildcards. */
function readSegments(pattern: string): Segment[] | undefined {
  const segments: Segment[] = []
  let segment: Segment = { tokens: [], size: 0 }
  let literal = ''
  const add = (token: string | ByteSet): void => {
    if (token !== '') segment.tokens.push(token)
    segment.size += typeof token === 'string' ? token.length : 1
    literal = ''
  }
  for (let at = 0, count = 0; at < pattern.length; at++) {
    const plainEnd = specialFrom(pattern, at)
    literal += pattern.slice(at, plainEnd)
    at = plainEnd
    if (at === pattern.length) break
    if (pattern[at] === '\\') {
      literal += pattern[++at] ?? '\\'
      continue
    }
    if (++count > wildcardCountMax) return undefined
    add(literal)
    if (pattern[at] === '?') add(anyByte)
    else if (pattern[at] === '[') {
      const { set, last } = readClass(pattern, at + 1)
      add(set)
      at = last
    } else {
      while (pattern[at + 1] === '*') at++
      segments.push(segment)
      segment = { tokens: [], size: 0 }
    }
  }
  add(literal)
  return [...segments, segment]
}

function specialFrom(pattern: string, first: number): number {
  const special = /[*?[\\]/g
  special.lastIndex = first
  return special.exec(pattern)?.index ?? pattern.length
}

/** Parses a class such as `[a-z]`. `last` is the position of its `]`; a class without one reaches to the end of the pattern. */
function readClass(pattern: string, first: number): { readonly set: ByteSet; readonly last: number } {
  const isNegated = pattern[first] === '^'
  const set = new Uint8Array(256).fill(Number(isNegated))
  let at = isNegated ? first + 1 : first
  for (; at < pattern.length && pattern[at] !== ']'; at++) {
    const isEscaped = pattern[at] === '\\' && at + 1 < pattern.length
    if (isEscaped) at++
    const one = pattern.charCodeAt(at)
    if (!isEscaped && pattern[at + 1] === '-' && at + 2 < pattern.length) at += 2
    const other = pattern.charCodeAt(at)
    set.fill(Number(!isNegated), Math.min(one, other), Math.max(one, other) + 1)
  }
  return { set, last: at }
}

function isAt({ tokens }: Segment, text: string, first: number): boolean {
  let at = first
  for (const token of tokens) {
    if (typeof token === 'string' ? !text.startsWith(token, at) : token[text.charCodeAt(at)] !== 1)
      return false
    at += typeof token === 'string' ? token.length : 1
  }
  return true
}

/** The position after the first match from `first` on, or Infinity. */
function endOf(segment: Segment, text: string, first: number): number {
  const { tokens, size } = segment
  const lastStart = text.length - size
  if ((lastStart - first) * size > plainSearchCostMax) {
    const [only] = tokens
    return tokens.length === 1 && typeof only === 'string'
      ? endOfLiteral(only, text, first)
      : endOfWild(segment, text, first)
  }
  for (let at = first; at <= lastStart; at++) if (isAt(segment, text, at)) return at + size
  return Number.POSITIVE_INFINITY
}

/** Like `endOf`, with Knuth-Morris-Pratt, because the worst case of `indexOf` is quadratic. */
function endOfLiteral(literal: string, text: string, first: number): number {
  const borders = new Int32Array(literal.length)
  const extend = (size: number, code: number): number => {
    let matched = size
    while (matched > 0 && literal.charCodeAt(matched) !== code) matched = borders[matched - 1] as number
    return literal.charCodeAt(matched) === code ? matched + 1 : 0
  }
  for (let i = 1; i < literal.length; i++)
    borders[i] = extend(borders[i - 1] as number, literal.charCodeAt(i))
  for (let at = first, matched = 0; at < text.length; at++) {
    matched = extend(matched, text.charCodeAt(at))
    if (matched === literal.length) return at + 1
  }
  return Number.POSITIVE_INFINITY
}

/** Shift-And: bit i of the state says that the last i + 1 bytes match the start of the segment. */
function endOfWild({ tokens, size }: Segment, text: string, first: number): number {
  const wordCount = Math.ceil(size / 32)
  const masks = new Int32Array(256 * wordCount)
  const positions = tokens.flatMap<string | ByteSet>((one) => (typeof one === 'string' ? [...one] : [one]))
  for (const [i, one] of positions.entries()) {
    for (let code = 0; code < 256; code++) {
      const isMatch = typeof one === 'string' ? one.charCodeAt(0) === code : one[code] === 1
      const at = code * wordCount + (i >> 5)
      if (isMatch) masks[at] = (masks[at] as number) | (1 << i)
    }
  }
  const state = new Int32Array(wordCount)
  for (let at = first; at < text.length; at++) {
    const row = text.charCodeAt(at) * wordCount
    for (let word = 0, carry = 1; word < wordCount; word++) {
      const before = state[word] as number
      state[word] = ((before << 1) | carry) & (masks[row + word] as number)
      carry = before >>> 31
    }
    if (((state[wordCount - 1] as number) & (1 << (size - 1))) !== 0) return at + 1
  }
  return Number.POSITIVE_INFINITY
}
