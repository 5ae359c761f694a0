import type { Address, Time } from '../../base/io/index.ts'
import { emptyBytes, isQuorateError, type NodeId, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { GossipMember } from '../../cluster/liveness/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type NodeRpc, requestOf, rpcKinds } from '../../cluster/rpc/index.ts'
import type { Endpoint } from '../../redis/slots/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'

interface EndpointsOptions {
  readonly self: NodeId
  readonly gossip: Pick<GossipMember, 'tell' | 'report'>
  readonly nodes: Pick<NodeTable, 'list'>
  readonly node: Pick<QuorateNode<unknown>, 'unreachableMs'>
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  readonly time: Time
}

const entryName = 'redis-cluster'
const cachedMs = 100
/** Some clients give up on CLUSTER SLOTS after a second. */
const responseMsMax = 400
/** Gossip has the address by then, unless the node no longer serves. */
const toldMsMax = 60_000

/**
 * The advertised addresses of the sharded database. They travel by gossip, so a change needs no core. Gossip takes seconds after
 * the start of either node, so a node that needs an address earlier asks for it.
 *
 * An address is `scheme host port`. The request of the RPC is empty, and so is the response of a node without one.
 */
export class Endpoints {
  readonly #options: EndpointsOptions
  /** The responses of nodes whose address was not in the gossip. */
  readonly #told = new Map<NodeId, { readonly address: string; readonly untilMs: number }>()
  #own = ''
  #all: ReadonlyMap<NodeId, Endpoint> = new Map()
  #readMs = Number.NEGATIVE_INFINITY
  #asking: Promise<unknown> | undefined

  constructor(options: EndpointsOptions) {
    this.#options = options
    options.rpc.handle(rpcKinds.shardAddress, () => utf8Encode(this.#own))
  }

  advertise({ host, port, isSecure }: Address): void {
    this.#own = `${isSecure ? 'rediss' : 'redis'} ${host} ${port}`
    this.#options.gossip.tell(entryName, this.#own)
    this.#readMs = Number.NEGATIVE_INFINITY
  }

  get all(): ReadonlyMap<NodeId, Endpoint> {
    const nowMs = this.#options.time.monotonicMs()
    if (nowMs - this.#readMs < cachedMs) return this.#all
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
    const request = requestOf(rpcKinds.shardAddress, emptyBytes)
    try {
      const address = utf8Decode(await rpc.call(id, request, { timeoutMs: responseMsMax })) ?? ''
      this.#told.set(id, { address, untilMs: time.monotonicMs() + toldMsMax })
    } catch (error) {
      // The address of a node with an older build comes only by gossip.
      if (!isQuorateError(error)) throw error
    }
  }

  #read(nowMs: number): readonly Endpoint[] {
    const { self, gossip, nodes, node } = this.#options
    const gossiped = new Map(gossip.report().members.map(({ id, entries }) => [id, entries.get(entryName)]))
    for (const [id, { untilMs }] of this.#told)
      if (nowMs >= untilMs || gossiped.get(id) !== undefined) this.#told.delete(id)
    return [...new Set([self, ...nodes.list().ids])].flatMap((id) => {
      const address = id === self ? this.#own : (gossiped.get(id) ?? this.#told.get(id)?.address)
      const [scheme, host, port] = address?.split(' ') ?? []
      if (host === undefined) return []
      return {
        id,
        host,
        port: Number(port),
        isSecure: scheme === 'rediss',
        isUp: node.unreachableMs(id) === 0,
      }
    })
  }
}
