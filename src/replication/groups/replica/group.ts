import { assert, type ClusterId, type NodeId, QuorateError, RingQueue } from '../../../base/util/index.ts'
import type { RaftNode, RaftView } from '../../raft/index.ts'
import { AppliedWaiters, asLeader, callLeader, ReaderQueue, RpcEndpoint } from '../calls/index.ts'
import {
  type CallOptions,
  type Group,
  type GroupMarks,
  type GroupQueues,
  type GroupReplicas,
  type GroupStatus,
  type Member,
  notLeaderError,
  type Proposed,
  type ProposeOptions,
  type RpcHandler,
  type RpcOptions,
  type SnapshotSource,
  stateLostText,
  stoppedError,
  type WriteOptions,
} from '../contract/index.ts'
import type { HostedGroup } from '../host/index.ts'
import { DiskWatch, Proposals, SpaceWatch, StateCondition, StorageQueue } from '../log/index.ts'
import { MemberChanges, type MemberList, type PublishedFacts, replicasOf } from '../membership/index.ts'
import { campaignAtOnce } from '../snapshots/index.ts'
import type { PeerMessage } from '../wire/index.ts'
import { type GroupContext, type GroupDependencies, newRaft } from './group-context.ts'
import { GroupState } from './group-state.ts'
import { groupQueues, groupStatus } from './group-status.ts'
import { GroupTurn, type LostPeer } from './group-turn.ts'
import { LeaderTaskRunner } from './leader-tasks.ts'
import { LeadershipTransfer } from './leadership-transfer.ts'
import { isReplicaRequest, ReplicaChanges } from './replica-changes.ts'

/**
 * One replicated group on this node. It connects raft with the disk, the peers, the state machine and the clients.
 *
 * The group works in turns. Calls, messages, ticks and finished writes only queue something and request a turn, and `GroupTurn`
 * handles everything that waits. Only two things change the group between turns: `MemberChanges` proposes a change to raft, and
 * `SnapshotInstall` replaces the state while nothing is applied.
 */
export class ReplicatedGroup<Result> implements Group<Result>, HostedGroup {
  readonly #context: GroupContext<Result>
  readonly #raft: RaftNode
  readonly #condition: StateCondition

  // Input for the next turn.
  readonly #events: (() => void)[] = []
  readonly #inbox: RingQueue<{ from: NodeId; message: PeerMessage }>
  readonly #lostPeers: LostPeer[] = []
  #isTurnDue = false
  #isInTurn = false

  // Calls of clients that wait.
  readonly #proposals: Proposals<Result>
  readonly #readers: ReaderQueue
  readonly #appliedWaiters: AppliedWaiters
  readonly #rpc: RpcEndpoint
  readonly changes: MemberChanges
  readonly #replicaChanges: ReplicaChanges

  readonly #storage: StorageQueue
  readonly #state: GroupState<Result>
  readonly #leaderTasks: LeaderTaskRunner
  readonly #leadership: LeadershipTransfer
  readonly #turn: GroupTurn<Result>

  #isStopped = false

  constructor(deps: GroupDependencies<Result>) {
    // Some parts need each other. Their callbacks refer to parts that are created later, and run only after `start`.
    this.#raft = newRaft(deps)
    this.#context = this.#newContext(deps)
    const context = this.#context
    const { limits, time, maybe, host } = context
    this.#condition = context.condition
    this.#inbox = new RingQueue(limits.inboxMax)
    this.#storage = new StorageQueue({
      ...context,
      install: (operation) => this.#state.install(operation),
      completed: (operation) => this.#event(() => this.#turn.stored(operation)),
      diskFull: () => this.#reportDisk(),
    })
    const storage = this.#storage
    const diskWatch = new DiskWatch({ ...context, storage, disk: host.disk })
    this.#proposals = new Proposals({
      ...context,
      disk: context.space,
    })
    const proposals = this.#proposals
    this.#state = new GroupState({ ...context, storage, proposals, diskFull: () => this.#reportDisk() })
    this.#readers = new ReaderQueue(limits.readersMax, maybe)
    this.#appliedWaiters = new AppliedWaiters(limits.readersMax, time)
    this.#rpc = deps.sharedRpc ?? new RpcEndpoint({ ...context, seed: context.incarnation.low })
    const [rpc, raft] = [this.#rpc, this.#raft]
    const change = asLeader(raft, (request) => this.changes.handleRequest(request))
    rpc.handle('node', (request) =>
      isReplicaRequest(request) ? this.#replicaChanges.respond(request) : change(request),
    )
    this.changes = new MemberChanges({
      ...context,
      applied: this.#state.members,
      waiters: this.#appliedWaiters,
      appliedIndex: () => this.#state.appliedEnd.index,
      // The request is sent once, because a retry could apply the change twice.
      askLeader: (request, options) =>
        callLeader(rpc, raft, 'node', request, { ...options, isSentOnce: true, isPerishable: true }),
      readBarrier: (options) => this.readBarrier(options),
      proposed: context.schedule,
    })
    this.#leaderTasks = new LeaderTaskRunner({
      ...context,
      isSettledLeader: () => this.isSettledLeader,
      propose: (command) => proposals.proposeOwn(command),
    })
    this.#leadership = new LeadershipTransfer({
      ...context,
      waiters: this.#appliedWaiters,
      degradedNodes: () => context.host.degradedNodes,
    })
    const parts = { members: this.#state.members, changes: this.changes, leadership: this.#leadership }
    this.#replicaChanges = new ReplicaChanges({ ...context, ...parts, group: this, rpc })
    this.#turn = new GroupTurn(context, {
      events: this.#events,
      inbox: this.#inbox,
      lostPeers: this.#lostPeers,
      state: this.#state,
      storage,
      diskWatch,
      proposals,
      readers: this.#readers,
      appliedWaiters: this.#appliedWaiters,
      rpc,
      changes: this.changes,
      replicaChanges: this.#replicaChanges,
      leaderTasks: this.#leaderTasks,
      leadership: this.#leadership,
      isSettledLeader: () => this.isSettledLeader,
      peerLost: (id) => this.peerLost(id),
    })
  }

  start(): void {
    this.#state.members.updatePeers()
    this.#context.host.add(this)
    if (this.#context.host.isOldCopy) this.forget()
    // The only voter becomes leader with its first tick. It has no one to wait for, so that tick comes at once.
    if (this.isOnlyVoter) this.#event(() => this.#raft.tick())
    else if (this.#context.isFavoured === true) campaignAtOnce(this.#context)
    this.#schedule()
  }

  /** Transfers the leadership if possible, rejects all pending calls, and makes the state durable. */
  async stop(when?: 'at once'): Promise<void> {
    if (!this.#isStopped) {
      const hasOthers = this.#raft.configuration.voters.length > 1 && when === undefined
      if (this.#raft.role === 'leader' && hasOthers) await this.#leadership.handOver()
      this.#end('this node is shutting down')
    }
    await Promise.all([this.#context.space.stop(), this.#state.stop()])
  }

  /** Ends the group at once and rejects all pending calls, because its data can no longer be relied on. */
  fail(error: unknown): void {
    if (this.#isStopped) return
    this.#end('this node stopped because of a failure; its log has the cause')
    this.#context.ended(error)
  }

  // ---- called by the APIs ---------------------------------------------------------------------------------------

  get tickMs(): number {
    return this.#context.limits.tickMs
  }

  get number(): number {
    return this.#context.group
  }

  get clusterId(): ClusterId {
    return this.#context.clusterId
  }

  get nodeId(): NodeId {
    return this.#context.nodeId
  }

  get raftView(): RaftView {
    return this.#raft
  }

  get term(): number {
    return this.#raft.term
  }

  get leader(): NodeId {
    return this.#raft.leader
  }

  get isSettledLeader(): boolean {
    return this.#raft.isSettledLeader && this.#condition.phase !== 'lost'
  }

  get isOnlyVoter(): boolean {
    const { voters, outgoing } = this.#raft.configuration
    return outgoing.length === 0 && voters.length === 1 && voters[0] === this.nodeId
  }

  get isLearner(): boolean {
    return this.#raft.configuration.learners.includes(this.nodeId)
  }

  get replicas(): GroupReplicas {
    return replicasOf(this.#raft, this.#state.members.index, this.#state.copiedBytes)
  }

  get snapshotCost(): number {
    return this.#state.writer.cost
  }

  /** The member list. Undefined while a change of it is in the log and not complete. */
  get settledMembers(): MemberList | undefined {
    const { configuration, possible, list } = this.#state.members
    return configuration.outgoing.length === 0 && possible.length === 1 ? list : undefined
  }

  get appliedMembers(): MemberList {
    return this.#state.members.list
  }

  /** A node that connects with one of these ids is refused. */
  get removedMembers(): readonly NodeId[] {
    return this.#state.members.removed
  }

  get marks(): GroupMarks {
    return this.#state.marks
  }

  /** The queues that refuse what exceeds their bound. */
  get queues(): GroupQueues {
    const parts = { proposals: this.#proposals, readers: this.#readers, inbox: this.#inbox, rpc: this.#rpc }
    return groupQueues(this.#context.limits, { ...parts, appliedWaiters: this.#appliedWaiters.waiters })
  }

  status(): GroupStatus {
    return groupStatus(this.#context, this.#state, this.queues)
  }

  propose(command: Uint8Array, options: ProposeOptions): Promise<Proposed<Result>> {
    if (this.#isStopped) return Promise.reject(stoppedError())
    this.#schedule()
    return this.#proposals.propose(command, options)
  }

  holdsEntry(index: number): boolean {
    // Until the term is durable, raft holds back its messages to other members, and these may contain the entry.
    return this.#raft.durableState.term < this.#raft.term || this.#raft.endAt(index) !== undefined
  }

  readBarrier(options: CallOptions): Promise<void> {
    return this.#read(options, undefined)
  }

  get isUpToDate(): boolean {
    if (this.#isStopped || this.#condition.phase !== 'serving' || !this.#raft.isSettledLeader) return false
    // With other voters, a new leader could have committed entries that this node has not heard of.
    return this.#context.machine.appliedIndex >= this.#raft.commitIndex && this.isOnlyVoter
  }

  confirmLeadership(options: CallOptions): Promise<void> {
    if (!this.isSettledLeader) return Promise.reject(notLeaderError(this.#raft.leader))
    return this.#read(options, this.#raft.term)
  }

  #read(options: CallOptions, leaderTerm: number | undefined): Promise<void> {
    if (this.#isStopped) return Promise.reject(stoppedError())
    if (this.#condition.phase === 'lost') return Promise.reject(new QuorateError('no-leader', stateLostText))
    const deadlineMs = this.#context.time.monotonicMs() + options.timeoutMs
    return new Promise((resolve, reject) => {
      const isQueued = this.#readers.add({ deadlineMs, leaderTerm, resolve, reject })
      if (isQueued) this.#schedule()
      else reject(new QuorateError('overloaded', `${this.#readers.size} reads are waiting already`))
    })
  }

  /** Reads the state as of now, in chunks. Waits for other snapshots to end. Call `done`. Errors: `no-leader`, `stopped`. */
  async openSnapshot(): Promise<SnapshotSource> {
    return (await this.#state.writer.openCut()).source
  }

  waitApplied(isReached: () => boolean, options: CallOptions): Promise<void> {
    return this.#appliedWaiters.wait(isReached, options)
  }

  async storeApplied(): Promise<void> {
    // `reach` fails only when the group has stopped, and then this method resolves too.
    await this.#state.flusher.reach(this.#context.machine.appliedIndex).catch(() => undefined)
  }

  askLeader(request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    return callLeader(this.#rpc, this.#raft, 'api', request, options)
  }

  askReplica(replica: NodeId, request: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    return this.#rpc.call(replica, 'replica', request, options)
  }

  setRpcHandler(handler: RpcHandler): void {
    this.#rpc.handle('api', asLeader(this.#raft, handler))
    if (this.#context.sharedRpc === undefined) this.#rpc.handle('replica', handler)
  }

  members(): readonly Member[] {
    return this.changes.members()
  }

  addMember(
    peerUrls: readonly string[],
    isLearner: boolean,
    options: WriteOptions,
  ): Promise<{ added: Member; members: readonly Member[] }> {
    return this.changes.add(peerUrls, isLearner, options)
  }

  removeMember(id: NodeId, options: WriteOptions): Promise<readonly Member[]> {
    return this.changes.remove(id, options)
  }

  updateMember(id: NodeId, peerUrls: readonly string[], options: WriteOptions): Promise<readonly Member[]> {
    return this.changes.update(id, peerUrls, options)
  }

  promoteMember(id: NodeId, options: WriteOptions): Promise<readonly Member[]> {
    return this.changes.promote(id, options)
  }

  /** Adds the facts about this member to the member list, unless it already has them. */
  publish(facts: PublishedFacts, options: CallOptions): Promise<void> {
    return this.changes.publish(this.nodeId, facts, options)
  }

  transferLeadership(to: NodeId, options: CallOptions): Promise<void> {
    return this.#leadership.transfer(to, options)
  }

  // ---- called by the host ---------------------------------------------------------------------------------------

  /** A message of a peer. It is dropped if the inbox is full, because raft retransmits. */
  receive(from: NodeId, message: PeerMessage): void {
    if (this.#isStopped || this.#context.maybe?.('inbox-full')) return
    if (this.#inbox.push({ from, message })) this.#schedule()
  }

  peerLost(id: NodeId): void {
    this.#event(() => {
      this.#raft.peerUnreachable(id)
      this.#state.peerLost(id)
    })
  }

  peerDisconnected(id: NodeId): void {
    this.#losePeer({ id, isDown: false })
  }

  peerDown(id: NodeId): void {
    this.#losePeer({ id, isDown: true })
  }

  #losePeer(lost: LostPeer): void {
    if (this.#isStopped) return
    this.#lostPeers.push(lost)
    this.#schedule()
  }

  /** The state is damaged. The next turn discards it, and asks the leader for another. */
  discardState(cause: string): void {
    this.#state.comparison.foundDamage(cause)
    this.#schedule()
  }

  forget(): void {
    if (!this.isOnlyVoter) this.#event(() => this.#raft.forget())
  }

  tick(): void {
    this.#event(() => this.#turn.tick())
  }

  runTurn(): void {
    // Reset first, so that work which is queued during this turn gets another one.
    this.#isTurnDue = false
    if (this.#isStopped) return
    try {
      assert(!this.#isInTurn, 'a turn does not begin inside another')
      this.#isInTurn = true
      this.#turn.run()
      this.#isInTurn = false
    } catch (error) {
      this.fail(error)
    }
  }

  // ---- requests for a turn --------------------------------------------------------------------------------------

  #event(action: () => void): void {
    if (this.#isStopped) return
    this.#events.push(action)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isTurnDue || this.#isStopped) return
    this.#isTurnDue = true
    this.#context.host.schedule(this)
  }

  // ---- what changes the whole group -----------------------------------------------------------------------------

  /**
   * Reports to the host whether the log or the store finds the disk full. While it is, the next ticks transfer the leadership.
   */
  #reportDisk(): void {
    const { host, group } = this.#context
    host.disk.reportFull(group, this.#storage.isDiskFull || this.#state.flusher.isDiskFull)
  }

  #end(text: string): void {
    this.#isStopped = true
    this.#context.host.remove(this)
    this.#storage.stop()
    this.#leaderTasks.end()
    this.#proposals.end(text)
    this.#readers.rejectAll('stopped', text)
    this.#rpc.stop(text)
    this.#appliedWaiters.stop('stopped', text)
  }

  #newContext(deps: GroupDependencies<Result>): GroupContext<Result> {
    const failed = (error: unknown): void => this.fail(error)
    return {
      ...deps,
      raft: this.#raft,
      condition: new StateCondition({ ...deps, failed }),
      space: new SpaceWatch({
        ...deps,
        protocol: deps.machine.protocol ?? 'etcd',
        raft: this.#raft,
        disk: deps.host.disk,
        failed,
      }),
      send: (to, message) => this.#turn.sendTo(to, message),
      event: (action) => this.#event(action),
      schedule: () => this.#schedule(),
      isStopped: () => this.#isStopped,
      failed,
    }
  }
}
