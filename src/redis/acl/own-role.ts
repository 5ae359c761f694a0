// Decides which patterns of a user are permissions of its own role. Those also open etcd keys, and every release can read them.
import { latin1FromBytes } from '../../base/util/index.ts'
import type { KeyInterval, Permission, RedisRules, RedisSelector } from '../../cluster/auth/index.ts'
import { intervalOf, patternOf } from './key-patterns.ts'
import type { SelectorRule } from './rules.ts'
import { selectorWith } from './user-rules.ts'

/** What `resetkeys` and `resetchannels` have left of the role. Each of its permissions covers both. */
export interface Kept {
  readonly keys: readonly Permission[]
  readonly channels: readonly KeyInterval[]
}

/** The permissions of the role with the patterns of the rules. Undefined if a role cannot express the rules. */
export function asPermissions(rules: RedisRules, kept: Kept): readonly Permission[] | undefined {
  const [first, ...others] = rules.selectors
  const hasUsualLogin = rules.isOn && !rules.isNopass && rules.hashes.length === 0
  if (!hasUsualLogin || others.length > 0 || first.commands.join() !== '+@all') return undefined
  const permissions = new Map(kept.keys.map((permission) => [idOf(permission), permission]))
  for (const { type, pattern } of first.keys) {
    const interval = intervalOf(pattern)
    // With a role, a write needs the permission to read too.
    if (interval === undefined || type === 'write') return undefined
    const before = permissions.get(idOf(interval))?.type ?? type
    permissions.set(idOf(interval), { ...interval, type: before === type ? type : 'readwrite' })
  }
  const intervals = [...kept.channels, ...first.channels.map(intervalOf)]
  const channels = new Set(intervals.map((interval) => interval && idOf(interval)))
  const arePaired =
    channels.size === permissions.size && [...permissions.keys()].every((id) => channels.has(id))
  return arePaired ? [...permissions.values()] : undefined
}

/** The selector with the rest of the role as patterns. Undefined if that has a range that is not a prefix. */
export function asPatterns(selector: RedisSelector, { keys, channels }: Kept): RedisSelector | undefined {
  if (![...keys, ...channels].every(hasPattern)) return undefined
  const rules = [
    ...keys.map((one): SelectorRule => ({ kind: 'key', key: { type: one.type, pattern: patternOf(one) } })),
    ...channels.map((one): SelectorRule => ({ kind: 'channel', pattern: patternOf(one) })),
  ]
  return rules.reduce(selectorWith, selector)
}

function hasPattern(interval: KeyInterval): boolean {
  const again = intervalOf(patternOf(interval))
  return again !== undefined && idOf(again) === idOf(interval)
}

function idOf({ key, rangeEnd }: KeyInterval): string {
  return `${key.length} ${latin1FromBytes(key)}${latin1FromBytes(rangeEnd)}`
}
