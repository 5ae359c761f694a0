import { outagesOf } from '../../base/outages/index.ts'
import { isQuorateError, type NodeId, noNode } from '../../base/util/index.ts'
import type { PlacementView } from '../../cluster/controller/index.ts'
import type { DirectReport } from '../../cluster/liveness/index.ts'
import { membersViewOf } from '../../cluster/nodes/index.ts'
import { everyKey, plainRange } from '../../etcd/mvcc/index.ts'
import { CallCounts } from '../../net/grpc/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import type { MeasuredBudget } from '../budget/index.ts'
import type { ProcessRestarts } from '../checkup/index.ts'
import { directReportOf, etcdVersion, type WiredNode } from '../wiring/index.ts'
import { backupFamilies } from './backup-metrics.ts'
import { budgetFamilies, degradationFamily } from './budget-metrics.ts'
import { damageFamilies, damageOf, damageProblems } from './damage.ts'
import { clockFamily, peerFamilies, readinessFamily, readinessOf, restartFamily } from './health-metrics.ts'
import { History } from './history.ts'
import { readingOf } from './history-reading.ts'
import { addressText, type Instruments } from './instruments.ts'
import { JobMetrics } from './job-metrics.ts'
import { LoopLagWindow } from './loop-lag.ts'
import { type Family, metricText, withoutNames } from './metric-text.ts'
import { nodeFamilies } from './metrics.ts'
import { openTransactionsOf } from './open-transactions.ts'
import { OperationCounts } from './operation-counts.ts'
import { placementFamilies } from './placement-metrics.ts'
import { ProbeCounts } from './probes.ts'
import { ProcessReports } from './process-reports.ts'
import { RecentSyncs } from './recent-syncs.ts'
import { keyCountsOf, redisFamilies } from './redis-metrics.ts'
import { schemaFamilies } from './schema-metrics.ts'
import { securityFamilies } from './security-metrics.ts'
import type { ServerStatus } from './status.ts'
import { plain, type StatusSource } from './status-http.ts'
import { streamFamilies } from './stream-metrics.ts'
import { TopicMeasures } from './topic-measures.ts'
import { topicFamilies, transactionFamily, webhookFamilies, webhookProblemFamily } from './topic-metrics.ts'
import { Volume } from './volume.ts'

const coreLostWarning =
  'the core of the cluster is not available: etcd calls and changes of topics, users and placement fail'

export interface MonitoredParts {
  readonly wired: WiredNode
  readonly dataDirectory: string
  readonly instruments: Instruments
  readonly budget: Pick<MeasuredBudget, 'status'>
  readonly restarts?: (() => readonly ProcessRestarts[]) | undefined
}

/** Collects the status, the metrics and the health of a running server. Reading them does not change them. */
export class ServerMonitor implements StatusSource {
  readonly health: WiredNode['health']
  readonly calls: CallCounts = new CallCounts()
  readonly probes: ProbeCounts = new ProbeCounts()
  /** The replies of the schema registry, by their HTTP status. */
  readonly schemaReplies: Map<number, number> = new Map()
  readonly history: History
  readonly syncs: RecentSyncs
  readonly volume: Volume
  readonly #parts: MonitoredParts
  readonly #topics: TopicMeasures
  /** Undefined outside the core. */
  readonly #jobs: JobMetrics | undefined
  readonly #operations: OperationCounts
  readonly #processes: ProcessReports
  readonly #lag: LoopLagWindow
  readonly #startedMs: number
  #scrapedMs: number
  #placement: Promise<PlacementView> | undefined

  constructor(parts: MonitoredParts) {
    const { wired } = parts
    const { time } = wired.platform
    this.#parts = parts
    this.health = wired.health
    this.#topics = new TopicMeasures(wired.broker, time, () => wired.served?.kafka)
    const leadsKeys = (): boolean => wired.node.group.isSettledLeader
    this.#jobs = wired.isOutsideCore ? undefined : new JobMetrics({ jobs: wired.jobs, time, leadsKeys })
    this.#operations = new OperationCounts(wired.core)
    this.#processes = new ProcessReports({
      rpc: wired.cluster.rpc,
      processes: () => wired.processes.all,
      ownFamilies: (isForOperators) => this.#families(isForOperators),
      ownStatus: () => plain(this.#processStatus()),
    })
    this.#lag = new LoopLagWindow(time)
    this.history = new History(time, () => readingOf(wired, this.calls))
    this.syncs = new RecentSyncs(time, () => wired.node.log.gauges.writeTimes.counts)
    this.volume = new Volume(parts.dataDirectory, time)
    this.#startedMs = time.monotonicMs()
    this.#scrapedMs = this.#startedMs
  }

  /** The time since the last request for the metrics, or since the start. */
  get unscrapedMs(): number {
    return this.#parts.wired.platform.time.monotonicMs() - this.#scrapedMs
  }

  /** How often a damaged file was reported since the start. */
  get damageReports(): number {
    return this.#parts.instruments.damageReports
  }

  get restarts(): readonly ProcessRestarts[] {
    return this.#parts.restarts?.() ?? []
  }

  status(): ServerStatus {
    const { wired } = this.#parts
    const { config, platform, node, core, backend, cluster } = wired
    const redis = wired.served?.redis.clients
    const { rss, heapUsed } = process.memoryUsage()
    const databases = wired.redis?.status()
    const own = node.group.status()
    // A data member leads a private group 0, which means nothing to the cluster.
    const leader = cluster.liveness.voters?.isLost ? noNode : own.leader
    const group = wired.isOutsideCore ? { ...own, role: 'follower' as const, isLearner: true, leader } : own
    const damage = damageOf(wired)
    const { total, used, jobs } = backend.sizeBytes()
    const problems = [
      ...group.problems,
      ...(wired.redis?.problems ?? []),
      ...damageProblems(damage),
      ...wired.processes.problems,
    ]
    return {
      name: config.name,
      clusterId: node.group.clusterId,
      memberId: node.group.nodeId,
      version: etcdVersion,
      quorateVersion: platform.build.version,
      quorateCommit: platform.build.commit,
      group: { ...group, problems },
      alarms: this.health.alarms.list(),
      failedProposals: wired.failedProposals,
      log: node.log.gauges,
      ...damage,
      store: { total, used: used - jobs, quota: wired.quota.bytes },
      core: { revision: core.revision, compactRevision: core.compactRevision, ...core.counts },
      topics: this.#topics.counts(),
      ...(redis && {
        redis: { connections: redis.counts.connections, keys: keyCountsOf(redis, databases)[0] ?? 0 },
      }),
      ...(databases && { redisDatabases: databases }),
      warnings: [
        ...(wired.redis?.warnings ?? []),
        ...(cluster.liveness.voters?.isLost ? [coreLostWarning] : []),
      ],
      loopLagMs: this.#lag.read(),
      memory: { residentBytes: rss, heapUsedBytes: heapUsed },
      budget: this.#parts.budget.status(),
      sickness: wired.degradation.causes,
      uptimeSeconds: (platform.time.monotonicMs() - this.#startedMs) / 1_000,
      members: membersViewOf(cluster.gossip, cluster.nodes),
    }
  }

  directReport(): DirectReport {
    return directReportOf(this.#parts.wired)
  }

  /** Asks the leader of group 0. Concurrent calls share one request. */
  placement(): Promise<PlacementView> {
    this.#placement ??= this.#parts.wired.controller.view().finally(() => {
      this.#placement = undefined
    })
    return this.#placement
  }

  processStatuses(): Promise<object | undefined> {
    return this.#processes.statuses()
  }

  async metrics(isForOperators: boolean): Promise<string> {
    const { platform, processes } = this.#parts.wired
    this.#scrapedMs = platform.time.monotonicMs()
    // The clock is read first, because Prometheus compares it with the start of its request.
    const clock = clockFamily(platform.time.wallMs())
    const [families, readiness] = await Promise.all([
      this.#families(isForOperators).then((own) => this.#processes.withProcesses(own, isForOperators)),
      readinessOf(this.health),
    ])
    return metricText([
      ...families,
      clock,
      readinessFamily(readiness),
      restartFamily(processes.all, this.restarts),
    ])
  }

  stop(): void {
    this.#lag.stop()
    this.syncs.stop()
    this.history.stop()
  }

  /** Returns the number of live keys, or undefined while a snapshot replaces the state. */
  keyCount(): number | undefined {
    try {
      // The index knows the number, so the range needs one step.
      const { value } = this.#parts.wired.core.range({ ...plainRange(everyKey), countOnly: true }).next()
      return value?.kind === 'range' ? value.count : undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }

  async #families(isForOperators: boolean): Promise<readonly Family[]> {
    const { instruments, wired } = this.#parts
    const { redis, webhooks } = wired.served ?? {}
    const measured = await this.#topics.read()
    const ofTopics = [
      ...topicFamilies(measured),
      ...streamFamilies(measured.committed),
      ...((await this.#jobs?.families()) ?? []),
      transactionFamily(openTransactionsOf(wired)),
      ...webhookFamilies(webhooks?.counts ?? new Map()),
      webhookProblemFamily(webhooks?.problems() ?? new Map()),
    ]
    const ofSecurity = await securityFamilies(wired)
    const status = this.status()
    return [
      ...nodeFamilies({
        status,
        keys: this.keyCount(),
        operations: this.#operations,
        members: wired.node.group.members().map(({ id }) => id),
        instruments,
        calls: this.calls,
        probes: this.probes,
        abandonedCount: outagesOf(wired.platform.time).abandonedCount,
        memberAt: (address) => this.#memberAt(address),
      }),
      ...budgetFamilies(status.budget),
      degradationFamily(status.sickness),
      ...damageFamilies(damageOf(wired), this.damageReports),
      ...backupFamilies(wired),
      ...placementFamilies(wired),
      ...peerFamilies(wired, status.members),
      ...schemaFamilies(wired.catalog, this.schemaReplies),
      ...ofSecurity,
      ...(wired.access.control.isEnabled && !isForOperators ? withoutNames(ofTopics) : ofTopics),
      ...redisFamilies(redis?.clients, status.redisDatabases),
    ]
  }

  /** The part of the status that a role process has for itself. */
  #processStatus(): object {
    const { memberId, group, log, scrub, topics, redis, redisDatabases, loopLagMs, memory, uptimeSeconds } =
      this.status()
    const { problems } = group
    return {
      id: memberId,
      pid: process.pid,
      problems,
      log,
      scrub,
      topics,
      redis,
      redisDatabases,
      loopLagMs,
      memory,
      uptimeSeconds,
    }
  }

  /** The member with this "host:port" as a peer URL or in --peer-dial. */
  #memberAt(address: string): NodeId | undefined {
    const { node, config } = this.#parts.wired
    const member = node.group.members().find(({ name, peerUrls }) => {
      const addresses = [...peerUrls.map(parseAddress), config.dialAddresses.get(name)]
      return addresses.some((candidate) => candidate !== undefined && addressText(candidate) === address)
    })
    return member?.id
  }
}
