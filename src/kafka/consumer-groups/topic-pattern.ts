/**
 * Regular expressions for topic names and transactional ids. They come from clients, and the engine of JavaScript can take
 * forever for some of them. The time of this one is bounded by counted steps. It only says whether a whole name
 * matches, and knows what RE2 (Go, Java's SubscriptionPattern) and JavaScript have in common, without `\b`, flags, back
 * references and Unicode classes.
 */
import { isQuorateError } from '../../base/util/index.ts'
import type { TopicTable } from './epoch-contract.ts'
import { type Part, PatternMachine, refusal } from './pattern-machine.ts'

const lengthMax = 500
/** As in RE2. */
const repeatMax = 1000
const groupDepthMax = 10
/** Different ones in a group. Each costs a look at all topics. */
const patternsMax = 100
/** About 20 ms. Usual patterns need a few thousand steps, however many names there are. */
const stepsMax = 300_000

/** Returns a test for names. Error of both: `invalid-argument`; of the test, when all names together need too many steps. */
export function compilePattern(text: string, steps: number = stepsMax): (name: string) => boolean {
  if (text.length > lengthMax) throw refusal(`it has more than ${lengthMax} characters`)
  const parser = new Parser(text)
  const pattern = parser.alternatives(0)
  parser.finish()
  const machine = new PatternMachine(pattern, steps)
  return (name) => machine.matches(name)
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

  /** The same array until the topics change. */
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

/** An earlier release may have saved a pattern that is too large. It matches nothing, and its member cannot join again. */
function compileAccepted(pattern: string): (name: string) => boolean {
  try {
    return compilePattern(pattern, Infinity)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return () => false
  }
}

const classes: Readonly<Record<string, RegExp>> = {
  d: /^[0-9]$/,
  D: /^[^0-9]$/,
  w: /^[0-9A-Za-z_]$/,
  W: /^[^0-9A-Za-z_]$/,
  s: /^[\t\n\f\r ]$/,
  S: /^[^\t\n\f\r ]$/,
}

/** Reads `a|b`, then `ab`, then `a*`, and then `a`. */
class Parser {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  finish(): void {
    if (this.#at < this.#text.length)
      throw refusal(`there is no group that ends at character ${this.#at + 1}`)
  }

  alternatives(depth: number): Part {
    const parts = [this.#sequence(depth)]
    while (this.#take('|')) parts.push(this.#sequence(depth))
    return { kind: 'alternatives', parts }
  }

  #sequence(depth: number): Part {
    const parts: Part[] = []
    while (this.#at < this.#text.length && !'|)'.includes(this.#next())) parts.push(this.#repeated(depth))
    return { kind: 'sequence', parts }
  }

  #repeated(depth: number): Part {
    const begin = this.#at
    const part = this.#single(depth)
    const range = this.#range()
    if (range === undefined) return part
    // A match is the same whether it is greedy or not.
    this.#take('?')
    if (this.#range() !== undefined)
      throw refusal(`two repetitions follow each other after character ${begin + 1}`)
    if (part.kind === 'start' || part.kind === 'end') throw refusal('an anchor is repeated')
    return { kind: 'repeat', part, ...range }
  }

  #range(): { min: number; max: number } | undefined {
    if (this.#take('*')) return { min: 0, max: Infinity }
    if (this.#take('+')) return { min: 1, max: Infinity }
    if (this.#take('?')) return { min: 0, max: 1 }
    const found = /^\{(\d+)(,?)(\d*)\}/.exec(this.#text.slice(this.#at))
    if (found === null) return undefined
    const [all, first, comma, last] = found
    this.#at += all.length
    const min = Number(first)
    const max = comma === '' ? min : last === '' ? Infinity : Number(last)
    if (min > repeatMax || (max > repeatMax && max < Infinity) || max < min)
      throw refusal(`${all} is out of range`)
    return { min, max }
  }

  #single(depth: number): Part {
    const character = this.#read()
    if (character === '^') return { kind: 'start' }
    if (character === '$') return { kind: 'end' }
    if (character === '.') return { kind: 'character', has: (each) => each !== '\n' }
    if (character === '[') return this.#class()
    if (character === '(') return this.#group(depth)
    if ('*+?{'.includes(character)) throw refusal(`nothing is before the repetition ${character}`)
    return { kind: 'character', has: this.#member(character) }
  }

  #group(depth: number): Part {
    if (this.#take('?') && !this.#take(':')) throw refusal('a group begins with (?')
    if (depth >= groupDepthMax) throw refusal('groups are too deep')
    const part = this.alternatives(depth + 1)
    if (!this.#take(')')) throw refusal('a group has no end')
    return part
  }

  #class(): Part {
    const isNegated = this.#take('^')
    const tests: ((character: string) => boolean)[] = []
    while (tests.length === 0 || !this.#take(']')) {
      const first = this.#read()
      if (first === '[') throw refusal('a class contains [')
      const isRange = this.#text.startsWith('-', this.#at) && !this.#text.startsWith('-]', this.#at)
      if (!isRange) {
        tests.push(this.#member(first))
        continue
      }
      this.#at++
      const last = this.#read()
      if (first === '\\' || last === '\\' || last < first) throw refusal(`${first}-${last} is no range`)
      tests.push((each) => each >= first && each <= last)
    }
    return { kind: 'character', has: (each) => tests.some((test) => test(each)) !== isNegated }
  }

  /** The test for a character that was read, or for the class after a backslash. */
  #member(character: string): (each: string) => boolean {
    if (character !== '\\') return (each) => each === character
    const escaped = this.#read()
    const known = classes[escaped]
    if (known !== undefined) return (each) => known.test(each)
    if (/[0-9A-Za-z]/.test(escaped)) throw refusal(`\\${escaped} is unknown`)
    return (each) => each === escaped
  }

  #next(): string {
    return this.#text.charAt(this.#at)
  }

  #read(): string {
    if (this.#at >= this.#text.length) throw refusal('it ends too early')
    return this.#text.charAt(this.#at++)
  }

  #take(character: string): boolean {
    if (this.#next() !== character) return false
    this.#at++
    return true
  }
}
