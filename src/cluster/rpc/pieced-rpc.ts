import type { Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { PeerRpc, RpcOptions } from '../../replication/groups/index.ts'
import { requestOf, rpcHeaderBytes } from './envelope.ts'
import { type RpcKind, rpcKinds } from './kinds.ts'
import { fetchInPieces, isReference, type SendStep, sendInPieces, wholeBytesMax } from './pieces.ts'
import { Transfers } from './transfers.ts'

/** The kind of the steps of a transfer. They never reach a `NodeRpc`, so it is not among `rpcKinds`. */
const piecesKind = 255 as RpcKind
/** Messages of the kinds up to this one are never sent in pieces. */
const wholeKindMax = rpcKinds.redisBackup

export type Handler = Parameters<PeerRpc['setHandler']>[0]

/** Lets the RPCs of another `PeerRpc` be large. A small request with a small response passes unchanged. */
export class PiecedRpc implements PeerRpc {
  readonly nodeId: NodeId
  readonly #peers: PeerRpc
  readonly #time: Time
  readonly #newId: () => bigint
  #transfers: Transfers | undefined

  /** `newId` gives a random u64. */
  constructor(peers: PeerRpc, time: Time, newId: () => bigint) {
    this.nodeId = peers.nodeId
    this.#peers = peers
    this.#time = time
    this.#newId = newId
  }

  /** Like `PeerRpc.call`, but `timeoutMs` holds for each piece, and a further error is `request-too-large`. */
  call(to: NodeId, request: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    if (kindOf(request) <= wholeKindMax) return this.#peers.call(to, request, options)
    const send: SendStep = (body, runsHandler) =>
      this.#peers.call(
        to,
        requestOf(piecesKind, body),
        runsHandler ? options : { timeoutMs: options.timeoutMs },
      )
    const sent =
      request.length > wholeBytesMax ? sendInPieces(send, request) : this.#peers.call(to, request, options)
    return sent.then((response) => (isReference(response) ? fetchInPieces(send, response) : response))
  }

  setHandler(handler: Handler): void {
    const handle: Handler = (request) => handler(request).then((response) => transfers.offer(response))
    const transfers: Transfers = new Transfers(this.#time, this.#newId, handle)
    const serve: Handler = async (request) => transfers.serve(request.subarray(rpcHeaderBytes))
    this.#transfers = transfers
    this.#peers.setHandler((request) => {
      const kind = kindOf(request)
      return kind <= wholeKindMax ? handler(request) : kind === piecesKind ? serve(request) : handle(request)
    })
  }

  stop(): void {
    this.#transfers?.stop()
  }
}

function kindOf(request: Uint8Array): number {
  return request[rpcHeaderBytes - 1] ?? 0
}
