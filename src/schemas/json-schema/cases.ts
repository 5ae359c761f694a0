/** Divides what a writer allows into cases without alternatives. A case may include more than the writer allows, never less. */
import type { Walk } from '../values/index.ts'
import { type Bound, inPlace, type JsonType, jsonTypes, newRule, type Rule, sizes, typeOf } from './rules.ts'
import type { Validator } from './validator.ts'

/** The values of one type that satisfy all the rules. Their `all` and `union` are already taken into account. */
export interface Case {
  readonly type: JsonType
  readonly rules: readonly Rule[]
  /** All values of the case, if they can be listed. */
  readonly values: readonly unknown[] | undefined
}

/** How many levels of required properties are searched for a contradiction. */
const levelsMax = 3
const finite: Partial<Record<JsonType, readonly unknown[]>> = { null: [null], boolean: [false, true] }

export class Cases {
  readonly #walk: Walk
  readonly #validator: Validator
  readonly #closings = new Map<Rule, Rule | undefined>()

  constructor(walk: Walk, validator: Validator) {
    this.#walk = walk
    this.#validator = validator
  }

  /** Returns `rules`, all rules that they include, and the `closingOf` each. */
  expand(rules: readonly Rule[]): Rule[] {
    const all = this.#included(rules)
    return [...all, ...all.flatMap((rule) => this.closingOf(rule) ?? [])]
  }

  #included(rules: readonly Rule[]): Rule[] {
    const all = new Set(rules)
    for (const rule of all) {
      this.#walk.spend(1 + rule.all.length)
      for (const part of rule.all) all.add(part)
    }
    return [...all]
  }

  /**
   * Returns a rule that says the same as `unevaluatedProperties` and `unevaluatedItems`, by additional properties and items.
   * Returns undefined if the rule has neither keyword, or if what they cover depends on the value.
   */
  closingOf(rule: Rule): Rule | undefined {
    if (rule.unevaluatedProperties === undefined && rule.unevaluatedItems === undefined) return undefined
    if (this.#closings.has(rule)) return this.#closings.get(rule)
    const parts = this.#included([rule])
    const isFixed = parts.every(
      (part) => inPlace(part).length === part.all.length && part.contains === undefined,
    )
    const open = newRule()
    const keys = (name: 'properties' | 'patterns'): Map<string, Rule> =>
      new Map(parts.flatMap((part) => [...part[name].keys()].map((key) => [key, open] as const)))
    const rest = (
      other: 'otherProperties' | 'otherItems',
      last: 'unevaluatedProperties' | 'unevaluatedItems',
    ) => (parts.some((part) => part[other] ?? (part !== rule && part[last])) ? undefined : rule[last])
    const closing = newRule({
      properties: keys('properties'),
      patterns: keys('patterns'),
      otherProperties: rest('otherProperties', 'unevaluatedProperties'),
      firstItems: Array(parts.reduce((most, part) => Math.max(most, part.firstItems.length), 0)).fill(open),
      otherItems: rest('otherItems', 'unevaluatedItems'),
    })
    this.#walk.spend(closing.properties.size + closing.patterns.size + closing.firstItems.length)
    this.#closings.set(rule, isFixed ? closing : undefined)
    return this.#closings.get(rule)
  }

  /**
   * Calls `visit` for each case of the rules, and returns whether all calls returned true. To divide a case further, pass its
   * rules as `settled`.
   */
  every(
    given: readonly Rule[],
    visit: (one: Case) => boolean,
    settled: readonly Rule[] = [],
    types: readonly JsonType[] = jsonTypes,
  ): boolean {
    this.#walk.spend(settled.length / 4)
    const known = new Set(settled)
    const added = this.expand(given).filter((rule) => !known.has(rule))
    const possible = types.filter((type) => added.every((rule) => rule.types.includes(type)))
    if (possible.length === 0) return true
    const [first, ...unions] = added.filter((rule) => rule.union !== undefined)
    const rules = [...settled, ...added.filter((rule) => rule.union === undefined || rule === first)]
    if (first?.union === undefined) {
      const listed = rules.find((rule) => rule.values !== undefined)?.values
      return possible.every((type) => {
        const candidates = listed
          ? [...listed.values()].filter((value) => typeOf(value) === type)
          : finite[type]
        this.#walk.spend((listed?.size ?? 0) / 16)
        const values = candidates?.filter((value) => rules.every((rule) => this.allows(rule, value)))
        return values?.length === 0 || visit({ type, rules, values })
      })
    }
    this.#walk.descend()
    const { branches, isExclusive } = first.union
    const isDone = branches.every((branch, i) => {
      // A value of one alternative of a oneOf does not fit the others.
      const others = isExclusive ? [newRule({ excluded: { branches, but: i } })] : []
      return this.every([branch, ...others, ...unions], visit, rules, possible)
    })
    this.#walk.ascend()
    return isDone
  }

  allows(rule: Rule, value: unknown): boolean {
    return this.#validator.problemOf(rule, value) === undefined
  }

  propertyOf({ rules }: Case, name: string): Rule[] {
    this.#walk.spend(rules.length / 4)
    return rules.flatMap((rule) => this.#validator.rulesOf(rule, name))
  }

  /** True only if no value of the case satisfies `rule`. */
  areDisjoint(one: Case, rule: Rule): boolean {
    return this.every([rule], (both) => this.isEmpty(both), one.rules, [one.type])
  }

  /** True only if no value satisfies all the rules. */
  areContradictory(rules: readonly Rule[], level = 0): boolean {
    return this.every(rules, (one) => this.isEmpty(one, level))
  }

  /** True only if the case has no value. */
  isEmpty(one: Case, level = 0): boolean {
    const { type, rules } = one
    if (type === 'integer' || type === 'fraction') {
      const [low, high] = [lowerEnd(one), upperEnd(one)]
      return low.value > high.value || (low.value >= high.value && (low.isOpen || high.isOpen))
    }
    if (sizes.some(([sized, min, max]) => sized === type && greatest(one, min, 0) > least(one, max)))
      return true
    if (type !== 'object' || level >= levelsMax) return false
    const required = rules.flatMap((rule) => rule.required)
    return required.some((name) => this.areContradictory(this.propertyOf(one, name), level + 1))
  }
}

export function greatest(
  { rules }: Pick<Case, 'rules'>,
  name: keyof Rule['limits'],
  start: Bound = -Infinity,
): Bound {
  let most = start
  for (const {
    limits: { [name]: limit = start },
  } of rules)
    if (limit > most) most = limit
  return most
}

export function least({ rules }: Pick<Case, 'rules'>, name: keyof Rule['limits']): Bound {
  let lowest: Bound = Infinity
  for (const {
    limits: { [name]: limit = Infinity },
  } of rules)
    if (limit < lowest) lowest = limit
  return lowest
}

interface End {
  readonly value: Bound
  readonly isOpen: boolean
}

export function lowerEnd(one: Pick<Case, 'rules' | 'type'>): End {
  const [closed, open] = [greatest(one, 'minimum'), greatest(one, 'exclusiveMinimum')]
  if (closed > open) return { value: closed, isOpen: false }
  const isWhole = one.type === 'integer' && Number.isSafeInteger(open)
  return isWhole ? { value: Number(open) + 1, isOpen: false } : { value: open, isOpen: true }
}

export function upperEnd(one: Pick<Case, 'rules' | 'type'>): End {
  const [closed, open] = [least(one, 'maximum'), least(one, 'exclusiveMaximum')]
  if (closed < open) return { value: closed, isOpen: false }
  const isWhole = one.type === 'integer' && Number.isSafeInteger(open)
  return isWhole ? { value: Number(open) - 1, isOpen: false } : { value: open, isOpen: true }
}
