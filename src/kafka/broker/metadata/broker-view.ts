import type { Logger, Time, Timer } from '../../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import type { Liveness } from '../../../cluster/liveness/index.ts'
import type { PlacementServices } from '../../../cluster/placement/index.ts'
import type { MemberIds, QuorateNode } from '../../../replication/groups/index.ts'
import {
  type BrokerAddress,
  groupOf,
  type PartitionLeader,
  type PartitionReplicas,
  type Topic,
} from '../contract/index.ts'
import { shownReplicas } from './shown-replicas.ts'
import { brokersChange, type RegisteredBroker, type TopicTable } from './topic-table.ts'

export interface BrokerViewOptions extends Pick<PlacementServices, 'placements' | 'directory'> {
  readonly node: Pick<QuorateNode<unknown>, 'group'>
  readonly nodes: { list(): MemberIds }
  readonly catalog: Pick<Catalog, 'update'>
  readonly liveness: Pick<Liveness, 'offline'>
  readonly table: TopicTable
  readonly time: Time
  readonly logger: Logger
}

/** The present brokers, derived from `registered` and `nodes`. It is valid until one of these is replaced. */
interface Listed {
  readonly registered: readonly RegisteredBroker[]
  readonly nodes: MemberIds
  readonly brokers: readonly RegisteredBroker[]
  readonly byMember: ReadonlyMap<NodeId, RegisteredBroker>
  readonly byId: ReadonlyMap<number, RegisteredBroker>
}

const registerTimeoutMs = 5_000
const registerRetryMs = 1_000
/** The set of offline members is cached for this long, because one response looks at it for each of its partitions. */
const offlineCacheMs = 20

/**
 * The nodes and groups of the cluster in Kafka's terms, on a node with or without a replica.
 *
 * A broker is a node that has published the address of a Kafka listener. Any other node may hold replicas and vote, but clients
 * do not see it, and it passes the leadership on to a broker.
 */
export class BrokerView {
  readonly #options: BrokerViewOptions
  #listed: Listed | undefined
  #offline: { readonly atMs: number; readonly members: ReadonlySet<NodeId> } | undefined
  /** Runs between two attempts to register. */
  #retry: Timer | undefined
  #isStopped = false

  constructor(options: BrokerViewOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
    this.#retry?.cancel()
  }

  /** All brokers, including those that are down. */
  get brokers(): readonly RegisteredBroker[] {
    return this.#list().brokers
  }

  brokerOf(member: NodeId | undefined): RegisteredBroker | undefined {
    return member === undefined ? undefined : this.#list().byMember.get(member)
  }

  memberOf(broker: number): NodeId | undefined {
    return this.#list().byId.get(broker)?.member
  }

  offlineBrokers(): ReadonlySet<number> {
    return new Set(this.#idsOf([...this.offlineMembers()]))
  }

  /** Returns the node ids of the brokers that are down. */
  offlineMembers(): ReadonlySet<NodeId> {
    const { time, liveness } = this.#options
    const atMs = time.monotonicMs()
    if (this.#offline === undefined || atMs - this.#offline.atMs >= offlineCacheMs)
      this.#offline = { atMs, members: liveness.offline([...this.#list().byMember.keys()]) }
    return this.#offline.members
  }

  /** Returns the leader of a partition group. The epoch is -1 until this node has heard of a term. */
  leaderOf(group: number): PartitionLeader {
    const { leader, term } = this.#options.directory.locate(group)
    return { broker: this.brokerOf(leader), epoch: term === 0 ? -1 : term }
  }

  replicasOf(topic: Topic, partition: number): PartitionReplicas {
    const { placements, directory, table } = this.#options
    const number = groupOf(topic, partition)
    const placement = placements.get(number)
    const { leader, voters, learners, lagging } = directory.locate(number)
    const entry =
      placement ?? table.group(number) ?? placements.pendingSplits().find(({ child }) => child === number)
    const planned = placement?.former ?? entry?.voters ?? []
    // The planner's learners are the targets of a move, and no replicas yet. Without the planner, learners are permanent.
    const isPlanned = placement !== undefined && placements.isActive
    const known = isPlanned ? voters : [...voters, ...learners]
    const members = known.length > 0 ? known : planned
    const holders = this.#idsOf(members).sort((left, right) => left - right)
    const replicas = shownReplicas(topic, partition, {
      holders,
      copies: isPlanned ? placement.voters.length : holders.length,
      preferred: this.brokerOf((placement ?? table.group(number))?.leader)?.id,
      leader: this.brokerOf(leader)?.id,
    })
    const behind = this.#idsOf([...lagging, ...this.offlineMembers()])
    return { replicas, inSync: replicas.filter((id) => holders.includes(id) && !behind.includes(id)) }
  }

  /** The voter that should lead a group of this node: the planned one, unless clients could then reach no leader. */
  servingLeader(group: number, planned: NodeId | undefined): NodeId | undefined {
    const { node, directory } = this.#options
    const isBroker = (id: NodeId | undefined): boolean => this.brokerOf(id) !== undefined
    if (isBroker(node.group.nodeId)) return isBroker(planned) ? planned : undefined
    const brokers = directory.locate(group).voters.filter(isBroker)
    const offline = this.offlineMembers()
    const online = brokers.filter((id) => !offline.has(id))
    return online.find((id) => id === planned) ?? online[group % online.length] ?? planned
  }

  /** Publishes where clients reach this node; undefined: nowhere. Retries until the cluster knows it. */
  register(address: Omit<BrokerAddress, 'id'> | undefined): void {
    const published = address === undefined ? this.#withdraw() : this.#register(address)
    published.catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      if (this.#isStopped) return
      this.#options.logger.log('debug', 'broker-not-registered', { cause: error.message })
      this.#retry = this.#options.time.startTimer(registerRetryMs, () => this.register(address))
    })
  }

  async #register(address: Omit<BrokerAddress, 'id'>): Promise<void> {
    const { node, catalog, table, logger } = this.#options
    const { host, port, rack } = address
    const member = node.group.nodeId
    const id = await catalog.update(registerTimeoutMs, () => {
      const { brokers, brokersVersion } = table
      const known = brokers.find((broker) => broker.member === member)
      const isKnown = known?.host === host && known.port === port && known.rack === rack && !known.isClosed
      if (isKnown) return { value: known.id, changes: [] }
      const free = known?.id ?? 1 + Math.max(0, ...brokers.map((broker) => broker.id))
      const others = brokers.filter((broker) => broker.member !== member)
      const registered = [...others, { member, id: free, ...address }]
      return { value: free, changes: [brokersChange(registered, brokersVersion)] }
    })
    logger.log('info', 'broker-registered', { id, host, port })
  }

  async #withdraw(): Promise<void> {
    const { node, catalog, table } = this.#options
    const isOpen = ({ member, isClosed }: RegisteredBroker): boolean =>
      member === node.group.nodeId && !isClosed
    if (!table.brokers.some(isOpen)) return
    await catalog.update(registerTimeoutMs, () => {
      const brokers = table.brokers.map((broker) =>
        isOpen(broker) ? { ...broker, isClosed: true as const } : broker,
      )
      return { value: undefined, changes: [brokersChange(brokers, table.brokersVersion)] }
    })
  }

  #idsOf(members: readonly NodeId[]): number[] {
    return members.flatMap((member) => this.brokerOf(member)?.id ?? [])
  }

  #list(): Listed {
    const registered = this.#options.table.brokers
    const nodes = this.#options.nodes.list()
    if (this.#listed?.registered === registered && this.#listed.nodes === nodes) return this.#listed
    const brokers = registered.filter(({ member, isClosed }) => !isClosed && nodes.ids.includes(member))
    const byMember = new Map(brokers.map((broker) => [broker.member, broker]))
    const byId = new Map(brokers.map((broker) => [broker.id, broker]))
    this.#listed = { registered, nodes, brokers, byMember, byId }
    return this.#listed
  }
}
