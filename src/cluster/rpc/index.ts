/**
 * rpc: requests from one node to another that need no log entry, dispatched by kind.
 *
 * They travel on the peer connections and need no group that both nodes run. A request for the leader or a replica of one group
 * goes through that group instead (`Group.askLeader`).
 *
 * Files: `node-rpc`; for large messages `pieces`, `transfers` and `pieced-rpc`.
 */
export {
  dispatch,
  type KindHandler,
  NodeRpc,
  type RpcKind,
  requestOf,
  rpcHeaderBytes,
  rpcKinds,
} from './node-rpc.ts'
export { PiecedRpc } from './pieced-rpc.ts'
