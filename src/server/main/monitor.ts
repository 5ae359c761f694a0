import type { Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { GossipMember } from '../../cluster/liveness/index.ts'
import { membersViewOf, type NodeTable } from '../../cluster/nodes/index.ts'
import { type Applied, type ConsistentCore, everyKey, plainRange } from '../../etcd/mvcc/index.ts'
import type { MembersView } from '../../etcd/server/index.ts'
import { CallCounts } from '../../net/grpc/index.ts'
import { parseAddress, type QuorateNode } from '../../replication/groups/index.ts'
import type { StoreBackend } from '../../replication/tables/index.ts'
import type { MeasuredBudget } from './budget.ts'
import { budgetFamilies } from './budget-metrics.ts'
import type { ServerConfig } from './config.ts'
import { addressText, type Instruments } from './environment.ts'
import { LoopLagWindow } from './loop-lag.ts'
import { MemberHealth } from './member-health.ts'
import { metricText, withoutNames } from './metric-text.ts'
import { metricsText } from './metrics.ts'
import { OperationCounts } from './operation-counts.ts'
import { ProbeCounts } from './probes.ts'
import { redisFamilies, type ServedClients } from './redis-metrics.ts'
import type { ServerStatus } from './status.ts'
import type { StatusSource } from './status-http.ts'
import { StoreQuota } from './store-quota.ts'
import type { TopicMeasures } from './topic-measures.ts'
import { topicFamilies } from './topic-metrics.ts'
import { etcdVersion } from './version.ts'
import { webhookFamilies } from './webhooks.ts'

export interface MonitoredParts {
  readonly config: ServerConfig
  readonly time: Time
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  readonly backend: StoreBackend
  readonly instruments: Instruments
  readonly topics: TopicMeasures
  readonly gossip: GossipMember
  readonly budget: Pick<MeasuredBudget, 'status'>
  readonly members: NodeTable
  /** Clients need permissions. */
  readonly access: { readonly isEnabled: boolean }
}

/** Collects the status, the metrics and the health of a running server. Reading them does not change them. */
export class ServerMonitor implements StatusSource {
  readonly health: MemberHealth
  readonly quota: StoreQuota
  readonly calls: CallCounts = new CallCounts()
  readonly probes: ProbeCounts = new ProbeCounts()
  readonly #parts: MonitoredParts
  readonly #operations: OperationCounts
  readonly #lag: LoopLagWindow
  readonly #startedMs: number
  #failedProposals = 0
  /** Undefined if this member serves no Redis clients. */
  redis: ServedClients | undefined

  constructor(parts: MonitoredParts) {
    this.#parts = parts
    const { config, time, node, core, backend, instruments } = parts
    this.quota = new StoreQuota(config.quotaBytes, {
      get revision() {
        return core.revision
      },
      get compactRevision() {
        return core.compactRevision
      },
      usedBytes: () => backend.sizeBytes().used + core.pending.bytes,
    })
    this.health = new MemberHealth({
      group: node.group,
      core,
      time,
      quota: this.quota,
      roundTrip: (leader, seconds) => instruments.roundTrip(leader, seconds),
    })
    this.#operations = new OperationCounts(core)
    this.#lag = new LoopLagWindow(time)
    this.#startedMs = time.monotonicMs()
  }

  /** Of the data of Redis clients. */
  dataProblems: () => readonly string[] = () => []

  viewMembers(): MembersView {
    const { gossip, members } = this.#parts
    return membersViewOf(gossip, members)
  }

  proposalFailed(): void {
    this.#failedProposals++
  }

  status(): ServerStatus {
    const { config, time, node, core, backend, topics } = this.#parts
    const { rss, heapUsed } = process.memoryUsage()
    const own = node.group.status()
    // The group of a data member is only its own, and nobody else counts on that leader.
    const group =
      config.joinAddresses.length === 0 ? own : { ...own, role: 'follower' as const, isLearner: true }
    return {
      name: config.name,
      clusterId: node.group.clusterId,
      memberId: node.group.nodeId,
      version: etcdVersion,
      group: { ...group, problems: [...group.problems, ...this.dataProblems()] },
      alarms: this.health.alarms.list(),
      failedProposals: this.#failedProposals,
      log: node.log.gauges,
      store: { ...backend.sizeBytes(), quota: this.quota.bytes },
      core: { revision: core.revision, compactRevision: core.compactRevision, ...core.counts },
      topics: topics.counts(),
      ...(this.redis && {
        redis: { connections: this.redis.counts.connections, keys: this.redis.keyCount() },
      }),
      loopLagMs: this.#lag.read(),
      memory: { residentBytes: rss, heapUsedBytes: heapUsed },
      budget: this.#parts.budget.status(),
      uptimeSeconds: (time.monotonicMs() - this.#startedMs) / 1_000,
      members: this.viewMembers(),
    }
  }

  async metrics(isForOperators: boolean): Promise<string> {
    const { calls, probes } = this
    const { instruments, topics, access } = this.#parts
    const memberAt = (address: string): NodeId | undefined => this.#memberAt(address)
    const families = [...topicFamilies(await topics.read()), ...webhookFamilies(topics.webhooks)]
    const ofRedis = this.redis === undefined ? '' : metricText(redisFamilies(this.redis))
    const ofTopics = metricText(access.isEnabled && !isForOperators ? withoutNames(families) : families)
    const status = this.status()
    const keys = this.keyCount()
    const operations = this.#operations
    const members = this.#parts.node.group.members().map(({ id }) => id)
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
    return ofMember + metricText(budgetFamilies(status.budget)) + ofTopics + ofRedis
  }

  stop(): void {
    this.health.stop()
    this.#lag.stop()
  }

  /** Undefined while a snapshot replaces the state. */
  keyCount(): number | undefined {
    try {
      // The index knows the number, so the range needs one step.
      const { value } = this.#parts.core.range({ ...plainRange(everyKey), countOnly: true }).next()
      return value?.kind === 'range' ? value.count : undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }

  /** The member with this "host:port" as a peer URL or in --peer-dial. */
  #memberAt(address: string): NodeId | undefined {
    const { node, config } = this.#parts
    const member = node.group.members().find(({ name, peerUrls }) => {
      const addresses = [...peerUrls.map(parseAddress), config.dialAddresses.get(name)]
      return addresses.some((candidate) => candidate !== undefined && addressText(candidate) === address)
    })
    return member?.id
  }
}
