import {
  type Numeric,
  printJson,
  readDigits,
  scaledTo,
  WrittenNumber,
  wholeValueOf,
} from '../values/index.ts'

/** The types of JSON values. A number is either "integer" or "fraction", so that no two types overlap. */
export const jsonTypes = ['null', 'boolean', 'integer', 'fraction', 'string', 'array', 'object'] as const
export type JsonType = (typeof jsonTypes)[number]

export type Bound = number | bigint

/** Keywords that limit a size, each with the type that it applies to. */
export const sizes = [
  ['string', 'minLength', 'maxLength'],
  ['array', 'minItems', 'maxItems'],
  ['object', 'minProperties', 'maxProperties'],
] as const

export const limitNames = [
  'minimum',
  'maximum',
  'exclusiveMinimum',
  'exclusiveMaximum',
  'multipleOf',
  'minContains',
  'maxContains',
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
  'minProperties',
  'maxProperties',
] as const

/** One schema of any draft, with references resolved. Rules form a graph; each cycle passes through a property or an item. */
export interface Rule {
  readonly id: number
  types: readonly JsonType[]
  /** The values that `enum` and `const` allow, by their `keyOf`. */
  values?: ReadonlyMap<string, unknown> | undefined
  default?: unknown
  readonly limits: { [Name in (typeof limitNames)[number]]?: Bound }
  pattern?: string | undefined
  format?: string | undefined
  isUnique?: boolean
  /** A value must also satisfy these: `allOf`, `$ref`, and one rule for each of `anyOf`, `oneOf` and `if`. */
  readonly all: Rule[]
  /** The alternatives of `anyOf`, or with `isExclusive` of `oneOf`. A rule with this field has no other constraint. */
  union?: { readonly branches: readonly Rule[]; readonly isExclusive: boolean }
  /** `if`, `then` and `else`. A rule with this field has no other constraint. */
  condition?: { readonly test: Rule; readonly passed: Rule | undefined; readonly failed: Rule | undefined }
  not?: Rule | undefined
  /** The alternatives of a `oneOf`, of which the value fits none but the one at `but`. Only the cases of a comparison have it. */
  excluded?: { readonly branches: readonly Rule[]; readonly but: number }
  required: readonly string[]
  properties: ReadonlyMap<string, Rule>
  patterns: ReadonlyMap<string, Rule>
  otherProperties?: Rule | undefined
  unevaluatedProperties?: Rule | undefined
  propertyNames?: Rule | undefined
  /** By the name of a property, the rule that the object must satisfy if it has that property. */
  dependents: ReadonlyMap<string, Rule>
  firstItems: readonly Rule[]
  otherItems?: Rule | undefined
  unevaluatedItems?: Rule | undefined
  contains?: Rule | undefined
}

const none: ReadonlyMap<string, Rule> = new Map()
let lastId = 0

/** Returns a new rule. Without `parts` it allows everything. */
export function newRule(parts: Partial<Rule> = {}): Rule {
  const maps = { properties: none, patterns: none, dependents: none }
  return {
    id: ++lastId,
    types: jsonTypes,
    limits: {},
    all: [],
    required: [],
    firstItems: [],
    ...maps,
    ...parts,
  }
}

export function typeOf(value: unknown): JsonType {
  if (value === null) return 'null'
  if (value instanceof WrittenNumber) return wholeValueOf(value) === undefined ? 'fraction' : 'integer'
  if (typeof value === 'bigint' || Number.isInteger(value)) return 'integer'
  if (typeof value === 'number') return 'fraction'
  return Array.isArray(value) ? 'array' : (typeof value as JsonType)
}

export function typesText(types: readonly JsonType[]): string {
  const names = types.filter((type) => type !== 'integer' || !types.includes('fraction'))
  return names.map((type) => (type === 'fraction' ? 'number' : type)).join(' or ') || 'no value'
}

/** Returns a text that is the same for equal JSON values. */
export function keyOf(value: unknown): string {
  const key = printJson(value, { isSorted: true })
  return key === '-0' ? '0' : key
}

/** The rules that apply to the same value as `rule`. */
export function inPlace({ all, union, condition, not, dependents }: Rule): Rule[] {
  const parts = [
    ...all,
    ...(union?.branches ?? []),
    ...Object.values(condition ?? {}),
    not,
    ...dependents.values(),
  ]
  return parts.filter((part) => part !== undefined)
}

/** Whether `value` is a multiple of `divisor`. It computes in decimal, as the numbers are written: 0.3 is a multiple of 0.1. */
export function isMultiple(value: Numeric, divisor: Bound): boolean {
  const [a, b] = [readDigits(String(value)), readDigits(String(divisor))]
  if (a === undefined || b === undefined) return false
  const least = Math.min(a.exponent, b.exponent)
  return scaledTo(a, least) % scaledTo(b, least) === 0n
}
