import type { Disk, Entropy, Logger, NodeBudget, Time, Timer } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { formatId, isQuorateError, noNode, present, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { Liveness } from '../../cluster/liveness/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import type { PlacementServices } from '../../cluster/placement/index.ts'
import { UnfinishedChanges } from '../../cluster/placement/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { noCompression, type RecordCompression } from '../compression/index.ts'
import type {
  AbortedTransaction,
  AppendResult,
  PartitionName,
  PartitionProducer,
  PartitionState,
} from '../state/index.ts'
import { AppendListeners } from './append-listeners.ts'
import { ReplicaHolds, TopicBackups } from './backups/index.ts'
import { changesOfTopics, LoggedSettings, TopicChanges } from './changes/index.ts'
import { CleanupSchedule, countSkippedTime } from './cleanup/index.ts'
import { CommittedRecords } from './consumers/index.ts'
import {
  type AcceptedRecords,
  type Append,
  type Assignments,
  type Broker,
  type BrokerAddress,
  type Configuration,
  type FoundRecord,
  groupOf,
  type NewTopic,
  type PartitionLeader,
  type PartitionReplicas,
  partitionName,
  type RecordRules,
  type RefusedRecords,
  type Topic,
  type TopicConfiguration,
  topicIdOf,
} from './contract/index.ts'
import { type Coordination, openCoordination } from './coordination.ts'
import {
  BrokerView,
  ConfigurationTable,
  type ConfirmedTopics,
  deletesTopic,
  TopicTable,
} from './metadata/index.ts'
import {
  BatchInspector,
  Coordinators,
  commandsOf,
  LocalReads,
  type PartitionGroup,
  PartitionGroups,
  ProducerRoom,
  ReadAhead,
  replicasInSync,
  StoredBatches,
  segmentsOf,
  Traffic,
} from './partitions/index.ts'
import { PlacedGroups, type PlacedGroupsOptions, Reassignments } from './placement/index.ts'
import { TopicRestores } from './restores/index.ts'
import { Outbox } from './transactions/index.ts'
import { Waiters } from './waiters.ts'

export interface BrokerOptions extends PlacementServices {
  readonly node: QuorateNode<unknown>
  readonly nodes: Pick<NodeTable, 'all' | 'list' | 'memberOf' | 'clusterVersion'>
  /** This node has no replica of the cluster's group 0. */
  readonly isOutsideCore?: boolean
  readonly controller: PlacedGroupsOptions['controller']
  readonly catalog: Catalog
  readonly rpc: NodeRpc
  readonly liveness: Pick<Liveness, 'offline'>
  readonly disk: Disk
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly dataDirectory: string
  /** Refuses restored records when memory or disk are nearly full. Default: no limit. */
  readonly budget?: NodeBudget | undefined
  /** The codecs for batches. Default: none, so that only uncompressed batches pass `checkRecords`. */
  readonly compression?: RecordCompression
  /** Memory for the last batches of all partition groups. Default: 48 MiB. */
  readonly recentBytesMax?: number
  /** Partition groups that new topics use at most, until the planner is active. Default: 32. */
  readonly partitionGroupsMax?: number
}

const tickMs = 100
/** The default is large enough that, with twelve partition groups, batches of 256 KiB still fit into the reused slabs. */
const defaultRecentBytes = 48 * 1024 * 1024

/**
 * The topics on this node. Topics, partition groups and brokers are in the catalog of group 0. The records are in partition
 * groups, of which this node may have only some.
 */
export class TopicBroker implements Broker {
  readonly coordinators: Coordinators
  readonly groups: Coordination['groups']
  readonly transactions: Coordination['transactions']
  readonly shares: Coordination['shares']
  readonly replicaReads: LocalReads
  readonly reassignments: Reassignments
  readonly traffic: Traffic = new Traffic()
  readonly backlogs: Coordination['backlogs']
  readonly endOffsets: Coordination['endOffsets']
  readonly committed: CommittedRecords
  /** Transactions that change keys and append records. */
  readonly outbox: Outbox
  readonly backups: TopicBackups
  readonly restores: TopicRestores
  readonly #options: BrokerOptions
  readonly #table: TopicTable
  readonly #view: BrokerView
  readonly #groupConfigurations: ConfigurationTable
  readonly #brokerConfigurations: ConfigurationTable
  readonly #clientQuotas: ConfigurationTable
  readonly #listeners = new AppendListeners()
  readonly #readAhead = new ReadAhead()
  readonly #waiters: Waiters
  readonly #inspector: BatchInspector
  readonly #partitionGroups: PartitionGroups
  readonly #leaderReads: LocalReads
  readonly #placed: PlacedGroups
  readonly #producerRoom: ProducerRoom
  readonly #storedBatches: StoredBatches
  readonly #settings: LoggedSettings
  readonly #unfinished: UnfinishedChanges
  readonly #changes: TopicChanges
  readonly #coordination: Coordination
  #isStopped = false
  #ticker: Timer | undefined
  /** Partition groups that this node led at the last tick. */
  #led: readonly number[] = []
  readonly #cleanup: CleanupSchedule

  /** Starts the partition groups that the catalog names, now and later. */
  constructor(options: BrokerOptions) {
    this.#options = options
    const { catalog, time, dataDirectory, recentBytesMax = defaultRecentBytes } = options
    this.#table = new TopicTable(catalog, options.logger, (name) =>
      this.#partitionGroups?.newestSettings(name),
    )
    this.#view = new BrokerView({ ...options, table: this.#table })
    this.#groupConfigurations = new ConfigurationTable('group-configuration/', catalog, options.logger)
    this.#brokerConfigurations = new ConfigurationTable('broker-configuration/', catalog, options.logger)
    this.#clientQuotas = new ConfigurationTable('client-quota/', catalog, options.logger)
    const tables = { table: this.#table, groupConfigurations: this.#groupConfigurations }
    const settings = new LoggedSettings({ ...options, ...tables })
    this.#settings = settings
    this.#producerRoom = new ProducerRoom(options.time)
    this.#storedBatches = new StoredBatches(options.logger)
    this.#waiters = new Waiters(time)
    this.#inspector = new BatchInspector(options.compression ?? noCompression, time)
    const local = (number: number): PartitionGroup | undefined => this.#partitionGroups.get(number)
    const coordinators = new Coordinators(catalog, local)
    this.coordinators = coordinators
    this.#partitionGroups = new PartitionGroups({
      ...options,
      coordinators,
      recentBytesMax,
      readAhead: this.#readAhead,
      directory: `${dataDirectory}/topics`,
      table: this.#table,
      appended: (partitions) => this.#listeners.appended(partitions),
      configured: (names) => this.#table.showSettings(names),
      started: () => this.#waiters.poll(),
      servingLeader: (group, planned) => this.#view.servingLeader(group, planned),
      isBroker: (id) => this.#view.brokerOf(id) !== undefined,
    })
    const inSync = replicasInSync(options.node.group.nodeId, this.#partitionGroups, options.directory)
    this.replicaReads = new LocalReads(inSync, this.traffic)
    this.#leaderReads = new LocalReads((topic, partition) => this.#ledGroup(topic, partition), this.traffic)
    const planning = { ...options, table: this.#table, view: this.#view }
    this.#placed = new PlacedGroups(planning)
    this.reassignments = new Reassignments({ ...planning, placed: this.#placed })
    const awaitLeader = (number: number, timeoutMs: number) => this.awaitLeader(number, timeoutMs)
    const shared = { ...options, awaitLeader, replicas: () => this.partitionGroups, traffic: this.traffic }
    const coordination = openCoordination({
      ...shared,
      local,
      coordinators,
      keepsReplicas: () => !options.placements.isActive,
      groupOf: (name) =>
        this.#table.anyTopicById(topicIdOf(name))?.partitions[Number(name.slice(name.indexOf('-') + 1))],
      leaderOf: (topic, partition) => this.#ledGroup(topic, partition),
      settings,
      confirmTopics: (timeoutMs) => this.#confirmTopics(timeoutMs),
    })
    const teach = coordination.access.define('learn', (replica, name: string, timeoutMs) =>
      settings.learn(replica, [name], timeoutMs),
    )
    const unfinished = new UnfinishedChanges(options, changesOfTopics(this.#table, teach))
    this.#unfinished = unfinished
    this.#changes = new TopicChanges({
      ...options,
      ...tables,
      coordinators,
      unfinished,
      placed: this.#placed,
    })
    this.#coordination = coordination
    this.groups = coordination.groups
    this.transactions = coordination.transactions
    this.shares = coordination.shares
    this.backlogs = coordination.backlogs
    this.endOffsets = coordination.endOffsets
    const across = { ...shared, groups: coordination.access, table: this.#table }
    this.committed = new CommittedRecords({
      ...across,
      local,
      compression: options.compression ?? noCompression,
      onAppended: (partitions, listener) => this.onAppended(partitions, listener),
    })
    this.outbox = new Outbox({
      ...across,
      topic: (name) => this.topic(name),
      segmentsOf: (topic, partition) => segmentsOf(topic, partition, local(groupOf(topic, partition))?.log),
      deliversFor: (number) => {
        const { group } = options.node
        const { leader } = options.directory.locate(number)
        return group.isSettledLeader && leader !== noNode && !group.members().some(({ id }) => id === leader)
      },
    })
    const isDiskShort = (): boolean => options.node.isDiskShort
    const holds = new ReplicaHolds({ ...across, isDiskShort })
    this.#cleanup = new CleanupSchedule({
      compression: noCompression,
      ...options,
      holds,
      groups: () => this.#partitionGroups.all,
      topicById: (id) => this.topicById(id),
      settings,
      confirmTopics: (timeoutMs) => this.#confirmTopics(timeoutMs),
      isDiskShort,
    })
    this.backups = new TopicBackups({
      ...across,
      holds,
      moments: coordination.moments,
      drainOutbox: (...wait) => this.outbox.drained(...wait),
      producerId: (timeoutMs) => this.producerId(timeoutMs),
    })
    this.restores = new TopicRestores({
      ...across,
      coordinators,
      changes: this.#changes,
      endOffsets: coordination.endOffsets,
      replicationFactorMax: () => this.replicationFactorMax,
    })
    catalog.onChange((names) => {
      // The table is updated even while the node stops: work that is under way trusts it after a read barrier, and deletes by it.
      this.#table.changed(names)
      if (this.#isStopped) return
      if (!Outbox.owns(names)) this.#catalogChanged()
      this.outbox.changed(names)
      if (!deletesTopic(names)) return
      this.#cleanup.topicDeleted()
      this.traffic.keep((name) => this.topic(name) !== undefined)
    })
    this.#catalogChanged()
  }

  /** Stops the work of the broker, but not its partition groups, which stop with the node. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#ticker?.cancel()
    this.#view.stop()
    this.#unfinished.stop()
    this.restores.stop()
    this.committed.stop()
    this.#waiters.rejectAll(new QuorateError('stopped', 'this node is shutting down'))
    await this.#cleanup.stop()
  }

  /** A test has advanced the wall clock. Resolves when the records that this node leads have aged and expired accordingly. */
  async followWallClock(skippedMs: number): Promise<void> {
    await countSkippedTime(this.partitionGroups, (id) => this.topicById(id), {
      skippedMs,
      nowMs: this.#options.time.wallMs(),
    })
    await this.#cleanup.runHousekeepingNow()
  }

  // ---- brokers ----------------------------------------------------------------------------------------------------

  get clusterId(): string {
    return formatId(this.#options.node.group.clusterId)
  }

  get address(): BrokerAddress | undefined {
    return this.#view.brokerOf(this.#options.node.group.nodeId)
  }

  registered(timeoutMs: number): Promise<BrokerAddress> {
    return this.#waiters.wait(() => this.address, timeoutMs, 'the registration of this node')
  }

  brokers(): readonly BrokerAddress[] {
    return this.#view.brokers
  }

  offlineBrokers(): ReadonlySet<number> {
    return this.#view.offlineBrokers()
  }

  assignableBrokers(): ReadonlySet<number> {
    return new Set(this.#placed.ableNodes().flatMap((member) => this.#view.brokerOf(member)?.id ?? []))
  }

  copiesOn(brokers: Iterable<number>): number {
    return this.#placed.copiesOn([...brokers].flatMap((id) => this.#view.memberOf(id) ?? []))
  }

  get replicationFactorMax(): number {
    return this.#options.placements.isActive ? this.copiesOn(this.assignableBrokers()) : this.brokers().length
  }

  get defaultReplicationFactor(): number {
    return this.#options.placements.isActive ? this.#placed.defaultCopies : this.brokers().length
  }

  async confirmCatalog(timeoutMs: number): Promise<void> {
    await this.#options.catalog.confirm(timeoutMs)
  }

  async #confirmTopics(timeoutMs: number): Promise<ConfirmedTopics> {
    return this.#table.confirmed(await this.#options.catalog.confirm(timeoutMs))
  }

  /** Publishes where clients reach this node; undefined: nowhere. Retries until the cluster knows it. */
  register(address: Omit<BrokerAddress, 'id'> | undefined): void {
    this.#view.register(address)
  }

  // ---- topics -----------------------------------------------------------------------------------------------------

  topics(): readonly Topic[] {
    return this.#table.topics
  }

  topic(name: string): Topic | undefined {
    return this.#table.topic(name)
  }

  topicById(id: string): Topic | undefined {
    return this.#table.topicById(id)
  }

  restoringTopic(name: string): Topic | undefined {
    return this.topic(name) === undefined ? this.#table.anyTopic(name) : undefined
  }

  async createTopic(wanted: NewTopic, timeoutMs: number, guard?: WriteGuard): Promise<Topic> {
    const topic = await this.#changes.create(wanted, timeoutMs, guard)
    await this.#awaitLeaders(topic, timeoutMs)
    return topic
  }

  deleteTopic(name: string, timeoutMs: number, guard?: WriteGuard): Promise<void> {
    return this.#changes.delete(name, timeoutMs, guard)
  }

  async addPartitions(
    name: string,
    partitions: number,
    timeoutMs: number,
    assignments?: Assignments,
    guard?: WriteGuard,
  ): Promise<Topic> {
    const topic = await this.#changes.addPartitions(name, partitions, timeoutMs, assignments, guard)
    await this.#awaitLeaders(topic, timeoutMs)
    return topic
  }

  configureTopic(
    name: string,
    change: (configuration: TopicConfiguration) => TopicConfiguration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Topic> {
    return this.#changes.configure(name, change, timeoutMs, guard)
  }

  groupConfiguration(group: string): Configuration {
    return this.#groupConfigurations.all.get(group) ?? {}
  }

  shareConfiguration(topic: Topic, partition: number, group: string): Configuration {
    return this.#settings.ofShareGroup(this.#partitionGroups.get(groupOf(topic, partition)), group)
  }

  configuredGroups(): ReadonlyMap<string, Configuration> {
    return this.#groupConfigurations.all
  }

  configureGroup(
    group: string,
    change: (configuration: Configuration) => Configuration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Configuration> {
    return this.#changes.configureGroup(group, change, timeoutMs, guard)
  }

  onConfigured(listener: () => void): () => void {
    return this.#groupConfigurations.onChange(listener)
  }

  brokerConfiguration(broker: string): Configuration {
    return this.#brokerConfigurations.all.get(broker) ?? {}
  }

  configureBroker(
    broker: string,
    change: (configuration: Configuration) => Configuration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Configuration> {
    return this.#options.catalog.update(
      timeoutMs,
      () => this.#brokerConfigurations.change(broker, change),
      guard,
    )
  }

  clientQuotas(): ReadonlyMap<string, Configuration> {
    return this.#clientQuotas.all
  }

  configureClientQuota(
    clients: string,
    change: (quota: Configuration) => Configuration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Configuration> {
    return this.#options.catalog.update(timeoutMs, () => this.#clientQuotas.change(clients, change), guard)
  }

  #catalogChanged(): void {
    this.#groupConfigurations.changed()
    this.#brokerConfigurations.changed()
    this.reassignments.throttle({
      ...this.brokerConfiguration(''),
      ...this.brokerConfiguration(`${this.address?.id}`),
    })
    this.#clientQuotas.changed()
    this.#partitionGroups.update(this.#table.groups)
    this.#waiters.poll()
    // The ticker starts with the first group, so a cluster without topics does no work for them.
    if (this.#ticker === undefined && this.#table.groups.length > 0) this.#startTicker()
  }

  // ---- partition groups -----------------------------------------------------------------------------------------------

  /** The groups that run on this node. */
  get partitionGroups(): Iterable<PartitionGroup> {
    return this.#partitionGroups.all
  }

  #startTicker(): void {
    this.#ticker = this.#options.time.startTimer(tickMs, () => {
      this.#startTicker()
      if (!this.#options.isOutsideCore && this.#options.node.group.isSettledLeader) this.reassignments.poll()
      this.groups.poll()
      this.shares.poll()
      this.transactions.poll()
      this.outbox.poll()
      this.#waiters.poll()
      this.#readAhead.tick()
      this.#wakeReaders()
      this.#cleanup.tick()
    })
  }

  /** Readers that wait for records of a group must look for its new leader when this node no longer leads it. */
  #wakeReaders(): void {
    const self = this.#options.node.group.nodeId
    const led = [...this.#partitionGroups.all]
      .filter(({ leader }) => leader === self)
      .map(({ number }) => number)
    const isLost = this.#led.some((number) => !led.includes(number))
    this.#led = led
    if (isLost) this.#listeners.wakeAll()
  }

  /** Resolves when this node knows the leader of a group. If it leads the group itself, it is ready to serve. */
  awaitLeader(number: number, timeoutMs: number): Promise<PartitionLeader> {
    const { node, directory } = this.#options
    const find = (): PartitionLeader | undefined => {
      const { leader } = directory.locate(number)
      const isLed =
        leader === node.group.nodeId ? this.#partitionGroups.get(number)?.isReady : leader !== noNode
      return isLed === true ? this.#view.leaderOf(number) : undefined
    }
    return this.#waiters.wait(find, timeoutMs, `the first leader of partition group ${number}`)
  }

  /** Waits for the leaders of a new topic, because clients use it at once. A timeout is no error: the clients then ask again. */
  async #awaitLeaders({ partitions }: Topic, timeoutMs: number): Promise<void> {
    const leaders = [...new Set(partitions)].map((number) => this.awaitLeader(number, timeoutMs))
    await Promise.all(leaders).catch((error: unknown) => {
      if (!isQuorateError(error, 'timeout')) throw error
    })
  }

  #ledGroup(topic: Topic, partition: number): PartitionGroup {
    const group = this.#partitionGroups.get(groupOf(topic, partition))
    if (group === undefined) {
      throw new QuorateError('not-leader', `this node does not have partition ${partition} of ${topic.name}`)
    }
    group.requireReady()
    if (group.log.splits.size > 0) group.requireOwn(partitionName(topic, partition))
    return group
  }

  // ---- partitions -------------------------------------------------------------------------------------------------

  leaderOf(topic: Topic, partition: number): PartitionLeader {
    return this.#view.leaderOf(groupOf(topic, partition))
  }

  replicasOf(topic: Topic, partition: number): PartitionReplicas {
    return this.#view.replicasOf(topic, partition)
  }

  storedBytes(topic: Topic, partition: number): number | undefined {
    const group = this.#partitionGroups.get(groupOf(topic, partition))
    const name = partitionName(topic, partition)
    if (group === undefined || group.log.hasGivenAway(name)) return undefined
    return group.compactedPartition(name).segments.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  async append(appends: readonly Append[], timeoutMs: number): Promise<readonly AppendResult[]> {
    const [first] = appends
    if (first === undefined) return []
    const group = this.#ledGroup(first.topic, first.partition)
    const producersMax = this.#producerRoom.limitIn(group.log)
    // A command is bound to this term. If it were retried at the next leader, it could follow later batches of the same
    // connection.
    const commands = commandsOf(appends, group.log).map((command) =>
      group.propose({ kind: 'append', appends: command, producersMax }, 'appended', timeoutMs, group.term),
    )
    const results = (await Promise.all(commands)).flatMap((appended) => appended.results)
    this.traffic.appended(appends, results)
    return results
  }

  splitOf(appends: readonly Append[]): Promise<unknown> | undefined {
    return this.#partitionGroups.splitter.splitOf(appends)
  }

  findStored({ topic, partition, batch }: Append): Promise<number | undefined> | undefined {
    const group = this.#partitionGroups.get(groupOf(topic, partition))
    if (group?.isReady !== true) return undefined
    return this.#storedBatches.find(group, partitionName(topic, partition), batch)
  }

  checkRecords(batch: Uint8Array, rules: RecordRules): Promise<AcceptedRecords | RefusedRecords> {
    return this.#inspector.check(batch, rules)
  }

  async appendAnywhere(append: Append, timeoutMs: number): Promise<AppendResult> {
    const { topic, partition } = append
    const number = groupOf(topic, partition)
    await this.awaitLeader(number, timeoutMs)
    const log = this.#partitionGroups.get(number)?.log
    const command = { kind: 'append', appends: commandsOf([append], log).flat() } as const
    const { results } = await this.#coordination.access.propose(number, command, 'appended', timeoutMs)
    return present(results[0], 'each batch has a result')
  }

  partition(topic: Topic, partition: number): PartitionState {
    return this.#leaderReads.partition(topic, partition)
  }

  async confirmPartition(topic: Topic, partition: number, timeoutMs: number): Promise<PartitionState> {
    await this.#ledGroup(topic, partition).confirm(timeoutMs)
    // Looked up again: this node may have lost the leadership or the partition while it waited.
    return this.#ledGroup(topic, partition).compactedPartition(partitionName(topic, partition))
  }

  read(topic: Topic, partition: number, offset: number, bytesMax: number): Promise<readonly Uint8Array[]> {
    return this.#leaderReads.read(topic, partition, offset, bytesMax)
  }

  abortedTransactions(
    topic: Topic,
    partition: number,
    offset: number,
    end: number,
  ): readonly AbortedTransaction[] {
    return this.#leaderReads.abortedTransactions(topic, partition, offset, end)
  }

  producers(topic: Topic, partition: number): readonly PartitionProducer[] {
    return this.#ledGroup(topic, partition).log.producers(partitionName(topic, partition))
  }

  async findTimestamp(topic: Topic, partition: number, timestamp: number): Promise<FoundRecord | undefined> {
    const searched = this.#ledGroup(topic, partition).searched(partitionName(topic, partition))
    return await this.#inspector.find(searched, timestamp)
  }

  async deleteRecords(topic: Topic, partition: number, offset: number, timeoutMs: number): Promise<number> {
    const group = this.#ledGroup(topic, partition)
    const name = partitionName(topic, partition)
    const startOffset = offset === -1 ? group.partition(name).endOffset : offset
    const command = { kind: 'trim', trims: [{ partition: name, startOffset }] } as const
    const { results } = await group.propose(command, 'trimmed', timeoutMs)
    const [result] = results
    if (result === undefined || result.errorCode !== 0) {
      throw new QuorateError('offset-out-of-range', `${name} has no offset ${startOffset}`)
    }
    return result.startOffset
  }

  onAppended(partitions: readonly PartitionName[], listener: () => void): () => void {
    return this.#listeners.add(partitions, listener)
  }

  // ---- coordinator ------------------------------------------------------------------------------------------------

  async coordinator(number: number, timeoutMs: number): Promise<PartitionLeader> {
    await this.#createFirstGroup(timeoutMs)
    return await this.awaitLeader(number, timeoutMs)
  }

  async producerId(timeoutMs: number): Promise<number> {
    await this.#createFirstGroup(timeoutMs)
    return await this.#coordination.producerIds.next(timeoutMs)
  }

  async #createFirstGroup(timeoutMs: number): Promise<void> {
    if (this.#table.groups.length > 0) return
    await this.#options.catalog.update(timeoutMs, () => ({
      value: undefined,
      changes: this.#placed.plan({ present: [], count: 0, former: [] }).changes,
    }))
  }
}
