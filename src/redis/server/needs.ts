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
  const { name, flags, data, access } = request.command
  if (flags.has('noLogin')) return 'nothing'
  if (flags.has('anyUser')) return []
  const rest = request.args.slice(1)
  switch (name) {
    case 'WATCH':
      return needsFor(rest, (key) => [need('read', 'keys', key)])
    case 'SUBSCRIBE':
    case 'SSUBSCRIBE':
      return needsFor(rest, (channel) => [need('read', 'channels', channel)])
    case 'PSUBSCRIBE':
      return needsFor(rest, (pattern) => [needOfPattern('channels', pattern)])
    case 'PUBLISH':
    case 'SPUBLISH':
      return rest.slice(0, 1).map((channel) => need('write', 'channels', channel))
    case 'PUBSUB':
      return /^(shard)?numsub$/i.test(rest[0] ?? '')
        ? needsFor(rest.slice(1), (channel) => [need('read', 'channels', channel)])
        : [needOfPattern('channels', rest[1] ?? '')]
    case 'KEYS':
      return [needOfPattern('keys', rest[0] ?? '')]
    case 'SCAN':
      return [needOfPattern('keys', patternOfScan(rest))]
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

/** Each option has a value, and the last pattern counts. */
function patternOfScan([, ...options]: readonly string[]): string {
  let pattern = ''
  for (let i = 0; i < options.length; i += 2)
    if (/^match$/i.test(options[i] ?? '')) pattern = options[i + 1] ?? ''
  return pattern
}

/** A pattern needs its literal prefix: everything before the first special character. */
function needOfPattern(of: Need['of'], pattern: string): Need {
  return { kind: 'read', of, interval: prefixInterval(/^[^*?[\\]*/.exec(pattern)?.[0] ?? '') }
}
