import type { Reply } from '../../redis/codec/index.ts'
import { findCommand, requestKeys, requestProblem } from '../../redis/commands/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import { isAllowedInScripts, requestsOfWish } from '../../redis/server/index.ts'

export type Arguments = readonly string[]

/** Where requests run. */
export type Plan =
  /** They need no data, or are malformed. */
  | { readonly kind: 'here' }
  | { readonly kind: 'slot'; readonly slot: number }
  /** One request for each slot. `join` gets their replies. */
  | { readonly kind: 'parts'; readonly parts: readonly Part[]; join(replies: readonly Reply[]): Reply }
  | { readonly kind: 'allKeys' }
  | { readonly kind: 'refused'; readonly reply: Reply }

export interface Part {
  readonly slot: number
  readonly args: Arguments
}

export const crossSlot: Reply = { error: "CROSSSLOT Keys in request don't hash to the same slot" }
const here: Plan = { kind: 'here' }
const aboutAllKeys = /^(SCAN|KEYS|DBSIZE|RANDOMKEY|FLUSHALL|FLUSHDB)$/i
const splittable = /^(MGET|MSET|DEL|UNLINK|EXISTS|TOUCH)$/i

export function planRequest(args: Arguments): Plan {
  const [name = ''] = args
  if (findCommand(name) !== undefined && requestProblem(args) !== undefined) return here
  if (aboutAllKeys.test(name)) return { kind: 'allKeys' }
  if (hasPatterns(args))
    return refused('ERR SORT cannot look up keys by a pattern, because other members keep them')
  const plan = planKeys(keysOf(args))
  if (plan.kind !== 'refused' || !splittable.test(name)) return plan
  const isPaired = /^mset$/i.test(name)
  return isPaired && args.length % 2 === 0 ? here : split(args, isPaired ? 2 : 1)
}

/** `watched` are the keys that the client watches. */
export function planTransaction(requests: readonly Arguments[], watched: readonly string[]): Plan {
  const plan = planKeys([...watched, ...requests.flatMap(keysOf)])
  const stray = requests.find(
    (args) =>
      aboutAllKeys.test(args[0] ?? '') || hasPatterns(args) || (plan.kind === 'slot' && !mayTravel(args)),
  )
  if (stray === undefined) return plan
  return refused(
    `EXECABORT Transaction discarded because it runs where its keys are, and '${stray[0]}' cannot run there`,
  )
}

export function keysOf(args: Arguments): readonly string[] {
  return (requestsOfWish(args) ?? [args]).flatMap((request) => requestKeys(request) ?? [])
}

export function planKeys(keys: readonly string[]): Plan {
  const [slot, ...others] = new Set(keys.map(slotOf))
  if (slot === undefined) return here
  return others.length === 0 ? { kind: 'slot', slot } : { kind: 'refused', reply: crossSlot }
}

/** Whether the request can change something. */
export function mayWrite(args: Arguments): boolean {
  const [name = ''] = args
  const command = findCommand(name)
  return command === undefined ? !/_RO$/i.test(name) : command.isWrite === true
}

/**
 * Whether a member can run the request without the data of its keys. The result of such a write merges with whatever the keepers
 * have. `hasText` says whether this member has a text for a key: then clients can read what they wrote, and prolong it.
 */
export function needsNoReplica(args: Arguments, hasText: (key: string) => boolean): boolean {
  const [name = '', ...rest] = args
  if (/^(SETEX|PSETEX|MSET|INCR|INCRBY|DECR|DECRBY|HSET|HMSET|HINCRBY|SADD|ZINCRBY|PUBLISH)$/i.test(name))
    return true
  if (/^SET$/i.test(name)) return !rest.slice(2).some((option) => /^(NX|XX|GET)$/i.test(option))
  if (/^ZADD$/i.test(name)) return !/^(NX|XX|GT|LT|CH|INCR)$/i.test(rest[1] ?? '')
  return /^(GET|MGET|EXISTS|EXPIRE|PEXPIRE|TTL|PTTL)$/i.test(name) && keysOf(args).every(hasText)
}

function refused(error: string): Plan {
  return { kind: 'refused', reply: { error } }
}

function hasPatterns(args: Arguments): boolean {
  const isSort = /^SORT(_RO)?$/i.test(args[0] ?? '')
  return isSort && requestKeys(args) === undefined && args.slice(2).some((arg) => arg.includes('*'))
}

/** Other commands are about the connection, which stays here. */
function mayTravel(args: Arguments): boolean {
  const [name = ''] = args
  const isForData = findCommand(name) !== undefined || requestsOfWish(args) !== undefined
  return isForData || isAllowedInScripts(name) || /^(EVAL(SHA)?(_RO)?|UNWATCH)$/i.test(name)
}

/** Each key has `step` words. */
function split([name = '', ...args]: Arguments, step: number): Plan {
  const parts = new Map<number, { slot: number; args: string[]; index: number }>()
  /** For each key its part, and its position there. */
  const places: (readonly [part: number, position: number])[] = []
  for (let at = 0; at < args.length; at += step) {
    const slot = slotOf(args[at] ?? '')
    const part = parts.get(slot) ?? { slot, args: [name], index: parts.size }
    parts.set(slot, part)
    places.push([part.index, part.args.length - 1])
    part.args.push(...args.slice(at, at + step))
  }
  const join = (replies: readonly Reply[]): Reply => {
    if (/^mget$/i.test(name))
      return places.map(([part, at]) => (replies[part] as readonly Reply[])[at] ?? null)
    return step === 2 ? { status: 'OK' } : replies.reduce((sum: number, count) => sum + Number(count), 0)
  }
  return { kind: 'parts', parts: [...parts.values()], join }
}
