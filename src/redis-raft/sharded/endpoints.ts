import type { Address, Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { GossipMember } from '../../cluster/liveness/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import type { Endpoint } from '../../redis/slots/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'

interface EndpointsOptions {
  readonly self: NodeId
  readonly gossip: Pick<GossipMember, 'tell' | 'report'>
  readonly nodes: Pick<NodeTable, 'list'>
  readonly node: Pick<QuorateNode<unknown>, 'unreachableMs'>
  readonly time: Time
}

const entryName = 'redis-cluster'
const cachedMs = 100

/** The advertised addresses of the sharded database. They travel by gossip, so a change needs no core. */
export class Endpoints {
  readonly #options: EndpointsOptions
  #all: ReadonlyMap<NodeId, Endpoint> = new Map()
  #readMs = Number.NEGATIVE_INFINITY

  constructor(options: EndpointsOptions) {
    this.#options = options
  }

  advertise({ host, port, isSecure }: Address): void {
    this.#options.gossip.tell(entryName, `${isSecure ? 'rediss' : 'redis'} ${host} ${port}`)
    this.#readMs = Number.NEGATIVE_INFINITY
  }

  get all(): ReadonlyMap<NodeId, Endpoint> {
    const nowMs = this.#options.time.monotonicMs()
    if (nowMs - this.#readMs < cachedMs) return this.#all
    this.#readMs = nowMs
    this.#all = new Map(this.#read().map((endpoint) => [endpoint.id, endpoint]))
    return this.#all
  }

  #read(): readonly Endpoint[] {
    const { self, gossip, nodes, node } = this.#options
    const listed = new Set([self, ...nodes.list().ids])
    return gossip.report().members.flatMap(({ id, entries }) => {
      const [scheme, host, port] = entries.get(entryName)?.split(' ') ?? []
      if (host === undefined || !listed.has(id)) return []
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
