import { type Logger, type NodeBudget, sleep, type Time, type Timer } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import type { LocalReplica, PlacementServices, ReplicaShape } from '../../cluster/placement/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { databaseCount, type KeyCounts } from '../../redis/commands/index.ts'
import type { Dataset } from '../../redis/dataset/index.ts'
import type { Frozen, RedisServer } from '../../redis/server/index.ts'
import type { ShardStart } from '../../redis/slots/index.ts'
import { type Group, groupProblems, loggedEntry, type QuorateNode } from '../../replication/groups/index.ts'
import { type LogListener, type LogPosition, lagBehind, RedisMachine } from '../log/index.ts'
import { waitMsMax } from './call.ts'
import type { Routes } from './client-store.ts'
import { FollowerReads } from './follower-reads.ts'
import { ForwardedCalls, leaseMs } from './forwarded-calls.ts'
import { Forwarder } from './forwarder.ts'
import { freeze, freezeImage } from './freeze.ts'
import type { GraphFilesOptions } from './graph-files.ts'
import { type Image, ImageTransfers, receiveImage } from './image-transfer.ts'
import { IndexWork } from './index-work.ts'
import { Leadership } from './leadership.ts'
import { LinearizableReads } from './linearizable-reads.ts'
import { LogEvents } from './log-events.ts'
import { LogTail } from './log-tail.ts'
import { LoggedSettings } from './logged-settings.ts'
import {
  type Message,
  type ReceivedMessage,
  readRoll,
  type Target,
  turnAway,
  writeMessage,
} from './messages.ts'
import { readChanges, type Since } from './read-changes.ts'
import { readImage } from './read-image.ts'
import { ReadReports, ReceivedReports } from './read-reports.ts'
import { writeTailResponse } from './recent-events.ts'
import { Replica } from './replica.ts'
import type { Roll, RollCallsOptions } from './roll-calls.ts'

export interface RedisGroupOptions extends Pick<PlacementServices, 'placements' | 'directory'> {
  readonly number: number
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'log' | 'startGroup' | 'unreachableMs'>
  readonly nodes: Pick<NodeTable, 'list' | 'listMembers' | 'clusterVersion'>
  readonly catalog: Pick<Catalog, 'get' | 'update'>
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly server: RedisServer
  /** Creates the group if it does not exist. Errors: those of `Catalog.update`. */
  open(): Promise<void>
  readonly budget?: NodeBudget | undefined
  readonly time: Time
  readonly logger: Logger
  /** A number in [0, 1). */
  readonly random: () => number
  /** The largest size of a part in the log, without its head. */
  readonly partBytesMax?: number | undefined
  /** Where the vector graphs of search indexes are saved. */
  readonly files?: GraphFilesOptions['files']
  /** Set only if the group is a shard of the sharded database. */
  readonly shard?: { readonly counts: KeyCounts; slotEnd(): number } | undefined
}

/** This node's replica of the group. */
interface Running {
  readonly group: Group<void>
  readonly machine: RedisMachine
  readonly replica: Replica
  readonly indexWork: IndexWork
  readonly reads: FollowerReads
  readonly linearizableReads: LinearizableReads
}

/** A part of this size is small enough that its checksum and copies do not hold up the event loop. */
const partBytesDefault = 1024 * 1024
/** The entry count for a snapshot is low because entries are large: the size of the log decides when a snapshot replaces it. */
const snapshotCount = 16
/** A snapshot visits every key, so each of its bytes costs more than one of the log. */
const snapshotLogShare = 4
/** The cluster version from which all nodes can apply the effects of JSON documents, and know search indexes. */
const documentsClusterVersion = 7
const tickMs = 100
const stallTicks = 25
const catchUpMsMax = 3_000

/** One Raft group with Redis data, whether this node leads it, follows it, or has no replica. */
export class RedisGroup implements Routes {
  readonly number: number
  readonly self: NodeId
  readonly time: Time
  readonly forwarder: Forwarder
  readonly reports: ReadReports
  /** The receivers of the log's events. `applied` is called only on a node with a replica. */
  readonly listeners: Set<Partial<LogListener>> = new Set()
  changeCount = 0
  isStalled = false
  /** Why this node's replica does not run, although it should. */
  failure: string | undefined
  readonly #options: RedisGroupOptions
  readonly #run: number
  readonly #tail: LogTail
  readonly #events: LogEvents
  readonly #images: ImageTransfers
  readonly #settings: LoggedSettings
  readonly #fences = new Map<number, number>()
  readonly #stopListening: () => void
  #replica: Replica | undefined
  #running: Running | undefined
  #leading:
    | { readonly leadership: Leadership; readonly calls: ForwardedCalls; readonly reports: ReceivedReports }
    | undefined
  #change: PromiseWithResolvers<undefined> | undefined
  #ticker: Timer | undefined
  /** True once this replica has been up to date since its start. Before that, a stale read could show a cache as empty. */
  #hasCaughtUp = false
  /** The result of `lagBehind` for the last commit unit. Undefined until one is applied after the start or after a snapshot. */
  #lagMs: number | undefined
  #fullDiskTicks = 0
  #imageCount = 0
  #isStopped = false

  constructor(options: RedisGroupOptions) {
    const { number: group, node, directory, time, random } = options
    this.#options = options
    this.number = group
    this.self = node.group.nodeId
    this.time = time
    const run = Math.floor(random() * Number.MAX_SAFE_INTEGER)
    this.#run = run
    const common = { ...options, self: this.self, group, run }
    const listener = this.#listener()
    const open = (): ReadonlySet<number> => this.forwarder.open
    this.#tail = new LogTail({ ...common, listener, open, leader: () => this.location.leader })
    this.#events = new LogEvents({
      time,
      tail: this.#tail,
      listener,
      own: () => ({ run, open: open(), term: 0 }),
    })
    this.#images = new ImageTransfers(time)
    this.#settings = new LoggedSettings({ catalog: options.catalog, settings: options.server.admin.settings })
    this.forwarder = new Forwarder({
      ...common,
      leader: () => (this.listen() ? this.location : undefined),
      catchUp: () => this.catchUp(catchUpMsMax),
      isReachable: (id) => node.unreachableMs(id) === 0,
    })
    this.reports = new ReadReports({
      time,
      target: () => this.forwarder.target(),
      send: (target, uses) => this.#sendReport(target, uses),
    })
    this.#stopListening = directory.onChange(() => {
      if (this.#events.isLocal) return
      if (this.#tail.position !== undefined && this.forwarder.open.size > 0) this.#tail.need()
      this.#wake()
    })
  }

  /** This node's replica of the Raft group, or undefined if it has none. */
  get group(): Group<void> | undefined {
    return this.#running?.group
  }

  /** The data of that replica. On a leader it has uncommitted changes, and on a follower it may be behind. */
  get dataset(): Dataset | undefined {
    return this.#running?.replica.dataset
  }

  /** The data of this node, which is empty without a replica. */
  get replica(): Replica {
    this.#replica ??= new Replica({
      ...this.#options,
      changed: (database, key) => this.#leading?.leadership.engine.changed(database, key),
      allowsDocuments: this.#allowsDocuments,
      usedAsFollower: (database, key) => this.reports.used(database, key),
    })
    return this.#replica
  }

  readonly #allowsDocuments = (): boolean => this.#options.nodes.clusterVersion >= documentsClusterVersion

  /** The search indexes of this node's replica, or undefined if it has none. */
  get indexWork(): IndexWork | undefined {
    return this.#running?.indexWork
  }

  /** Whether this node applies every change. A replica that is being moved here or away does not count. */
  get hasReplica(): boolean {
    return this.#events.isLocal
  }

  get slotEnd(): number {
    return this.#options.shard?.slotEnd() ?? 0
  }

  /** The shards that were split from this one, as its replica knows them. */
  get children(): readonly ShardStart[] {
    return this.#running?.machine.slots.children ?? []
  }

  get location(): Target {
    const { directory, number } = this.#options
    return (this.#events.isLocal ? this.group : undefined) ?? directory.locate(number)
  }

  /** Returns whether this node hears the events of the log. Without a replica, it does so only for a while after this call. */
  listen(): boolean {
    if (this.#events.isLocal) return true
    if (!this.#isStopped) this.#tail.need()
    return this.#tail.position !== undefined
  }

  /** Resolves with true when this node has heard the events of all entries that are committed now. */
  async catchUp(timeoutMs: number): Promise<boolean> {
    try {
      if (!this.#events.isLocal) return !this.#isStopped && (await this.#tail.catchUp())
      await this.group?.readBarrier({ timeoutMs })
      return this.#events.isLocal
    } catch (error) {
      if (isQuorateError(error)) return false
      throw error
    }
  }

  /** See `ConsistentDatabases`. */
  get seemsFull(): boolean {
    return this.#tail.isFull
  }

  async isFull(): Promise<boolean> {
    return (await this.catchUp(catchUpMsMax)) && this.seemsFull
  }

  /**
   * Yields the data at one committed moment: see `readImage`. Errors: those of `readImage`, a read barrier or an RPC,
   * `no-leader`.
   */
  async *image(): Image {
    const running = await this.#currentReplica()
    if (running === undefined) return yield* this.#remoteImage({ type: 'image' })
    yield* readImage(running.machine, this.time)
    return keyCountsOf(running)
  }

  /** See `readChanges`. It also returns the number of keys in each database. Errors: those of `image`. */
  async *changes(
    since: Since,
  ): AsyncGenerator<Uint8Array, { position: LogPosition; keyCounts: readonly number[] }, void> {
    const [index = 0, term = 0, sequence = 0, ...keyCounts] = yield* this.#changes(since)
    return { position: { index, term, sequence }, keyCounts }
  }

  /** Yields the changes in the form of an `Image`, whose result is the index, term and sequence, and then the key counts. */
  async *#changes(since: Since): Image {
    const running = await this.#currentReplica()
    if (running === undefined) return yield* this.#remoteImage({ type: 'changes', since })
    const readLog = async (first: number, end: number, bytesMax: number) => {
      if (running !== this.#running) throw noReplicaError()
      const { entries } = await this.#options.node.log.read(this.number, first, end, bytesMax)
      return entries.map(loggedEntry)
    }
    const { index, term, sequence } = yield* readChanges({ ...running, readLog }, since, this.time)
    return [index, term, sequence, ...keyCountsOf(running)]
  }

  /** See `freeze`. A node without a replica loads a copy. Errors: those of `freeze` and `freezeImage`. */
  async freeze(): Promise<Frozen> {
    const running = await this.#currentReplica()
    if (running === undefined) return freezeImage(this.image(), this.#options)
    const { dataset } = running.replica
    return freeze({ ...running, dataset, leadership: () => this.leadership(), time: this.time })
  }

  /**
   * This node's replica, when it has all writes that were acknowledged before the call. Undefined if there is none, or if it has
   * moved away meanwhile. Errors: those of a read barrier.
   */
  async #currentReplica(): Promise<Running | undefined> {
    const running = this.#events.isLocal ? this.#running : undefined
    try {
      await running?.group.readBarrier({ timeoutMs: waitMsMax })
      return running === this.#running ? running : undefined
    } catch (error) {
      if (!isQuorateError(error, 'stopped')) throw error
      return undefined
    }
  }

  leadership(): Leadership | undefined {
    if (this.#leading?.leadership.isCurrent === true) return this.#leading.leadership
    if (this.#running === undefined || this.#isStopped || this.isStalled) return undefined
    const { group, machine } = this.#running
    // Commands run before their effects are logged, so they must find exactly the committed data. An applied entry of this term
    // shows that no earlier one can follow. At rest, no entry is half applied, and the last speculation is undone.
    if (!group.isSettledLeader || machine.appliedTerm !== group.term || !machine.isAtRest) return undefined
    this.#events.useReplica(machine, true)
    return this.#events.isLocal ? this.#lead(this.#running) : undefined
  }

  /** See `LoggedSettings.learn`, also for the errors. It fails with `not-leader` unless this node leads. */
  learnSettings(timeoutMs: number): Promise<void> {
    const leadership = this.leadership()
    if (leadership === undefined) throw noReplicaError()
    return this.#settings.learn(leadership, timeoutMs)
  }

  get isOpening(): boolean {
    return this.location.term === 0 || (!this.#events.isLocal && this.#tail.position === undefined)
  }

  followerReads(): FollowerReads | undefined {
    return (this.#hasCaughtUp && this.#events.isLocal) || this.isStalled ? this.#running?.reads : undefined
  }

  linearizableReads(): LinearizableReads | undefined {
    return this.#events.isLocal ? this.#running?.linearizableReads : undefined
  }

  async whenChanged(since: number): Promise<Reply | undefined> {
    if (this.#isStopped) return { error: 'CLUSTERDOWN This node is shutting down. Nothing was changed.' }
    if (since !== this.changeCount) return undefined
    if (this.#running === undefined) {
      const refusal = await this.#options.open().catch(refusalOf)
      if (refusal !== undefined || since !== this.changeCount) return refusal ?? undefined
    }
    this.#change ??= Promise.withResolvers()
    this.#startTicker()
    return this.#change.promise
  }

  /** Handles an RPC for this group. */
  handle(message: ReceivedMessage): Uint8Array | Promise<Uint8Array> {
    const { type, run, term, number, since } = message
    if (type === 'tail' || type === 'catchUp') return this.#respondToTail(message)
    if (type === 'report') return this.#receiveReport(message)
    if (type === 'rollCall') return this.forwarder.roll(number)
    if (type === 'image' || type === 'changes' || type === 'moreImage') {
      if (!this.#events.isLocal) throw noReplicaError()
      const open = (): Image => (since === undefined ? this.image() : this.#changes(since))
      return this.#images.next(`${run} ${number}`, type === 'moreImage' ? undefined : open)
    }
    const calls = this.leadership()?.term === term ? this.#leading?.calls : undefined
    return calls?.handle(message) ?? turnAway(message)
  }

  /** Starts this node's replica. Errors: those of `startGroup`. */
  async start(shape: ReplicaShape): Promise<LocalReplica> {
    const { node, server, time } = this.#options
    const { replica } = this
    const listener = this.#replicaListener(() => machine)
    let machine = new RedisMachine(replica.dataset, listener)
    try {
      const group = await node.startGroup<void, never>({
        ...shape,
        createMachine: () => {
          replica.dataset.clear()
          machine = new RedisMachine(replica.dataset, listener)
          return machine
        },
        createReplayMachine: () => {
          replica.dataset.clear()
          return new RedisMachine(replica.dataset)
        },
        // A new group needs no election timeout. Later, the leader stays where it is unless the planner moves it.
        preferredLeader: () =>
          shape.preferredLeader() ?? (this.group?.term === 0 ? shape.voters[0] : undefined),
        limits: { snapshotCount, snapshotLogShare },
        failed: (error) => {
          this.failure = String(error)
          this.#replicaEnded()
          shape.failed(error)
        },
      })
      const indexWork = new IndexWork({
        ...this.#options,
        replica,
        machine,
        turns: server.state.turns,
        allowsIndexes: this.#allowsDocuments,
        hasCaughtUp: () => this.#hasCaughtUp,
      })
      const reads = new FollowerReads({
        replica,
        machine,
        indexWork,
        server,
        time,
        isStalled: () => this.isStalled,
      })
      const linearizableReads = new LinearizableReads({
        group,
        machine,
        replica,
        indexWork,
        reads,
        reports: this.reports,
        settings: this.#settings,
        time,
      })
      const running = { group, machine, replica, indexWork, reads, linearizableReads }
      this.#running = running
      this.failure = undefined
      this.#chooseEvents(running)
      this.#startTicker()
      this.#changed()
      void this.#catchUpReplica(running)
      const measure = () => ({
        bytes: replica.dataset.usedBytes,
        operations: replica.writeCount,
        units: 1,
      })
      return { group, measure }
    } catch (error) {
      if (!isQuorateError(error, 'stopped')) this.failure = String(error)
      throw error
    }
  }

  /** Frees the data. Call it when the replica was moved away. */
  dropped(): void {
    this.#replicaEnded()
    this.#replica?.dataset.clear()
    this.failure = undefined
  }

  /** Stops serving. The Raft group itself stops with the node. */
  stop(): void {
    this.#isStopped = true
    this.#stopListening()
    this.#ticker?.cancel()
    this.#leading?.leadership.end()
    this.#tail.end()
    this.#images.closeAll()
    this.#running?.linearizableReads.stop()
    this.#running?.indexWork.stop()
    this.reports.stop()
    this.forwarder.stop()
    this.#changed()
  }

  #replicaEnded(): void {
    if (this.#running === undefined) return
    const { machine, indexWork } = this.#running
    this.#leading?.leadership.end()
    this.#leading?.calls.end()
    this.#leading = undefined
    machine.abandon()
    indexWork.stop()
    this.#images.closeAll()
    this.#running = undefined
    this.#hasCaughtUp = false
    this.isStalled = false
    if (!this.#isStopped) this.#events.useTail(machine, true)
    this.#events.forget()
  }

  async #catchUpReplica(running: Running): Promise<void> {
    const isCurrent = (): boolean => this.#running === running && !this.#isStopped
    while (isCurrent() && !(this.#events.isLocal && (await this.catchUp(catchUpMsMax))))
      await sleep(this.time, tickMs)
    this.#hasCaughtUp = isCurrent()
  }

  /**
   * Chooses where the log's events come from. A replica that is not in the group receives nothing: it has left, or it is that of
   * a learner that was added during a rolling upgrade. Under the planner only a voter uses its replica, because a learner may be
   * far behind.
   */
  #chooseEvents({ group, machine }: Running): void {
    const { number, placements, directory, nodes } = this.#options
    const isPlanned = placements.isActive
    const { voters, learners } = group.replicas
    const location = directory.locate(number)
    if (location.voters.includes(this.self) || (!isPlanned && location.learners.includes(this.self)))
      this.#events.useReplica(machine, false)
    else this.#events.useTail(machine, false)
    this.#events.keep(isPlanned || nodes.list().ids.length > voters.length + learners.length, machine)
  }

  async #respondToTail({ type, run, term, tail }: ReceivedMessage): Promise<Uint8Array> {
    const running = this.#running
    if (running === undefined || tail === undefined || this.leadership() === undefined) throw noReplicaError()
    if (type === 'catchUp') await running.group.confirmLeadership({ timeoutMs: catchUpMsMax })
    const response = await this.#events.respond({ ...tail, run, term }, running.machine, type === 'tail')
    const limit = this.#options.server.admin.limits.consistent
    return writeTailResponse({ ...response, isFull: limit?.isExceeded() === true && !limit.canEvict() })
  }

  #sendReport({ leader, term }: Target, uses: Uint8Array): Promise<Uint8Array> {
    const { number: group, rpc } = this.#options
    const message = { group, node: this.self, run: this.#run, term, number: 0, uses }
    const request = writeMessage({ ...message, type: 'report' })
    return rpc.call(leader, request, { timeoutMs: catchUpMsMax, isSentOnce: true })
  }

  #receiveReport({ term, uses }: ReceivedMessage): Promise<Uint8Array> {
    const reports = this.leadership()?.term === term ? this.#leading?.reports : undefined
    if (reports === undefined || uses === undefined) throw noReplicaError()
    return reports.receive(uses)
  }

  #remoteImage(first: Pick<Message, 'type' | 'since'>): Image {
    const { number: group, rpc } = this.#options
    const message = { group, node: this.self, run: this.#run, term: 0, number: ++this.#imageCount }
    let source = noNode
    return receiveImage(async (isFirst) => {
      // The directory may name a leader that has died, so the first request waits until a leader responds.
      for (const endMs = this.time.monotonicMs() + waitMsMax; isFirst; await sleep(this.time, tickMs)) {
        if (this.#isStopped) throw new QuorateError('stopped', 'this node is shutting down')
        source = this.location.leader
        if (await this.catchUp(catchUpMsMax)) break
        if (this.time.monotonicMs() >= endMs)
          throw new QuorateError('no-leader', 'the Redis data has no leader')
      }
      const request = writeMessage(isFirst ? { ...message, ...first } : { ...message, type: 'moreImage' })
      return rpc.call(source, request, { timeoutMs: 2 * waitMsMax, isSentOnce: true })
    })
  }

  /** Returns the listener for the events of the log, whether they come from the replica or from the tail. */
  #listener(): Omit<LogListener, 'applied'> {
    const { listeners } = this
    return {
      termBegan: (term) => {
        this.forwarder.termBegan(term)
        this.#changed()
        for (const listener of listeners) listener.termBegan?.(term)
      },
      skipped: () => {
        this.forwarder.skipped()
        for (const listener of listeners) listener.skipped?.()
      },
      notice: (notice) => {
        for (const listener of listeners) listener.notice?.(notice)
      },
      result: (result) => this.forwarder.logged(result),
    }
  }

  #replicaListener(machine: () => RedisMachine): LogListener {
    const { listeners, time } = this
    const events = this.#events.listenerOf(machine)
    return {
      ...events,
      skipped: () => {
        this.#lagMs = undefined
        events.skipped()
      },
      hasSplit: () => {
        for (const listener of listeners) listener.hasSplit?.()
        this.#changed()
      },
      applied: (timeMs) => {
        this.#lagMs = lagBehind(time.wallMs(), timeMs)
        if (this.#running?.machine.isAtRest === true) this.#running.replica.begin(timeMs, false)
        events.applied()
        for (const listener of listeners) listener.applied?.(timeMs)
      },
    }
  }

  #lead(running: Running): Leadership {
    const { node, time, partBytesMax = partBytesDefault } = this.#options
    const { group, machine } = running
    const lagMs = this.#hasOneClock(group) ? 0 : (this.#lagMs ?? lagBehind(time.wallMs(), machine.timeMs))
    const askForRoll: RollCallsOptions['ask'] = (id, run) => this.#askForRoll(id, run, group.term)
    const leadership = new Leadership({ ...this.#options, ...running, partBytesMax, lagMs, askForRoll })
    const isReachable = (id: NodeId): boolean => node.unreachableMs(id) === 0
    this.#leading?.calls.end()
    this.#leading = {
      leadership,
      calls: new ForwardedCalls({ ...this.#options, leadership, isReachable, fences: this.#fences }),
      reports: new ReceivedReports(leadership, time),
    }
    machine.speculation = leadership
    this.#settings.follow(leadership, running.replica.dataset)
    return leadership
  }

  /**
   * Whether no other node can have written the times in the log. A single voter does not prove that: the group may have moved
   * here, or shrunk.
   */
  #hasOneClock(group: Group<void>): boolean {
    const { ids, removed } = this.#options.nodes.listMembers()
    return group.isOnlyVoter && ids.length === 1 && removed.length === 0
  }

  async #askForRoll(node: NodeId, run: number, term: number): Promise<Roll> {
    const { number: group, rpc } = this.#options
    const request = writeMessage({
      type: 'rollCall',
      group,
      node: this.self,
      run: this.#run,
      term,
      number: run,
    })
    try {
      return readRoll(await rpc.call(node, request, { timeoutMs: leaseMs }))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return { has: () => false }
    }
  }

  /**
   * Updates `isStalled`. A group's only voter cannot hand over when its disk is full. It drops its uncommitted effects instead,
   * so that reads need not wait for them.
   */
  #watchDisk({ group, machine }: Running): void {
    if (!this.isStalled && !(group.isOnlyVoter && (machine.speculation?.unitCount ?? 0) > 0)) {
      this.#fullDiskTicks = 0
      return
    }
    const { problems, lastIndex, queues } = group.status()
    const isFull = problems.includes(groupProblems.diskFull)
    this.#fullDiskTicks = isFull ? this.#fullDiskTicks + 1 : 0
    // The stall lasts until all proposals are applied, because the next `Leadership` of this term must see their effects.
    if (this.isStalled)
      this.isStalled = isFull || machine.appliedIndex < lastIndex || queues.waiting?.size !== 0
    else if (this.#fullDiskTicks >= stallTicks) {
      this.isStalled = true
      machine.rollBack(false)
    }
  }

  #changed(): void {
    this.changeCount++
    this.#wake()
  }

  #wake(): void {
    this.#change?.resolve(undefined)
    this.#change = undefined
  }

  #startTicker(): void {
    if (this.#ticker !== undefined || this.#isStopped) return
    this.#ticker = this.time.startTimer(tickMs, () => {
      this.#ticker = undefined
      if (this.#running !== undefined) {
        this.#startTicker()
        this.#watchDisk(this.#running)
        this.#chooseEvents(this.#running)
        this.#running.indexWork.tick()
      }
      this.leadership()
      this.#leading?.leadership.tick()
      this.#leading?.calls.tick()
      if (this.#leading?.leadership.isEnded === true) this.#leading.calls.end()
      this.#wake()
    })
  }
}

function keyCountsOf({ replica }: Running): readonly number[] {
  return Array.from({ length: databaseCount }, (_, number) => replica.dataset.counts(number).keys)
}

function noReplicaError(): QuorateError {
  return new QuorateError('not-leader', 'this node does not lead that Redis data')
}

/** Returns the error reply for a failure to create a group, or undefined if a later attempt may succeed. */
export function refusalOf(error: unknown): Reply | undefined {
  if (!isQuorateError(error)) throw error
  if (error.code === 'disk-full') return { error: `MISCONF ${error.message}` }
  if (error.code === 'placement-refused') return { error: `ERR ${error.message}` }
  return undefined
}
