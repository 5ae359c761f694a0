import { type Context, createContext, Script } from 'node:vm'
import { invalid, show, type Walk } from '../values/index.ts'
import { loadRe2, type RE2JS } from './lazy.cjs'
import type { Matcher } from './validator.ts'

const checkMsMax = 5_000
const unwatchedStepsMax = 100_000_000
const mayTakeLong = new Error('the patterns need a watchdog')

let watchdog: { readonly script: Script; readonly context: Context } | undefined

interface NativePattern {
  readonly expression: RegExp
  /** An upper bound of the backtracking in a text of this length. */
  stepsMax(length: number): number
}

/**
 * Returns the matcher for comparisons, which run in a node. It uses RE2, which takes linear time, and only where RE2 and
 * JavaScript agree. Any other pattern or text fails the walk.
 */
export function boundedMatcher(walk: Walk): Matcher {
  const compiled = new Map<string, { readonly size: number; readonly expression: RE2JS }>()
  const undecided = (pattern: string, text: string): never =>
    walk.fail(`whether the pattern ${show(pattern)} matches ${show(text)} is not checked`)
  return (pattern, text) => {
    if (/[^ -~]/.test(text)) undecided(pattern, text)
    let known = compiled.get(pattern)
    if (known === undefined) {
      // The compiled size is estimated first: RE2 writes repetitions out, and allows nested ones a product of 1,000.
      const counts = [...pattern.matchAll(/(\d+),?\}/g)].map(([, count]) => Number(count) || 1)
      const size =
        pattern.length *
        Math.min(
          1000,
          counts.reduce((product, count) => product * count, 1),
        )
      if (size > 50_000 || /\[:|\[\^?\]|\\[AzQaC]/.test(pattern)) undecided(pattern, text)
      walk.spend(size)
      try {
        known = { size, expression: loadRe2().RE2JS.compile(pattern) }
      } catch {
        return undecided(pattern, text)
      }
      compiled.set(pattern, known)
    }
    walk.spend(1 + (known.size * text.length) / 1000)
    return known.expression.matcher(text).find()
  }
}

/** Runs the check of one value with a matcher. Error: `invalid-argument` if it takes too long. */
type TimedCheck = <Result>(check: (matches: Matcher) => Result) => Result

/**
 * Returns the check for the values that a program publishes. It supports all of JavaScript's pattern syntax, as JSON Schema
 * specifies. Only a watchdog can stop JavaScript's engine, and that costs a thread. So a check begins without one, and is
 * repeated with one if it may take long.
 */
export function timedMatching(timeoutMs: number = checkMsMax): TimedCheck {
  const compiled = new Map<string, NativePattern>()
  const patternOf = (pattern: string): NativePattern => {
    const known = compiled.get(pattern) ?? nativePattern(pattern)
    compiled.set(pattern, known)
    return known
  }
  return (check) => {
    let steps = 0
    try {
      return check((pattern, text) => {
        const { expression, stepsMax } = patternOf(pattern)
        steps += stepsMax(text.length)
        if (steps > unwatchedStepsMax) throw mayTakeLong
        return expression.test(text)
      })
    } catch (error) {
      if (error !== mayTakeLong) throw error
    }
    let last = { pattern: '', text: '' }
    const matches: Matcher = (pattern, text) => {
      last = { pattern, text }
      return patternOf(pattern).expression.test(text)
    }
    try {
      return watched(() => check(matches), timeoutMs)
    } catch (error) {
      const isTimeout = (error as { code?: unknown }).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
      if (!isTimeout) throw error
      const place = `the pattern ${show(last.pattern)} and ${show(last.text)}`
      throw invalid(`its check took more than ${timeoutMs} ms, and had reached ${place}`)
    }
  }
}

function nativePattern(pattern: string): NativePattern {
  const expression = compile(pattern, 'u') ?? compile(pattern, '')
  if (expression === undefined) throw invalid(`the schema has the invalid pattern ${show(pattern)}`)
  // Escapes and classes match in only one way, and so does an exact count of them. They cause no backtracking, and are
  // simplified.
  const shape = pattern.replace(/\\[^1-9k]|\[(?:\\.|[^\\\]])*\]/gs, 'x').replace(/(?<!\))\{\d+\}/g, '')
  // A repeated group can take exponential time.
  if (/\)[*+{]|\\/.test(shape)) return { expression, stepsMax: () => Infinity }
  const count = (operators: RegExp): number => shape.match(operators)?.length ?? 0
  const isAnchored = shape.startsWith('^') && !shape.includes('|')
  const [loops, forks] = [count(/[*+{]/g) + (isAnchored ? 0 : 1), count(/\||(?<!\()\?/g)]
  return { expression, stepsMax: (length) => 2 ** forks * (length + 1) ** loops * (length + pattern.length) }
}

function watched<Result>(work: () => Result, timeout: number): Result {
  watchdog ??= { script: new Script('work()'), context: createContext() }
  const { script, context } = watchdog
  context.work = work
  try {
    return script.runInContext(context, { timeout })
  } finally {
    context.work = undefined
  }
}

function compile(pattern: string, flags: string): RegExp | undefined {
  try {
    return new RegExp(pattern, flags)
  } catch {
    return undefined
  }
}
