/**
 * rpc: calls from one node to another. They travel on the peer connections, and need no log entry.
 *
 * A `Method` is declared once, with its codecs, its target and its idempotency. `serve` registers its handler. `callNode` calls a
 * node by its id. `callWithRetries` calls a target that can move, such as a leader, along a `Route`.
 *
 * Invariants
 * 1. One call runs the handler at most once, unless its method is `safe` or `idempotent`.
 * 2. Once an attempt may have run, no later refusal is reported as the result of the call, unless its method is `safe`.
 *
 * Forwarded Redis commands and the always-writable data use `NodeRpc.call` and `handle` with bytes. They encode the envelope
 * together with the body to save a copy, and have rules of their own for lost messages.
 *
 * Files in reading order: `method`, `codecs`, `kinds` and `envelope` (the bytes), `registry`, `node-rpc`, `calls` with
 * `retry-rules`; for large messages `pieces`, `transfers` and `pieced-rpc`. Format: docs/internals/formats/peers.md.
 */
export { callNode, callOnce, callWithRetries, type RetryOptions, type Route, type Send } from './calls.ts'
export {
  binaryCodec,
  booleanCodec,
  bytesCodec,
  type Codec,
  emptyCodec,
  encodeJson,
  jsonCodec,
  textCodec,
} from './codecs.ts'
export { requestOf, rpcHeaderBytes } from './envelope.ts'
export { groupCallTags, type RpcKind, rpcKinds } from './kinds.ts'
export type { Method } from './method.ts'
export { NodeRpc } from './node-rpc.ts'
export { PiecedRpc } from './pieced-rpc.ts'
export { type Handler, Registry, serve } from './registry.ts'
