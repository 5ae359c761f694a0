// The stored form of a user's ACL rules for Redis. `redis/acl` interprets them. Each character of a string is a byte.

export interface RedisRules {
  readonly isOn: boolean
  /** Whether every password is accepted (`nopass`). */
  readonly isNopass: boolean
  /** The SHA-256 of each password besides that of the user's credentials, in hex. */
  readonly hashes: readonly string[]
  /**
   * A request is allowed if one selector allows all of it. The first selector also has the keys and channels of the user's roles.
   */
  readonly selectors: readonly [RedisSelector, ...RedisSelector[]]
}

export interface RedisSelector {
  /** Such as `+@read` and `-client|kill`, in lower case. The last one that covers a command decides. */
  readonly commands: readonly string[]
  readonly keys: readonly RedisKeyRule[]
  /** Glob patterns. */
  readonly channels: readonly string[]
}

export interface RedisKeyRule {
  readonly type: 'read' | 'write' | 'readwrite'
  readonly pattern: string
}

/** Returns the rules, or undefined if they are malformed or have a field of a later build, which might forbid something. */
export function redisRulesFromJson(json: unknown): RedisRules | undefined {
  return isRules(json) ? (json as RedisRules) : undefined
}

type Check = (json: unknown) => boolean

const isBoolean: Check = (json) => typeof json === 'boolean'
const isString: Check = (json) => typeof json === 'string'
const isKeyRule = objectWith({
  type: (json) => json === 'read' || json === 'write' || json === 'readwrite',
  pattern: isString,
})
const isSelector = objectWith({
  commands: listOf(isString),
  keys: listOf(isKeyRule),
  channels: listOf(isString),
})
const isRules = objectWith({
  isOn: isBoolean,
  isNopass: isBoolean,
  hashes: listOf(isString),
  selectors: listOf(isSelector, 1),
})

function listOf(isItem: Check, countMin = 0): Check {
  return (json) => Array.isArray(json) && json.length >= countMin && json.every(isItem)
}

function objectWith(fields: Readonly<Record<string, Check>>): Check {
  const checks = new Map(Object.entries(fields))
  return (json) => {
    const found = typeof json === 'object' && json !== null ? Object.entries(json) : []
    return found.length === checks.size && found.every(([name, value]) => checks.get(name)?.(value) === true)
  }
}
