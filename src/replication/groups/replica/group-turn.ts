import { formatId, type NodeId, noNode, type RingQueue } from '../../../base/util/index.ts'
import {
  checkSentMessage,
  type Message,
  type RaftNode,
  type Ready,
  type Role,
  type StorageOperation,
} from '../../raft/index.ts'
import type { AppliedWaiters, ReaderQueue, RpcEndpoint } from '../calls/index.ts'
import { stateLostText } from '../contract/index.ts'
import type { DiskWatch, Proposals, StorageQueue } from '../log/index.ts'
import type { MemberChanges } from '../membership/index.ts'
import type { PeerMessage } from '../wire/index.ts'
import type { GroupContext } from './group-context.ts'
import type { GroupState } from './group-state.ts'
import type { LeaderTaskRunner } from './leader-tasks.ts'
import type { LeadershipTransfer } from './leadership-transfer.ts'
import { readLog } from './log-reader.ts'
import type { ReplicaChanges } from './replica-changes.ts'

export interface LostPeer {
  readonly id: NodeId
  readonly isDown: boolean
}

interface TurnParts<Result> {
  // The group fills these queues, and a turn empties them.
  readonly events: (() => void)[]
  readonly inbox: RingQueue<{ from: NodeId; message: PeerMessage }>
  readonly lostPeers: LostPeer[]

  readonly state: GroupState<Result>
  readonly storage: StorageQueue
  readonly diskWatch: DiskWatch
  readonly proposals: Proposals<Result>
  readonly readers: ReaderQueue
  readonly appliedWaiters: AppliedWaiters
  readonly rpc: RpcEndpoint
  readonly changes: MemberChanges
  readonly replicaChanges: ReplicaChanges
  readonly leaderTasks: LeaderTaskRunner
  readonly leadership: LeadershipTransfer
  readonly isSettledLeader: () => boolean
  readonly peerLost: (id: NodeId) => void
}

/**
 * The work of a group's turn: it passes all that waits to raft, carries out the effects, and applies committed entries. It never
 * awaits.
 *
 * A write passes `Proposals.proposeWaiting` and `#carryOut` (to the disk and the peers). In later turns follow `stored`,
 * `#carryOut` again when the entry is committed, `Applier.applySlice`, and `Proposals.applied`.
 */
export class GroupTurn<Result> {
  readonly #context: GroupContext<Result>
  readonly #raft: RaftNode
  readonly #parts: TurnParts<Result>
  #lastTickMs: number

  constructor(context: GroupContext<Result>, parts: TurnParts<Result>) {
    this.#context = context
    this.#raft = context.raft
    this.#parts = parts
    this.#lastTickMs = context.time.monotonicMs()
  }

  run(): void {
    const { events, inbox, lostPeers, proposals, readers, state } = this.#parts
    for (const event of events.splice(0)) event()
    for (let count = inbox.size; count > 0; count--) {
      const item = inbox.shift()
      if (item !== undefined) this.#handle(item.from, item.message)
    }
    // Lost peers come after the inbox: a message that was sent before the connection ended does not show that the peer is alive.
    for (const { id, isDown } of lostPeers.splice(0)) {
      if (isDown) this.#raft.peerDown(id)
      else this.#raft.peerDisconnected(id)
    }
    proposals.proposeWaiting()
    if (readers.size > 0) {
      const leaderTerm = this.#raft.role === 'leader' ? this.#raft.term : undefined
      const round = readers.startRound(this.#context.time.monotonicMs(), leaderTerm)
      if (round !== undefined) this.#raft.readIndex(round)
    }
    while (this.#raft.hasReady()) this.#carryOut(this.#raft.ready())
    this.#apply()
    while (this.#raft.hasReady()) this.#carryOut(this.#raft.ready())
    // During an install the new state may be complete while the member list is still the old one.
    if (this.#context.condition.phase !== 'serving') return
    if (state.applier.hasWork) this.#context.schedule()
    if (readers.size > 0) readers.applied(this.#context.machine.appliedIndex)
    // This comes last, so that a snapshot which is about to replace the state is in the storage queue by now.
    if (state.comparison.hasNewDigest && state.discardIfWrong()) this.#stateLost()
    else state.flusher.poll()
  }

  #handle(from: NodeId, message: PeerMessage): void {
    const { proposals, rpc, state } = this.#parts
    switch (message.kind) {
      case 'forwardInTerm':
        proposals.proposeForwarded(from, message)
        break
      case 'forwardRefused':
        proposals.refused(message.sequences, message.code)
        break
      case 'rpcRequest':
      case 'rpcResponse':
        rpc.receive(from, message)
        break
      case 'snapshotRequest':
      case 'snapshotPart':
      case 'snapshotGone':
      case 'installSnapshot':
      case 'stateRequest':
      case 'digest':
        state.receive(from, message)
        break
      case 'logPositions':
      case 'ping':
      case 'pong':
        break
      default: {
        const admitted = message.kind === 'appendRequest' ? this.#context.space.admit(message) : message
        if (admitted === undefined) break
        this.#raft.step(admitted)
        if (this.#context.maybe?.('message-twice')) this.#raft.step(admitted)
      }
    }
  }

  /** Carries out the effects of raft. */
  #carryOut(ready: Ready): void {
    const { state, storage, readers } = this.#parts
    const { applier, comparison, copy, members, offers, writer } = state
    for (const change of ready.roleChanges) this.#roleChanged(change)
    if (ready.corruption !== undefined) comparison.logsDiffer(ready.corruption)
    if (ready.configuration !== undefined) members.updatePeers()
    for (const message of ready.messages) this.#send(message)
    for (const operation of ready.storage) storage.push(operation)
    for (const entry of ready.committed) applier.committed(entry)
    for (const { request, index } of ready.readStates) readers.confirmed(request, index)
    for (const request of ready.readFailures) readers.failed(request)
    // Reads that had no leader, or a lost one, ask the new leader now and not at the next tick.
    if (ready.roleChanges.length > 0 && this.#raft.leader !== noNode) {
      readers.askAgain()
      this.#context.schedule()
    }
    for (const read of ready.logReads) copy.whenDue(read, (due) => readLog(this.#context, writer, due))
    for (const peer of ready.snapshotsWanted) offers.wanted(peer)
  }

  /** The operation is durable, so raft may send the messages that depend on it. */
  stored(operation: StorageOperation): void {
    for (const message of this.#raft.storageCompleted(operation.sequence)) this.#send(message)
  }

  /** Every raft message leaves here. The check stops a vote or an acknowledgement that is not durable yet. */
  #send(message: Message): void {
    checkSentMessage(message, this.#raft)
    this.sendTo(message.to, message)
  }

  /** Returns false if the message was dropped. Raft is notified if it would otherwise wait for a response. */
  sendTo(to: NodeId, message: PeerMessage): boolean {
    const { state, peerLost } = this.#parts
    const { group, peers } = this.#context
    const isHeldBack = message.kind === 'appendRequest' && !state.copy.maySend(message)
    if (!isHeldBack && peers.send(to, group, message)) return true
    const isAwaited = message.kind === 'appendRequest' || message.kind === 'installSnapshot'
    if (isAwaited && peers.hasChannel(to)) peerLost(to)
    return false
  }

  #apply(): void {
    const { state, appliedWaiters, proposals } = this.#parts
    if (this.#context.condition.phase !== 'serving') return
    const { limits } = this.#context
    const { applier, writer } = state
    if (applier.applySlice()) {
      if (appliedWaiters.waiters.size > 0) appliedWaiters.wake()
      if (proposals.appliedUpTo(applier.appliedEnd.term)) this.#context.schedule()
    }
    this.#maintain()
    if (applier.appliedEnd.index - writer.lastIndex >= limits.snapshotCount && !writer.hasFailed)
      writer.poll()
  }

  #maintain(): void {
    try {
      if (this.#context.machine.maintain()) this.#context.schedule()
    } catch (error) {
      // Damage is no failure here: the end of the turn discards the damaged state.
      if (!this.#parts.state.comparison.isDamaged) throw error
    }
  }

  tick(): void {
    const {
      readers,
      proposals,
      appliedWaiters,
      storage,
      diskWatch,
      state,
      leaderTasks,
      replicaChanges,
      isSettledLeader,
      changes,
    } = this.#parts
    const { time, limits, host, nodeId, preferredLeader, space } = this.#context
    const nowMs = time.monotonicMs()
    const lateMs = nowMs - this.#lastTickMs
    this.#lastTickMs = nowMs
    this.#raft.tick({ isPatient: host.pauses.isPatient })
    // A new group has no other leader, so the preferred one need not wait for an election timeout to find that out.
    const isFirst = (): boolean => this.#raft.term === 0 && preferredLeader() === nodeId
    for (let i = 1; i < limits.electionTicks && isFirst(); i++) this.#raft.tick()
    const electionMs = limits.tickMs * limits.electionTicks
    const cause = this.#raft.leader === noNode ? 'there was no leader' : 'no majority confirmed the read'
    readers.tick(nowMs, electionMs / 2, `${cause} in time`)
    proposals.tick(nowMs)
    appliedWaiters.tick(nowMs)
    storage.tick()
    diskWatch.tick()
    space.tick()
    const mayLead = !space.isFull && !host.disk.isHung && this.#context.condition.phase !== 'lost'
    if (!mayLead && this.#raft.role === 'leader') this.#raft.resign()
    state.tick()
    leaderTasks.tick(nowMs, lateMs > electionMs ? lateMs - limits.tickMs : 0)
    replicaChanges.tick()
    if (!isSettledLeader()) return
    changes.promoteReadyLearner()
    changes.cancelAbandonedRemoval()
  }

  #roleChanged(change: { role: Role; term: number; leader: NodeId; cause: string }): void {
    const { leaderTasks, leadership, proposals, rpc } = this.#parts
    const { role, term, cause } = change
    const leader = change.leader === noNode ? 'none' : formatId(change.leader)
    this.#context.logger.log('info', 'role', { role, term, leader, cause })
    if (role !== 'leader') leaderTasks.deposed()
    leadership.leaderChanged()
    proposals.leaderChanged()
    if (role !== 'leader') rpc.leaderChanged()
  }

  /** This replica still votes and acknowledges entries, but serves no client until it has a new state. */
  #stateLost(): void {
    const { leaderTasks, proposals, readers } = this.#parts
    leaderTasks.end()
    proposals.failProposed('the state of this member is wrong')
    readers.rejectAll('no-leader', stateLostText)
    this.#raft.resign()
    this.#context.schedule()
  }
}
