/** Elections, votes and the changes of role that follow from them. */
import { assert, type NodeId, noNode } from '../../base/util/index.ts'
import { isOnlyVoter, isVoter, tally, votersOf } from './configuration.ts'
import {
  type EntryId,
  entryKind,
  type Role,
  type TimeoutNow,
  type VoteRequest,
  type VoteResponse,
} from './contract.ts'
import { type Core, drawElectionTimeout, type Leadership, reportCorruption, send } from './core.ts'
import { failReads } from './read-index.ts'
import { appendAsLeader, syncPeers } from './replication.ts'
import { isAsComplete, mayVoteFor, noteLogEnd } from './vote-block.ts'

/** Each tick that a node spends storing its own vote adds this many ticks to its wait for the votes of the others. */
const ticksPerStoringTick = 2
/** The longest wait for those votes, in election timeouts. */
const voteWaitMax = 10

/**
 * Counts a tick of a node that does not lead. It campaigns after an election timeout without a message from a leader.
 */
export function tickElection(core: Core): void {
  core.electionElapsed++
  const configuration = core.configurations.current
  // A single voter disturbs no other node and waits for none, so it campaigns at once.
  const isAlone = core.role === 'follower' && isOnlyVoter(configuration, core.id)
  if (isAlone) startElection(core, 'is the only voter')
  else if (core.leader === noNode && !core.storage.isDurable(core.term, core.vote)) prolongElection(core)
  else if (core.electionElapsed >= core.electionTimeout)
    startElection(core, 'heard no leader for an election timeout')
}

/**
 * Stops the election timer while this node stores its term and vote, and adds time for the others to store theirs. Among slow
 * disks, every election would otherwise be given up before its votes arrive.
 */
function prolongElection(core: Core): void {
  const timeoutMax = core.electionElapsed + voteWaitMax * core.options.electionTicks
  core.electionTimeout = Math.min(core.electionTimeout + 1 + ticksPerStoringTick, timeoutMax)
}

/**
 * The last connection to the leader ended. This node now grants votes to a node that finds the leader down. It does not
 * campaign itself yet, because a network can reset the connections of a running leader.
 */
export function handleDisconnected(core: Core, id: NodeId): void {
  if (core.role === 'follower' && core.leader === id) core.isLeaderDisconnected = true
}

/**
 * The leader's process is not running, so there is nothing to wait for. If other nodes still hear from the leader, the
 * pre-vote fails.
 */
export function handleDown(core: Core, id: NodeId): void {
  if (core.role !== 'follower' || core.leader !== id) return
  startElection(core, 'found its leader down')
}

/** Requests votes if this node may campaign, whatever its election timeout. */
function startElection(core: Core, cause: string): void {
  if (core.lostEnd !== undefined) {
    // It sends no vote request either: a node with a cut tail would conclude from its log end that it never had later entries.
    dropLeader(core, `${cause} and has lost entries`)
  } else if (!mayVoteFor(core, core.log.end())) {
    // The lost tail may contain the entry that made this node a voter, so it shows its log end even as a non-voter.
    showLogEnd(core, cause)
  } else if (!core.configurations.mayCampaign(core.id, core.commitIndex)) {
    if (core.leader !== noNode) dropLeader(core, cause)
  } else if (core.role === 'follower' && isOnlyVoter(core.configurations.current, core.id)) {
    campaign(core, { isTransfer: false, cause })
  } else {
    preCampaign(core, cause)
  }
}

/** Starts a new term and requests votes. */
export function campaign(core: Core, how: { readonly isTransfer: boolean; readonly cause: string }): void {
  // A more complete log may have appeared since the pre-vote.
  if (!mayVoteFor(core, core.log.end())) {
    dropLeader(core, 'may not vote after a cut tail')
    return
  }
  becomeCandidate(core, how.cause)
  requestVotes(core, { pre: false, transfer: how.isTransfer })
}

/** Counts the vote of this candidate for itself once it is durable. */
export function countOwnVote(core: Core): void {
  assert(core.role === 'candidate', 'only a candidate votes for itself')
  if (!core.storage.isDurable(core.term, core.id)) return
  core.votes.set(core.id, true)
  countVotes(core)
}

export function handleVoteRequest(core: Core, request: VoteRequest): void {
  noteLogEnd(core, request.from, request.end)
  const isFree =
    core.vote === request.from ||
    (core.vote === noNode && core.leader === noNode) ||
    (request.pre && request.term > core.term)
  const granted =
    isFree && request.term >= core.term && mayVoteFor(core, request.end) && isUpToDate(core, request)
  if (granted && request.pre) yieldTo(core, request.from)
  if (granted && !request.pre) {
    assert(request.term === core.term, 'a vote is cast in the term of its request')
    core.vote = request.from
    core.electionElapsed = 0
  }
  send(core, {
    kind: 'voteResponse',
    from: core.id,
    to: request.from,
    term: granted ? request.term : core.term,
    pre: request.pre,
    granted,
  })
}

export function handleVoteResponse(core: Core, response: VoteResponse): void {
  const isCampaigning = response.pre ? core.role === 'pre-candidate' : core.role === 'candidate'
  // A granted pre-vote names the next term, which this node has not entered yet.
  const requestedTerm = response.pre && response.granted ? core.term + 1 : core.term
  if (!isCampaigning || response.term !== requestedTerm) return
  if (!core.votes.has(response.from)) core.votes.set(response.from, response.granted)
  countVotes(core)
}

/** The leader transfers its leadership to this node, which campaigns at once. */
export function handleTimeoutNow(core: Core, message: TimeoutNow): void {
  if (message.from !== core.leader || core.role === 'leader') return
  if (!isVoter(core.configurations.current, core.id) || !mayVoteFor(core, core.log.end())) return
  campaign(core, { isTransfer: true, cause: 'was asked to take over' })
}

/**
 * Whether a request is ignored, because this node leads or hears from its leader. This keeps removed nodes, and nodes that
 * return from a network partition, from disrupting a working group. The leader's own request shows that it has stepped down.
 */
export function isDisruptive(core: Core, request: VoteRequest): boolean {
  if (request.transfer || request.term <= core.term || request.from === core.leader) return false
  return isLeaderActive(core)
}

function isLeaderActive(core: Core): boolean {
  if (core.role === 'leader') return true
  if (core.leader === noNode || core.isLeaderDisconnected) return false
  return core.electionElapsed < core.options.electionTicks
}

/**
 * Lets the other candidate go first after this node granted it a pre-vote. If this node also campaigned against the
 * lost leader, the votes would be split. When two candidates ask each other at the same time, only one of them
 * continues.
 */
function yieldTo(core: Core, other: NodeId): void {
  const isOtherFirst = core.role === 'pre-candidate' && other < core.id
  if (core.isLeaderDisconnected || isOtherFirst) dropLeader(core, 'gave its pre-vote to another')
}

function preCampaign(core: Core, cause: string): void {
  becomePreCandidate(core, cause)
  requestVotes(core, { pre: true, transfer: false })
  countVotes(core)
}

/** A node that may not vote still shows the others where its log ends. */
function showLogEnd(core: Core, cause: string): void {
  dropLeader(core, `${cause} and may not vote after a cut tail`)
  requestVotes(core, { pre: true, transfer: false })
}

function dropLeader(core: Core, cause: string): void {
  becomeFollower(core, { term: core.term, leader: noNode }, cause)
}

function requestVotes(core: Core, how: { readonly pre: boolean; readonly transfer: boolean }): void {
  const end = core.log.end()
  const term = how.pre ? core.term + 1 : core.term
  for (const id of votersOf(core.configurations.current)) {
    if (id === core.id) continue
    send(core, { kind: 'voteRequest', from: core.id, to: id, term, ...how, end })
  }
}

function countVotes(core: Core): void {
  const result = tally(core.configurations.current, (id) => core.votes.get(id))
  if (result === 'pending') return
  if (result === 'lost') {
    dropLeader(core, `lost the ${core.role === 'candidate' ? 'election' : 'pre-vote'}`)
  } else if (core.role === 'pre-candidate') {
    campaign(core, { isTransfer: false, cause: 'won the pre-vote' })
  } else if (core.storage.isDurable(core.term, core.id)) {
    becomeLeader(core, 'won the election')
  }
}

function isUpToDate(core: Core, request: VoteRequest): boolean {
  const { end } = request
  return isSameHistory(core, request.from, end) && isAsComplete(end, core.log.end())
}

/** Returns false, and reports corruption, if this log has the index and term of `end` with another chain. */
function isSameHistory(core: Core, peer: NodeId, end: EntryId): boolean {
  const { index, term } = end
  const own = core.log.endAt(index)
  if (own === undefined || own.term !== term || own.chain === end.chain) return true
  reportCorruption(core, { peer, index, term, chain: own.chain, peerChain: end.chain })
  return false
}

// ---- roles ------------------------------------------------------------------------------------------------

/** Becomes a follower of `leader` in `term`; 0n when the leader is not known yet. */
export function becomeFollower(
  core: Core,
  next: { readonly term: number; readonly leader: NodeId },
  cause: string,
): void {
  assert(next.term >= core.term, 'a term never decreases')
  assert(next.leader !== core.id, 'a node does not follow itself')
  const isNewTerm = next.term > core.term
  if (isNewTerm) {
    core.term = next.term
    core.vote = noNode
    // Only committed entries are known to be in the log of the new leader.
    core.verifiedIndex = core.commitIndex
    core.isAcknowledgeDue = false
  }
  changeRole(core, 'follower', next.leader, cause, isNewTerm)
}

/** Starts a pre-vote. It neither raises the term nor casts a vote. */
function becomePreCandidate(core: Core, cause: string): void {
  assert(core.role !== 'leader', 'a leader does not campaign')
  assert(mayVoteFor(core, core.log.end()), 'a node that may not vote does not campaign')
  core.votes = new Map([[core.id, true]])
  changeRole(core, 'pre-candidate', noNode, cause)
}

/** Starts a new term and votes for itself. The vote counts once it is durable. */
function becomeCandidate(core: Core, cause: string): void {
  assert(core.role !== 'leader', 'a leader does not campaign')
  assert(mayVoteFor(core, core.log.end()), 'a node that may not vote does not campaign')
  core.term++
  core.vote = core.id
  core.votes = new Map()
  core.verifiedIndex = core.commitIndex
  core.isAcknowledgeDue = false
  changeRole(core, 'candidate', noNode, cause)
}

/** Becomes the leader and appends an empty entry. Only an entry of its own term can commit the entries before it. */
function becomeLeader(core: Core, cause: string): void {
  assert(core.role === 'candidate', 'only a candidate is elected')
  assert(core.storage.isDurable(core.term, core.id), 'the own vote is durable before a node leads')
  changeRole(core, 'leader', core.id, cause)
  const leadership = createLeadership(core)
  core.leadership = leadership
  syncPeers(core, leadership)
  appendAsLeader(core, entryKind.noop, [new Uint8Array(0)])
}

function createLeadership(core: Core): Leadership {
  const termStart = core.log.lastIndex + 1
  let uncommittedBytes = 0
  for (let index = core.commitIndex + 1; index < termStart; index++) {
    uncommittedBytes += core.log.entryAt(index)?.payload.length ?? 0
  }
  return {
    peers: new Map(),
    termStart,
    heartbeatElapsed: 0,
    round: 0,
    uncommittedBytes,
    transfer: undefined,
    isAppendDue: true,
    isCommitDue: true,
  }
}

/** Records each change of role or leader in `roleChanges`. Reads that waited for the previous leader fail. */
function changeRole(core: Core, role: Role, leader: NodeId, cause: string, isNewTerm = false): void {
  const isReelected = isNewTerm && leader !== noNode
  const isChange = role !== core.role || leader !== core.leader || isReelected
  if (isChange) failReads(core)
  core.role = role
  core.leader = leader
  core.leadership = undefined
  core.isLeaderDisconnected = false
  core.electionElapsed = 0
  core.electionTimeout = drawElectionTimeout(core.options, core.random)
  if (isChange) core.outbox.roleChanges.push({ role, term: core.term, leader, cause })
}
