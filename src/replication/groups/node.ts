import { randomU32 } from '../../base/io/index.ts'
import {
  assert,
  emptyBytes,
  isQuorateError,
  type NodeId,
  present,
  QuorateError,
  SeededRandom,
} from '../../base/util/index.ts'
import type { Configuration, RaftRestore, RaftView } from '../raft/index.ts'
import { openSnapshotStore, type SnapshotStore, type WriteAheadLog } from '../wal/index.ts'
import {
  type CallOptions,
  type Group,
  type GroupLimits,
  type GroupMarks,
  type GroupQueues,
  localGroupFirst,
  type MemberIds,
  type NodeOptions,
  type OutsideMembers,
  type PeerRpc,
  type SnapshotSource,
  type StoredStateMachine,
  stoppedError,
} from './contract/index.ts'
import {
  checkDataOwner,
  clearForcedMark,
  clearMark,
  dropReplica,
  forceGroup,
  forceNewCluster,
  hasMark,
  hasOnlyFormerVoters,
  type Identity,
  isAlone,
  newestMembers,
  OldCopyWatch,
  requireMemberData,
  type StoredReplica,
  schemeWarning,
  setMark,
  storedGroups,
  writeIdentity,
} from './directory/index.ts'
import { type DegradedNodes, GroupHost, groupLogger, type MeasuredDisk } from './host/index.ts'
import {
  type CatalogedGroups,
  configurationOf,
  decodeMemberList,
  encodeMemberList,
  findMember,
  idsWithData,
  type MemberList,
} from './membership/index.ts'
import type { GroupDefinition, QuorateNode, ReplicaOwner } from './node-contract.ts'
import { OtherGroups } from './other-groups.ts'
import { Peers } from './peers/index.ts'
import { publishMember } from './publish-member.ts'
import {
  DamageWatch,
  Defragmenter,
  type DefragmentingBackend,
  establishIdentity,
  hasOtherVoters,
  listenForFormerMembers,
  noteLostTail,
  openNodeLog,
  openNodeStore,
  recordCleanClose,
  recoverGroup,
  refuseRestoredAlone,
  watchStore,
} from './recovery/index.ts'
import { type GroupBasics, limitsOf, ReplicatedGroup } from './replica/index.ts'
import { findUnsavedChildren, reseed, type Seed, Seeds } from './snapshots/index.ts'

/** The group that replicates the member list. */
const groupZero = 0

/**
 * Opens or creates the data directory, recovers group 0, listens for peers and starts the group. The caller holds the lock of the
 * directory. Errors: the data codes, `address-in-use`, `handshake-refused`, `no-leader` (no cluster to join was found).
 */
export async function openNode<Result>(options: NodeOptions<Result>): Promise<QuorateNode<Result>> {
  if (options.forceNewCluster === true) await requireMemberData(options.disk, options.dataDirectory)
  const identity = await establishIdentity(options)
  const running = new RunningNode(options, identity)
  await running.open()
  return running
}

class RunningNode<Result> implements QuorateNode<Result> {
  readonly rpc: PeerRpc
  readonly #options: NodeOptions<Result>
  readonly #identity: Identity
  readonly #random: SeededRandom
  readonly #host: GroupHost
  readonly peers: Peers
  readonly seeds: Seeds = new Seeds({
    recovered: (number) => this.log.recovered.find(({ group }) => group === number),
    openSnapshots: (number) => this.#openSnapshots(number),
    // An error is ignored, because the next start writes the identity file again.
    allSaved: () => void this.#saveIdentity().catch(() => undefined),
  })
  cataloged: CatalogedGroups | undefined
  isStateRebuilt = false
  #clientUrls: readonly string[]
  #log: WriteAheadLog | undefined
  #oldCopy: OldCopyWatch | undefined
  #damage: DamageWatch | undefined
  #rows: DefragmentingBackend | undefined
  #defragmenter: Defragmenter | undefined
  /** The state machine of group 0. Undefined until its state is complete. */
  #machine: StoredStateMachine<Result> | undefined
  #group: ReplicatedGroup<Result> | undefined
  readonly #others = new OtherGroups(this.seeds)
  #memberIds: (MemberIds & { readonly list: MemberList; readonly newest: Configuration }) | undefined
  /** Resolves when no identity file is being written. */
  #identitySaved: Promise<void> = Promise.resolve()
  #isOpen = false
  #isStopped = false
  #hasFailed = false
  #failure: unknown
  #stopping: Promise<void> | undefined

  constructor(options: NodeOptions<Result>, identity: Identity) {
    const { time, logger, maybe, limits, entropy, clientUrls } = options
    this.#options = options
    this.#identity = identity
    this.#clientUrls = clientUrls
    this.#random = new SeededRandom(randomU32(entropy))
    this.#host = new GroupHost({ time, logger, maybe, ...limits })
    this.peers = new Peers({
      node: options,
      identity,
      random: this.#random,
      groups: this.#host,
      members: firstMembers(identity),
      failed: (error) => this.#fail(error),
    })
    const { rpc } = this.peers
    this.rpc = {
      nodeId: identity.nodeId,
      call: (to, request, callOptions) => rpc.call(to, 'replica', request, callOptions),
      setHandler: (handler) => rpc.handle('replica', handler),
    }
  }

  get name(): string {
    return this.#options.name
  }

  get group(): ReplicatedGroup<Result> {
    if (this.#group === undefined) throw new QuorateError('stopped', 'the node is not open')
    return this.#group
  }

  get memberIds(): MemberIds {
    const { appliedMembers: list, raftView } = this.group
    const newest = raftView.configuration
    if (this.#memberIds?.list !== list || this.#memberIds.newest !== newest) {
      const ids = idsWithData(list, newest, this.#identity.nodeId)
      this.#memberIds = { list, newest, ids, removed: list.removed }
    }
    return this.#memberIds
  }

  get hasJoined(): boolean {
    return this.#identity.isJoined || this.#identity.isOutsideCore === true
  }

  get marks(): GroupMarks {
    return this.group.marks
  }

  get queues(): GroupQueues {
    return this.group.queues
  }

  get raft(): RaftView {
    return this.group.raftView
  }

  get lastingVoters(): readonly NodeId[] | undefined {
    const members = this.group.settledMembers?.members
    return members?.flatMap(({ id, isLearner, isBeingRemoved }) => (isLearner || isBeingRemoved ? [] : id))
  }

  get voterChanges(): QuorateNode<Result>['voterChanges'] {
    const { members } = this.group.appliedMembers
    return {
      joining: members.flatMap(({ id, isLearner, promoteWhenReady, directoryId }) =>
        isLearner && promoteWhenReady && directoryId !== 0n ? id : [],
      ),
      isRemoving: members.some(({ isBeingRemoved }) => isBeingRemoved === true),
    }
  }

  get log(): WriteAheadLog {
    if (this.#log === undefined) throw new QuorateError('stopped', 'the node is not open')
    return this.#log
  }

  get transfers(): QuorateNode<Result>['transfers'] {
    return this.#host.pace
  }

  get storedGroups(): readonly number[] {
    return this.#others.stored
  }

  get damage(): DamageWatch {
    return present(this.#damage, 'an open node watches its log')
  }

  /** Whether this node is the only voter of the cluster's group 0, and listens for peers. */
  get #isLoneVoter(): boolean {
    const isListening = this.#options.listenPeerAddresses.length > 0
    return isListening && this.#identity.isOutsideCore !== true && this.#group?.isOnlyVoter === true
  }

  openSnapshot(): Promise<SnapshotSource> {
    return this.group.openSnapshot()
  }

  async published(options: CallOptions): Promise<void> {
    const { nodeId, directoryId } = this.#identity
    const { group } = this
    await group.waitApplied(
      () => findMember(group.appliedMembers, nodeId)?.directoryId === directoryId,
      options,
    )
    // Write the store now. After a restart without a leader, only the store can tell a joined member that it had caught up.
    if (this.hasJoined) void group.storeApplied()
  }

  advertise(clientUrls: readonly string[]): void {
    this.#clientUrls = clientUrls
    this.#publish()
  }

  unreachableMs(member: NodeId): number {
    return this.peers.unreachableMs(member)
  }

  raiseClusterVersion(version: number, options: CallOptions): Promise<void> {
    return this.group.changes.raiseVersion(version, options)
  }

  shortenLog(): void {
    this.#host.shortenLog()
  }

  defragment(): Promise<void> {
    return present(this.#defragmenter, 'an open node has a store').run()
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  get isDiskFull(): boolean {
    return this.#host.disk.hasStoppedReplica
  }

  diskMeasured(disk: MeasuredDisk): void {
    if (this.#isStopped || this.#stopping !== undefined) return
    this.#host.disk.measured = disk
    this.#host.disk.recentWrites.measured(this.#options.time.monotonicMs())
    if (disk.isShort) this.shortenLog()
    this.#defragmenter?.poll(disk)
  }

  get isDiskShort(): boolean {
    return this.#host.disk.measured?.isShort === true
  }

  avoidAsLeaders(nodes: DegradedNodes): void {
    this.#host.degradedNodes = nodes
  }

  fail(error: unknown): void {
    this.#fail(error)
  }

  // ---- start ------------------------------------------------------------------------------------------------------

  async open(): Promise<void> {
    try {
      await this.#open()
      this.#isOpen = true
      if (this.#failure !== undefined) throw this.#failure
    } catch (error) {
      await this.stop().catch(() => undefined)
      throw error
    }
  }

  async #open(): Promise<void> {
    const { disk, logger, dataDirectory, limits, name } = this.#options
    const { clusterId, nodeId, isReady, isJoined, hasUnsavedChild = false } = this.#identity
    const log = await openNodeLog(this.#options, this.#identity, (group) => this.#openSnapshots(group))
    this.#log = log
    await this.#watchOldCopy(log)
    this.#others.found(await storedGroups(this.#stored(groupZero)))
    if (hasUnsavedChild) await findUnsavedChildren(log, this.seeds)
    if (!isReady) await this.#saveIdentity()
    else if (hasUnsavedChild && !this.seeds.hasUnsaved) await this.#saveIdentity().catch(() => undefined)
    const isMarked = await hasMark(disk, dataDirectory, 'state-lost')
    const snapshots = await this.#openSnapshots(groupZero)
    const first = firstMembers(this.#identity)
    const members = newestMembers({ log, snapshots, group: groupZero, first })
    checkDataOwner(this.#options, this.#identity, members)
    const owner = members.find(({ id }) => id === nodeId)
    const cause = schemeWarning(this.#options, owner)
    if (cause !== undefined) logger.log('warn', 'peer-scheme-differs', { cause })
    const isReplicated =
      this.#options.forceNewCluster !== true &&
      members.some(({ id, isLearner }) => id !== nodeId && !isLearner)
    const store = await openNodeStore(this.#options, { isStateLost: isMarked, isReplicated })
    const { backend, rows } = store
    this.#rows = rows
    rows.onFailure = (error) => this.#fail(error)
    this.#defragmenter = new Defragmenter(rows, this.#options)
    if (isReplicated)
      await noteLostTail({ log, snapshots, logger }, (store.machine ?? store.discarded)?.appliedIndex ?? 0)
    const recovered = await recoverGroup({
      group: groupZero,
      log,
      snapshots,
      ...store,
      isStored: true,
      logger,
      limits,
      stateDamaged: async (cause) => {
        if (!isReplicated) throw cause
        logger.log('error', 'state-damaged', { cause: cause.message })
        await setMark(disk, dataDirectory, 'state-lost')
      },
      bootstrap: bootstrapConfiguration(first, isJoined),
      createMachine: () => this.#options.createMachine(backend),
    })
    const { machine, applied, isStateLost } = recovered
    const forced = await this.#forced(recovered.restore, log, isStateLost)
    const restore = forced ?? recovered.restore
    this.#machine = machine
    this.isStateRebuilt = machine !== store.machine
    const group = new ReplicatedGroup<Result>({
      ...this.#groupBasics(groupZero, limits),
      sharedRpc: this.peers.rpc,
      log,
      snapshots,
      backend,
      files: undefined,
      machine,
      restore,
      isForced: forced !== undefined,
      applied,
      placement: () => undefined,
      preferredLeader: () => undefined,
      cataloged: () => this.cataloged ?? this.#others.uncataloged,
      isStateLost,
      markStateLost: () => setMark(disk, dataDirectory, 'state-lost'),
      clearStateLost: () => clearMark(disk, dataDirectory, 'state-lost'),
      membersChanged: (list) => {
        if (list.clusterVersion > machine.commandVersion) {
          this.#fail(tooOldError(list.clusterVersion, machine.commandVersion))
        } else this.peers.update(list)
      },
      ended: (error) => this.#fail(error),
    })
    this.#group = group
    if (restore.end.index > 0 && !isStateLost)
      refuseRestoredAlone(this.#options, this.#identity, group.raftView.configuration.context)
    const isOutsideCore = this.#identity.isOutsideCore === true
    this.#damage = new DamageWatch({
      ...this.#options,
      log,
      identity: this.#identity,
      saveIdentity: () => this.#saveIdentity(),
      store: watchStore({ logger, dataDirectory, backend, machine, group }),
      hasPeers: () => isOutsideCore || hasOtherVoters(group.raftView.configuration, nodeId),
      isRunning: (other) => other === group || this.#others.get(other.number) === other,
      failed: (error) => this.#fail(error),
    })
    this.#damage.add({ group, snapshots })
    if (this.#identity.isOutsideCore === true) this.peers.reach(coreMembers(this.#identity))
    await this.peers.listen(group)
    const isNew = restore.end.index === 0
    // Before it acts alone, the node listens for former members: all initial members may have lost their data, and then only the
    // members that were added later know that a cluster exists.
    if (
      this.#isLoneVoter ||
      (isNew && !isJoined && !isOutsideCore && this.#options.initialState === 'auto')
    ) {
      await listenForFormerMembers({ ...this.#options, isNew, hasFailed: () => this.#hasFailed })
      if (this.#hasFailed) throw this.#failure
    }
    group.start()
    this.#publish()
    logger.log('info', 'node-open', {
      name,
      cluster: clusterId,
      member: nodeId,
      applied: applied.index,
      logEnd: restore.end.index,
      term: restore.hardState.term,
    })
  }

  async startGroup<GroupResult, Changes>(
    definition: GroupDefinition<GroupResult, Changes>,
  ): Promise<Group<GroupResult>> {
    const { group: number, voters, createMachine, files } = definition
    assert(number > groupZero && this.#others.get(number) === undefined, 'each group starts once')
    const { disk, dataDirectory, logger: nodeLogger, forceNewCluster: isForceAsked } = this.#options
    const { nodeId } = this.#identity
    const { log, group: first } = this
    const isLocal = number >= localGroupFirst
    const isFavoured = this.seeds.starting(number)
    this.#others.starting(number)
    const logger = groupLogger(nodeLogger, number)
    const limits = { ...this.#options.limits, ...definition.limits }
    // `clear` does nothing: the first batch after a restore says what the files must contain, and they are adjusted then.
    const backend = files && {
      commit: (changes: Changes) => files.commit(changes),
      clear: () => Promise.resolve(),
    }
    const mark = `state-lost-${number}` as const
    const tombstone = log.recovered.find(({ group }) => group === number)?.tombstone
    // This finishes an interrupted drop. The files need no deleting here, because the first batch of the empty state deletes
    // them.
    if (tombstone?.isDropping === true) await dropReplica(this.#stored(number), () => Promise.resolve())
    const seed = await this.#seedFor(definition)
    const snapshots = await this.#openSnapshots(number)
    const { machine, applied, restore, isStateLost } = await recoverGroup({
      group: number,
      log,
      snapshots,
      backend,
      seed,
      isStored: false,
      machine: createMachine(),
      discarded: undefined,
      logger,
      limits,
      isStateLost: await hasMark(disk, dataDirectory, mark),
      stateDamaged: async (cause) => {
        const placed = definition.placement?.()
        const holders = placed && [...placed.voters, ...(placed.former ?? [])]
        const hasPeers =
          this.#identity.isOutsideCore === true || !isAlone(first.raftView.configuration, nodeId)
        if (isLocal || !(holders?.some((id) => id !== nodeId) ?? hasPeers)) throw aloneError(cause)
        // Log, term and vote are intact, and the other members have the state.
        logger.log('error', 'state-damaged', { cause: cause.message })
        await setMark(disk, dataDirectory, mark)
      },
      // A replica that was dropped starts without voters. The other first voters may have dropped their logs too, and could then
      // elect an empty leader.
      bootstrap: {
        voters: tombstone === undefined ? voters : [],
        outgoing: [],
        learners: [],
        context: emptyBytes,
      },
      createMachine,
    })
    // The first batch says which data the files must have, and is committed now: later it would delete what this node has fetched
    // meanwhile. If the state is lost, the files stay as they are until the new state is here.
    const restored = backend === undefined || isStateLost ? undefined : machine.takeBatch()
    if (restored !== undefined) {
      await backend?.commit(restored.batch)
      machine.flushed()
    }
    const newest = present(restore.configurations.at(-1), 'a group has a configuration')
    const isForced =
      isForceAsked === true &&
      definition.isOnAllMembers === true &&
      hasOnlyFormerVoters(newest.configuration, first.raftView.configuration, nodeId)
    const group = new ReplicatedGroup<GroupResult>({
      ...this.#groupBasics(number, limits),
      logger,
      log,
      snapshots,
      backend,
      files,
      machine,
      restore: isForced ? await forceGroup({ log, group: number, restore }, nodeId) : restore,
      isForced,
      applied,
      placement: () => definition.placement?.(),
      preferredLeader: () => definition.preferredLeader?.(),
      canServe: definition.canServe,
      seeds: this.seeds,
      isFavoured,
      childrenChanged: definition.childrenChanged,
      isStateLost,
      markStateLost: () => setMark(disk, dataDirectory, mark),
      clearStateLost: () => clearMark(disk, dataDirectory, mark),
      membersChanged: () => undefined,
      ended: (error) => this.#groupFailed(definition, error),
    })
    if (this.#isStopped) throw stoppedError()
    this.#others.add(group, files)
    this.damage.add({ group, snapshots, files })
    group.start()
    return group
  }

  async dropGroup(number: number, epoch: number, owner: ReplicaOwner): Promise<boolean> {
    if (this.#isStopped || this.#stopping !== undefined) throw stoppedError()
    return await this.#others.drop(this.#stored(number), epoch, owner).catch((error: unknown) => {
      if (isQuorateError(error, 'disk-failed')) this.#fail(error)
      throw error
    })
  }

  /** Completes the splits of this group that a restart has interrupted. Returns its first state if it is a new child. */
  async #seedFor({
    group,
    createReplayMachine,
  }: Pick<GroupDefinition<unknown>, 'group' | 'createReplayMachine'>): Promise<Seed | undefined> {
    const { log, seeds } = this
    const { disk, dataDirectory } = this.#options
    const isStateLost = (number: number): Promise<boolean> =>
      hasMark(disk, dataDirectory, `state-lost-${number}`)
    await reseed(group, { ...this.#options, log, seeds, createReplayMachine, isStateLost })
    if (seeds.isUnsaved(group)) await this.#saveIdentity()
    return seeds.seedOf(group)
  }

  #saveIdentity(): Promise<void> {
    const { disk, dataDirectory } = this.#options
    const saved = this.#identitySaved.then(() => {
      if (this.#isStopped) throw stoppedError()
      const hasUnsavedChild = this.seeds.hasUnsaved
      return writeIdentity(disk, dataDirectory, { ...this.#identity, isReady: true, hasUnsavedChild })
    })
    this.#identitySaved = saved.catch(() => undefined)
    return saved
  }

  #watchOldCopy({ gauges }: WriteAheadLog): Promise<void> {
    this.#oldCopy = new OldCopyWatch({
      ...this.#options,
      gauges,
      host: this.#host,
      run: randomU32(this.#options.entropy),
      mustStop: () => this.#isLoneVoter && this.#options.forceNewCluster !== true,
      hasLostEntries: () =>
        [this.#group, ...this.#others.running].some((group) => group?.raftView.hasLostEntries),
      failed: (error) => this.#fail(error),
    })
    this.peers.oldCopy = this.#oldCopy
    return this.#oldCopy.open()
  }

  #stored(group: number): StoredReplica {
    return { ...this.#options, clusterId: this.#identity.clusterId, log: this.log, group }
  }

  #openSnapshots(group: number): Promise<SnapshotStore> {
    const { disk, time, dataDirectory } = this.#options
    const logger = group === 0 ? this.#options.logger : groupLogger(this.#options.logger, group)
    const directory = `${dataDirectory}/snapshots`
    return openSnapshotStore({ disk, time, logger, directory, clusterId: this.#identity.clusterId, group })
  }

  #groupBasics(group: number, limits: GroupLimits): GroupBasics {
    const { time, logger, maybe, entropy } = this.#options
    const { clusterId, nodeId } = this.#identity
    return {
      group,
      clusterId,
      nodeId,
      incarnation: { high: randomU32(entropy), low: randomU32(entropy) },
      seed: this.#random.nextU32(),
      time,
      logger,
      maybe,
      limits: limitsOf(group, limits),
      host: this.#host,
      peers: this.peers,
      nodes: () => [
        ...this.memberIds.ids,
        ...this.peers.outside.members.flatMap((one) => (one.isStanding ? one.id : [])),
      ],
      removed: () => [...this.group.removedMembers, ...this.peers.outside.removed],
      clusterVersion: () => this.group.appliedMembers.clusterVersion,
    }
  }

  /**
   * Applies `--force-new-cluster`. Returns the state from which raft must start if this member continues alone, else undefined.
   */
  async #forced(
    restore: RaftRestore,
    log: WriteAheadLog,
    isStateLost: boolean,
  ): Promise<RaftRestore | undefined> {
    const { disk, dataDirectory, logger, forceNewCluster: isAsked = false } = this.#options
    const identity = this.#identity
    if (isAsked) {
      const group = groupZero
      return forceNewCluster({ disk, dataDirectory, logger, log, group, identity, isStateLost, restore })
    }
    await clearForcedMark(disk, dataDirectory)
    return undefined
  }

  #publish(): void {
    publishMember(this.group, {
      ...this.#options,
      directoryId: this.#identity.directoryId,
      commandVersion: present(this.#machine, 'group 0 is open').commandVersion,
      clientUrls: () => this.#clientUrls,
      isStopping: () => this.#isStopped || this.#stopping !== undefined,
      failed: (error) => this.#fail(error),
    })
  }

  // ---- the end ------------------------------------------------------------------------------------------------

  stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    return this.#stopping
  }

  async #stop(): Promise<void> {
    this.#rows?.stop()
    await Promise.all([this.#group, ...this.#others.running].map((group) => group?.stop()))
    this.#isStopped = true
    const machine = this.#hasFailed ? undefined : this.#machine
    let state: Uint8Array | undefined
    try {
      await this.peers.close()
      await this.#oldCopy?.stop(!this.#hasFailed)
      await this.#damage?.stop(!this.#hasFailed)
      await this.#identitySaved
      await this.#log?.close()
      await this.#others.closeFiles()
      if (this.#isLoneVoter && isQuorateError(this.#failure, 'data-wiped'))
        await setMark(this.#options.disk, this.#options.dataDirectory, 'refused-alone')
      state = machine?.storedState
    } finally {
      await this.#rows?.close()
    }
    if (machine !== undefined) await recordCleanClose(this.#options, machine, state)
  }

  /** A failure of the disk ends the node. Any other failure ends only the group. */
  #groupFailed({ group, failed }: Pick<GroupDefinition<unknown>, 'group' | 'failed'>, error: unknown): void {
    if (this.#isStopped) return
    if (isQuorateError(error, 'disk-failed')) {
      this.#fail(error)
      return
    }
    this.#others.failed(group)
    this.#options.logger.log('error', 'group-failed', { group, ...causeOf(error) })
    failed(error)
  }

  #fail(error: unknown): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#hasFailed = true
    this.#rows?.stop()
    this.#options.logger.log('error', 'node-failed', causeOf(error))
    for (const group of [this.#group, ...this.#others.running]) group?.fail(error)
    this.peers.disconnect()
    void this.#damage?.stop(false)
    this.#failure = error
    // During `openNode`, the caller gets the error from that call.
    if (this.#isOpen) this.#options.failed(error)
  }
}

/** Returns the error for a group whose state is damaged and that has no other replica. */
function aloneError(cause: QuorateError): QuorateError {
  const text = `no other member could send the state again, so restore a backup of the data directory (${cause.message})`
  return new QuorateError('data-damaged', text, { cause })
}

function causeOf(error: unknown): { code: string; cause: string } {
  const cause = error instanceof Error ? (error.stack ?? error.message) : String(error)
  return { code: isQuorateError(error) ? error.code : 'internal', cause }
}

/** Returns the error with which the node stops before the first command that this build does not understand. */
function tooOldError(used: number, known: number): QuorateError {
  const text = `the cluster may use commands of version ${used}, but this build knows only ${known}: start a newer build`
  return new QuorateError('format-unsupported', text)
}

/** Returns the first member list of this node's group 0. That of a data member is local, so it has only this node. */
function firstMembers({ members, nodeId, isOutsideCore }: Identity): MemberList {
  const list = decodeMemberList(members)
  return isOutsideCore === true ? { ...list, members: list.members.filter(({ id }) => id === nodeId) } : list
}

/** Returns the members of the core as they were when this data member joined. */
function coreMembers({ members, nodeId }: Identity): OutsideMembers {
  const others = decodeMemberList(members).members.filter(({ id }) => id !== nodeId)
  return { members: others.map(({ id, peerUrls }) => ({ id, peerUrls, isInCore: true })), removed: [] }
}

/** A joining node gets its configuration from the log, so it starts without voters. */
function bootstrapConfiguration(members: MemberList, isJoined: boolean): Configuration {
  if (!isJoined) return configurationOf(members)
  return { voters: [], outgoing: [], learners: [], context: encodeMemberList(members) }
}
