/**
 * Regular expressions for topic names and transactional ids. They come from clients, so they run on re2js, which takes linear
 * time, and within limits that keep one pattern from stalling the node. A pattern must match the whole name. The syntax is what
 * RE2 (Go, Java's SubscriptionPattern) and JavaScript have in common, without `\b`, flags and Unicode classes.
 */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { TopicTable } from './epoch-contract.ts'
import { loadRe2, type RE2JS } from './lazy.cjs'

const lengthMax = 500
/** RE2 allows this count in a repetition, and in the product of nested ones. */
const repeatMax = 1000
/** The most characters and classes that a pattern may have when its repetitions are written out. */
const sizeMax = 10_000
/** The most distinct patterns in a group. Each costs a scan of all topics. */
const patternsMax = 100
/**
 * The limit for the work of matching one pattern: about 20 ms. Usual patterns need a few thousand steps, however many names there
 * are.
 */
const stepsMax = 300_000

/** An escape, a class, a counted repetition, the start of a group, or a character. */
const tokens = /\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\{(\d+)(,?)(\d*)\}\??|\((?:\?:?)?|./gsu

/**
 * Returns a test for names. Errors: `invalid-argument` for an unsupported pattern, and from the test when all names together need
 * more than `steps`.
 */
export function compilePattern(text: string, steps: number = stepsMax): (name: string) => boolean {
  if (text.length > lengthMax) fail(`it has more than ${lengthMax} characters`)
  const pattern = compile(toRe2(text))
  // re2js has no limit for a match. Its automaton calls `closure` for each transition that it has not cached yet.
  const { dfa } = pattern.re2()
  const closure = dfa.closure.bind(dfa)
  let stepsLeft = steps
  dfa.closure = (instructions, flags) => {
    const reached = closure(instructions, flags)
    stepsLeft -= reached.pcs.length + 1
    if (stepsLeft < 0) fail('it needs too many steps for the names of this cluster')
    return reached
  }
  return (name) => pattern.testExact(name)
}

interface Matches {
  readonly topics: TopicTable
  readonly names: readonly string[]
}

/** Finds the topics of patterns. A pattern is compared with each name once. */
export class TopicMatches {
  readonly #known = new Map<string, Matches>()

  /** Why no member may subscribe to this pattern; undefined if it may. */
  problemOf(pattern: string, topics: TopicTable): string | undefined {
    if (this.#known.has(pattern)) return undefined
    if (this.#known.size >= patternsMax) return `the group has ${patternsMax} regular expressions already`
    try {
      this.#known.set(pattern, { topics, names: [...topics.keys()].filter(compilePattern(pattern)) })
      return undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return error.message
    }
  }

  /** Returns the names of the topics that match a pattern. It is the same array until the topics change. */
  of(pattern: string, topics: TopicTable): readonly string[] {
    const known = this.#known.get(pattern)
    if (known?.topics === topics) return known.names
    const before = new Set(known?.names)
    let matches: ((name: string) => boolean) | undefined
    const names = [...topics.keys()].filter((name) => {
      if (known?.topics.has(name) === true) return before.has(name)
      matches ??= compileAccepted(pattern)
      return matches(name)
    })
    this.#known.set(pattern, { topics, names })
    return names
  }

  /** Forgets all other patterns. */
  keep(patterns: ReadonlySet<string>): void {
    for (const pattern of this.#known.keys()) if (!patterns.has(pattern)) this.#known.delete(pattern)
  }
}

/**
 * Compiles a pattern that a member already has. An earlier release may have saved one that is too large: it matches nothing, and
 * its member cannot join again.
 */
function compileAccepted(pattern: string): (name: string) => boolean {
  try {
    return compilePattern(pattern, Infinity)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return () => false
  }
}

function compile(text: string): RE2JS {
  const { RE2JS, RE2JSException } = loadRe2()
  try {
    return RE2JS.compile(text)
  } catch (error) {
    if (error instanceof RE2JSException) fail(error.message.slice(0, lengthMax))
    throw error
  }
}

/** A character, a class or a group, with its repetition. */
interface Term {
  readonly text: string
  /** The size of the term with its repetitions written out. */
  readonly size: number
  /** The largest product of nested repetition counts. */
  readonly repeats: number
}

/** The pattern as re2js takes it. Its size is checked first, because compiling a short pattern can take a second. */
function toRe2(pattern: string): string {
  const outer: Term[][] = []
  let terms: Term[] = []
  for (const [token, min, comma, max] of pattern.matchAll(tokens)) {
    if (token === '(?') fail('a group begins with (?')
    if (token.startsWith('(')) {
      outer.push(terms)
      terms = []
    } else if (token === ')') {
      const group = join(terms)
      terms = outer.pop() ?? fail('a group has no beginning')
      terms.push({ ...group, text: `(?:${group.text})` })
    } else if (min === undefined) terms.push(termOf(token))
    else {
      const term = terms.pop() ?? fail(`nothing is before the repetition ${token}`)
      terms.push(repeat(term, Number(min), comma === '' ? Number(min) : Number(max || Infinity)))
    }
  }
  return outer.length === 0 ? join(terms).text : fail('a group has no end')
}

function termOf(token: string): Term {
  if (token === '{') fail('{ begins no repetition')
  const text = token.replace(/\\(.)(-?)|(?<=.)\[:/gsu, (all, escaped?: string, dash?: string) => {
    if (escaped === undefined || /[^\W_dDsSwW]/.test(escaped)) fail(`${all.slice(0, 2)} is unknown`)
    // RE2 refuses an escaped character outside ASCII, and would begin a range with an escaped one.
    return `${escaped > '\x7f' ? '' : '\\'}${escaped}${dash ? '\\-' : ''}`
  })
  // A long class costs as much as several characters.
  return { text, size: '*+?|'.includes(token) ? 0 : Math.ceil(text.length / 64), repeats: 1 }
}

function repeat({ text, size, repeats }: Term, min: number, max: number): Term {
  const count = Math.max(max === Infinity ? min : max, 1)
  if (count > repeatMax || max < min) fail('the count of a repetition is out of range')
  checkSize(size * count)
  const isEndless = max === Infinity
  if (repeats * count <= repeatMax)
    return { text: `${text}{${min},${isEndless ? '' : max}}`, size: size * count, repeats: repeats * count }
  // Beyond the limit of RE2 for nested counts, the outer repetition is written out.
  const rest = isEndless ? `${text}*` : `${text}?`.repeat(max - min)
  return { text: `(?:${text.repeat(min)}${rest})`, size: size * count, repeats }
}

function join(terms: readonly Term[]): Term {
  const size = terms.reduce((sum, term) => sum + term.size, 1)
  checkSize(size)
  const repeats = Math.max(1, ...terms.map((term) => term.repeats))
  return { text: terms.map((term) => term.text).join(''), size, repeats }
}

function checkSize(size: number): void {
  if (size > sizeMax) fail('its repetitions make it too large')
}

function fail(why: string): never {
  throw new QuorateError('invalid-argument', `this regular expression is not supported: ${why}`)
}
