import { isQuorateError, type NodeId, noNode } from '../../base/util/index.ts'
import type { PlacementView } from '../../cluster/controller/index.ts'
import { membersViewOf } from '../../cluster/nodes/index.ts'
import { everyKey, plainRange } from '../../etcd/mvcc/index.ts'
import { CallCounts } from '../../net/grpc/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import type { MeasuredBudget } from '../budget/index.ts'
import { etcdVersion, type WiredNode } from '../wiring/index.ts'
import { budgetFamilies } from './budget-metrics.ts'
import { damageFamilies, damageOf, damageProblems } from './damage.ts'
import { History } from './history.ts'
import { readingOf } from './history-reading.ts'
import { addressText, type Instruments } from './instruments.ts'
import { LoopLagWindow } from './loop-lag.ts'
import { metricText, withoutNames } from './metric-text.ts'
import { metricsText } from './metrics.ts'
import { OperationCounts } from './operation-counts.ts'
import { placementFamilies } from './placement-metrics.ts'
import { ProbeCounts } from './probes.ts'
import { keyCountsOf, redisFamilies } from './redis-metrics.ts'
import { schemaFamilies } from './schema-metrics.ts'
import { securityFamilies } from './security-metrics.ts'
import type { ServerStatus } from './status.ts'
import type { StatusSource } from './status-http.ts'
import { TopicMeasures } from './topic-measures.ts'
import { topicFamilies, webhookFamilies } from './topic-metrics.ts'

const coreLostWarning =
  'the core of the cluster is not available: etcd calls and changes of topics, users and placement fail'

export interface MonitoredParts {
  readonly wired: WiredNode
  readonly instruments: Instruments
  readonly budget: Pick<MeasuredBudget, 'status'>
}

/** Collects the status, the metrics and the health of a running server. Reading them does not change them. */
export class ServerMonitor implements StatusSource {
  readonly health: WiredNode['health']
  readonly calls: CallCounts = new CallCounts()
  readonly probes: ProbeCounts = new ProbeCounts()
  /** The replies of the schema registry, by their HTTP status. */
  readonly schemaReplies: Map<number, number> = new Map()
  readonly history: History
  readonly #parts: MonitoredParts
  readonly #topics: TopicMeasures
  readonly #operations: OperationCounts
  readonly #lag: LoopLagWindow
  readonly #startedMs: number
  #placement: Promise<PlacementView> | undefined

  constructor(parts: MonitoredParts) {
    const { wired } = parts
    const { time } = wired.platform
    this.#parts = parts
    this.health = wired.health
    this.#topics = new TopicMeasures(wired.broker, time, () => wired.served?.kafka)
    this.#operations = new OperationCounts(wired.core)
    this.#lag = new LoopLagWindow(time)
    this.history = new History(time, () => readingOf(wired, this.calls))
    this.#startedMs = time.monotonicMs()
  }

  status(): ServerStatus {
    const { wired } = this.#parts
    const { config, platform, node, core, backend, cluster } = wired
    const redis = wired.served?.redis.clients
    const { rss, heapUsed } = process.memoryUsage()
    const databases = wired.redis?.status()
    const own = node.group.status()
    // A data member leads a private group 0, which means nothing to the cluster.
    const leader = cluster.coreCalls?.isLost ? noNode : own.leader
    const group = wired.isDataMember ? { ...own, role: 'follower' as const, isLearner: true, leader } : own
    const damage = damageOf(wired)
    const problems = [...group.problems, ...(wired.redis?.problems ?? []), ...damageProblems(damage)]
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
      store: { ...backend.sizeBytes(), quota: wired.quota.bytes },
      core: { revision: core.revision, compactRevision: core.compactRevision, ...core.counts },
      topics: this.#topics.counts(),
      ...(redis && {
        redis: { connections: redis.counts.connections, keys: keyCountsOf(redis, databases)[0] ?? 0 },
      }),
      ...(databases && { redisDatabases: databases }),
      warnings: [...(wired.redis?.warnings ?? []), ...(cluster.coreCalls?.isLost ? [coreLostWarning] : [])],
      loopLagMs: this.#lag.read(),
      memory: { residentBytes: rss, heapUsedBytes: heapUsed },
      budget: this.#parts.budget.status(),
      uptimeSeconds: (platform.time.monotonicMs() - this.#startedMs) / 1_000,
      members: membersViewOf(cluster.gossip, cluster.nodes),
    }
  }

  /** Asks the leader of group 0. Concurrent calls share one request. */
  placement(): Promise<PlacementView> {
    this.#placement ??= this.#parts.wired.controller.view().finally(() => {
      this.#placement = undefined
    })
    return this.#placement
  }

  async metrics(isForOperators: boolean): Promise<string> {
    const { calls, probes } = this
    const { instruments, wired } = this.#parts
    const { redis, webhooks } = wired.served ?? {}
    const memberAt = (address: string): NodeId | undefined => this.#memberAt(address)
    const families = [
      ...topicFamilies(await this.#topics.read()),
      ...webhookFamilies(webhooks?.counts ?? new Map()),
    ]
    const ofTopics = metricText(
      wired.access.control.isEnabled && !isForOperators ? withoutNames(families) : families,
    )
    const ofSecurity = await securityFamilies(wired)
    const status = this.status()
    const ofRedis = metricText(redisFamilies(redis?.clients, status.redisDatabases))
    const keys = this.keyCount()
    const operations = this.#operations
    const members = wired.node.group.members().map(({ id }) => id)
    const ofMember = metricsText({
      status,
      keys,
      operations,
      members,
      instruments,
      calls,
      probes,
      memberAt,
    })
    return (
      ofMember +
      metricText([
        ...budgetFamilies(status.budget),
        ...damageFamilies(damageOf(wired)),
        ...placementFamilies(wired),
        ...schemaFamilies(wired.catalog, this.schemaReplies),
        ...ofSecurity,
      ]) +
      ofTopics +
      ofRedis
    )
  }

  stop(): void {
    this.#lag.stop()
    this.history.stop()
  }

  /** Undefined while a snapshot replaces the state. */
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
