import type { RpcOptions } from '../../replication/groups/index.ts'
import type { Codec } from './codecs.ts'
import type { MethodId } from './envelope.ts'

/**
 * Who serves a method, and so what calls it.
 * - `node`: the node that the caller names. See `callNode`.
 * - `voter`: any voter of the core, for a node outside it. See `CoreCalls`.
 * - `leader`: the leader of the group that the caller names, which must not be group 0. See `GroupCalls`.
 * - `core-leader`: the leader of group 0, for another member of that group. It travels in `Group.askLeader`.
 * - `controller`: the node that plans the placement. See `PlacementControl`.
 */
export type Target = 'node' | 'voter' | 'leader' | 'core-leader' | 'controller'

/**
 * Whether one call may run the handler more than once.
 * - `safe`: it may, and a caller that fails need not know whether it ran. Reads are safe.
 * - `idempotent`: it may, because a second run changes nothing. A caller that fails learns whether it may have run.
 * - `once`: it may not. The request is sent again only after a refusal which proves that it has not run. A probe uses this
 *   too, so that it fails as soon as its connection does.
 * - `perishable`: like `once`, for the write of a client who may give up. The receiver refuses a request that was delayed.
 */
export type Idempotency = 'safe' | 'idempotent' | 'once' | 'perishable'

/** The declaration of a call between nodes, which the caller and the handler share. */
export interface Method<To extends Target, Request, Response> extends MethodId {
  readonly target: To
  readonly idempotency: Idempotency | ((request: Request) => Idempotency)
  readonly request: Codec<Request>
  readonly response: Codec<Response>
}

export function idempotencyOf<Request>(
  { idempotency }: Pick<Method<Target, Request, unknown>, 'idempotency'>,
  request: Request,
): Idempotency {
  return typeof idempotency === 'function' ? idempotency(request) : idempotency
}

export function isRepeatable(idempotency: Idempotency): boolean {
  return idempotency === 'safe' || idempotency === 'idempotent'
}

/** Returns the options for the transport, which sends a pending request again unless they forbid it. */
export function transportOptions(idempotency: Idempotency, timeoutMs: number): RpcOptions {
  return { timeoutMs, isSentOnce: !isRepeatable(idempotency), isPerishable: idempotency === 'perishable' }
}
