/**
 * rpc: requests from one node to another that need no log entry.
 *
 * Files: `node-rpc`.
 */
export { NodeRpc, type RpcKind, requestOf, rpcHeaderBytes, rpcKinds } from './node-rpc.ts'
