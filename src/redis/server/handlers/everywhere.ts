import { type Steps, stepsOf } from '../../../base/util/index.ts'
import type { Strings } from '../../admin-state/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { Client, ServerState } from '../clients/index.ts'
import type { Replies } from '../requests/index.ts'

/** The part of an administrative command that each node runs for its own clients and records. */
export interface NodeRequest {
  /** The name identifies the request in messages between nodes, so it must never change. */
  readonly name: string
  run(server: ServerState, args: Strings): Strings | Steps<Strings>
}

/**
 * Runs a request on this node, and for a client of a consistent database on the others too: to such a client, the cluster is one
 * Redis. `toReply` gets the responses, that of this node first.
 */
export function* everywhere(
  { server, mode }: Client,
  request: NodeRequest,
  args: Strings,
  toReply: (responses: readonly Strings[]) => Reply,
): Steps<Replies> {
  const own = yield* stepsOf(request.run(server, args))
  if (!mode.isClusterWide) return [toReply([own])]
  return server.admin.cluster.askOthers([request.name, ...args]).then((others) => [toReply([own, ...others])])
}

/** Adds up responses that consist of one number each. */
export function sumOf(responses: readonly Strings[]): number {
  return responses.reduce((sum, [count]) => sum + (Number(count) || 0), 0)
}
