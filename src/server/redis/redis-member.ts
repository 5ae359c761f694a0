import { type Address, advertisedAs, type Disk, type Entropy, sleep, type Time } from '../../base/io/index.ts'
import { accessName } from '../../cluster/auth/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../cluster/controller/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import { UnfinishedChanges } from '../../cluster/placement/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import { CatalogCluster } from '../../redis/admin-state/index.ts'
import { type RedisAccess, RedisServer, type RedisServerOptions } from '../../redis/server/index.ts'
import type { ReplicaConfig } from '../../redis-leaderless/service/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { RedisMode } from '../redis-mode/index.ts'
import { Databases } from './databases.ts'
import { type AdvertisedPort, listen, type Networks } from './listeners.ts'
import { LocalClient, withProgramUser } from './local-client.ts'
import { NodeSentinel, type SentinelConfig } from './sentinel.ts'
import { changesOfSettings } from './settings-changes.ts'

export interface ServedRedis {
  readonly addresses: readonly Address[]
  readonly sentinelAddresses: readonly Address[]
  /** The server of databases 0 to 15. Undefined if this node has no address for Redis clients. */
  readonly clients: RedisServer | undefined
  /** Both servers, even if they have no address. */
  readonly servers: { readonly numbered: RedisServer; readonly sharded: RedisServer }
  readonly databases: Databases
  /** For the program that embeds this node. Its first request opens the data. */
  readonly local: Pick<LocalClient, 'run'>
  /** Stops serving clients. The data stays open for other nodes and for backups. */
  stopClients(): Promise<unknown>
  stop(): Promise<void>
}

interface RedisConfig extends ReplicaConfig {
  readonly dataDirectory: string
  readonly redisAddresses: readonly Address[]
  /** Whether an address in use is an error. */
  readonly isRedisRequired: boolean
  readonly redisCluster?: AdvertisedPort | undefined
  readonly redisSentinel?: SentinelConfig | undefined
  readonly redisMode?: RedisMode | undefined
  readonly redisSettings?: RedisServerOptions['settings']
  /** The election timeout. Scripts must end before an election begins. */
  readonly electionMs: number
}

export interface RedisEnvironment
  extends Pick<
      RedisServerOptions,
      'memory' | 'memoryUse' | 'cpuMs' | 'budget' | 'sha1' | 'process' | 'targetRule'
    >,
    Networks {
  readonly time: Time
  readonly entropy: Entropy
}

interface RedisParts extends Omit<Cluster, 'ready' | 'stop'> {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly controller: Pick<PlacementControl, 'newGroups'>
  readonly disk: Disk
  readonly access: RedisAccess
  readonly isOutsideCore: boolean
  readonly isRoleProcess: boolean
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
  const { logger, time } = environment
  // Other nodes can send calls before `Databases.open` has resolved.
  let opened: { readonly databases: Databases; readonly sentinel: NodeSentinel } | undefined
  const self = parts.node.group.nodeId
  const onChange = (listener: () => void) =>
    parts.catalog.onChange((names) => {
      if (names === undefined || names.has(accessName)) listener()
    })
  const access = { ...parts.access, onChange }
  const common = { ...environment, electionMs: config.electionMs, access: withProgramUser(access) }
  const unfinished = new UnfinishedChanges(
    { ...parts, time, logger },
    changesOfSettings(parts.catalog, parts.calls),
  )
  const admin = { ...parts, self, time, unfinished }
  const clusterServer = new RedisServer({
    ...common,
    adminCluster: new CatalogCluster({ ...admin, kind: rpcKinds.shardAdmin }),
    settings: { ...config.redisSettings, 'cluster-enabled': 'yes', databases: '1' },
  })
  const server = new RedisServer({
    ...common,
    adminCluster: new CatalogCluster(admin),
    groupStatus: () => opened?.databases.consistent.group?.status(),
    followed: () => opened?.sentinel.followed,
    settings: config.redisSettings ?? {},
  })
  const databases: Databases = await Databases.open({
    ...config,
    ...environment,
    ...parts,
    server,
    clusterServer,
    flushDatabaseZero: () => local.run(['FLUSHDB'], new AbortController().signal),
  })
  const sentinel = new NodeSentinel(config.redisSentinel, environment, {
    ...parts,
    access,
    consistent: databases.consistent,
  })
  opened = { databases, sentinel }
  const openLoaded = async (): Promise<void> => {
    await databases.replica.open()
    const endMs = time.monotonicMs() + startMsMax
    while (databases.isStarting && time.monotonicMs() < endMs) await sleep(time, lookMs)
  }
  const local = new LocalClient(openLoaded)
  let addresses: readonly Address[] = []
  let clusterAddresses: readonly Address[] = []
  let clientsStopped: Promise<unknown> | undefined
  const stopClients = (): Promise<unknown> => {
    clientsStopped ??= Promise.all([server.stop(), clusterServer.stop(), sentinel.stop()])
    return clientsStopped
  }
  const stop = async (): Promise<void> => {
    const stopped = stopClients()
    unfinished.stop()
    databases.stop()
    await stopped
  }
  parts.created(databases)
  try {
    await databases.consistent.start()
    await databases.sharded.start()
    await server.listen({ host: '', port: 0 }, local)
    addresses = await listen(
      server,
      { addresses: config.redisAddresses, isRequired: config.isRedisRequired },
      environment,
    )
    if (config.redisCluster !== undefined) {
      const { advertised } = config.redisCluster
      clusterAddresses = await listen(clusterServer, config.redisCluster, environment)
      const [first] = clusterAddresses
      if (first !== undefined) databases.sharded.serve(advertisedAs(first, advertised))
    }
    await sentinel.start(addresses.length > 0)
    if (config.redisAddresses.length > 0) await databases.replica.open()
  } catch (error) {
    await stop()
    throw error
  }
  databases.start()
  await databases.awaitMode(startMsMax)
  if (addresses.length > 0) await openLoaded()
  for (const { host, port } of addresses) logger.log('info', 'serving-redis', { host, port })
  for (const { host, port } of clusterAddresses) logger.log('info', 'serving-redis-cluster', { host, port })
  for (const { host, port } of sentinel.addresses)
    logger.log('info', 'serving-redis-sentinel', { host, port })
  const servers = { numbered: server, sharded: clusterServer }
  return {
    addresses,
    sentinelAddresses: sentinel.addresses,
    clients: addresses.length === 0 ? undefined : server,
    servers,
    databases,
    local,
    stopClients,
    stop,
  }
}
