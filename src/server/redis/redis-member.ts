import {
  type Address,
  type Disk,
  type Entropy,
  type Logger,
  type Network,
  sleep,
  type Time,
} from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import { CatalogCluster } from '../../redis/administration/index.ts'
import { type RedisAccess, RedisServer, type RedisServerOptions } from '../../redis/server/index.ts'
import type { ReplicaConfig } from '../../redis-leaderless/service/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { RedisMode } from '../redis-mode/index.ts'
import { Databases } from './databases.ts'
import { LocalClient, withProgramUser } from './local-client.ts'

export interface ServedRedis {
  readonly addresses: readonly Address[]
  /** Undefined if this node serves none. */
  readonly clients: RedisServer | undefined
  readonly databases: Databases
  /** For the program that embeds this node. Its first request opens the data. */
  readonly local: Pick<LocalClient, 'run'>
  stop(): Promise<void>
}

interface RedisConfig extends ReplicaConfig {
  readonly dataDirectory: string
  readonly redisAddresses: readonly Address[]
  /** An address in use is an error. */
  readonly isRedisRequired: boolean
  readonly redisMode?: RedisMode | undefined
  readonly redisSettings?: RedisServerOptions['settings']
  /** Scripts must end before an election begins. */
  readonly electionMs: number
}

export interface RedisEnvironment
  extends Pick<
    RedisServerOptions,
    'memory' | 'freeBytes' | 'cpuMs' | 'budget' | 'sha1' | 'process' | 'targetRule'
  > {
  readonly network: Network
  /** For addresses with TLS. */
  readonly secureNetwork?: Network | undefined
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
}

interface RedisParts extends Omit<Cluster, 'ready' | 'stop'> {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly disk: Disk
  readonly access: RedisAccess
  readonly isDataMember: boolean
  /** The size of a log entry of the consistent databases. */
  readonly partBytesMax: number | undefined
  /** Gets the databases before they start. */
  created(databases: Databases): void
}

/** The start of a new node waits so long for its data and its mode, so that its first clients usually need not. */
const startMsMax = 5_000
const lookMs = 10

/**
 * Listens for Redis clients, opens their data, and replicates it with the other nodes. If an optional address is in use, the
 * node is only a replica. Errors: `address-in-use`, `address-invalid`, `flag-invalid`, and those of `LocalStore.open`.
 */
export async function serveRedis(
  config: RedisConfig,
  environment: RedisEnvironment,
  parts: RedisParts,
): Promise<ServedRedis> {
  const { logger, network, secureNetwork, time } = environment
  // Other nodes can send calls before `Databases.open` has resolved.
  let opened: Databases | undefined
  const server = new RedisServer({
    ...environment,
    electionMs: config.electionMs,
    access: withProgramUser(parts.access),
    adminCluster: new CatalogCluster({ ...parts, self: parts.node.group.nodeId }),
    groupStatus: () => opened?.consistent.group?.status(),
    settings: config.redisSettings ?? {},
  })
  const databases: Databases = await Databases.open({
    ...{ ...config, ...environment, ...parts, server },
    flag: config.redisMode,
    flushDatabaseZero: () => local.run(['FLUSHDB'], new AbortController().signal),
  })
  opened = databases
  const openLoaded = async (): Promise<void> => {
    await databases.replica.open()
    const endMs = time.monotonicMs() + startMsMax
    while (databases.isStarting && time.monotonicMs() < endMs) await sleep(time, lookMs)
  }
  const local = new LocalClient(openLoaded)
  const addresses: Address[] = []
  const stop = async (): Promise<void> => {
    const stopped = server.stop()
    databases.stop()
    await stopped
  }
  parts.created(databases)
  try {
    await databases.consistent.start()
    await server.listen({ host: '', port: 0 }, local)
    for (const address of config.redisAddresses) {
      const own = address.isSecure && secureNetwork ? secureNetwork : network
      try {
        const listener = await server.listen(address, own)
        addresses.push({ ...listener.address, ...(address.isSecure && { isSecure: true }) })
      } catch (error) {
        if (config.isRedisRequired || !isQuorateError(error, 'address-in-use')) throw error
        logger.log('info', 'not-serving-redis', { cause: error.message })
      }
    }
    if (config.redisAddresses.length > 0) await databases.replica.open()
  } catch (error) {
    await stop()
    throw error
  }
  databases.start()
  if (addresses.length > 0) await openLoaded()
  for (const { host, port } of addresses) logger.log('info', 'serving-redis', { host, port })
  return { addresses, clients: addresses.length === 0 ? undefined : server, databases, local, stop }
}
