import { bytesFromLatin1 } from '../../base/util/index.ts'
import type { AccessKind } from '../../cluster/auth/index.ts'
import { prefixInterval } from '../admin/index.ts'
import type { Request } from './request.ts'

/** A permission that a request needs. Channels count as keys of the same name. */
export interface Need {
  readonly kind: AccessKind
  readonly of: 'keys' | 'channels'
  /** As in etcd: an empty end is for a single key, and a zero byte for all keys from there. */
  readonly interval: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }
}

/**
 * The permissions for a request. `nothing`: not even a login. `root`: the role root, which is the default for a command without
 * a rule. A write needs the permission to read too, because most writes reveal the old value.
 */
export function needsOf(request: Request): Iterable<Need> | 'nothing' | 'root' {
  const { facts, flags, data, access } = request.command
  if (flags.has('noLogin')) return 'nothing'
  if (flags.has('anyUser')) return []
  if (facts.needs !== undefined) {
    const { kind, of, names, arePatterns } = facts.needs(request.args)
    return needsFor(names, (name) => [arePatterns ? needOfPattern(kind, of, name) : need(kind, of, name)])
  }
  const { pops, keys } = request
  if (pops !== undefined) return needsFor(pops, (pop) => needsOf(pop) as Iterable<Need>)
  if (data === undefined) return 'root'
  const kinds: readonly AccessKind[] = access === 'write' ? ['read', 'write'] : ['read']
  if (keys === undefined) return kinds.map((kind) => ({ kind, of: 'keys', interval: prefixInterval('') }))
  return needsFor(keys, (key) => kinds.map((kind) => need(kind, 'keys', key)))
}

/** Lazy, because a request can name a million keys. */
function* needsFor<Item>(items: readonly Item[], of: (item: Item) => Iterable<Need>): Iterable<Need> {
  for (const item of items) yield* of(item)
}

function need(kind: AccessKind, of: Need['of'], name: string): Need {
  return { kind, of, interval: { key: bytesFromLatin1(name), rangeEnd: new Uint8Array(0) } }
}

/** A pattern needs its literal prefix: everything before the first special character. */
function needOfPattern(kind: AccessKind, of: Need['of'], pattern: string): Need {
  return { kind, of, interval: prefixInterval(/^[^*?[\\]*/.exec(pattern)?.[0] ?? '') }
}
