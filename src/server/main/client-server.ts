import { createHash } from 'node:crypto'
import type { TlsServer } from '../../base/platform/index.ts'
import { formatId } from '../../base/util/index.ts'
import {
  createClientHandler,
  createReflectionServices,
  Gateway,
  type JsonRoute,
} from '../../etcd/gateway/index.ts'
import { askAboutLeases } from '../../etcd/server/index.ts'
import { createHealthServices, GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { createGrpcServer, defaultLimits, type GrpcServer } from '../../net/grpc-server/index.ts'
import type { Checkup } from '../checkup/index.ts'
import type { ServerConfig } from '../config/index.ts'
import { type ClientAddress, placeOf, wantsFreePort } from '../config/index.ts'
import {
  type ClusterReport,
  createPageHandler,
  type LeaseSource,
  LockFinder,
  QueueRoutes,
  RedisRoutes,
  type ReportedBuild,
  type TopicSource,
} from '../console/index.ts'
import type { HttpHandler, MemberReportsOptions, ServerMonitor } from '../monitor/index.ts'
import {
  HistoryReports,
  keepOpen,
  MemberReports,
  serveCheckups,
  withSlowCallsLogged,
} from '../monitor/index.ts'
import { etcdServicesOf, type Parts, type SnapshotDownloads, type WiredNode } from '../wiring/index.ts'
import { queuesForConsole } from './console-queues.ts'
import { redisForConsole } from './console-redis.ts'
import type { ServerEnvironment } from './environment.ts'
import { downloadOf } from './snapshot-download.ts'

/** The web console shows locks without their TTL if the leader does not respond by then. */
const leaseTimeoutMs = 1_000

/** A server for clients, and its JSON gateway unless that is off. */
export interface ClientServer {
  readonly grpc: GrpcServer
  readonly gateway: Gateway | undefined
  checkUp(): Promise<Checkup>
  /** Serves the web console, and everything else with `other`. */
  withConsole(other: HttpHandler, options: { readonly isReadOnly: boolean }): HttpHandler
  /** Lets the web console show topics. */
  showTopics(source: TopicSource): void
  /** Lets the gateway serve the routes for topics. */
  addRoutes(routes: ReadonlyMap<string, JsonRoute>): void
}

/**
 * Creates the server for clients: etcd's gRPC services, gRPC health checks and reflection, and HTTP/1 on the same port for the
 * JSON gateway and `status`.
 */
export function createClientServer(
  config: ServerConfig,
  environment: ServerEnvironment,
  { wired, monitor }: { readonly wired: WiredNode; readonly monitor: ServerMonitor },
  status: HttpHandler,
): ClientServer {
  const { time, logger } = environment
  const {
    isOutsideCore,
    node,
    cluster: { rpc, nodes },
  } = wired
  const reports = new MemberReports({
    group: coreForConsole(wired),
    rpc,
    monitor,
    time,
    volume: monitor.volume,
    backup: () => wired.backupSchedule?.status(),
  })
  const histories = new HistoryReports({
    self: node.group.nodeId,
    nodes,
    rpc,
    history: monitor.history,
    time,
  })
  const checkUp = serveCheckups(config, wired, monitor)
  const all = new Map([
    ...etcdServicesOf(wired, downloadsOf(wired), checkUp),
    ...createHealthServices(wired.health.grpc),
    ...createReflectionServices(),
  ])
  const services =
    config.slowCallMs === undefined ? all : withSlowCallsLogged(all, config.slowCallMs, environment)
  const messageBytesMax = config.requestBytesMax + 512 * 1024
  const grpc = createGrpcServer({
    services,
    callCounts: monitor.calls,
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
  let routeOf = (path: string): JsonRoute | undefined =>
    path.startsWith('/v3/topics/') ? starting : undefined
  const servesEtcd = !wired.servesOnlyRedis
  const gateway =
    config.hasGateway && servesEtcd
      ? new Gateway({
          calls: grpc.calls,
          budget: environment.budget,
          messageBytesMax,
          time,
          logger,
          // Both kinds of listener are told, because the request may have come to a client port or to
          // `--listen-client-http-urls`.
          keepOpen(request) {
            grpc.keepOpen(request)
            keepOpen(request)
          },
          routeOf: (path) => routeOf(path),
        })
      : undefined
  const page = {
    rules: config.browserRules,
    time,
    calls: grpc.calls,
    gateway,
    locks: isOutsideCore ? undefined : new LockFinder(leasesForConsole(wired)),
    hasUsers: () => wired.access.control.isEnabled,
    report: async () => ({
      ...(await reports.read()),
      ...groupsForConsole(wired),
      builds: buildsForConsole(wired),
    }),
    replicas: () => monitor.placement(),
    history: (minutes: 1 | 60) => histories.read(minutes),
    redis: new RedisRoutes(redisForConsole(wired)),
    queues: new QueueRoutes(queuesForConsole(wired)),
    topics: () => topics,
  }
  let topics: TopicSource | undefined
  // The web console needs the etcd services.
  const withConsole: ClientServer['withConsole'] = (other, rights) =>
    servesEtcd ? createPageHandler(page, other, rights) : other
  const http = withConsole(createClientHandler(config.browserRules, gateway, status), { isReadOnly: false })
  const showTopics = (source: TopicSource): void => {
    topics = source
  }
  const addRoutes: ClientServer['addRoutes'] = (routes) => {
    routeOf = (path) => routes.get(path)
  }
  return { grpc, gateway, checkUp, withConsole, showTopics, addRoutes }
}

async function starting(): Promise<never> {
  throw new GrpcError(grpcStatus.unavailable, 'this node is still starting')
}

/**
 * Listens at all client URLs, and returns them with their actual ports. A port with an http and an https URL serves clients with
 * and without TLS. `parts` gets the listeners.
 */
export async function listenForClients(
  server: GrpcServer,
  wanted: readonly ClientAddress[],
  tls: TlsServer | undefined,
  parts: Parts,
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
    parts.addFront({ stop: () => listener.close() })
    addresses.push(wantsFreePort(address) ? { ...address, port: listener.address.port } : address)
  }
  return addresses
}

/** A data node knows the members of the core only from the catalog. */
function coreForConsole({
  isOutsideCore,
  node: { group },
  cluster,
}: WiredNode): MemberReportsOptions['group'] {
  if (!isOutsideCore) return group
  return {
    nodeId: group.nodeId,
    clusterId: group.clusterId,
    members: () =>
      cluster.nodes
        .all()
        .filter(({ role }) => role !== 'data')
        .map((member) => ({ ...member, isLearner: member.role === 'learner' })),
  }
}

function groupsForConsole({ cluster, controller }: WiredNode): Pick<ClusterReport, 'groups'> {
  if (!cluster.placements.isActive) return {}
  const { groups } = controller.localView()
  const leaderless = groups.filter(({ leader }) => leader === '').length
  const underReplicated = groups.filter(({ copies, liveCopies }) => liveCopies < copies).length
  return { groups: { leaderless, underReplicated } }
}

function buildsForConsole({ cluster }: WiredNode): ReportedBuild[] {
  const gossiped = new Map(cluster.gossip.report().members.map((member) => [member.id, member]))
  const members = cluster.nodes.all().filter(({ partOf }) => partOf === undefined)
  return members.map(({ id, name, role }) => {
    const seen = gossiped.get(id)
    return {
      name: name || formatId(id),
      role,
      isUp: seen?.status === 'alive',
      version: seen?.entries.get('version'),
      commit: seen?.entries.get('commit'),
    }
  })
}

function leasesForConsole({ node, core, platform: { time } }: WiredNode): LeaseSource {
  return {
    ids: () => core.leaseIds(),
    keysOf: (id) => core.lease(id, time.monotonicMs())?.keys ?? [],
    secondsLeft: (ids) =>
      askAboutLeases({ group: node.group, core, time }, 'remaining', ids, { timeoutMs: leaseTimeoutMs }),
    monotonicMs: () => time.monotonicMs(),
    yieldTurn: () => time.yieldTurn(),
  }
}

function downloadsOf(wired: WiredNode): SnapshotDownloads {
  return {
    openSnapshot: (isWanted, cut) => {
      if (cut !== undefined) return downloadOf(wired, isWanted, cut)
      // This hint goes to the log, because etcdctl cannot show it.
      const cause = 'a snapshot has keys and users; only "quorate backup save" adds topics and Redis data'
      wired.platform.logger.log('info', 'sending-snapshot', { cause })
      return downloadOf(wired, isWanted)
    },
    createSha256: () => {
      const hash = createHash('sha256')
      return { update: (bytes) => hash.update(bytes), digest: () => hash.digest() }
    },
  }
}
