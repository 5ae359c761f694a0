import { RE2JS } from 're2js'
import { invalid, show, type Walk } from '../values/index.ts'
import type { Matcher } from './validator.ts'

/** For a comparison, which runs in a node: linear time, and only where RE2 and JavaScript agree. Anything else ends the walk. */
export function boundedMatcher(walk: Walk): Matcher {
  const compiled = new Map<string, { readonly size: number; readonly expression: RE2JS }>()
  const undecided = (pattern: string, text: string): never =>
    walk.fail(`whether the pattern ${show(pattern)} matches ${show(text)} is not checked`)
  return (pattern, text) => {
    if (/[^ -~]/.test(text)) undecided(pattern, text)
    let known = compiled.get(pattern)
    if (known === undefined) {
      // RE2 writes repetitions out, and allows nested ones a product of 1,000.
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
        known = { size, expression: RE2JS.compile(pattern) }
      } catch {
        return undecided(pattern, text)
      }
      compiled.set(pattern, known)
    }
    walk.spend(1 + (known.size * text.length) / 1000)
    return known.expression.matcher(text).find()
  }
}

/** For the values that a program publishes: all of JavaScript's syntax, as JSON Schema specifies. */
export function nativeMatcher(): Matcher {
  const compiled = new Map<string, RegExp>()
  return (pattern, text) => {
    const expression = compiled.get(pattern) ?? compile(pattern, 'u') ?? compile(pattern, '')
    if (expression === undefined) throw invalid(`the schema has the invalid pattern ${show(pattern)}`)
    compiled.set(pattern, expression)
    return expression.test(text)
  }
}

function compile(pattern: string, flags: string): RegExp | undefined {
  try {
    return new RegExp(pattern, flags)
  } catch {
    return undefined
  }
}
