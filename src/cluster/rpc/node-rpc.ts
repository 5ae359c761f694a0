import { assert, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { PeerRpc, RpcOptions } from '../../replication/groups/index.ts'

/** The numbers are in the messages between nodes, so they never change. The first three go to the leader of group 0. */
export const rpcKinds = {
  renewLeases: 1,
  remainingLeases: 2,
  alarms: 3,
  report: 4,
  sharedData: 5,
  paxos: 6,
  gossip: 7,
  memberAddress: 8,
  placement: 9,
  forwardedBatch: 10,
  redisBackup: 11,
  redisCall: 13,
  subscriptions: 14,
  redisAdmin: 20,
  redisMode: 21,
  leaders: 22,
  groupCall: 23,
  feed: 24,
  describeNode: 25,
  etcdCall: 26,
  catalogOffer: 27,
  coreSpace: 28,
  accessCount: 29,
  replicaReport: 30,
  controller: 31,
  checkup: 32,
  topicBackup: 42,
  shardAdmin: 38,
  shardMessages: 39,
  shardAddress: 40,
  redisAddress: 43,
  sentinelAddress: 44,
  processHealth: 45,
  processReport: 46,
  replicaCheck: 47,
  clusterVersion: 48,
  contacts: 52,
} as const
export type RpcKind = (typeof rpcKinds)[keyof typeof rpcKinds]

const version = 1
export const rpcHeaderBytes = 2

/** Gets the whole request, with its header, and may get it more than once. Its QuorateErrors are sent to the caller. */
export type KindHandler = (request: Uint8Array) => Uint8Array | Promise<Uint8Array>

/** Shape: `u8 version = 1 | u8 kind | body`. */
export function requestOf(kind: RpcKind, body: Uint8Array): Uint8Array {
  const request = new Uint8Array(rpcHeaderBytes + body.length)
  request.set([version, kind])
  request.set(body, rpcHeaderBytes)
  return request
}

/** Runs the handler for the kind of `request`. Error `unimplemented`: this node is starting, or lacks that kind. */
export async function dispatch(
  handlers: ReadonlyMap<number, KindHandler | undefined>,
  request: Uint8Array,
): Promise<Uint8Array> {
  const [given, kind = 0] = request
  if (given !== version) throw new QuorateError('format-unsupported', `an RPC of version ${given}`)
  const handler = handlers.get(kind)
  if (handler === undefined) throw new QuorateError('unimplemented', `no handler for RPCs of kind ${kind}`)
  return handler(request)
}

export class NodeRpc {
  readonly #peers: PeerRpc
  readonly #handlers = new Map<number, KindHandler>()
  /** The kinds that have a provisional handler, each with the callback that waits for the final one. */
  readonly #awaited = new Map<number, (handler: KindHandler) => void>()

  constructor(peers: PeerRpc) {
    this.#peers = peers
    peers.setHandler((request) => dispatch(this.#handlers, request))
  }

  /** `to` may be this node. Errors: those of the handler, `no-leader` if the node cannot be reached, `overloaded`, `timeout`. */
  call(to: NodeId, request: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    return to === this.#peers.nodeId
      ? dispatch(this.#handlers, request)
      : this.#peers.call(to, request, options)
  }

  handle(kind: RpcKind, handler: KindHandler): void {
    this.#awaited.get(kind)?.(handler)
    const wasProvisional = this.#awaited.delete(kind)
    assert(wasProvisional || !this.#handlers.has(kind), 'a kind of RPC has one handler')
    this.#handlers.set(kind, handler)
  }

  /** Serves a kind while the node starts. Resolves with the handler by which `handle` replaces this one. */
  handleProvisionally(kind: RpcKind, handler: KindHandler): Promise<KindHandler> {
    this.handle(kind, handler)
    return new Promise((resolve) => this.#awaited.set(kind, resolve))
  }
}
