import type { Walk } from '../values/index.ts'
import type { Rule } from './rules.ts'

/**
 * Finds rules that are written alike, including all rules that they lead to. So a part of a schema about which nothing can be
 * proven is still compatible if it has not changed.
 */
export class Sameness {
  readonly #walk: Walk
  readonly #known = new Map<string, boolean>()

  constructor(walk: Walk) {
    this.#walk = walk
  }

  holds(left: Rule, right: Rule): boolean {
    const start = `${left.id} ${right.id}`
    const pairs = new Map<string, readonly [Rule, Rule, ...parent: string[]]>([[start, [left, right]]])
    for (const [key, [a, b]] of pairs) {
      const known = this.#known.get(key)
      if (known === true) continue
      const parts: [Rule, Rule][] = []
      if (known === false || !this.#match(a, b, parts)) {
        for (let on: string | undefined = key; on !== undefined; on = pairs.get(on)?.[2])
          this.#known.set(on, false)
        return false
      }
      for (const [x, y] of parts) if (!pairs.has(`${x.id} ${y.id}`)) pairs.set(`${x.id} ${y.id}`, [x, y, key])
    }
    for (const key of pairs.keys()) this.#known.set(key, true)
    return true
  }

  /** Compares two rules, or two of their members, and collects the pairs of rules in them. */
  #match(a: object, b: object, parts: [Rule, Rule][]): boolean {
    const [left, right] = [membersOf(a), membersOf(b)]
    this.#walk.spend((left.size + right.size) / 32)
    if (left.size !== right.size) return false
    for (const [name, x] of left) {
      const y = right.get(name)
      if (typeof x !== 'object' || typeof y !== 'object') {
        if (x !== y) return false
      } else if (isRule(x) && isRule(y)) parts.push([x, y])
      else if (!this.#match(x as object, y as object, parts)) return false
    }
    return true
  }
}

function isRule(value: object | null): value is Rule {
  return value !== null && 'id' in value
}

/**
 * Returns the members to compare. JSON values of the user are left out: the keys of `values` stand for them, and a default
 * changes nothing that is allowed.
 */
function membersOf(value: object): ReadonlyMap<unknown, unknown> {
  if (value instanceof Map) return value
  const members = isRule(value)
    ? { ...value, id: undefined, default: undefined, values: value.values && [...value.values.keys()] }
    : value
  return new Map(Object.entries(members).filter(([, member]) => member !== undefined))
}
