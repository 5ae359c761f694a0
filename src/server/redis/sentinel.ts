import { type Address, advertisedAs, isLoopback } from '../../base/io/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import {
  accessAtSentinel,
  emptyBackend,
  type RedisAccess,
  RedisServer,
  type RedisServerOptions,
} from '../../redis/server/index.ts'
import type { Endpoint } from '../../redis/slots/index.ts'
import { type ConsistentRedis, Endpoints } from '../../redis-raft/service/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { type AdvertisedPort, listen, type Networks } from './listeners.ts'
import { MasterWatch } from './master-watch.ts'

export interface SentinelConfig {
  /** Undefined: this node has no Sentinel port. */
  readonly port: AdvertisedPort | undefined
  readonly name: string
  /** Whether clients must log in at this port while access control is on. */
  readonly needsLogin: boolean
  /** What this node calls itself at its Redis port while another one is the master. */
  readonly followerRole: 'master' | 'replica'
}

interface SentinelParts extends Pick<Cluster, 'gossip' | 'nodes' | 'rpc' | 'directory'> {
  readonly node: QuorateNode<unknown>
  readonly access: RedisAccess
  readonly consistent: ConsistentRedis
}

type Environment = RedisServerOptions & Networks

/** A low limit for the buffers of the Sentinel server, whose requests and replies are short. */
const heldBytesMax = 16 * 1024 * 1024

/** This node's part in the discovery of the master. Even without a port, it tells the other nodes its Redis address. */
export class NodeSentinel {
  /** The addresses that the Sentinel listens on. */
  addresses: readonly Address[] = []
  readonly #config: SentinelConfig | undefined
  readonly #environment: Environment
  readonly #access: RedisAccess
  readonly #sentinels: Endpoints
  readonly #watch: MasterWatch
  #server: RedisServer | undefined

  constructor(config: SentinelConfig | undefined, environment: Environment, parts: SentinelParts) {
    const { node } = parts
    const common = { ...parts, self: node.group.nodeId, time: environment.time }
    const isLocal = config?.port === undefined || isLoopback(config.port.advertised)
    this.#config = config
    this.#environment = environment
    this.#access = parts.access
    this.#sentinels = new Endpoints({ ...common, entry: 'redis-sentinel', kind: rpcKinds.sentinelAddress })
    this.#watch = new MasterWatch({
      ...common,
      name: config?.name ?? '',
      servers: new Endpoints({ ...common, entry: 'redis', kind: rpcKinds.redisAddress }),
      sentinels: this.#sentinels,
      isReachable: (id) => node.unreachableMs(id) === 0,
      // At a loopback address, a client on another machine could find another Redis.
      isUsable: (endpoint) => isLocal || !isLoopback(endpoint),
      publish: (channel, text) => this.#server?.deliver(channel, text),
    })
  }

  /** The master, if this node is to call itself its replica. */
  get followed(): Endpoint | undefined {
    if (this.#config?.followerRole !== 'replica') return undefined
    const { master, self } = this.#watch.view
    return master?.id === self ? undefined : master
  }

  /** Starts the Sentinel. An optional port stays closed if the node serves no Redis clients. Errors: those of `listen`. */
  async start(servesRedis: boolean): Promise<void> {
    const { port, needsLogin = true, followerRole } = this.#config ?? {}
    if (port !== undefined && (servesRedis || port.isRequired)) await this.#listen(port, needsLogin)
    if (this.addresses.length > 0 || followerRole === 'replica') this.#watch.start()
  }

  async stop(): Promise<void> {
    this.#watch.stop()
    await this.#server?.stop()
  }

  async #listen(port: AdvertisedPort, needsLogin: boolean): Promise<void> {
    const environment = this.#environment
    const access = accessAtSentinel(this.#access, needsLogin)
    this.#server = new RedisServer({ ...environment, access, sentinel: this.#watch, heldBytesMax })
    this.#server.open(emptyBackend())
    this.addresses = await listen(this.#server, port, environment)
    const [first] = this.addresses
    if (first !== undefined) this.#sentinels.advertise(advertisedAs(first, port.advertised))
  }
}
