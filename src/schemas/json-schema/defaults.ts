import { isPlainObject, setOwn, type Walk } from '../values/index.ts'
import type { Rule } from './rules.ts'
import { type Matcher, Validator } from './validator.ts'

/** Adds the defaults of required properties, which an older writer may lack. */
export class Defaults {
  readonly #walk: Walk
  readonly #validator: Validator

  constructor(walk: Walk, matches: Matcher) {
    this.#walk = walk
    this.#validator = new Validator(walk, matches)
  }

  fill(rule: Rule, value: unknown): void {
    if (typeof value !== 'object' || value === null) return
    this.#walk.descend()
    if (Array.isArray(value)) {
      for (const [i, item] of value.entries()) {
        const inner = rule.firstItems[i] ?? rule.otherItems
        if (inner !== undefined) this.fill(inner, item)
      }
    } else if (isPlainObject(value)) this.#fillObject(rule, value)
    for (const part of rule.all) this.fill(part, value)
    const chosen = this.#chosen(rule, value)
    if (chosen !== undefined) this.fill(chosen, value)
    this.#walk.ascend()
  }

  #fillObject(rule: Rule, object: Record<string, unknown>): void {
    for (const [name, part] of Object.entries(object))
      if (typeof part === 'object')
        for (const inner of this.#validator.rulesOf(rule, name)) this.fill(inner, part)
    for (const [name, inner] of rule.dependents) if (Object.hasOwn(object, name)) this.fill(inner, object)
    for (const name of rule.required) {
      const fallback = rule.properties.get(name)?.default
      if (fallback !== undefined && !Object.hasOwn(object, name)) setOwn(object, name, this.#copy(fallback))
    }
  }

  /**
   * Returns the subschema whose defaults apply: the branch of a condition, or, if no alternative of a union fits as it is, the
   * first one that fits with its defaults.
   */
  #chosen({ condition, union }: Rule, value: unknown): Rule | undefined {
    if (condition !== undefined)
      return this.#fits(condition.test, value) ? condition.passed : condition.failed
    if (union === undefined || union.branches.some((branch) => this.#fits(branch, value))) return undefined
    return union.branches.find((branch) => {
      const copy = this.#copy(value)
      this.fill(branch, copy)
      return this.#fits(branch, copy)
    })
  }

  #fits(rule: Rule, value: unknown): boolean {
    return this.#validator.problemOf(rule, value) === undefined
  }

  #copy(value: unknown): unknown {
    this.#walk.spend(1)
    if (Array.isArray(value)) return value.map((item) => this.#copy(item))
    if (!isPlainObject(value)) return value
    return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, this.#copy(part)]))
  }
}
