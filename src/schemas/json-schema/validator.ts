import { compareNumbers, isNumeric, type Numeric, show, type Walk } from '../values/index.ts'
import { isMultiple, keyOf, type Rule, sizes, typeOf, typesText } from './rules.ts'

/** Whether the pattern occurs in the text. */
export type Matcher = (pattern: string, text: string) => boolean

/** The properties or items of the value that some rule has looked at. */
type Evaluated = Set<string | number> | undefined

/** Checks JSON values against rules. `format` is not checked. */
export class Validator {
  readonly #walk: Walk
  readonly #matches: Matcher

  constructor(walk: Walk, matches: Matcher) {
    this.#walk = walk
    this.#matches = matches
  }

  /** Returns the first problem of the value, with its path, or undefined if the value satisfies the rule. */
  problemOf(rule: Rule, value: unknown, outer?: Evaluated): string | undefined {
    this.#walk.descend()
    const isTracked = outer ?? rule.unevaluatedProperties ?? rule.unevaluatedItems
    const evaluated: Evaluated = isTracked && new Set()
    const own = this.#ownProblem(rule, value)
    const problem =
      (own && this.#walk.at(own)) ??
      this.#inPlace(rule, value, evaluated) ??
      this.#inside(rule, value, evaluated)
    if (problem === undefined) for (const key of evaluated ?? []) outer?.add(key)
    this.#walk.ascend()
    return problem
  }

  /** Returns the rules that `rule` has for a property, except `unevaluatedProperties`. */
  rulesOf({ properties, patterns, otherProperties }: Rule, name: string): Rule[] {
    const rules = [...patterns].flatMap(([pattern, rule]) => (this.#matches(pattern, name) ? rule : []))
    const rule = properties.get(name) ?? (rules.length === 0 ? otherProperties : undefined)
    return rule === undefined ? rules : [rule, ...rules]
  }

  #ownProblem(
    { types, values, limits, pattern, isUnique, required }: Rule,
    value: unknown,
  ): string | undefined {
    const type = typeOf(value)
    const expected = (what: string): string => `expected ${what}, not ${show(value)}`
    if (!types.includes(type)) return expected(typesText(types))
    if (values !== undefined && !values.has(this.#keyOf(value)))
      return `${show(value)} is not among the allowed values`
    if (type === 'integer' || type === 'fraction') {
      const number = value as Numeric
      const {
        minimum = -Infinity,
        maximum = Infinity,
        exclusiveMinimum,
        exclusiveMaximum,
        multipleOf,
      } = limits
      if (compareNumbers(number, minimum) < 0) return expected(`at least ${minimum}`)
      if (compareNumbers(number, maximum) > 0) return expected(`at most ${maximum}`)
      if (compareNumbers(number, exclusiveMinimum ?? -Infinity) <= 0)
        return expected(`more than ${exclusiveMinimum}`)
      if (compareNumbers(number, exclusiveMaximum ?? Infinity) >= 0)
        return expected(`less than ${exclusiveMaximum}`)
      if (multipleOf !== undefined && !isMultiple(number, multipleOf))
        return expected(`a multiple of ${multipleOf}`)
    }
    for (const [sized, min, max] of sizes) {
      if (sized !== type || (limits[min] ?? limits[max]) === undefined) continue
      const size = (typeof value === 'string' ? [...value] : Object.keys(value as object)).length
      this.#walk.spend(size / 16)
      if (size < (limits[min] ?? 0)) return `its size is ${size}, and ${min} is ${limits[min]}`
      if (size > (limits[max] ?? Infinity)) return `its size is ${size}, and ${max} is ${limits[max]}`
    }
    if (typeof value === 'string' && pattern !== undefined && !this.#matches(pattern, value))
      return expected(`the pattern ${show(pattern)}`)
    if (
      Array.isArray(value) &&
      isUnique &&
      new Set(value.map((item) => this.#keyOf(item))).size < value.length
    )
      return 'it has an item twice'
    this.#walk.spend(required.length / 16)
    const missing =
      type === 'object' ? required.find((name) => !Object.hasOwn(value as object, name)) : undefined
    return missing === undefined ? undefined : `the property ${show(missing)} is missing`
  }

  #inPlace(
    { all, union, condition, not, dependents }: Rule,
    value: unknown,
    evaluated: Evaluated,
  ): string | undefined {
    const parts = [...all]
    if (condition !== undefined) {
      const isPassed = this.problemOf(condition.test, value, evaluated) === undefined
      const next = isPassed ? condition.passed : condition.failed
      if (next !== undefined) parts.push(next)
    }
    this.#walk.spend(dependents.size)
    for (const [name, rule] of typeOf(value) === 'object' ? dependents : [])
      if (Object.hasOwn(value as object, name)) parts.push(rule)
    for (const part of parts) {
      const problem = this.problemOf(part, value, evaluated)
      if (problem !== undefined) return problem
    }
    if (not !== undefined && this.problemOf(not, value) === undefined)
      return this.#walk.at('"not" forbids this value')
    if (union === undefined) return undefined
    const problems = union.branches.flatMap((branch) => this.problemOf(branch, value, evaluated) ?? [])
    const fitting = union.branches.length - problems.length
    if (fitting === 0) return `no alternative fits (${problems.slice(0, 3).join('; ').slice(0, 300)})`
    return fitting > 1 && union.isExclusive
      ? this.#walk.at('it fits several alternatives of oneOf')
      : undefined
  }

  #inside(rule: Rule, value: unknown, evaluated: Evaluated): string | undefined {
    if (typeof value !== 'object' || value === null || isNumeric(value)) return undefined
    const isList = Array.isArray(value)
    let contained = 0
    for (const [key, part] of isList ? value.entries() : Object.entries(value)) {
      this.#walk.enter(key)
      const isItem = typeof key === 'number'
      const rules = isItem ? [rule.firstItems[key] ?? rule.otherItems ?? []].flat() : this.rulesOf(rule, key)
      const isContained =
        isItem && rule.contains !== undefined && this.problemOf(rule.contains, part) === undefined
      const last = isItem ? rule.unevaluatedItems : rule.unevaluatedProperties
      if (last !== undefined && rules.length === 0 && !isContained && !evaluated?.has(key)) rules.push(last)
      if (rules.length > 0 || isContained) evaluated?.add(key)
      contained += Number(isContained)
      let problem = isItem ? undefined : rule.propertyNames && this.problemOf(rule.propertyNames, key)
      for (const inner of rules)
        problem ??=
          inner.types.length === 0 ? this.#walk.at('it is not allowed') : this.problemOf(inner, part)
      this.#walk.leave()
      if (problem !== undefined) return problem
    }
    const { minContains = 1, maxContains = Infinity } = rule.limits
    const isWrong =
      isList && rule.contains !== undefined && (contained < minContains || contained > maxContains)
    return isWrong ? this.#walk.at(`${contained} items fit "contains"`) : undefined
  }

  #keyOf(value: unknown): string {
    const key = keyOf(value)
    this.#walk.spend(key.length / 64)
    return key
  }
}
