import { bytesFromLatin1 } from '../../../base/util/index.ts'
import type { AccessKind, KeyInterval } from '../../../cluster/auth/index.ts'
import { literalPrefixOf, type NameUse, prefixInterval } from '../../acl/index.ts'
import type { Request } from '../requests/index.ts'

/** A key or channel that a request needs. */
export interface Need extends NameUse {
  /** What a role must grant, for which channels count as keys. A write needs both, because most writes reveal the old value. */
  readonly kinds: readonly AccessKind[]
}

/**
 * Returns the keys and channels that a request needs permissions for. `nothing`: it needs not even a login. `root`: it needs the
 * role root, which is the default for a command that states no needs.
 */
export function needsOf(request: Request): Iterable<Need> | 'nothing' | 'root' {
  const { facts, flags, data } = request.command
  if (flags.has('noLogin')) return 'nothing'
  if (flags.has('anyUser')) return []
  if (facts.needs !== undefined) {
    const { kind, of, names, arePatterns: isPattern = false } = facts.needs(request.args)
    return needsFor(names, (name) => [{ of, name, isPattern, type: isPattern ? kind : 'any', kinds: [kind] }])
  }
  const { pops } = request
  if (pops !== undefined) return needsFor(pops, (pop) => needsOf(pop) as Iterable<Need>)
  return data === undefined ? 'root' : keyNeedsOf(request)
}

/** What a data command needs of its keys. For a script, it is what Redis demands of those that it declares. */
export function keyNeedsOf(request: Request): Iterable<Need> {
  const { keys } = request
  const { access } = request.command
  const kinds: readonly AccessKind[] = access === 'read' ? ['read'] : ['read', 'write']
  if (keys === undefined)
    return [
      { of: 'keys', name: '*', isPattern: true, type: access === 'write' ? 'readwrite' : 'read', kinds },
    ]
  const [first, others = first] = request.keyFlags
  return needsFor(keys, (name, at) => [
    { of: 'keys', name, isPattern: false, type: typeOf(at === 0 ? first : others), kinds },
  ])
}

/** Returns the keys that a role must grant for a need. For a pattern, these are all keys with its literal prefix. */
export function intervalOfNeed({ name, isPattern }: Need): KeyInterval {
  return isPattern
    ? prefixInterval(literalPrefixOf(name))
    : { key: bytesFromLatin1(name), rangeEnd: new Uint8Array(0) }
}

/** Yields the needs of all items lazily, because a request can name a million keys. */
function* needsFor<Item>(
  items: readonly Item[],
  of: (item: Item, at: number) => Iterable<Need>,
): Iterable<Need> {
  for (let at = 0; at < items.length; at++) yield* of(items[at] as Item, at)
}

function typeOf(keyFlags: string): Need['type'] {
  const reads = keyFlags.includes('access')
  if (keyFlags.startsWith('RO')) return reads ? 'read' : 'any'
  return reads ? 'readwrite' : 'write'
}
