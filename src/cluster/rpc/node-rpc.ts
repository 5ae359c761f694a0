import type { NodeId } from '../../base/util/index.ts'
import type { PeerRpc, RpcOptions } from '../../replication/groups/index.ts'
import type { MethodKey } from './envelope.ts'
import { type BytesHandler, Registry } from './registry.ts'

/** The transport between nodes, with the registry of this node. It carries bytes; `callNode` and `serve` add the methods. */
export class NodeRpc {
  readonly #peers: PeerRpc
  readonly #registry = new Registry()

  constructor(peers: PeerRpc) {
    this.#peers = peers
    peers.setHandler((request) => this.#registry.dispatch(request))
  }

  /** `to` may be this node. Errors: those of the handler, `no-leader` if the node cannot be reached, `overloaded`, `timeout`. */
  call(to: NodeId, request: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    return to === this.#peers.nodeId
      ? this.#registry.dispatch(request)
      : this.#peers.call(to, request, options)
  }

  handle(key: MethodKey, handler: BytesHandler): void {
    this.#registry.handle(key, handler)
  }

  handleProvisionally(key: MethodKey, handler: BytesHandler): Promise<BytesHandler> {
    return this.#registry.handleProvisionally(key, handler)
  }
}
