import {
  type Address,
  type Entropy,
  type Logger,
  type Network,
  randomU32,
  randomU64,
  sleep,
  type Time,
} from '../../base/io/index.ts'
import { isQuorateError, type NodeId, SeededRandom } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { Liveness } from '../../cluster/liveness/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type NodeRpc, rpcKinds } from '../../cluster/rpc/index.ts'
import { type RedisAccess, RedisServer, type RedisServerOptions } from '../../redis/server/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { type BackupPart, collectRedisData } from '../backup/index.ts'
import { placementInCatalog, readRequest, requestDrain, writeDrainResponse } from '../rebalance/index.ts'
import { LocalClient, withProgramUser } from './local-client.ts'
import { openRedisData, type RedisCopies, type RedisData, redisRpcKinds } from './redis-data.ts'

/** The start of a new node waits so long for the data, so that its first clients usually get no `LOADING`. */
const loadingMsMax = 5_000
const lookMs = 50
/** Every build with this version of commands has Redis data. */
const redisClusterVersion = 3

interface ServedRedis {
  readonly addresses: readonly Address[]
  /** Undefined if this node serves none. */
  readonly clients: RedisServer | undefined
  /** For the program that embeds this node. Its first request opens the data. */
  readonly local: Pick<LocalClient, 'run'>
  stop(): Promise<void>
}

interface RedisConfig {
  readonly redisAddresses: readonly Address[]
  /** An address in use is an error. */
  readonly isRedisRequired: boolean
  readonly redisCopies: RedisCopies
  /** Default: 0, for no clock-bound wait. */
  readonly clockErrorMs?: number
  readonly zone: string
  /** Scripts must end before an election begins. */
  readonly electionMs?: number
  /** Default: `keep-all`. */
  readonly redisSplitRule?: string
  /** Empty on a core node. */
  readonly joinAddresses?: readonly Address[]
}

export interface RedisEnvironment
  extends Pick<
    RedisServerOptions,
    'memory' | 'freeBytes' | 'cpuMs' | 'budget' | 'sha1' | 'process' | 'settings' | 'adminCluster'
  > {
  readonly network: Network
  /** For addresses with TLS. */
  readonly secureNetwork?: Network | undefined
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
}

interface RedisParts {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'list'>
  readonly liveness: Liveness
  readonly rpc: NodeRpc
  /** Default: there are no users, and all requests are allowed. */
  readonly access?: RedisAccess
  /** Gives the server its consistent databases, before the first client. */
  attach?(server: RedisServer): Promise<void>
  /** Gets the functions that report replication problems and the loading state. */
  readonly monitor: {
    dataProblems: () => readonly string[]
    dataWarnings?: () => readonly string[]
    readonly health?: { isRedisLoading: () => boolean }
  }
}

/**
 * Listens for Redis clients, opens their data, and replicates it with the other nodes. If an optional address is in use, the
 * node is only a replica. Errors: `address-in-use`, `address-invalid`, and those of `LocalStore.open`.
 *
 * A node without an address opens the data on the first RPC. The others count on its replica: without it, the GC watermark would
 * not advance, and Paxos could lack a majority.
 */
export async function serveRedis(
  config: RedisConfig,
  environment: RedisEnvironment,
  parts: RedisParts,
): Promise<ServedRedis> {
  const { logger, network, secureNetwork, time } = environment
  const server = new RedisServer({
    ...environment,
    ...(config.electionMs !== undefined && { electionMs: config.electionMs }),
    ...(parts.access && { access: withProgramUser(parts.access) }),
  })
  const addresses: Address[] = []
  let opening: Promise<RedisData> | undefined
  const open = (): Promise<RedisData> => {
    if (opening === undefined) {
      opening = openData(config, environment, parts, server)
      opening.catch((error) => logger.log('error', 'redis-data-failed', { cause: String(error) }))
    }
    return opening
  }
  const stop = (): Promise<void> => {
    opening?.then(
      (data) => data.stop(),
      () => undefined,
    )
    return server.stop()
  }
  const openLoaded = async (): Promise<void> => waitUntilLoaded(await open(), time)
  const local = new LocalClient(openLoaded)
  try {
    await parts.attach?.(server)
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
    if (config.redisAddresses.length > 0) await open()
  } catch (error) {
    await stop()
    throw error
  }
  for (const kind of redisRpcKinds) {
    parts.rpc.handle(kind, async (bytes) => {
      // A node that has never opened the data needs no drain.
      const isLeaving = kind === rpcKinds.placement && readRequest(bytes) !== 'status'
      return isLeaving && opening === undefined ? writeDrainResponse(true) : (await open()).handle(bytes)
    })
  }
  const { health } = parts.monitor
  if (addresses.length > 0 && health !== undefined) {
    health.isRedisLoading = (await open()).isLoading
    await openLoaded()
  }
  for (const { host, port } of addresses) logger.log('info', 'serving-redis', { host, port })
  return { addresses, clients: addresses.length === 0 ? undefined : server, local, stop }
}

/** Resolves when a node may be removed, because the others have its data, or it is down. Error: `cluster-unhealthy`. */
export function drain(rpc: NodeRpc, member: NodeId): Promise<void> {
  return requestDrain({ ask: rpc.call.bind(rpc) }, member)
}

/** The Redis data of the whole cluster: see `collectRedisData`. */
export function redisBackup(
  parts: Pick<RedisParts, 'node' | 'rpc' | 'nodes'>,
  { entropy, time }: Pick<RedisEnvironment, 'entropy' | 'time'>,
): AsyncIterable<BackupPart> {
  const scan = Number(BigInt.asUintN(53, randomU64(entropy)))
  return collectRedisData(membersOf(parts), time, scan)
}

function membersOf({ node, rpc, nodes }: Pick<RedisParts, 'node' | 'rpc' | 'nodes'>): Members {
  return { self: node.group.nodeId, list: () => nodes.list(), ask: rpc.call.bind(rpc) }
}

async function waitUntilLoaded(data: RedisData, time: Time): Promise<void> {
  const endMs = time.monotonicMs() + loadingMsMax
  while (data.isLoading() && time.monotonicMs() < endMs) await sleep(time, lookMs)
}

async function openData(
  { redisCopies, clockErrorMs, zone, redisSplitRule = 'keep-all', joinAddresses = [] }: RedisConfig,
  { logger, time, entropy, budget }: RedisEnvironment,
  { node, catalog, rpc, nodes, liveness, monitor }: RedisParts,
  server: RedisServer,
): Promise<RedisData> {
  const random = new SeededRandom(randomU32(entropy))
  const { group, hasJoined } = node
  const data = await openRedisData({
    ...{ node, hasJoined, liveness, server, clockErrorMs, zone, time, logger },
    ...(budget && { budget }),
    copies: redisCopies,
    members: membersOf({ node, rpc, nodes }),
    placement: placementInCatalog(catalog, joinAddresses.length === 0 ? group : undefined),
    isCutOff: redisSplitRule === 'keep-all' ? undefined : () => liveness.isCutOff,
    hasOldMembers: () => group.status().clusterVersion < redisClusterVersion && joinAddresses.length === 0,
    random: () => random.unit(),
    failed: (error) => {
      logger.log('error', 'redis-data-failed', { cause: String(error) })
      void server.stop()
    },
  })
  monitor.dataProblems = data.problems
  monitor.dataWarnings = data.warnings
  return data
}
