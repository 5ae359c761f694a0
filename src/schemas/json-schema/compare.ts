/** Proves that a reader allows every value of a writer: each demand of the reader must follow from each case of the writer. */
import { reasonsOf, schemaLimits, show, type Walk } from '../values/index.ts'
import { type Case, Cases, greatest, least, lowerEnd, upperEnd } from './cases.ts'
import { boundedMatcher } from './patterns.ts'
import { isMultiple, type JsonType, jsonTypes, newRule, type Rule, sizes, typesText } from './rules.ts'
import { Sameness } from './sameness.ts'
import { Validator } from './validator.ts'

const ofType = Object.fromEntries(jsonTypes.map((type) => [type, newRule({ types: [type] })])) as Record<
  JsonType,
  Rule
>

export function whyJsonCannotRead(reader: Rule, writer: Rule): string[] {
  return reasonsOf((walk, report) => {
    for (const reason of new Comparison(walk, true).gaps(reader, [writer])) report(reason)
  })
}

class Comparison {
  readonly #walk: Walk
  readonly #validator: Validator
  readonly #cases: Cases
  readonly #results = new Map<string, readonly string[]>()
  /**
   * The keys of the pairs without a gap, in the order in which they began. Each may rest on the assumption that an unfinished one
   * before it has none.
   */
  readonly #passed: string[] = []
  readonly #proving = new Set<Rule>()

  readonly #sameness: Sameness
  /**
   * True if a missing required property is allowed when it has a default. A reader fills that in. A rule that only tests a value,
   * as in "not", does not.
   */
  readonly #hasDefaults: boolean
  readonly #strict: Comparison

  constructor(walk: Walk, hasDefaults: boolean) {
    this.#walk = walk
    this.#hasDefaults = hasDefaults
    this.#strict = hasDefaults ? new Comparison(walk, false) : this
    this.#sameness = new Sameness(walk)
    this.#validator = new Validator(walk, boundedMatcher(walk))
    this.#cases = new Cases(walk, this.#validator)
  }

  /** Returns the gaps: the reasons why `reader` may refuse a value that satisfies all `writers`. */
  gaps(reader: Rule, writers: readonly Rule[]): readonly string[] {
    this.#walk.spend(1 + writers.length)
    const key = `${reader.id} ${[...new Set(writers.map(({ id }) => id))].sort()}`
    const known = this.#results.get(key)
    if (known !== undefined) return known
    const start = this.#passed.push(key) - 1
    this.#results.set(key, [])
    const gaps = new Set<string>()
    if (!writers.some((writer) => this.#sameness.holds(reader, writer))) {
      this.#cases.every(writers, (one) => {
        const found = this.#caseGaps(reader, one)
        if (found.length > 0 && !this.#cases.isEmpty(one)) for (const gap of found) gaps.add(gap)
        // The first case with a gap is enough.
        return gaps.size === 0
      })
    }
    if (gaps.size === 0) return []
    for (const dependent of this.#passed.splice(start)) this.#results.delete(dependent)
    const first = [...gaps].slice(0, schemaLimits.reasonsMax)
    this.#results.set(key, first)
    return first
  }

  #covers(reader: Rule, writers: readonly Rule[]): boolean {
    this.#walk.descend()
    const gaps = this.gaps(reader, writers)
    this.#walk.ascend()
    return gaps.length === 0
  }

  #below(step: string | number, readers: readonly Rule[], writers: readonly Rule[]): string[] {
    this.#walk.enter(step)
    let gaps = readers.flatMap((reader) => this.gaps(reader, writers))
    if (gaps.length > 0 && readers.some(({ types }) => types.length === 0))
      gaps = [this.#walk.at('the writer allows it, and the reader does not')]
    else if (gaps.length > 0 && writers.length === 0 && step !== '[]')
      gaps = [
        this.#walk.at(
          'the reader restricts it, and the writer allows any value here (an open content model)',
        ),
      ]
    this.#walk.leave()
    return gaps
  }

  #caseGaps(reader: Rule, one: Case): string[] {
    const { type, values } = one
    const rules = this.#cases.expand([reader])
    // Formats are checked before the listed values, because the validator ignores them.
    const format = rules.find(
      (rule) => rule.format !== undefined && !one.rules.some((w) => w.format === rule.format),
    )
    if (type === 'string' && format !== undefined)
      return [this.#walk.at(`the reader demands the format ${show(format.format)}, and the writer does not`)]
    if (values !== undefined) return values.flatMap((value) => this.#validator.problemOf(reader, value) ?? [])
    const narrow = rules.find(({ types }) => !types.includes(type))
    if (narrow !== undefined)
      return [
        this.#walk.at(
          `the reader's ${typesText(narrow.types)} cannot read the writer's ${typesText([type])}`,
        ),
      ]
    this.#walk.descend()
    const gaps = rules.flatMap((rule) => {
      this.#walk.spend(one.rules.length)
      if (one.rules.some((writer) => this.#sameness.holds(rule, writer))) return []
      return [
        ...this.#ownGaps(rule, one).map((gap) => this.#walk.at(gap)),
        ...this.#unionGaps(rule, one),
        ...(type === 'object'
          ? this.#propertyGaps(rule, one)
          : type === 'array'
            ? this.#itemGaps(rule, one)
            : []),
      ]
    })
    this.#walk.ascend()
    return gaps
  }

  #ownGaps(reader: Rule, one: Case): string[] {
    const { limits, not, condition } = reader
    const { type, rules } = one
    const gaps: string[] = []
    const demand = (what: string, isMet: boolean): void => {
      if (!isMet) gaps.push(`the reader demands ${what}, and the writer does not`)
    }
    demand('one of a list of values', reader.values === undefined)
    for (const [, min, max] of sizes.filter(([sized]) => sized === type)) {
      demand(`${min} ${limits[min]}`, (limits[min] ?? 0) <= greatest(one, min, 0))
      demand(`${max} ${limits[max]}`, (limits[max] ?? Infinity) >= least(one, max))
    }
    if (type === 'integer' || type === 'fraction') {
      const wanted = { type, rules: [reader] }
      const [from, to, low, high] = [lowerEnd(wanted), upperEnd(wanted), lowerEnd(one), upperEnd(one)]
      const isAbove = from.isOpen && !low.isOpen ? low.value > from.value : low.value >= from.value
      const isBelow = to.isOpen && !high.isOpen ? high.value < to.value : high.value <= to.value
      demand(`${from.isOpen ? 'more than' : 'at least'} ${from.value}`, isAbove)
      demand(`${to.isOpen ? 'less than' : 'at most'} ${to.value}`, isBelow)
      const { multipleOf } = limits
      const steps = [
        ...rules.flatMap((rule) => rule.limits.multipleOf ?? []),
        ...(type === 'integer' ? [1] : []),
      ]
      demand(`a multiple of ${multipleOf}`, !multipleOf || steps.some((step) => isMultiple(step, multipleOf)))
    }
    if (type === 'string' && reader.pattern !== undefined)
      demand(
        `the pattern ${show(reader.pattern)}`,
        rules.some(({ pattern }) => pattern === reader.pattern),
      )
    if (type === 'array') demand('unique items', !reader.isUnique || rules.some(({ isUnique }) => isUnique))
    if (not !== undefined) demand('that a value does not fit "not"', this.#excludes(one, not))
    const isOpen =
      type === 'object' ? reader.unevaluatedProperties : type === 'array' && reader.unevaluatedItems
    if (isOpen && this.#cases.closingOf(reader) === undefined)
      gaps.push('cannot decide: a schema has changed in which the unevaluated parts depend on the value')
    if (condition !== undefined && !rules.some((rule) => this.#impliesCondition(rule, reader, one)))
      gaps.push(
        'cannot decide whether the values of the writer satisfy "if", "then" and "else" of the reader',
      )
    return gaps
  }

  #impliesCondition({ condition: given }: Rule, { condition: wanted }: Rule, { type }: Case): boolean {
    if (given === undefined || wanted === undefined || !this.#sameness.holds(given.test, wanted.test))
      return false
    return (['passed', 'failed'] as const).every((branch) => {
      const [reader, writer] = [wanted[branch], given[branch] ?? newRule()]
      return reader === undefined || this.#covers(reader, [writer, ofType[type]])
    })
  }

  /** True only if no value of the case fits `rule`. */
  #excludes(one: Case, rule: Rule): boolean {
    if (this.#cases.areDisjoint(one, rule)) return true
    const forbidden = one.rules.flatMap(({ not, excluded }) => [
      ...(not === undefined ? [] : [not]),
      ...(excluded?.branches.filter((_, i) => i !== excluded.but) ?? []),
    ])
    this.#walk.spend(forbidden.length / 4)
    if (forbidden.some((other) => this.#strict.#covers(other, [rule, ofType[one.type]]))) return true
    // The rule may allow more than the forbidden ones, as long as the values of the case that fit it are among those.
    const isForbidden = (both: Case): boolean =>
      this.#cases.isEmpty(both) || forbidden.some((other) => this.#strict.#coversCase(other, both))
    return forbidden.length > 0 && this.#cases.every([rule], isForbidden, one.rules, [one.type])
  }

  /**
   * Whether all values of the case fit `forbidden`. It guards against recursion: the case still says that `forbidden` is
   * forbidden, so the proof could come back here without end.
   */
  #coversCase(forbidden: Rule, one: Case): boolean {
    if (this.#proving.has(forbidden)) return false
    this.#proving.add(forbidden)
    const gaps = this.#caseGaps(forbidden, one)
    this.#proving.delete(forbidden)
    return gaps.length === 0
  }

  #unionGaps({ union }: Rule, one: Case): string[] {
    if (union === undefined) return []
    const { branches, isExclusive } = union
    const candidates = branches.filter((branch) => !this.#cases.areDisjoint(one, branch))
    let closest: string[] | undefined
    for (const [i, branch] of candidates.entries()) {
      let gaps = this.#caseGaps(branch, one)
      if (
        gaps.length === 0 &&
        isExclusive &&
        candidates.some((other, j) => j !== i && !this.#excludes(one, other))
      )
        gaps = [
          this.#walk.at(
            'a value may fit several alternatives of oneOf; use anyOf, or a required const in each',
          ),
        ]
      if (gaps.length === 0) return []
      if (closest === undefined || gaps.length < closest.length) closest = gaps
    }
    return (
      closest ?? [this.#walk.at(`no alternative of the reader takes the writer's ${typesText([one.type])}`)]
    )
  }

  #propertyGaps(reader: Rule, one: Case): string[] {
    const { rules } = one
    const required = new Set(rules.flatMap((rule) => rule.required))
    const names = new Set([reader, ...rules].flatMap((rule) => [...rule.properties.keys()]))
    this.#walk.spend((required.size + names.size + reader.required.length) / 4)
    const gaps = reader.required
      .filter(
        (name) =>
          !required.has(name) && (!this.#hasDefaults || reader.properties.get(name)?.default === undefined),
      )
      .map((name) =>
        this.#walk.at(`the reader requires ${show(name)} without a default, and the writer does not`),
      )
    const parts = [gaps]
    for (const name of names) {
      const readers = this.#validator.rulesOf(reader, name)
      if (readers.length > 0) parts.push(this.#below(name, readers, this.#cases.propertyOf(one, name)))
    }
    for (const [pattern, rule] of reader.patterns) {
      const same = rules.flatMap(({ patterns }) => patterns.get(pattern) ?? [])
      parts.push(
        same.length > 0
          ? this.#below(`/${pattern}/`, [rule], same)
          : this.#restGaps(`/${pattern}/`, rule, one),
      )
    }
    if (reader.otherProperties) parts.push(this.#restGaps('*', reader.otherProperties, one, reader.patterns))
    if (reader.propertyNames !== undefined) {
      const writers = [ofType.string, ...rules.flatMap(({ propertyNames }) => propertyNames ?? [])]
      parts.push(this.#below('(names)', [reader.propertyNames], writers))
    }
    for (const [name, rule] of reader.dependents) {
      if (this.#cases.areContradictory(this.#cases.propertyOf(one, name))) continue
      const added = [
        newRule({ required: [name] }),
        ...rules.flatMap(({ dependents }) => dependents.get(name) ?? []),
      ]
      if (!this.#cases.every(added, (inner) => this.#caseGaps(rule, inner).length === 0, rules, ['object']))
        gaps.push(
          this.#walk.at(`the reader demands more than the writer of an object that has ${show(name)}`),
        )
    }
    return parts.flat()
  }

  /** Returns the gaps for the properties that no rule names, and that match none of the patterns in `except`. */
  #restGaps(step: string, reader: Rule, { rules }: Case, except?: ReadonlyMap<string, Rule>): string[] {
    let gaps: string[] | undefined
    for (const { patterns, otherProperties } of rules) {
      if (otherProperties === undefined) continue
      this.#walk.spend(patterns.size)
      const possible = [...patterns].flatMap(([pattern, rule]) => (except?.has(pattern) ? [] : rule))
      gaps = [otherProperties, ...possible].flatMap((writer) => this.#below(step, [reader], [writer]))
      if (gaps.length === 0) break
    }
    return gaps ?? this.#below(step, [reader], [])
  }

  #itemGaps(reader: Rule, one: Case): string[] {
    const { rules } = one
    const count = [reader, ...rules].reduce((most, { firstItems }) => Math.max(most, firstItems.length), 0)
    const parts: string[][] = []
    for (let i = 0; i <= count && i < least(one, 'maxItems'); i++) {
      this.#walk.spend(rules.length / 4)
      const itemOf = (rule: Rule): Rule | never[] => rule.firstItems[i] ?? rule.otherItems ?? []
      parts.push(this.#below(i < count ? i : '[]', [reader].flatMap(itemOf), rules.flatMap(itemOf)))
    }
    const { contains: wanted, limits } = reader
    const implies = ({ contains, limits: { minContains = 1, maxContains = Infinity } }: Rule): boolean => {
      if (contains === undefined || wanted === undefined || minContains < (limits.minContains ?? 1))
        return false
      if (limits.maxContains === undefined) return this.#covers(wanted, [contains])
      return maxContains <= limits.maxContains && this.#sameness.holds(wanted, contains)
    }
    if (wanted !== undefined && !rules.some(implies))
      parts.push([this.#walk.at('the reader demands more than the writer in "contains"')])
    return parts.flat()
  }
}
