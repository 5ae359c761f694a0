import type { Address, Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { GossipMember } from '../../cluster/liveness/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import {
  callNode,
  emptyCodec,
  type Method,
  type NodeRpc,
  type RpcKind,
  serve,
  textCodec,
} from '../../cluster/rpc/index.ts'
import type { Endpoint } from '../../redis/slots/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'

interface EndpointsOptions {
  /** The name of the gossip entry that holds the address. `kind` is the RPC that asks a node for it. */
  readonly entry: string
  readonly kind: RpcKind
  readonly self: NodeId
  readonly gossip: Pick<GossipMember, 'tell' | 'told' | 'report'>
  readonly nodes: Pick<NodeTable, 'list'>
  readonly node: Pick<QuorateNode<unknown>, 'unreachableMs'>
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  readonly time: Time
}

const cachedMs = 100
/** Some clients give up on CLUSTER SLOTS after a second. */
const responseMsMax = 400
/** How long an address from an RPC is kept. Gossip has the address by then, unless the node has stopped serving. */
const toldMsMax = 60_000

/**
 * The advertised addresses of one Redis port on all nodes. They travel by gossip, so a change needs no core. Gossip takes seconds
 * after the start of either node, so a node that needs an address earlier asks for it.
 *
 * An address is `scheme host port`, or a URL. The request of the RPC is empty, and its response is the gossip entry.
 */
export class Endpoints {
  readonly #options: EndpointsOptions
  readonly #method: Method<'node', void, string>
  /** The responses of nodes whose address was not in the gossip. */
  readonly #told = new Map<NodeId, { readonly address: string; readonly untilMs: number }>()
  /** This node's gossip entry at the time when `#all` was computed. */
  #own: string | undefined
  #all: ReadonlyMap<NodeId, Endpoint> = new Map()
  #readMs = Number.NEGATIVE_INFINITY
  #asking: Promise<unknown> | undefined

  constructor(options: EndpointsOptions) {
    this.#options = options
    this.#method = {
      kind: options.kind,
      target: 'node',
      idempotency: 'safe',
      request: emptyCodec,
      response: textCodec,
    }
    serve(options.rpc, this.#method, () => options.gossip.told(options.entry) ?? '')
  }

  advertise({ host, port, isSecure }: Address): void {
    const { gossip, entry } = this.#options
    gossip.tell(entry, `${isSecure ? 'rediss' : 'redis'} ${host} ${port}`)
  }

  get all(): ReadonlyMap<NodeId, Endpoint> {
    const { gossip, entry, time } = this.#options
    const nowMs = time.monotonicMs()
    if (nowMs - this.#readMs < cachedMs && gossip.told(entry) === this.#own) return this.#all
    this.#own = gossip.told(entry)
    this.#readMs = nowMs
    this.#all = new Map(this.#read(nowMs).map((endpoint) => [endpoint.id, endpoint]))
    return this.#all
  }

  /** Asks the nodes whose address is unknown. Concurrent calls share the RPCs. */
  async askOthers(): Promise<void> {
    const { self, nodes } = this.#options
    const unknown = (): NodeId[] => nodes.list().ids.filter((id) => id !== self && !this.all.has(id))
    this.#asking ??= Promise.all(unknown().map((id) => this.#ask(id))).finally(() => {
      this.#asking = undefined
      this.#readMs = Number.NEGATIVE_INFINITY
    })
    await this.#asking
  }

  async #ask(id: NodeId): Promise<void> {
    const { rpc, time } = this.#options
    try {
      const address = await callNode(rpc, id, this.#method, undefined, responseMsMax)
      this.#told.set(id, { address, untilMs: time.monotonicMs() + toldMsMax })
    } catch (error) {
      // A failed RPC is ignored, because the address also comes by gossip.
      if (!isQuorateError(error)) throw error
    }
  }

  #read(nowMs: number): readonly Endpoint[] {
    const { self, gossip, entry, nodes, node } = this.#options
    const gossiped = new Map(gossip.report().members.map(({ id, entries }) => [id, entries.get(entry)]))
    gossiped.set(self, this.#own)
    for (const [id, { untilMs }] of this.#told)
      if (nowMs >= untilMs || addressIn(gossiped.get(id)) !== undefined) this.#told.delete(id)
    return [...new Set([self, ...nodes.list().ids])].flatMap((id) => {
      const address = addressIn(gossiped.get(id)) ?? addressIn(this.#told.get(id)?.address)
      return address === undefined ? [] : { ...address, id, isUp: node.unreachableMs(id) === 0 }
    })
  }
}

function addressIn(text = ''): Omit<Endpoint, 'id' | 'isUp'> | undefined {
  const [, scheme, host, port] =
    /^(\w+) (\S+) (\d+)$/.exec(text) ?? /^(\w+):\/\/\[?(.+?)\]?:(\d+)$/.exec(text) ?? []
  return host === undefined ? undefined : { host, port: Number(port), isSecure: scheme === 'rediss' }
}
