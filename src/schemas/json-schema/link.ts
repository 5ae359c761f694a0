/** Turns the JSON of a schema and its references into rules. A `$ref` must be found among those documents, or is an error. */
import {
  inImport,
  invalid,
  isPlainObject,
  own,
  parseJson,
  type SchemaImport,
  schemaLimits,
  show,
} from '../values/index.ts'
import { checkKeywords, type Draft, draftOf } from './drafts.ts'
import { type Bound, inPlace, type JsonType, keyOf, limitNames, newRule, type Rule } from './rules.ts'

type Json = Readonly<Record<string, unknown>>

/** Where a subschema is in its document. */
interface Place {
  /** The URL that relative references start from. */
  readonly base: string
  readonly draft: Draft
  /** The path to the subschema, for error messages. */
  readonly path: string
}

const rootUrl = 'schema:/'
const urlLengthMax = 2000
const numbers: readonly JsonType[] = ['integer', 'fraction']
const rulesMax = 50_000
/** The keywords with a value that ajv must check, beside the limits. */
const plainKeywords = ['type', 'enum', 'required', 'pattern', 'format', 'uniqueItems', 'dependentRequired']

/** Returns the root rule of a schema. Error: `invalid-argument`. */
export function link(json: unknown, imports: readonly SchemaImport[]): Rule {
  const linker = new Linker()
  for (const { name, text } of imports) inImport(name, () => linker.document(parseJson(text), name))
  const root = linker.document(json, '')
  linker.finish()
  return root
}

class Linker {
  readonly #rules = new Map<unknown, Rule>()
  /**
   * The subschemas that a `$ref` can name, by absolute URL and by the name of a reference. An anchor is a fragment of the URL.
   */
  readonly #targets = new Map<string, readonly [unknown, Place]>()
  readonly #references: (readonly [Rule, string, Place])[] = []
  readonly #paths = new Map<Rule, string>()

  document(json: unknown, name: string): Rule {
    const place = { base: resolve(name, rootUrl) ?? rootUrl, draft: draftOf(json), path: `${name}#` }
    for (const key of [name, place.base]) this.#targets.set(key, [json, place])
    return this.#rule(json, place)
  }

  finish(): void {
    for (const [rule, reference, place] of this.#references) rule.all.push(this.#follow(reference, place))
    const heights = new Map<Rule, number>()
    const heightOf = (rule: Rule, depth: number): number => {
      const known = heights.get(rule)
      const path = this.#paths.get(rule) ?? 'a schema'
      if (known === 0) throw invalid(`${path} refers to itself without a property or an item in between`)
      if (depth + (known ?? 0) > schemaLimits.depthMax)
        throw invalid(
          `${path} is in a chain of more than ${schemaLimits.depthMax} references and combinations`,
        )
      if (known !== undefined) return known
      heights.set(rule, 0)
      const height = inPlace(rule).reduce((most, part) => Math.max(most, heightOf(part, depth + 1)), 0) + 1
      heights.set(rule, height)
      return height
    }
    for (const rule of this.#rules.values()) heightOf(rule, 0)
  }

  #follow(reference: string, from: Place): Rule {
    const [address = '', fragment = ''] = reference.split('#')
    const url = address === '' ? from.base : resolve(address, from.base)
    const isPointer = fragment === '' || fragment.startsWith('/')
    const anchor = isPointer ? '' : `#${fragment}`
    const [start, place] = this.#targets.get(url + anchor) ?? this.#targets.get(address + anchor) ?? []
    let json = start
    for (const step of isPointer ? percentDecoded(fragment).split('/').slice(1) : []) {
      const name = step.replaceAll('~1', '/').replaceAll('~0', '~')
      json = typeof json === 'object' && json !== null ? own(json as Json, name) : undefined
    }
    if (json === undefined || place === undefined)
      throw invalid(
        `${from.path}: ${show(reference)} is neither in the schema nor in a reference; URLs are not fetched`,
      )
    const { base } = json === start ? place : this.#identify(start, place)
    return this.#rule(json, { base, draft: place.draft, path: reference })
  }

  /** Registers the `$id` and the anchor of a subschema. Returns the place inside it, which may have a base URL of its own. */
  #identify(json: unknown, outer: Place): Place {
    if (!isPlainObject(json)) return outer
    const id = outer.draft === 4 ? (json.id ?? json.$id) : json.$id
    const [address = '', fragment = json.$anchor] = typeof id === 'string' ? id.split('#') : []
    const base = address === '' ? outer.base : (resolve(address, outer.base) ?? outer.base)
    if (base !== outer.base) this.#targets.set(base, [json, outer])
    if (typeof fragment === 'string' && fragment !== '')
      this.#targets.set(`${base}#${fragment}`, [json, outer])
    return { ...outer, base }
  }

  #rule(json: unknown, outer: Place): Rule {
    const known = this.#rules.get(json)
    if (known !== undefined) return known
    if (this.#rules.size >= rulesMax) throw invalid(`it has more than ${rulesMax} subschemas`)
    const rule = newRule(json === false ? { types: [] } : {})
    this.#rules.set(json, rule)
    if (typeof json === 'boolean') return rule
    if (!isPlainObject(json)) throw invalid(`${outer.path} must be a schema, not ${show(json)}`)
    const place = this.#identify(json, outer)
    this.#paths.set(rule, place.path)
    for (const name of ['definitions', '$defs']) this.#map(json, name, place)
    for (const name of ['$dynamicRef', '$recursiveRef'])
      if (name in json) throw invalid(`${place.path}: ${name} is not supported; use $ref`)
    rule.default = json.default
    if (json.$ref !== undefined) {
      if (typeof json.$ref !== 'string') throw invalid(`${place.path}/$ref must be a string`)
      this.#references.push([rule, json.$ref, place])
      // Older drafts ignore all other keywords beside `$ref`.
      if (place.draft < 2019) return rule
    }
    readPlainKeywords(rule, json, place)
    this.#readSubschemas(rule, json, place)
    return rule
  }

  #readSubschemas(rule: Rule, json: Json, place: Place): void {
    const one = (name: string): Rule | undefined =>
      json[name] === undefined ? undefined : this.#rule(json[name], below(place, name))
    const list = (name: string): Rule[] => {
      const items = json[name] ?? []
      if (!Array.isArray(items)) throw invalid(`${place.path}/${name} must be an array`)
      return items.map((item, i) => this.#rule(item, below(place, `${name}/${i}`)))
    }
    const isModern = place.draft >= 2019
    for (const part of list('allOf')) rule.all.push(part)
    for (const name of ['anyOf', 'oneOf'].filter((keyword) => keyword in json))
      rule.all.push(newRule({ union: { branches: list(name), isExclusive: name === 'oneOf' } }))
    const test = one('if')
    if (test) rule.all.push(newRule({ condition: { test, passed: one('then'), failed: one('else') } }))
    rule.not = one('not')
    rule.properties = this.#map(json, 'properties', place)
    rule.patterns = this.#map(json, 'patternProperties', place)
    rule.otherProperties = one('additionalProperties')
    rule.propertyNames = one('propertyNames')
    for (const name of ['dependencies', ...(isModern ? ['dependentRequired', 'dependentSchemas'] : [])]) {
      const dependents = this.#map(json, name, place)
      if (dependents.size > 0 && rule.dependents.size > 0) rule.all.push(newRule({ dependents }))
      else if (dependents.size > 0) rule.dependents = dependents
    }
    const isTuple = Array.isArray(json.items)
    rule.firstItems = isTuple ? list('items') : place.draft === 2020 ? list('prefixItems') : []
    rule.otherItems = one(isTuple ? 'additionalItems' : 'items')
    rule.contains = one('contains')
    rule.unevaluatedProperties = isModern ? one('unevaluatedProperties') : undefined
    rule.unevaluatedItems = isModern ? one('unevaluatedItems') : undefined
  }

  #map(json: Json, name: string, place: Place): Map<string, Rule> {
    const members = json[name] ?? {}
    if (!isPlainObject(members)) throw invalid(`${place.path}/${name} must be an object`)
    return new Map(
      Object.entries(members).map(([key, member]) => {
        const schema = name.startsWith('depend') && Array.isArray(member) ? { required: member } : member
        return [key, this.#rule(schema, below(place, `${name}/${key}`))]
      }),
    )
  }
}

function readPlainKeywords(rule: Rule, given: Json, { draft, path }: Place): void {
  const json = { ...given }
  // In draft 4, an exclusive bound is a boolean flag beside the bound.
  for (const [flag, bound] of [
    ['exclusiveMinimum', 'minimum'],
    ['exclusiveMaximum', 'maximum'],
  ] as const)
    if (typeof json[flag] === 'boolean') json[flag] = json[flag] ? json[bound] : undefined
  const checked: Record<string, unknown> = {}
  for (const name of [...plainKeywords, ...limitNames].filter((keyword) => json[keyword] !== undefined))
    checked[name] = typeof json[name] === 'bigint' ? Number(json[name]) : json[name]
  checkKeywords(checked, draft, path)
  for (const name of limitNames)
    if (name in checked && (draft >= 2019 || !name.endsWith('Contains')))
      rule.limits[name] = json[name] as Bound
  if (json.type !== undefined)
    rule.types = [
      ...new Set([json.type].flat().flatMap((type) => (type === 'number' ? numbers : (type as JsonType)))),
    ]
  const keyed = (values: unknown[]): Map<string, unknown> =>
    new Map(values.map((value) => [keyOf(value), value]))
  if (json.enum !== undefined) rule.values = keyed(json.enum as unknown[])
  if (json.const !== undefined)
    rule.values = keyed(rule.values?.has(keyOf(json.const)) === false ? [] : [json.const])
  rule.required = (json.required ?? []) as string[]
  rule.pattern = json.pattern as string | undefined
  rule.format = json.format as string | undefined
  rule.isUnique = json.uniqueItems === true
}

function below(place: Place, step: string): Place {
  return { ...place, path: `${place.path}/${step}`.slice(-200) }
}

function resolve(address: string, base: string): string | undefined {
  const url = URL.canParse(address, base) ? new URL(address, base).href.split('#')[0] : undefined
  if (url !== undefined && url.length > urlLengthMax) throw invalid(`the URL ${show(url)} is too long`)
  return url
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
