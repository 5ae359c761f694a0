import { createHash } from 'node:crypto'
import type { TlsServer } from '../../base/platform/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type NodeRpc, rpcKinds } from '../../cluster/rpc/index.ts'
import { createClientHandler, createReflectionServices, Gateway } from '../../etcd/gateway/index.ts'
import type { Applied, ConsistentCore } from '../../etcd/mvcc/index.ts'
import {
  askAboutLeases,
  createEtcdServices,
  defaultEtcdOptions,
  type EtcdNode,
  type TransactRecords,
} from '../../etcd/server/index.ts'
import { createHealthServices } from '../../net/grpc/index.ts'
import { createGrpcServer, defaultLimits, type GrpcServer } from '../../net/grpc-server/index.ts'
import { drain, redisBackup } from '../../redis-leaderless/service/index.ts'
import { loggedEntry, type QuorateNode } from '../../replication/groups/index.ts'
import type { StoreBackend } from '../../replication/tables/index.ts'
import { createPageHandler, type LeaseSource, LockFinder, type TopicSource } from '../console/index.ts'
import { type ClientAddress, parseClientUrl, placeOf, wantsFreePort } from './advertised-urls.ts'
import type { ServerConfig } from './config.ts'
import type { ServerEnvironment } from './environment.ts'
import { MemberReports } from './member-reports.ts'
import type { ServerMonitor } from './monitor.ts'
import { refusedServices } from './refused-services.ts'
import { withSlowCallsLogged } from './slow-calls.ts'
import { openDownload } from './snapshot-download.ts'
import type { HttpHandler } from './status-http.ts'
import { etcdVersion } from './version.ts'

/** The page shows locks without the time left if the leader does not answer by then. */
const leaseAnswerMsMax = 1_000

/** A server for clients, and its JSON gateway unless that is off. */
export interface ClientServer {
  readonly grpc: GrpcServer
  readonly gateway: Gateway | undefined
  /** Serves the page for browsers, and everything else with `other`. `isReadOnly`: nobody can write through this page. */
  withPage(other: HttpHandler, options: { readonly isReadOnly: boolean }): HttpHandler
  /** From then on, the page shows topics. */
  showTopics(source: TopicSource): void
}

/**
 * Creates the server for clients: etcd's gRPC services, gRPC health checks and reflection, and HTTP/1 on the same port for the
 * JSON gateway and `status`.
 */
export function createClientServer(
  config: ServerConfig,
  environment: ServerEnvironment,
  member: OpenMember,
  status: HttpHandler,
): ClientServer {
  const { time, logger } = environment
  const { dataDirectory } = config
  const reports = new MemberReports({ ...member, group: member.node.group, time, dataDirectory })
  member.rpc.handle(rpcKinds.report, () => reports.answer())
  const isDataMember = config.joinAddresses.length > 0
  const etcd = createEtcdServices(etcdNode(config, environment, member))
  const all = new Map([
    ...(isDataMember ? refusedServices(etcd) : etcd),
    ...createHealthServices(member.monitor.health.grpc),
    ...createReflectionServices(),
  ])
  const services =
    config.slowCallMs === undefined ? all : withSlowCallsLogged(all, config.slowCallMs, environment)
  const messageBytesMax = config.requestBytesMax + 512 * 1024
  const grpc = createGrpcServer({
    services,
    callCounts: member.monitor.calls,
    http2Library: config.http2Library,
    time: environment.time,
    logger: environment.logger,
    listenAt: environment.listenAt,
    budget: environment.budget,
    limits: {
      messageBytesMax,
      streamCountMax: config.streamCountMax,
      bufferedRequestBytesMax: Math.max(defaultLimits.bufferedRequestBytesMax, messageBytesMax),
    },
    onHttp1Request: (request, response) => http(request, response),
  })
  const gateway =
    config.hasGateway && !isDataMember
      ? new Gateway({
          calls: grpc.calls,
          budget: environment.budget,
          messageBytesMax,
          time,
          logger,
          keepOpen: (request) => grpc.keepOpen(request),
        })
      : undefined
  const ownNames = new Set(config.advertisedClientUrls.map((url) => parseClientUrl(url).host.toLowerCase()))
  const page = {
    rules: { ...config.browserRules, ownNames },
    calls: grpc.calls,
    gateway,
    locks: new LockFinder(leasesForPage(environment, member)),
    hasUsers: () => member.access.control.isEnabled,
    report: () => reports.read(),
    topics: () => topics,
  }
  let topics: TopicSource | undefined
  // The page shows what the services of etcd answer.
  const withPage: ClientServer['withPage'] = (other, rights) =>
    isDataMember ? other : createPageHandler(page, other, rights)
  const http = withPage(createClientHandler(config.browserRules, gateway, status), { isReadOnly: false })
  const showTopics = (source: TopicSource): void => {
    topics = source
  }
  return { grpc, gateway, withPage, showTopics }
}

/**
 * Listens at all client URLs, and returns them with their actual ports. A port with an http and an https URL serves clients with
 * and without TLS. `parts` gets the listeners.
 */
export async function listenForClients(
  server: GrpcServer,
  wanted: readonly ClientAddress[],
  tls: TlsServer | undefined,
  parts: { stop(): Promise<void> | void }[],
): Promise<ClientAddress[]> {
  const addresses: ClientAddress[] = []
  for (const address of wanted) {
    const twin = wanted.find((other) => other !== address && placeOf(other) === placeOf(address))
    const isShared = twin !== undefined && !wantsFreePort(address)
    if (isShared && addresses.includes(twin)) {
      addresses.push(address)
      continue
    }
    const listener = await server.listen(address, address.isSecure || isShared ? tls : undefined, isShared)
    parts.push({ stop: () => listener.close() })
    addresses.push(wantsFreePort(address) ? { ...address, port: listener.address.port } : address)
  }
  return addresses
}

/** The parts of an open node that the client services need. */
interface OpenMember {
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  readonly backend: StoreBackend
  readonly monitor: ServerMonitor
  readonly transact: TransactRecords
  readonly topicBackups: NonNullable<EtcdNode['topicBackups']>
  readonly access: NonNullable<EtcdNode['access']>
  readonly rpc: NodeRpc
  readonly members: NodeTable
}

function leasesForPage({ time }: ServerEnvironment, { node, core }: OpenMember): LeaseSource {
  return {
    ids: () => core.leaseIds(),
    keysOf: (id) => core.lease(id, time.monotonicMs())?.keys ?? [],
    secondsLeft: (ids) =>
      askAboutLeases({ group: node.group, core, time }, 'remaining', ids, { timeoutMs: leaseAnswerMsMax }),
    monotonicMs: () => time.monotonicMs(),
    yieldTurn: () => time.yieldTurn(),
  }
}

function etcdNode(
  config: ServerConfig,
  { disk, time, entropy, logger }: ServerEnvironment,
  { node, core, backend, monitor, transact, topicBackups, access, rpc, members }: OpenMember,
): EtcdNode {
  const { health, quota } = monitor
  const storageVersion = `${etcdVersion.split('.').slice(0, 2).join('.')}.0`
  return {
    group: node.group,
    rpc,
    viewMembers: () => monitor.viewMembers(),
    dataMembers: members,
    drain: (id) => drain(rpc, id),
    core,
    time,
    entropy,
    access,
    ...(quota.bytes > 0 && { quota }),
    proposalFailed: () => monitor.proposalFailed(),
    transact,
    topicBackups,
    redisBackup: () => redisBackup({ node, rpc, members }, { entropy, time }),
    readLog: async (first, end, bytesMax) =>
      (await node.log.read(0, first, end, bytesMax)).entries.map(loggedEntry),
    maintenance: {
      sizes: () => {
        const { total, used } = backend.sizeBytes()
        return { total, inUse: used, quota: quota.bytes }
      },
      alarms: () => health.alarms.list(),
      settleAlarms: () => health.settleAlarms(),
      answerAlarms: (question) => health.alarms.answer(question),
      // Nothing to do: the store reuses its free pages. Returning them to the file system is not worth a pause.
      defragment: () => undefined,
      compacted: (timeoutMs) => {
        // Read the revision now, so that this call does not wait for later compactions.
        const revision = core.compactRevision
        return node.group.waitApplied(() => core.compactionFinishedRevision >= revision, { timeoutMs })
      },
      openSnapshot: (isWanted) => {
        // etcdctl cannot show this.
        const cause = 'a snapshot has keys and users; only "quorate backup save" adds topics and Redis data'
        logger.log('info', 'sending-snapshot', { cause })
        return openDownload({
          disk,
          time,
          directory: config.dataDirectory,
          cluster: { storageVersion, members: node.group.members() },
          openSnapshot: () => node.openSnapshot(),
          isWanted,
        })
      },
      createSha256: () => {
        const hash = createHash('sha256')
        return { update: (bytes) => hash.update(bytes), digest: () => hash.digest() }
      },
    },
    options: {
      ...defaultEtcdOptions,
      version: etcdVersion,
      storageVersion,
      requestBytesMax: config.requestBytesMax,
      transactionOperationsMax: config.transactionOperationsMax,
      electionTimeoutMs: config.electionMs,
      progressNotifyIntervalMs: config.progressNotifyMs,
    },
  }
}
