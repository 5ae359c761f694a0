import type { Address, Logger } from '../../base/io/index.ts'
import { openFileCountMax } from '../../base/platform/index.ts'
import { formatId, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { createClientHandler, refuseRebound } from '../../etcd/gateway/index.ts'
import type { JobService } from '../../etcd/job-service/index.ts'
import type { Applied, ConsistentCore, WriteCommand } from '../../etcd/mvcc/index.ts'
import { costOf, type TransactRecords } from '../../etcd/server/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { ClusterSource } from '../backup/files/index.ts'
import { readBackupKey } from '../backup/store/index.ts'
import { fittingSegmentBytes, MeasuredBudget } from '../budget/index.ts'
import type { ServerConfig } from '../config/index.ts'
import { type ClientAddress, withChosenPorts } from '../config/index.ts'
import { createDiskGauge, createMemoryGauge } from '../gauges/index.ts'
import type { ServerStatus } from '../monitor/index.ts'
import {
  createHttpHandler,
  type HttpHandler,
  Instruments,
  listenHttp,
  ServerMonitor,
  withStopProbe,
} from '../monitor/index.ts'
import type { RedisReply } from '../redis/index.ts'
import { clientHostsOf, createTlsServer } from '../tls/index.ts'
import {
  budgetClusterOf,
  type LocalRoute,
  Parts,
  type StopStep,
  WiredNode,
  wasSecondCluster,
} from '../wiring/index.ts'
import { backUpInProcess, scratchName } from './backup-process.ts'
import { Ballast } from './ballast.ts'
import { type ClientServer, createClientServer, listenForClients } from './client-server.ts'
import { topicsForConsole } from './console-topics.ts'
import { createEnvironment, type ServerEnvironment } from './environment.ts'
import { topicsOverHttp } from './http-topics.ts'
import { ownSource } from './own-source.ts'
import { createPlatform } from './platform.ts'
import { refuseStoredProcesses } from './process-directories.ts'
import { ReservedPorts } from './reserved-ports.ts'
import { SchemaRegistry } from './schema-registry.ts'
import { removeOldDownloads } from './snapshot-download.ts'

export interface ServerEvents {
  /** The node has failed permanently and has stopped. */
  failed(error: unknown): void
}

/** A running server. */
export interface Server {
  /** The addresses that the server listens on, with the actual ports. */
  readonly clientAddresses: readonly ClientAddress[]
  readonly kafkaAddresses: readonly Address[]
  readonly redisAddresses: readonly Address[]
  readonly schemaRegistry: Pick<SchemaRegistry, 'addresses' | 'call'>
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  readonly catalog: Catalog
  readonly nodes: NodeTable
  readonly broker: TopicBroker
  /** Reads all data, without a permission. */
  readonly backupSource: ClusterSource
  status(): ServerStatus
  /** Must be called before a write is proposed directly to the node. Error `disk-full`: it would exceed the quota. */
  reserveSpace(write: WriteCommand): void
  /** Changes keys and appends records to topics: both or neither. The caller has checked the operations. */
  readonly transact: TransactRecords
  readonly jobs: JobService
  /** Runs a request as a Redis client that needs no permission. It also works without an address for such clients. */
  runRedis(args: readonly string[], signal: AbortSignal): Promise<RedisReply>
  /** For a Kafka client in this process. It also works without an address for such clients. */
  openKafkaRoute(): Promise<LocalRoute>
  /** Runs one step of an orderly stop, for a node with several processes. `stop` runs the steps that are left. */
  prepareStop(step: StopStep): Promise<void>
  stop(): Promise<void>
}

const causeWaitMs = 2_000
const secondClusterAdvice =
  'What clients have written here is only in this data directory. Before you delete it, start this member with ' +
  'peer and client URLs that nobody else uses, and read that data there.'

/**
 * Opens the node, waits until it is ready, and listens for clients. After ten seconds without a leader it listens anyway and
 * serves what it can. A failure during the start is thrown; `events` reports only later ones. Errors: those of `openNode`,
 * `data-locked`, `address-in-use`.
 */
export async function startServer(
  config: ServerConfig,
  events: ServerEvents,
  environment: ServerEnvironment = createEnvironment(config),
): Promise<Server> {
  await environment.disk.makeDirectory(config.dataDirectory)
  const lockLost = Promise.withResolvers<QuorateError>()
  const nodeFailed = Promise.withResolvers<unknown>()
  const lock = await environment.lock(config.dataDirectory, {
    logger: environment.logger,
    lost: lockLost.resolve,
  })
  const parts = new Parts()
  parts.add({ stop: () => lock.release() })
  let hasFailed = false
  const failed = (error: unknown): void => {
    hasFailed = true
    const report = (): void => nodeFailed.resolve(error)
    parts.stop().then(report, report)
  }
  try {
    const { supervised } = config
    if (supervised === undefined) await refuseStoredProcesses(environment.disk, config)
    const disk = createDiskGauge(config, environment)
    const segmentBytesMax = fittingSegmentBytes(
      config.segmentBytesMax,
      await disk(),
      supervised?.directories.length,
    )
    const fitted = { ...config, segmentBytesMax }
    const memory = createMemoryGauge(config.memoryBudgetBytes, environment)
    const budget = parts.add(
      new MeasuredBudget({ ...environment, memory, disk, fileCountMax: openFileCountMax() }),
    )
    const server = await open(fitted, { ...environment, budget, failed }, parts)
    // The last steps of the start can succeed after the node has failed. Their listeners would stay open without this.
    if (hasFailed) throw await nodeFailed.promise
    void nodeFailed.promise.then((error) => {
      if (
        isQuorateError(error, 'data-wiped') &&
        wasSecondCluster(config, server.nodes.listMembers().ids.length)
      )
        environment.logger.log('error', 'served-as-second-cluster', { advice: secondClusterAdvice })
      events.failed(error)
    })
    void lockLost.promise.then((error) => server.node.fail(error))
    return server
  } catch (error) {
    await parts.stop()
    if (!isQuorateError(error, 'stopped')) throw error
    // The cause of a failed node arrives after it has closed. None comes if only one of its groups has failed.
    const timer = environment.time.startTimer(causeWaitMs, () => nodeFailed.resolve(error))
    throw await nodeFailed.promise.finally(() => timer.cancel())
  }
}

/** Runs the three steps of `WiredNode`, and opens the listeners for HTTP and gRPC between them. */
async function open(
  config: ServerConfig,
  environment: ServerEnvironment & ServerEvents & { readonly budget: MeasuredBudget },
  parts: Parts,
): Promise<Server> {
  const { disk, logger, budget } = environment
  // Only members of the core run the backup. Other nodes often get the same flags, and ignore them.
  const backup = config.joinAddresses.length === 0 ? config.backup : undefined
  if (backup?.keyFile !== undefined) readBackupKey(backup.keyFile)
  const instruments = new Instruments()
  const tls = config.tls && (await createTlsServer(config.tls, logger, clientHostsOf(config)))
  const ports = parts.add(new ReservedPorts(environment.network))
  const platform = await createPlatform(config, environment, { tls, ports, instruments, parts })
  await removeOldDownloads(disk, config.dataDirectory)
  await disk.removeTree(`${config.dataDirectory}/${scratchName}`)
  const listen = async (addresses: readonly Address[], handler: HttpHandler): Promise<void> => {
    const guarded: HttpHandler = (request, response) => {
      if (!refuseRebound(config.browserRules, request, response)) handler(request, response)
    }
    for (const address of addresses)
      parts.addFront(await listenHttp(guarded, address, address.isSecure && tls))
  }

  const wired = await WiredNode.open(config, platform, parts)
  environment.nameMembers?.(() => wired.cluster.nodes.all())
  const { node, core, catalog, broker, transact } = wired
  await budget.start(budgetClusterOf(wired))
  const diskFacts = { space: () => budget.status().disk, isDiskFull: () => node.isDiskFull }
  const { dataDirectory } = config
  parts.add(new Ballast({ ...environment, ...diskFacts, dataDirectory }))
  const { restarts } = environment
  const monitor = parts.add(new ServerMonitor({ wired, dataDirectory, instruments, budget, restarts }))
  await ports.release('listen-metrics-urls')
  let checkUp: ClientServer['checkUp'] | undefined
  const { nodeId } = node.group
  const forOperators = withStopProbe(createHttpHandler(monitor, true), {
    time: environment.time,
    name: () => wired.cluster.nodes.get(nodeId)?.name || formatId(nodeId),
    checkUp: () => checkUp?.(),
  })
  await listen(config.metricsAddresses, forOperators)
  const status = createHttpHandler(monitor, false)
  // Probes are served from here on, the API when the node is ready.
  let http = status
  await listen(config.httpAddresses, (request, response) => http(request, response))

  await wired.ready()
  const schemaRegistry = parts.addFront(new SchemaRegistry(config, { wired, monitor, budget }))
  const others = schemaRegistry.before(status)
  const clients = createClientServer(config, environment, { wired, monitor }, others)
  checkUp = clients.checkUp
  await ports.release('listen-client-urls')
  const clientAddresses = await listenForClients(clients.grpc, config.clientAddresses, tls, parts)
  parts.addFront({ stop: () => clients.gateway?.close() })
  const api = createClientHandler(config.browserRules, clients.gateway, others)
  http = clients.withConsole(api, { isReadOnly: false })
  const notFound: HttpHandler = (_, response) => response.writeHead(404).end()
  await listen(config.webAddresses, clients.withConsole(notFound, { isReadOnly: true }))
  logServing(logger, clientAddresses)

  await ports.release('listen-schema-registry-urls')
  await schemaRegistry.listen(tls)
  await ports.release('listen-redis-urls')
  await ports.release('listen-redis-cluster-urls')
  await ports.release('listen-redis-sentinel-urls')
  await ports.release('listen-kafka-urls')
  const { kafka, redis } = await wired.serve().catch(withPortAdvice)
  const networks = { plain: environment.network, secure: platform.redis.secureNetwork }
  clients.showTopics(topicsForConsole(wired, kafka.own, networks, schemaRegistry))
  clients.addRoutes(parts.addFront(topicsOverHttp(wired, kafka, networks, budget)).routes)
  const urls = withChosenPorts(config.advertisedClientUrls, clientAddresses)
  if (urls !== config.advertisedClientUrls) wired.cluster.advertise(urls)
  if (backup !== undefined) wired.scheduleBackups(backup.url, backUpInProcess(backup, wired, budget))
  return {
    clientAddresses,
    kafkaAddresses: kafka.addresses,
    redisAddresses: redis.addresses,
    schemaRegistry,
    node,
    core,
    catalog,
    nodes: wired.cluster.nodes,
    broker,
    backupSource: ownSource(wired, new AbortController().signal),
    status: () => monitor.status(),
    reserveSpace: (write) => wired.quota.reserve(costOf(write)),
    transact,
    jobs: wired.jobs,
    runRedis: (args, signal) => redis.local.run(args, signal),
    openKafkaRoute: kafka.openLocalRoute,
    prepareStop: (step) => wired.prepareStop(step),
    stop: () => wired.stop(),
  }
}

/** The operator may not know that the node wants these ports, because they are defaults. */
function withPortAdvice(cause: unknown): never {
  if (!isQuorateError(cause, 'address-in-use')) throw cause
  const flags = '--listen-kafka-urls, --listen-redis-urls and --listen-redis-sentinel-urls'
  const advice = `${flags} move the ports of these protocols, and an empty value turns one off`
  throw new QuorateError(cause.code, `${cause.message}. ${advice}`, { cause })
}

function logServing(logger: Logger, addresses: readonly ClientAddress[]): void {
  for (const { host, port, isSecure, socketPath } of addresses) {
    logger.log('info', 'serving', socketPath === undefined ? { host, port, tls: isSecure } : { socketPath })
  }
}
