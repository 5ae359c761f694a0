// The rules for clients of the sharded database. Keys must share a slot, and not only a shard, so no split breaks a program.
import type { Reply } from '../../codec/index.ts'
import { factOf } from '../../commands/index.ts'
import type { Topology } from '../../slots/index.ts'
import type { Request } from './request.ts'

type Refusal = { readonly error: string }

/** The sharded database, as this node knows it. */
export interface Sharding {
  /** `host:port` of the slot's leader. Undefined if this node leads, or can only forward to the leader. */
  redirectOf(slot: number): string | undefined
  /** Whether this node applies the changes of the slot, and gets its messages. */
  hasReplicaOf(slot: number): boolean
  /** Resolves with the topology that clients are shown. The first use creates the shards. */
  topology(): Promise<Topology | Refusal>
}

export const crossSlot: Refusal = { error: "CROSSSLOT Keys in request don't hash to the same slot" }

/** The error for a request that may not run on this node. */
export function refusalAtNode(
  sharding: Sharding,
  request: Request,
  { isReadOnly, reachesAllSlots }: { readonly isReadOnly: boolean; readonly reachesAllSlots: boolean },
  isInTransaction: boolean,
): Reply | undefined {
  if (request.problem !== undefined) return undefined
  const { slot, command } = request
  if (slot === 'several') return crossSlot
  const refusal = refusalAnywhere(request)
  if (refusal !== undefined) return refusal
  if (slot === 'none')
    return isInTransaction && spansShards(request) && request.subcommand?.name !== 'script|load'
      ? notAtomic(request)
      : undefined
  const address = sharding.redirectOf(slot)
  if (address === undefined || reachesAllSlots) return undefined
  const mayFollow = command.name === 'SSUBSCRIBE' || (isReadOnly && command.access === 'read')
  return mayFollow && sharding.hasReplicaOf(slot) ? undefined : { error: `MOVED ${slot} ${address}` }
}

/** The error for a request of a script. `slot` is that of the keys that it has declared. */
export function refusalInScript(request: Request, slot: number | undefined): Reply | undefined {
  if (request.problem !== undefined) return undefined
  if (request.command.flags.has('allKeys')) return notAtomic(request)
  if (request.slot === 'none' || request.slot === slot) return refusalAnywhere(request)
  return slot === undefined
    ? { error: 'ERR Script attempted to access a key without declaring one of its slot' }
    : { error: 'ERR Script attempted to access keys that do not hash to the same slot' }
}

/** Whether the request concerns all shards that a node leads. */
export function spansShards({ command: { flags } }: Request): boolean {
  return flags.has('allKeys') || flags.has('atLeader')
}

function notAtomic({ command }: Request): Refusal {
  return {
    error: `ERR ${command.name} spans slots, so a transaction or script cannot use it in cluster mode`,
  }
}

function refusalAnywhere(request: Request): Refusal | undefined {
  if (request.hasKeyPatterns)
    return { error: 'ERR BY and GET options of SORT with a pattern are denied in cluster mode' }
  const error = factOf(request.command.data?.shardedError, request.args)
  return error === undefined ? undefined : { error }
}
