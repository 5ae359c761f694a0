import { assert, type NodeId, noNode, present, unreachable } from '../../base/util/index.ts'
import { isJoint, isVoter } from './configuration.ts'
import {
  type AppendResponse,
  type Configuration,
  type ConfigurationChange,
  type Entry,
  type EntryId,
  type EntryKind,
  entryKind,
  type LostEnd,
  type Message,
  type PeerProgress,
  type ProposeResult,
  type RaftNode,
  type RaftOptions,
  type RaftRestore,
  type Ready,
  type SnapshotMetadata,
  type StorageOperation,
} from './contract.ts'
import { type Core, createCore, createOutbox, deliverableIndex, type Leadership, send } from './core.ts'
import { CoreView } from './core-view.ts'
import { boundLoss, force, forget } from './disasters.ts'
import {
  becomeFollower,
  countOwnVote,
  handleDisconnected,
  handleDown,
  handleTimeoutNow,
  handleVoteRequest,
  handleVoteResponse,
  isDisruptive,
  tickElection,
} from './election.ts'
import {
  handleAppend,
  handleHeartbeat,
  handleInstallSnapshot,
  handleSnapshotReceived,
  handleStateLost,
} from './follower.ts'
import { logStart } from './log.ts'
import { endLoss } from './lost-entries.ts'
import {
  continueChange,
  continueTransfer,
  proposeChange,
  startResign,
  startTransfer,
  tickTransfer,
} from './membership.ts'
import {
  canStartReads,
  flushReads,
  handleReadIndexRequest,
  handleReadIndexResponse,
  releaseConfirmedReads,
  requestReadIndex,
  tickReads,
} from './read-index.ts'
import {
  appendAsLeader,
  broadcastHeartbeats,
  committableIndex,
  flushAppends,
  handleAppendResponse,
  handleHeartbeatResponse,
  handleSnapshotSent,
  handleUnreachable,
  isQuorumActive,
  sendEntriesRead,
  tickPeers,
} from './replication.ts'
import { liftVoteBlock, tickVoteBlock } from './vote-block.ts'

/** After each tick, committed entries that wait to be applied fill at most this many windows. The others are read from disk. */
const backlogWindowsMax = 4
/** An applied entry stays in the window for one to two times this many election timeouts. */
const windowElectionsMin = 30

/** Creates the Raft node of one group on this node. It starts as a follower from durable state. */
export function createRaft(options: RaftOptions, restore: RaftRestore): RaftNode {
  return raftFromCore(startCore(options, restore))
}

/** The state that `createRaft` starts from. Tests use it to reach into the state. */
export function startCore(options: RaftOptions, restore: RaftRestore): Core {
  const core = createCore(options, restore)
  if (core.voteBlock !== undefined) liftVoteBlock(core, core.voteBlock)
  endLoss(core)
  return core
}

/** The interface of a Raft node over its state. All of the state is in `core`. */
export function raftFromCore(core: Core): RaftNode {
  return new Raft(core)
}

/** It is a class, because V8 keeps an object with so many assigned functions as a slow dictionary. */
class Raft extends CoreView implements RaftNode {
  readonly #core: Core

  constructor(core: Core) {
    super(core)
    this.#core = core
  }

  endAt(index: number): EntryId | undefined {
    return this.#core.log.endAt(index)
  }

  tick(options?: { readonly isPatient: boolean }): void {
    tick(this.#core, options?.isPatient === true)
    advance(this.#core)
  }

  step(message: Message): void {
    step(this.#core, message)
    advance(this.#core)
  }

  propose(payloads: readonly Uint8Array[]): ProposeResult {
    return propose(this.#core, entryKind.command, payloads)
  }

  proposeNoop(): ProposeResult {
    return propose(this.#core, entryKind.noop, [new Uint8Array(0)])
  }

  proposeConfiguration(change: ConfigurationChange): ProposeResult {
    return proposeConfiguration(this.#core, change)
  }

  readIndex(request: number): void {
    requestReadIndex(this.#core, request)
  }

  transferLeadership(to: NodeId): ProposeResult {
    return transferLeadership(this.#core, to)
  }

  resign(): void {
    resign(this.#core)
  }

  storageCompleted(sequence: number): readonly Message[] {
    const messages = storageCompleted(this.#core, sequence)
    advance(this.#core)
    return messages
  }

  entriesRead(read: { to: NodeId; entries: readonly Entry[]; previous: EntryId | undefined }): void {
    const core = this.#core
    if (read.to === core.id) takeEntriesRead(core, read.entries)
    else if (core.leadership !== undefined) sendEntriesRead(core, core.leadership, read)
  }

  snapshotReceived(snapshot: SnapshotMetadata): void {
    if (this.#core.role === 'leader') return
    handleSnapshotReceived(this.#core, snapshot)
    advance(this.#core)
  }

  snapshotSent(to: NodeId, result: 'delivered' | 'failed', end: EntryId): void {
    const { leadership } = this.#core
    if (leadership !== undefined) handleSnapshotSent(leadership, { to, result, end })
  }

  peerUnreachable(id: NodeId): void {
    const { leadership } = this.#core
    if (leadership !== undefined) handleUnreachable(this.#core, leadership, id)
  }

  peerDisconnected(id: NodeId): void {
    handleDisconnected(this.#core, id)
  }

  peerDown(id: NodeId): void {
    handleDown(this.#core, id)
  }

  applied(index: number): void {
    applied(this.#core, index)
  }

  stateLost(): void {
    handleStateLost(this.#core)
  }

  forget(): void {
    forget(this.#core)
  }

  boundLoss(end: LostEnd): void {
    boundLoss(this.#core, end)
    advance(this.#core)
  }

  force(voters: readonly NodeId[], term: number): void {
    force(this.#core, voters, term)
  }

  released(base: EntryId): void {
    released(this.#core, base)
  }

  hasReady(): boolean {
    return hasReady(this.#core)
  }

  ready(): Ready {
    return takeReady(this.#core)
  }

  progress(): ReadonlyMap<NodeId, PeerProgress> {
    return progressOf(this.#core.leadership)
  }
}

function tick(core: Core, isPatient: boolean): void {
  core.log.shrink(deliverableIndex(core), backlogWindowsMax * core.options.windowBytesMax)
  dropOldEntries(core)
  const { leadership } = core
  if (leadership === undefined) {
    tickReads(core)
    tickVoteBlock(core)
    if (!isPatient || core.leader === noNode) tickElection(core)
    return
  }
  if (!isPatient) tickPeers(core, leadership)
  if (!isQuorumActive(core, leadership)) {
    const cause = 'heard no majority for an election timeout'
    becomeFollower(core, { term: core.term, leader: noNode }, cause)
    return
  }
  if (leadership.transfer !== undefined) tickTransfer(core, leadership, leadership.transfer)
  if (core.leadership !== leadership) return
  leadership.heartbeatElapsed++
  if (leadership.heartbeatElapsed >= core.options.heartbeatTicks) broadcastHeartbeats(core, leadership)
}

/** Compares terms first, because the result is the same for every kind of message. */
function step(core: Core, message: Message): void {
  if (message.to !== core.id || message.from === core.id || message.from === noNode) return
  if (message.kind === 'voteRequest' && isDisruptive(core, message)) return
  if (message.term < core.term) {
    refuseOldTerm(core, message)
    return
  }
  if (message.term > core.term && !isPreVote(message)) enterTerm(core, message)
  dispatch(core, message)
}

function dispatch(core: Core, message: Message): void {
  const { leadership } = core
  switch (message.kind) {
    case 'voteRequest':
      handleVoteRequest(core, message)
      break
    case 'voteResponse':
      handleVoteResponse(core, message)
      break
    case 'timeoutNow':
      handleTimeoutNow(core, message)
      break
    case 'appendRequest':
      acceptLeader(core, message.from)
      handleAppend(core, message)
      break
    case 'heartbeat':
      acceptLeader(core, message.from)
      handleHeartbeat(core, message)
      break
    case 'installSnapshot':
      acceptLeader(core, message.from)
      handleInstallSnapshot(core, message)
      break
    case 'appendResponse':
      if (leadership !== undefined) handleAppendResponse(core, leadership, message)
      break
    case 'heartbeatResponse':
      if (leadership !== undefined) handleHeartbeatResponse(core, leadership, message)
      break
    case 'readIndexRequest':
      if (leadership !== undefined) handleReadIndexRequest(core, leadership, message)
      break
    case 'readIndexResponse':
      handleReadIndexResponse(core, message)
      break
    default:
      unreachable(message, 'a message has a known kind')
  }
}

/** A pre-vote request, or a granted pre-vote, names a term that no node has entered yet. */
function isPreVote(message: Message): boolean {
  if (message.kind === 'voteRequest') return message.pre
  return message.kind === 'voteResponse' && message.pre && message.granted
}

function enterTerm(core: Core, message: Message): void {
  const { kind, term } = message
  const isFromLeader = kind === 'appendRequest' || kind === 'heartbeat' || kind === 'installSnapshot'
  const leader = isFromLeader ? message.from : noNode
  const cause = isFromLeader ? 'heard the leader of a later term' : 'met a later term'
  becomeFollower(core, { term, leader }, cause)
}

/**
 * Rejects a message of an earlier term. A deposed leader or candidate has to learn the current term; any other message
 * is only late.
 */
function refuseOldTerm(core: Core, message: Message): void {
  const { from: to, kind } = message
  const { id: from, term } = core
  if (kind === 'voteRequest') {
    send(core, { kind: 'voteResponse', from, to, term, pre: message.pre, granted: false })
  } else if (kind === 'appendRequest' || kind === 'heartbeat' || kind === 'installSnapshot') {
    const refusal = { accepted: false, index: 0, hint: logStart, forget: false }
    send(core, { kind: 'appendResponse', from, to, term, ...refusal })
  }
}

function acceptLeader(core: Core, leader: NodeId): void {
  assert(core.role !== 'leader', 'a term has one leader')
  assert(core.leader === noNode || core.leader === leader, 'a term has one leader')
  if (core.role === 'follower' && core.leader === leader) {
    core.electionElapsed = 0
    core.isLeaderDisconnected = false
  } else becomeFollower(core, { term: core.term, leader }, 'heard the leader')
}

function propose(core: Core, kind: EntryKind, payloads: readonly Uint8Array[]): ProposeResult {
  const { leadership } = core
  if (leadership === undefined) return { ok: false, reason: 'not-leader' }
  if (leadership.transfer !== undefined) return { ok: false, reason: 'transferring' }
  let bytes = leadership.uncommittedBytes
  for (const payload of payloads) bytes += payload.length
  const isOverloaded = bytes > core.options.uncommittedBytesMax && leadership.uncommittedBytes > 0
  if (isOverloaded) return { ok: false, reason: 'overloaded' }
  const index = appendAsLeader(core, kind, payloads)
  return { ok: true, index, term: core.term }
}

function proposeConfiguration(core: Core, change: ConfigurationChange): ProposeResult {
  const { leadership } = core
  if (leadership === undefined) return { ok: false, reason: 'not-leader' }
  const result = proposeChange(core, leadership, change)
  advance(core)
  return result
}

function transferLeadership(core: Core, to: NodeId): ProposeResult {
  const { leadership } = core
  if (leadership === undefined) return { ok: false, reason: 'not-leader' }
  const result = startTransfer(core, leadership, to)
  advance(core)
  return result
}

function resign(core: Core): void {
  if (core.leadership === undefined) return
  startResign(core, core.leadership)
  advance(core)
}

function storageCompleted(core: Core, sequence: number): readonly Message[] {
  const messages = core.storage.completed(sequence)
  if (core.role === 'candidate') countOwnVote(core)
  if (core.leadership !== undefined) core.leadership.isCommitDue = true
  return messages
}

function applied(core: Core, index: number): void {
  assert(index <= core.deliveredIndex, 'only delivered entries are applied')
  core.appliedIndex = Math.max(core.appliedIndex, index)
}

/**
 * Drops entries from the window that were applied long ago. The window of a quiet group would otherwise fill for days. Its size
 * limit would not even bound the memory, because a payload is a view on the bytes that arrived with it, which can be a thousand
 * times as many.
 */
function dropOldEntries(core: Core): void {
  const { windowAge, appliedIndex } = core
  if (++windowAge.ticks < windowElectionsMin * core.options.electionTicks) return
  core.log.shrink(Math.min(windowAge.index, appliedIndex), 0)
  core.windowAge = { index: appliedIndex, ticks: 0 }
}

function released(core: Core, base: EntryId): void {
  assert(base.index <= core.appliedIndex, 'only applied entries are released')
  if (base.index > core.log.base.index) core.log.release(base)
}

/** Runs after every input. Advances the commit index as far as possible and continues the work that waited for it. */
function advance(core: Core): void {
  const { voteBlock, leadership } = core
  if (voteBlock !== undefined) liftVoteBlock(core, voteBlock)
  endLoss(core)
  if (leadership === undefined) return
  while (core.leadership === leadership && leadership.isCommitDue) {
    leadership.isCommitDue = false
    const index = committableIndex(core, leadership)
    if (index === undefined) break
    commitAsLeader(core, leadership, index)
    const { current } = core.configurations
    if (isJoint(current) || !isVoter(current, core.id)) continueChange(core, leadership)
  }
  if (core.leadership !== leadership) return
  if (leadership.transfer !== undefined) continueTransfer(core, leadership, leadership.transfer)
  // With fewer voters, the responses received so far may be a quorum, and no other response may ever come.
  if (core.reads.batch !== undefined) releaseConfirmedReads(core, leadership)
}

function commitAsLeader(core: Core, leadership: Leadership, index: number): void {
  for (let i = core.commitIndex + 1; i <= index; i++) {
    leadership.uncommittedBytes -= core.log.entryAt(i)?.payload.length ?? 0
  }
  assert(leadership.uncommittedBytes >= 0, 'committed bytes were counted as uncommitted')
  core.commitIndex = index
  // Peers learn the new commit index as soon as an append can be sent, not only with the next entry.
  leadership.isAppendDue = true
}

function progressOf(leadership: Leadership | undefined): ReadonlyMap<NodeId, PeerProgress> {
  const progress = new Map<NodeId, PeerProgress>()
  for (const [id, peer] of leadership?.peers ?? []) {
    const { match, next, state, inflight, silentTicks, isLearner } = peer
    progress.set(id, { match, next, state, inflight, silentTicks, isLearner })
  }
  return progress
}

// ---- outputs ----------------------------------------------------------------------------------------------

const noEntries: readonly Entry[] = []
const noOperations: readonly StorageOperation[] = []

/** Whether `takeReady` would return anything. */
function hasReady(core: Core): boolean {
  const { outbox, leadership } = core
  return (
    outbox.messages.length > 0 ||
    outbox.afterStorage.length > 0 ||
    outbox.roleChanges.length > 0 ||
    outbox.readStates.length > 0 ||
    outbox.readFailures.length > 0 ||
    outbox.logReads.length > 0 ||
    outbox.snapshotsWanted.length > 0 ||
    outbox.corruption !== undefined ||
    core.isAcknowledgeDue ||
    leadership?.isAppendDue === true ||
    (core.reads.queued.length > 0 && canStartReads(core)) ||
    core.readBack.length > 0 ||
    (core.deliveredIndex < deliverableIndex(core) && mayDeliver(core)) ||
    core.configurationReported !== core.configurations.current ||
    core.storage.isDue(core.log, core.term, core.vote)
  )
}

/** Returns everything that happened since the last call. */
function takeReady(core: Core): Ready {
  if (core.reads.queued.length > 0) flushReads(core)
  if (core.leadership !== undefined) flushAppends(core, core.leadership)
  flushAcknowledgement(core)
  const committed = takeCommitted(core)
  const storage = takeStorage(core)
  const configuration = takeConfiguration(core)
  const { outbox } = core
  core.outbox = createOutbox()
  core.log.shrink(core.appliedIndex, isSingleMember(core) ? 0 : core.options.windowBytesMax)
  const { roleChanges, messages, readStates, readFailures, logReads, snapshotsWanted, corruption } = outbox
  return {
    roleChanges,
    storage,
    messages,
    committed,
    readStates,
    readFailures,
    logReads,
    snapshotsWanted,
    configuration,
    corruption,
  }
}

/** Accepts the entries that this node has read from disk to apply them: committed, durable, and no longer in memory. */
function takeEntriesRead(core: Core, entries: readonly Entry[]): void {
  if (!core.isReadingBack) return
  const first = entries[0]
  assert(first !== undefined, 'the log keeps entries that are not applied')
  if (first.index !== core.deliveredIndex + 1) return
  const last = present(entries.at(-1), 'at least one entry was read')
  assert(last.index <= deliverableIndex(core), 'only applicable entries were requested')
  core.isReadingBack = false
  core.readBack = entries
}

/**
 * Sends one response for all appends since the last `ready`. It waits for the disk when it acknowledges entries that
 * are not durable yet.
 */
function flushAcknowledgement(core: Core): void {
  if (!core.isAcknowledgeDue) return
  core.isAcknowledgeDue = false
  if (core.role !== 'follower' || core.leader === noNode) return
  const index = core.verifiedIndex
  assert(index <= core.log.lastIndex, 'only entries in the log are acknowledged')
  const response: AppendResponse = {
    kind: 'appendResponse',
    from: core.id,
    to: core.leader,
    term: core.term,
    accepted: true,
    index,
    hint: logStart,
    forget: false,
  }
  if (index <= core.storage.durableIndex) send(core, response)
  else core.outbox.afterStorage.push(response)
}

/** Whether the state machine has a state that is complete on disk. */
function hasState(core: Core): boolean {
  return !core.isStateLost && !core.storage.isRestoring
}

function mayDeliver(core: Core): boolean {
  return core.appliedIndex >= core.deliveredBefore && !core.isReadingBack && hasState(core)
}

function takeCommitted(core: Core): readonly Entry[] {
  if (!hasState(core)) return noEntries
  const limit = deliverableIndex(core)
  const first = core.deliveredIndex + 1
  if (core.readBack.length > 0) {
    const entries = core.readBack
    core.readBack = []
    return deliver(core, entries)
  }
  if (first > limit || !mayDeliver(core)) return noEntries
  if (first < core.log.firstIndex) {
    const end = Math.min(core.log.firstIndex, limit + 1)
    core.isReadingBack = true
    core.outbox.logReads.push({ to: core.id, first, end, bytesMax: core.options.appendBytesMax })
    return noEntries
  }
  return deliver(core, core.log.slice(first, limit + 1, core.options.windowBytesMax))
}

function deliver(core: Core, entries: readonly Entry[]): readonly Entry[] {
  const first = present(entries[0], 'at least one entry is delivered')
  const last = present(entries.at(-1), 'at least one entry is delivered')
  assert(first.index === core.deliveredIndex + 1, 'entries are delivered in order, once')
  assert(last.index <= deliverableIndex(core), 'only committed and durable entries are delivered')
  core.deliveredBefore = core.deliveredIndex
  core.deliveredIndex = last.index
  return entries
}

function takeStorage(core: Core): readonly StorageOperation[] {
  const { afterStorage } = core.outbox
  if (afterStorage.length === 0 && !core.storage.isDue(core.log, core.term, core.vote)) return noOperations
  // The saved commit index never exceeds the durable entries.
  const commit = deliverableIndex(core)
  return core.storage.takeOperations(core.log, { term: core.term, vote: core.vote, commit }, afterStorage)
}

function takeConfiguration(core: Core): Configuration | undefined {
  const { current } = core.configurations
  if (current === core.configurationReported) return undefined
  core.configurationReported = current
  return current
}

/**
 * Whether no other member can need applied entries. They are then dropped from memory at once; keeping them longer only
 * costs garbage collection.
 */
function isSingleMember(core: Core): boolean {
  const { voters, outgoing, learners } = core.configurations.current
  return voters.length + outgoing.length + learners.length === 1
}
