import { assert, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { AskOptions, Group } from '../../replication/groups/index.ts'

/** The numbers are in the messages between nodes, so they never change. */
export const rpcKinds = {
  renewLeases: 1,
  remainingLeases: 2,
  alarms: 3,
  report: 4,
  sharedData: 5,
  paxos: 6,
  gossip: 7,
  clusterCopy: 8,
  placement: 9,
  forwardedBatch: 10,
  redisBackup: 11,
} as const
export type RpcKind = (typeof rpcKinds)[keyof typeof rpcKinds]

/** Gets the whole request, with version and kind. Its QuorateErrors are sent to the caller. */
type RpcHandler = (request: Uint8Array) => Uint8Array | Promise<Uint8Array>

type Transport = Pick<Group<unknown>, 'nodeId' | 'askReplica' | 'setQuestionHandler'>

const version = 1
export const rpcHeaderBytes = 2

export function requestOf(kind: RpcKind, body: Uint8Array): Uint8Array {
  const request = new Uint8Array(rpcHeaderBytes + body.length)
  request.set([version, kind])
  request.set(body, rpcHeaderBytes)
  return request
}

/**
 * Every request begins with `u8 version = 1 | u8 kind`. A node refuses a kind without a handler as `unimplemented`: it has an
 * older build, or is still starting.
 */
export class NodeRpc {
  readonly #transport: Transport
  readonly #handlers = new Map<number, RpcHandler>()

  constructor(transport: Transport) {
    this.#transport = transport
    transport.setQuestionHandler((request) => this.#dispatch(request))
  }

  /** `to` may be this node. Errors: those of the handler, `no-leader` if the node cannot be reached, `overloaded`, `timeout`. */
  call(to: NodeId, request: Uint8Array, options: AskOptions): Promise<Uint8Array> {
    return to === this.#transport.nodeId
      ? this.#dispatch(request)
      : this.#transport.askReplica(to, request, options)
  }

  /** `handler` may get a request more than once, because the caller retries until it has a response. */
  handle(kind: RpcKind, handler: RpcHandler): void {
    assert(!this.#handlers.has(kind), 'a kind of RPC has one handler')
    this.#handlers.set(kind, handler)
  }

  async #dispatch(request: Uint8Array): Promise<Uint8Array> {
    const [given, kind = 0] = request
    if (given !== version) throw new QuorateError('format-unsupported', `an RPC of version ${given}`)
    const handler = this.#handlers.get(kind)
    if (handler === undefined) throw new QuorateError('unimplemented', `no handler for RPCs of kind ${kind}`)
    return handler(request)
  }
}
