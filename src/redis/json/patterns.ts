// The regular expressions of the operator `=~`. They come from clients, so they run on RE2, which takes linear time.
import { bytesFromLatin1, present, utf8Decode } from '../../base/util/index.ts'
import { loadRe2, type RE2JS } from './lazy.cjs'
import { Refused, type Work } from './limits.ts'
import { contentsOf } from './scalars.ts'
import type { Slot } from './slots.ts'

/** The most characters of a pattern when its repetitions are written out. */
const patternSizeMax = 2_000
/** A match cannot pause, so the size of the pattern times the bytes of the string has this limit. */
const matchSizeMax = 2_000_000
/** Compiling takes about this many steps for each character. */
const compileSteps = 20
const knownCountMax = 8

interface Pattern {
  readonly size: number
  /** Undefined if the pattern is invalid. */
  readonly expression: RE2JS | undefined
}

/** Matches strings for one command. It keeps few compiled patterns, because each has a cache of states that grows. */
export class Patterns {
  readonly #work: Work
  readonly #known = new Map<Slot, Pattern>()

  constructor(work: Work) {
    this.#work = work
  }

  /** Whether the pattern occurs in the string, or undefined if the pattern is invalid. Throws `Refused` at a limit. */
  test(pattern: Slot, string: Slot): boolean | undefined {
    const { size, expression } = this.#known.get(pattern) ?? this.#compile(pattern)
    if (size * string.length > matchSizeMax)
      throw new Refused(`ERR A string of ${string.length} bytes is too long for this regular expression`)
    this.#work.spend(1, size * string.length)
    return expression?.test(textIn(string))
  }

  #compile(pattern: Slot): Pattern {
    const size = pattern.length > patternSizeMax ? pattern.length : sizeOf(pattern)
    if (size > patternSizeMax)
      throw new Refused(
        `ERR A regular expression can have at most ${patternSizeMax} characters, with its repetitions`,
      )
    this.#work.spend(compileSteps * size)
    if (this.#known.size === knownCountMax) this.#known.clear()
    const compiled = { size, expression: expressionOf(textIn(pattern)) }
    this.#known.set(pattern, compiled)
    return compiled
  }
}

/** Returns an upper bound of the size of a pattern with its repetitions written out. A repeated group counts as all before it. */
function sizeOf(pattern: string): number {
  let [size, end] = [0, 0]
  for (const { 0: found, 1: group, 2: least, 3: most, index } of pattern.matchAll(/(\)?)\{(\d+),?(\d*)\}/g)) {
    const count = Math.max(1, Number(least), Number(most))
    size += index - end
    size = group === '' ? size + count : size * count
    end = index + found.length
  }
  return size + pattern.length - end
}

function expressionOf(text: string): RE2JS | undefined {
  const { RE2JS, RE2JSException } = loadRe2()
  try {
    return RE2JS.compile(text)
  } catch (error) {
    if (error instanceof RE2JSException) return undefined
    throw error
  }
}

function textIn(string: Slot): string {
  return present(utf8Decode(bytesFromLatin1(contentsOf(string))), 'a canonical string is UTF-8')
}
