import type { RaftView } from '../../raft/index.ts'
import { notLeaderError, type RpcHandler, type RpcOptions } from '../contract/index.ts'
import type { Audience } from '../wire/index.ts'
import type { RpcEndpoint } from './rpc-endpoint.ts'

/** An RPC to the leader of a group, which may be this node. */
export function callLeader(
  rpc: RpcEndpoint,
  { role, leader }: RaftView,
  ...call: [audience: Audience, request: Uint8Array, options: RpcOptions]
): Promise<Uint8Array> {
  const [audience, request] = call
  return role === 'leader' ? rpc.callLocal(audience, request) : rpc.call(leader, ...call)
}

/** Wraps a handler so that it refuses requests while this node does not lead. */
export function asLeader(raft: RaftView, handler: RpcHandler): RpcHandler {
  return (request) =>
    raft.role === 'leader' ? handler(request) : Promise.reject(notLeaderError(raft.leader))
}
