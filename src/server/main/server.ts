import type { Address, Logger, Time } from '../../base/io/index.ts'
import type { TlsServer } from '../../base/platform/index.ts'
import { assert, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import { type Cluster, openCluster } from '../../cluster/nodes/index.ts'
import { createClientHandler } from '../../etcd/gateway/index.ts'
import {
  type Applied,
  type ConsistentCore,
  createConsistentCore,
  currentAccessVersion,
  encodeCommand,
  type WriteCommand,
} from '../../etcd/mvcc/index.ts'
import { catalogOf, costOf, type TransactRecords } from '../../etcd/server/index.ts'
import { TopicBroker } from '../../kafka/broker/index.ts'
import { placementName } from '../../redis-leaderless/rebalance/index.ts'
import { type LocalReply, serveRedis } from '../../redis-leaderless/service/index.ts'
import { defaultGroupLimits, openNode, type QuorateNode } from '../../replication/groups/index.ts'
import { createStore, type StoreBackend } from '../../replication/tables/index.ts'
import { recordTransactions, topicBackupsOf } from '../wiring/index.ts'
import { type ClientAddress, withChosenPorts } from './advertised-urls.ts'
import { createAccess, readTokenKeys } from './authentication.ts'
import { AutoCompaction } from './auto-compaction.ts'
import { fittingSegmentBytes, MeasuredBudget } from './budget.ts'
import { createClientServer, listenForClients } from './client-server.ts'
import type { ServerConfig } from './config.ts'
import { createDiskGauge } from './disk-gauge.ts'
import { createEnvironment, Instruments, instrumented, type ServerEnvironment } from './environment.ts'
import { kafkaAccess, serveKafka } from './kafka.ts'
import { createMemoryGauge } from './memory-gauge.ts'
import { ServerMonitor } from './monitor.ts'
import { ownBroker } from './own-broker.ts'
import { topicsForPage } from './page-topics.ts'
import { recordCompression } from './record-compression.ts'
import { environmentForRedis } from './redis-environment.ts'
import { ReservedPorts } from './reserved-ports.ts'
import { removeOldDownloads } from './snapshot-download.ts'
import type { ServerStatus } from './status.ts'
import { createHttpHandler, type HttpHandler, listenHttp } from './status-http.ts'
import { createTlsServer } from './tls.ts'
import { peerNetwork, secureNetwork } from './tls-networks.ts'
import { TokenKeyCreation } from './token-key.ts'
import { TopicMeasures } from './topic-measures.ts'
import { quorateVersion } from './version.ts'
import { serveWebhooks } from './webhooks.ts'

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
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  readonly catalog: Catalog
  readonly broker: TopicBroker
  status(): ServerStatus
  /** Must be called before a write is proposed directly to the node. Error `disk-full`: it would exceed the quota. */
  reserveSpace(write: WriteCommand): void
  /** Changes keys and appends records to topics: both or neither. The caller has checked the operations. */
  readonly transact: TransactRecords
  /** Runs a request as a Redis client that needs no permission. It also works without an address for such clients. */
  runRedis(words: readonly string[], signal: AbortSignal): Promise<LocalReply>
  stop(): Promise<void>
}

const readyTimeoutMs = 10_000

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
  const parts: Stoppable[] = [{ stop: () => lock.release() }]
  try {
    const disk = createDiskGauge(config, environment)
    const fitted = { ...config, segmentBytesMax: fittingSegmentBytes(config.segmentBytesMax, await disk()) }
    const budget = new MeasuredBudget({
      ...environment,
      memory: createMemoryGauge(config.memoryBudgetBytes),
      disk,
    })
    parts.push(budget)
    const server = await open(fitted, { failed: nodeFailed.resolve }, { ...environment, budget }, parts)
    void nodeFailed.promise.then((error) => events.failed(error))
    void lockLost.promise.then((error) => server.node.fail(error))
    return server
  } catch (error) {
    await stopAll(parts)
    // `stopped` means that the node failed while this function waited for it. The cause arrives after the node has closed.
    throw isQuorateError(error, 'stopped') ? await nodeFailed.promise : error
  }
}

interface Stoppable {
  stop(): Promise<void> | void
}

async function stopAll(parts: Stoppable[]): Promise<void> {
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) await part.stop()
}

/** Starts all parts in order and adds each to `parts`, so that a caller can stop them in reverse order at any time. */
async function open(
  config: ServerConfig,
  events: ServerEvents,
  uncounted: ServerEnvironment & { readonly budget: MeasuredBudget },
  parts: Stoppable[],
): Promise<Server> {
  const instruments = new Instruments()
  const tls = config.tls && (await createTlsServer(config.tls, uncounted.logger))
  const peerTls = config.peerTls && (await createTlsServer(config.peerTls, uncounted.logger))
  const network = peerNetwork(uncounted.network, peerTls, uncounted.logger)
  const environment = instrumented({ ...uncounted, network }, instruments)
  const { disk, time, logger } = environment
  const tokens = await readTokenKeys(config.authentication)
  await removeOldDownloads(disk, config.dataDirectory)
  const ports = new ReservedPorts(uncounted.network)
  parts.push(ports)
  const { node, core, backend } = await openWithMachine(config, events, { environment, ports }, parts)
  const catalog = catalogOf(node.group, core, time)
  const cluster = clusterOf(config, environment, { node, core, catalog })
  parts.push(cluster)
  const { rpc, gossip, nodes: members } = cluster
  const { budget } = uncounted
  await budget.start({
    gossip,
    self: node.group.nodeId,
    voters: () => node.raft.configuration.voters,
    shortenLog: () => node.shortenLog(),
  })
  const member = { node, core, catalog, backend, gossip, members, budget }
  const access = createAccess(catalog, { ...config.authentication, time, tokens })
  // Every member has all partitions, also one that serves no Kafka clients.
  const broker = new TopicBroker({
    ...environment,
    node,
    catalog,
    dataDirectory: config.dataDirectory,
    compression: recordCompression,
  })
  parts.push(broker)
  const topics = new TopicMeasures(broker, time)
  const monitor = new ServerMonitor({ config, time, instruments, topics, access: access.control, ...member })
  parts.push(monitor)
  const forOperators = createHttpHandler(monitor, true)
  await ports.release('listen-metrics-urls')
  for (const address of config.metricsAddresses) {
    parts.push(await listenHttp(forOperators, address, address.isSecure && tls))
  }
  const status = createHttpHandler(monitor, false)
  // Probes are answered from here on, the API when the node is ready.
  let http = status
  for (const address of config.httpAddresses) {
    const handler: HttpHandler = (request, response) => http(request, response)
    parts.push(await listenHttp(handler, address, address.isSecure && tls))
  }
  parts.push(startAutoCompaction(config, environment, member))
  parts.push(new TokenKeyCreation({ ...environment, catalog, group: node.group }))
  await waitUntilReady(node, time).catch((error: unknown) => {
    if (!isQuorateError(error, 'no-leader', 'timeout', 'leader-changed', 'revision-wait-timeout')) throw error
    logger.log('warn', 'serving-without-leader', { cause: error.message })
  })
  await cluster.ready()
  const transact = recordTransactions({
    outbox: broker.outbox,
    group: node.group,
    catalog,
    quota: monitor.quota,
  })
  const served = { ...member, monitor, transact, topicBackups: topicBackupsOf(broker), access, rpc }
  const clients = createClientServer(config, environment, served, status)
  await ports.release('listen-client-urls')
  const clientAddresses = await listenForClients(clients.grpc, config.clientAddresses, tls, parts)
  parts.push({ stop: () => clients.gateway?.close() })
  const api = createClientHandler(config.browserRules, clients.gateway, status)
  http = clients.withPage(api, { isReadOnly: false })
  const onlyPage = clients.withPage((_, response) => response.writeHead(404).end(), { isReadOnly: true })
  for (const address of config.webAddresses) {
    parts.push(await listenHttp(onlyPage, address, address.isSecure && tls))
  }
  logServing(logger, clientAddresses)
  const kafkaEnvironment = environmentForKafka(config, uncounted, tls)
  const topicAccess = kafkaAccess({
    ...access,
    catalog,
    entropy: environment.entropy,
    scramIterations: config.authentication.iterations,
  })
  const kafka = await serveKafka(config, kafkaEnvironment, broker, topicAccess)
  topics.kafka = kafka.counts
  topics.measureShares = kafka.measureShares
  parts.push(kafka)
  const webhooks = serveWebhooks(config, kafkaEnvironment, broker, kafka.addresses, topicAccess)
  await ports.release('listen-redis-urls')
  const redis = await serveRedis(config, environmentForRedis(uncounted, tls), served)
  monitor.redis = redis.clients
  parts.push(redis, webhooks)
  const [kafkaAddress] = kafka.addresses
  if (kafkaAddress !== undefined) {
    clients.showTopics(
      topicsForPage(ownBroker(config, kafkaEnvironment.network, broker, kafkaAddress), time, access),
    )
  }
  topics.webhooks = webhooks.counts
  const urls = withChosenPorts(config.advertisedClientUrls, clientAddresses)
  if (urls !== config.advertisedClientUrls) node.advertise(urls)
  monitor.health.serve()
  gossip.start()
  // The monitor is in the list twice. It must also stop first, to notify clients that watch the health while they are connected.
  parts.push(monitor)
  return {
    clientAddresses,
    kafkaAddresses: kafka.addresses,
    redisAddresses: redis.addresses,
    node,
    core,
    catalog,
    broker,
    status: () => monitor.status(),
    reserveSpace: (write) => monitor.quota.reserve(costOf(write)),
    transact,
    runRedis: (words, signal) => redis.local.run(words, signal),
    stop: () => stopAll(parts),
  }
}

async function openWithMachine(
  config: ServerConfig,
  events: ServerEvents,
  { environment, ports }: { readonly environment: ServerEnvironment; readonly ports: ReservedPorts },
  parts: Stoppable[],
): Promise<Pick<Server, 'node' | 'core'> & { readonly backend: StoreBackend }> {
  let core: ConsistentCore | undefined
  let backend: StoreBackend | undefined
  const node = await openNode<Applied>({
    ...environment,
    ...nodeOptions(config),
    network: ports.forPeers(environment.network),
    beforeJoining: () => ports.reserve(config),
    createMachine: (opened) => {
      backend = opened
      core = createConsistentCore({ store: createStore(opened) })
      return core
    },
    failed: (error) => {
      stopAll(parts).then(
        () => events.failed(error),
        () => events.failed(error),
      )
    },
  })
  parts.push(node)
  assert(core !== undefined && backend !== undefined, 'an open node has a state machine')
  return { node, core, backend }
}

function logServing(logger: Logger, addresses: readonly ClientAddress[]): void {
  for (const { host, port, isSecure, socketPath } of addresses) {
    logger.log('info', 'serving', socketPath === undefined ? { host, port, tls: isSecure } : { socketPath })
  }
}

/** All Kafka addresses of a member have TLS, or none. */
function environmentForKafka(
  { kafkaAddresses }: ServerConfig,
  environment: ServerEnvironment,
  tls: TlsServer | undefined,
): ServerEnvironment {
  if (tls === undefined || !kafkaAddresses.some(({ isSecure }) => isSecure)) return environment
  return { ...environment, network: secureNetwork(tls, environment.logger) }
}

function nodeOptions(config: ServerConfig) {
  return {
    dataDirectory: config.dataDirectory,
    name: config.name,
    peerUrls: config.peerUrls,
    clientUrls: config.advertisedClientUrls,
    listenPeerAddresses: config.peerAddresses,
    initialCluster: config.initialCluster,
    initialToken: config.initialToken,
    initialState: config.initialState,
    forceNewCluster: config.forceNewCluster,
    joinAddresses: config.joinAddresses,
    arePeersChecked: arePeersChecked(config),
    dialAddresses: config.dialAddresses,
    limits: {
      ...defaultGroupLimits,
      tickMs: config.heartbeatMs,
      electionTicks: Math.round(config.electionMs / config.heartbeatMs),
      snapshotCount: config.snapshotCount,
      snapshotLogBytesMin: config.snapshotLogBytesMin,
      learnersMax: config.learnersMax,
    },
    segmentBytesMax: config.segmentBytesMax,
  }
}

function arePeersChecked({ peerAddresses, peerTls }: ServerConfig): boolean {
  const areSecure = peerAddresses.every(({ isSecure, isTlsOptional }) => isSecure && !isTlsOptional)
  return areSecure && peerTls?.authorities !== undefined
}

function clusterOf(
  config: ServerConfig,
  environment: ServerEnvironment,
  { node, core, catalog }: Pick<Server, 'node' | 'core' | 'catalog'>,
): Cluster {
  return openCluster({
    ...config,
    ...environment,
    node,
    catalog,
    applied: core,
    version: quorateVersion,
    splitRule: config.redisSplitRule,
    isDataMember: config.joinAddresses.length > 0,
    copiedEntries: [placementName],
  })
}

/**
 * Resolves when the node is up to date and the cluster knows its data directory. From then on, the cluster notices if this member
 * loses a write that it has acknowledged.
 */
async function waitUntilReady(node: QuorateNode<Applied>, time: Time): Promise<void> {
  const deadlineMs = time.monotonicMs() + readyTimeoutMs
  await node.group.readBarrier({ timeoutMs: deadlineMs - time.monotonicMs() })
  await node.published({ timeoutMs: deadlineMs - time.monotonicMs() })
}

function startAutoCompaction(
  config: ServerConfig,
  { time, logger }: ServerEnvironment,
  { node, core }: Pick<Server, 'node' | 'core'>,
): Stoppable {
  return new AutoCompaction({
    policy: config.compaction,
    time,
    logger,
    isLeader: () => node.group.isSettledLeader,
    revision: () => core.revision,
    compactRevision: () => core.compactRevision,
    compact: async (revision) => {
      const accessVersion = currentAccessVersion(core.catalog)
      const command = encodeCommand({
        session: undefined,
        accessVersion,
        write: { kind: 'compact', revision },
      })
      const { result } = await node.group.propose(command, { timeoutMs: 5_000 })
      if (result.result.kind === 'refused') throw new QuorateError(result.result.code, result.result.detail)
    },
  })
}
