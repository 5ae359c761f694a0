import { advertisedAs } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { NodeAccessLease } from '../../cluster/access-lease/index.ts'
import { AccessControl, verifierChanges } from '../../cluster/auth/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../cluster/controller/index.ts'
import { CatalogCopy } from '../../cluster/feed/index.ts'
import {
  type Cluster,
  encodeDescription,
  openCluster,
  processFields,
  recoverCatalog,
} from '../../cluster/nodes/index.ts'
import type { JobService } from '../../etcd/job-service/index.ts'
import { clusterVersionMax } from '../../etcd/mvcc/index.ts'
import {
  awaitOverdueLeases,
  catalogOf,
  type NodeAccess,
  type TransactRecords,
} from '../../etcd/server/index.ts'
import { TopicBroker } from '../../kafka/broker/index.ts'
import { deferDrain } from '../../redis-leaderless/service/index.ts'
import { Scrubber } from '../../replication/scrub/index.ts'
import { IncrementSource } from '../backup/increments/index.ts'
import { BackupSchedule, type RunBackup } from '../backup/schedule/index.ts'
import { Degradation } from '../degradation/index.ts'
import { moveMemberEntries, PatternRoleMigration } from '../migrations/index.ts'
import { checkRedisMode, type Databases, hasOldLog, type ServedRedis, serveRedis } from '../redis/index.ts'
import { AutoCompaction } from './auto-compaction.ts'
import type { NodeConfig, NodePlatform } from './contract.ts'
import { CoreHealth, serveCoreSpace } from './core-health.ts'
import { withUnreplicatedWrites } from './direct-report.ts'
import { watchFounder } from './founder.ts'
import { type GroupZero, openGroupZero } from './group-zero.ts'
import { awaitInitialRoot } from './initial-root.ts'
import { openJobs } from './jobs.ts'
import { kafkaAccess, type ServedKafka, serveKafka } from './kafka.ts'
import { awaitKnownUsers } from './known-users.ts'
import { MemberHealth } from './member-health.ts'
import { migrateTargets } from './migrate-targets.ts'
import type { Parts } from './parts.ts'
import { openPlacementControl } from './placement.ts'
import { ProcessHealth } from './process-health.ts'
import { recordTransactions } from './record-transactions.ts'
import { quotaOf, type StoreQuota } from './store-quota.ts'
import { TokenKeyCreation } from './token-key.ts'
import { tellAddresses, tellStarting } from './told-addresses.ts'
import { type ServedWebhooks, serveWebhooks } from './webhooks.ts'

const readyTimeoutMs = 10_000
const wholeLogPollMs = 100
const notReadyCodes = [
  'no-leader',
  'timeout',
  'leader-changed',
  'revision-wait-timeout',
  'overloaded',
] as const
const verifiersTimeoutMs = 5_000

/**
 * The steps of a node with a continuous backup before it stops. The first increment is saved while clients are served, so that
 * they wait only for a small one, and not for a store that is away.
 */
export const stopSteps = ['save', 'stop-clients', 'save-last'] as const
export type StopStep = (typeof stopSteps)[number]

/** The listeners and clients of a node, besides those of the etcd API. */
interface ServedProtocols {
  readonly kafka: ServedKafka
  /** Undefined without an address for Kafka clients. */
  readonly webhooks: ServedWebhooks | undefined
  readonly redis: ServedRedis
}

/**
 * One node with all its layers. It starts in three steps, `open`, `ready` and `serve`, and the platform opens its own listeners
 * between them. Each step adds what it starts to `parts`; the caller stops these, also after an error.
 */
export class WiredNode implements GroupZero {
  readonly config: NodeConfig
  readonly platform: NodePlatform
  readonly node: GroupZero['node']
  readonly core: GroupZero['core']
  readonly backend: GroupZero['backend']
  readonly catalog: Catalog
  readonly cluster: Cluster
  readonly controller: PlacementControl
  readonly access: NodeAccess
  readonly broker: TopicBroker
  readonly quota: StoreQuota
  readonly jobs: JobService
  readonly degradation: Degradation
  readonly health: MemberHealth
  readonly processes: ProcessHealth
  readonly scrubber: Scrubber
  /** Changes keys and appends records to topics: both or neither. The caller has checked the operations. */
  readonly transact: TransactRecords
  /** Whether the node has joined with --join, with or without roles. Its group 0 is then private. */
  readonly isOutsideCore: boolean
  /** Whether the node has joined without roles. It then serves no other clients, and changes no users. */
  readonly servesOnlyRedis: boolean
  /** Undefined until `serve` resolves. */
  served: ServedProtocols | undefined
  /** Undefined until `serve` has begun. */
  redis: Databases | undefined
  /** Undefined until `scheduleBackups`. */
  backupSchedule: BackupSchedule | undefined
  /** Commands of etcd clients that were not confirmed, since the start. */
  failedProposals = 0
  readonly parts: Parts
  readonly #copy: CatalogCopy | undefined
  readonly #stopSteps = new Map<StopStep, Promise<void> | undefined>()

  /** Recovers the node, which then takes part in its Raft groups. Errors: those of `openNode` and `recoverCatalog`. */
  static async open(config: NodeConfig, platform: NodePlatform, parts: Parts): Promise<WiredNode> {
    const { roles, zone, host = '', advertisedClientUrls: clientUrls, dataDirectory, joinAddresses } = config
    const hasJoined = joinAddresses.length > 0
    const hasRoles = roles !== undefined
    const copyOptions = { ...platform, dataDirectory, hasRoles }
    if (hasJoined) await CatalogCopy.checkRoles(copyOptions)
    // The processes that a new member wants follow later, so that it can join while the cluster cannot have any yet.
    const description = {
      roles,
      zone,
      host,
      clientUrls,
      versionMax: clusterVersionMax,
      ...processFields({ roleProcess: config.roleProcess }),
    }
    const joinDescription = hasJoined && hasRoles ? encodeDescription(description) : undefined
    let wired: WiredNode | undefined
    const failed = (error: unknown): void => platform.failed(withUnreplicatedWrites(error, wired))
    const groupZero = await openGroupZero({ ...config, joinDescription }, { ...platform, failed })
    const { node, core } = groupZero
    parts.add(node)
    platform.overrides?.opened?.(node)
    await recoverCatalog({
      ...config,
      ...platform,
      node,
      catalog: catalogOf(node.group, core, platform.time),
    })
    const copy = hasJoined ? await CatalogCopy.open(copyOptions) : undefined
    wired = new WiredNode(config, platform, { ...groupZero, copy }, parts)
    return wired
  }

  private constructor(
    config: NodeConfig,
    platform: NodePlatform,
    groupZero: GroupZero & { readonly copy: CatalogCopy | undefined },
    parts: Parts,
  ) {
    const { node, core, backend, copy } = groupZero
    const { group } = node
    this.config = config
    this.platform = platform
    this.node = node
    this.core = core
    this.backend = backend
    this.#copy = copy
    this.isOutsideCore = copy !== undefined
    this.servesOnlyRedis = this.isOutsideCore && config.roles === undefined
    this.parts = parts
    this.cluster = parts.add(
      openCluster({
        ...config,
        ...platform,
        node,
        copy,
        catalog: catalogOf(group, core, platform.time),
        applied: core,
        version: platform.build.version,
        commit: platform.build.commit,
        splitRule: config.redisSplitRule,
      }),
    )
    tellStarting(this.cluster.gossip)
    if (hasOldLog(node)) deferDrain(this.cluster.rpc, platform.time)
    const { catalog } = this.cluster
    const common = { ...config, ...platform, node, group, core, catalog }
    this.catalog = catalog
    this.cluster.nodes.beforeGrowth = () => this.beforeGrowth()
    this.access = accessOf(this)
    const controller = parts.add(openPlacementControl(config, platform, this))
    this.controller = controller
    // A node may hold partitions even if it serves no Kafka clients.
    this.broker = parts.add(
      new TopicBroker({
        ...common,
        ...this.cluster,
        controller,
        ...platform.overrides?.broker?.(node),
      }),
    )
    this.quota = quotaOf(groupZero, config.quotaBytes, platform.time)
    const users = this.access.control
    const { cluster, broker, quota, isOutsideCore } = this
    this.jobs = openJobs(
      config,
      platform,
      { ...groupZero, cluster, broker, quota, users, isOutsideCore },
      parts,
    )
    const processes = new ProcessHealth({
      ...this.cluster,
      self: group.nodeId,
      wanted: config.processes ?? [],
      isConnected: (id) => node.unreachableMs(id) === 0,
      ownProblem: async () =>
        config.roleProcess === undefined ? undefined : await this.health.checkRoleProcess(),
    })
    this.processes = processes
    const degradation = new Degradation({ ...platform, node, cluster: this.cluster })
    this.degradation = degradation
    const { coreCalls, liveness } = this.cluster
    const dataNode = coreCalls && liveness.voters && new CoreHealth(coreCalls, liveness.voters)
    this.health = parts.add(
      new MemberHealth({ ...common, processes, degradation, quota: this.quota, dataNode }),
    )
    if (!this.isOutsideCore) serveCoreSpace(this.cluster.rpc, () => this.health.isClusterFull)
    this.transact = recordTransactions({ ...common, outbox: this.broker.outbox, quota: this.quota })
    const { compaction: policy } = config
    if (policy.kind !== 'off' && !this.isOutsideCore)
      parts.add(
        new AutoCompaction({ ...common, policy, backend, gossip: this.cluster.gossip, quota: this.quota }),
      )
    parts.add(new TokenKeyCreation(common))
    const { scrub = { bytesPerSecond: 0, intervalMs: 0 } } = config
    this.scrubber = parts.add(new Scrubber({ ...common, ...scrub, sections: () => node.damage.sections() }))
  }

  /**
   * Resolves when the node is up to date and the cluster knows its data directory. From then on, the cluster notices if this node
   * loses an acknowledged write. After ten seconds without a leader it resolves anyway, and the node serves what it can.
   * It waits without a limit for the users, if it has joined or is being repaired, and for root, if there is an initial password.
   * Errors: `stopped`; `no-leader` for a new data member; `flag-invalid` if `--redis-mode` contradicts the cluster.
   */
  async ready(): Promise<void> {
    const { time, logger } = this.platform
    // A log that has lost entries may have an old member list and old users, so this node must not serve from it.
    while (this.node.raft.hasLostEntries === true) {
      const isWhole = (): boolean => this.node.raft.hasLostEntries !== true
      await this.node.group.waitApplied(isWhole, { timeoutMs: wholeLogPollMs }).catch((error: unknown) => {
        if (!isQuorateError(error, ...notReadyCodes)) throw error
      })
    }
    const deadlineMs = time.monotonicMs() + readyTimeoutMs
    let isCurrent = true
    try {
      await this.node.group.readBarrier({ timeoutMs: readyTimeoutMs })
      await this.node.published({ timeoutMs: deadlineMs - time.monotonicMs() })
      await awaitOverdueLeases(this.node.group, this.core, time)
    } catch (error) {
      if (!isQuorateError(error, ...notReadyCodes)) throw error
      isCurrent = false
      await awaitKnownUsers({ node: this.node, users: this.access.control, time, logger })
      logger.log('warn', 'serving-without-leader', { cause: error.message })
    }
    if (this.servesOnlyRedis && this.#copy !== undefined) {
      const old = catalogOf(this.node.group, this.core, time)
      await moveMemberEntries({ old, isCurrent, copy: this.#copy, logger })
    }
    await this.cluster.ready()
    checkRedisMode(this.config.redisMode, this.catalog)
    const { config, platform, catalog, access, isOutsideCore } = this
    if (!isOutsideCore) {
      const users = kafkaAccess(access, catalog, config, platform)
      const migrated = this.parts.add(new PatternRoleMigration(users, platform)).run()
      if (isCurrent) await migrated
    }
    if (config.readInitialRootPassword !== undefined)
      await awaitInitialRoot(config.readInitialRootPassword, { ...platform, catalog, access, isOutsideCore })
  }

  /** Listens for Kafka and Redis clients, and starts webhooks and gossip. Errors: `address-in-use`, `address-invalid`. */
  async serve(): Promise<ServedProtocols> {
    const { config, platform, node, catalog, cluster, access, broker, health } = this
    const { parts } = this
    const topics = { broker, access: kafkaAccess(access, catalog, config, platform) }
    const kafka = parts.addFront(
      await serveKafka(config, platform, { ...topics, cluster, degradation: this.degradation }),
    )
    const targetRule = migrateTargets(config.webhookNetworks, platform.webhooks?.openEndpoints)
    const environment = { ...platform.redis, targetRule }
    const redis = parts.add(
      await serveRedis(config, environment, {
        ...cluster,
        node,
        catalog,
        controller: this.controller,
        access: { ...access, writer: this.servesOnlyRedis ? undefined : topics.access },
        disk: platform.disk,
        isOutsideCore: this.isOutsideCore,
        isRoleProcess: config.roleProcess !== undefined,
        partBytesMax: platform.overrides?.redisPartBytesMax,
        created: (databases) => {
          this.redis = databases
        },
      }),
    )
    health.redis = { databases: redis.databases, hasClients: redis.clients !== undefined }
    const webhooks = kafka.own && serveWebhooks(config, platform, { ...topics, own: kafka.own })
    if (webhooks !== undefined) parts.addFront(webhooks)
    this.served = { kafka, webhooks, redis }
    health.serve()
    const [listening] = redis.addresses
    tellAddresses(cluster.gossip, {
      kafka: kafka.advertised,
      redis: listening && advertisedAs(listening, config.advertisedRedis),
    })
    cluster.gossip.start()
    this.controller.start()
    watchFounder(this)
    // The health also stops first, to notify the clients that watch it while they are connected.
    parts.addFront({ stop: () => health.stop() })
    return this.served
  }

  /** Lets a member of the core take part in a continuous backup. Call it after `serve`. */
  scheduleBackups(url: string, backUp: RunBackup): void {
    const { platform, node, catalog, health } = this
    const { group } = node
    const isFit = (): boolean =>
      node.raft.configuration.voters.includes(group.nodeId) && !health.condition().alarms.includes('corrupt')
    this.backupSchedule = this.parts.add(
      new BackupSchedule({ ...platform, url, backUp, catalog, group, isFit }),
    )
  }

  /** Runs a step of the stop, each only once. All processes of a node must end a step before any begins the next. */
  async prepareStop(step: StopStep): Promise<void> {
    if (!this.#stopSteps.has(step))
      this.#stopSteps.set(
        step,
        step === 'stop-clients' ? this.#stopClients() : this.backupSchedule?.catchUp(),
      )
    await this.#stopSteps.get(step)
  }

  async #stopClients(): Promise<void> {
    await Promise.all([this.parts.stopFront(), this.served?.redis.stopClients()])
  }

  /** A clean stop. After a failure, only the parts are stopped. */
  async stop(): Promise<void> {
    if (this.backupSchedule !== undefined) for (const step of stopSteps) await this.prepareStop(step)
    await this.parts.stop()
  }

  /**
   * Resolves when a node may be added. Errors: `no-leader` before a single node serves, and those of `Databases.beforeGrowth`.
   */
  async beforeGrowth(): Promise<void> {
    if (this.served !== undefined) return await this.served.redis.databases.beforeGrowth()
    if (this.config.redisAddresses.length > 0 && this.cluster.nodes.listMembers().ids.length === 1)
      throw startingError()
  }

  /** The caller must close it. Error: `no-leader` before the node serves. */
  openIncrements(): IncrementSource {
    const { platform, core, catalog, broker, redis: databases } = this
    if (databases === undefined) throw startingError()
    return new IncrementSource({ ...platform, core, catalog, backups: broker.backups, databases })
  }

  /** Errors: `no-leader` before the node serves, and those of `Databases.backUp`. */
  backUpRedis(acceptsImage: boolean, offline?: readonly number[]): ReturnType<Databases['backUp']> {
    if (this.redis === undefined) throw startingError()
    return this.redis.backUp(acceptsImage, offline)
  }
}

function startingError(): QuorateError {
  return new QuorateError('no-leader', 'this member is still starting')
}

function accessOf({ catalog, platform, node, cluster, isOutsideCore, parts }: WiredNode): NodeAccess {
  const control = new AccessControl(catalog)
  const authenticator = platform.createAuthenticator({
    users: control,
    async keepVerifiers(user, credentials) {
      const accessVersion = control.version
      const changes = verifierChanges(catalog, user, credentials)
      if (changes.length > 0) await catalog.commit(changes, { timeoutMs: verifiersTimeoutMs, accessVersion })
    },
  })
  const lease = new NodeAccessLease({
    self: node.group.nodeId,
    isInCore: !isOutsideCore,
    users: control,
    catalog,
    nodes: cluster.nodes,
    rpc: cluster.rpc,
    time: platform.time,
    logger: platform.logger,
    // A node outside the core stores its copy before it shows it.
    isDurable: () => isOutsideCore || node.marks.durableAppliedIndex >= control.version,
    isConnected: (id) => node.unreachableMs(id) === 0,
    servesWithoutLogin: async (id) => (await cluster.liveness.directReport(id))?.needsLogin === false,
    onConnected(listener) {
      node.peers.onConnected = listener
    },
  })
  return { control, authenticator, lease: parts.add(lease) }
}
