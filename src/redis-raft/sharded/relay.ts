import {
  ByteReader,
  ByteWriter,
  isQuorateError,
  latin1FromBytes,
  type NodeId,
} from '../../base/util/index.ts'
import {
  bytesCodec,
  callNode,
  emptyCodec,
  type Method,
  type NodeRpc,
  rpcKinds,
  serve,
} from '../../cluster/rpc/index.ts'
import type { Message } from '../../redis/server/index.ts'

/** Messages for a node are dropped while more than this many bytes wait for it. */
const waitingBytesMax = 8 * 1024 * 1024
const timeoutMs = 2_000

/** The request is `(u8 isSharded | sized channel | sized text)*`, which `Relay.send` encodes as the messages arrive. */
const relayMessages: Method<'node', Uint8Array, void> = {
  kind: rpcKinds.shardMessages,
  target: 'node',
  idempotency: 'once',
  request: bytesCodec,
  response: emptyCodec,
}

/** Passes messages on to other nodes: in order, and at most once. */
export class Relay {
  readonly #rpc: Pick<NodeRpc, 'call'>
  /** For each node with a request in flight, the messages for its next request. */
  readonly #waiting = new Map<NodeId, ByteWriter>()

  constructor(rpc: Pick<NodeRpc, 'call' | 'handle'>, deliver: (message: Message) => void) {
    this.#rpc = rpc
    serve(rpc, relayMessages, (request) => {
      const reader = new ByteReader(request)
      const readString = (): string => latin1FromBytes(reader.sized())
      while (reader.remaining > 0)
        deliver({ isSharded: reader.u8() === 1, channel: readString(), text: readString() })
    })
  }

  send(node: NodeId, { channel, text, isSharded = false }: Message): void {
    const known = this.#waiting.get(node)
    const writer = known ?? new ByteWriter()
    if (writer.size > waitingBytesMax) return
    writer.u8(Number(isSharded))
    writer.sizedLatin1(channel)
    writer.sizedLatin1(text)
    if (known === undefined) void this.#sendAll(node, writer)
  }

  async #sendAll(node: NodeId, writer: ByteWriter): Promise<void> {
    this.#waiting.set(node, writer)
    while (writer.size > 0) {
      const request = writer.copy()
      writer.reset()
      try {
        await callNode(this.#rpc, node, relayMessages, request, timeoutMs)
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
    }
    this.#waiting.delete(node)
  }
}
