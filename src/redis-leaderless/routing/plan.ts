import type { Reply } from '../../redis/codec/index.ts'
import { factOf } from '../../redis/commands/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import { commonSlot, ok, Request } from '../../redis/server/index.ts'

/** The place where a batch runs. */
export type Plan =
  /** The batch runs on this node, because it needs no data or is malformed. */
  | { readonly kind: 'here' }
  | { readonly kind: 'slot'; readonly slot: number }
  /** The request is split into one for each slot, and `join` combines their replies. */
  | { readonly kind: 'parts'; readonly parts: readonly Part[]; join(replies: readonly Reply[]): Reply }
  | { readonly kind: 'allKeys' }
  | { readonly kind: 'refused'; readonly reply: Reply }

interface Part {
  readonly slot: number
  readonly request: Request
}

const here: Plan = { kind: 'here' }

export function planRequest(request: Request): Plan {
  const { args, command } = request
  if (request.problem !== undefined) return here
  if (command.flags.has('allKeys')) return { kind: 'allKeys' }
  if (request.hasKeyPatterns)
    return refused('ERR SORT cannot look up keys by a pattern, because other members keep them')
  const plan = planKeys(request.routingKeys)
  if (plan.kind !== 'refused' || !command.flags.has('splittable')) return plan
  const step = command.data?.keys?.[2] ?? 1
  return (args.length - 1) % step === 0 ? split(request, step) : here
}

/** `watched` are the keys that the client watches. */
export function planTransaction(requests: readonly Request[], watched: readonly string[]): Plan {
  const plan = planKeys([...watched, ...requests.flatMap((request) => request.routingKeys)])
  const stray = requests.find(
    (request) =>
      request.command.flags.has('allKeys') ||
      request.hasKeyPatterns ||
      (plan.kind === 'slot' && !isForwardable(request)),
  )
  if (stray === undefined) return plan
  return refused(
    `EXECABORT Transaction discarded because it runs where its keys are, and '${stray.args[0]}' cannot run there`,
  )
}

export function planKeys(keys: readonly string[]): Plan {
  const slot = commonSlot(keys)
  if (slot === 'none') return here
  return slot === 'several'
    ? refused("CROSSSLOT Keys in request don't hash to the same slot")
    : { kind: 'slot', slot }
}

export function mayWrite({ command }: Request): boolean {
  return command.access !== 'read'
}

/**
 * Whether a node that is no replica can run the request as a hinted write. `hasString` tells whether it holds a hint for a key.
 */
export function needsNoReplica(request: Request, hasString: (key: string) => boolean): boolean {
  const { args, command } = request
  if (factOf(command.facts.isBlind, args)) return true
  return command.flags.has('onHints') && request.routingKeys.every(hasString)
}

function refused(error: string): Plan {
  return { kind: 'refused', reply: { error } }
}

/** Whether the request can run on another node. The other commands concern the connection, which stays on this node. */
function isForwardable({ command, blockingPop }: Request): boolean {
  const needsData = command.data !== undefined || blockingPop !== undefined || command.kind === 'script'
  return needsData || command.flags.has('inScripts') || command.name === 'UNWATCH'
}

/** Splits a request by the slots of its keys. Each key comes with `step` arguments, including itself. */
function split({ args: [name = '', ...args], command }: Request, step: number): Plan {
  const parts = new Map<number, { args: string[]; index: number }>()
  /** For each key its part, and its position there. */
  const places: (readonly [part: number, position: number])[] = []
  for (let at = 0; at < args.length; at += step) {
    const slot = slotOf(args[at] ?? '')
    const part = parts.get(slot) ?? { args: [name], index: parts.size }
    parts.set(slot, part)
    places.push([part.index, part.args.length - 1])
    part.args.push(...args.slice(at, at + step))
  }
  const join = (replies: readonly Reply[]): Reply => {
    if (command.name === 'MGET')
      return places.map(([part, at]) => (replies[part] as readonly Reply[])[at] ?? null)
    return step === 2 ? ok : replies.reduce((sum: number, count) => sum + Number(count), 0)
  }
  return {
    kind: 'parts',
    parts: [...parts].map(([slot, part]) => ({ slot, request: new Request(part.args) })),
    join,
  }
}
