/** The leader's part of replication: append entries, send them to the peers, and commit what a quorum has. */
import { assert, type NodeId, present } from '../../base/util/index.ts'
import { decodeConfiguration, hasQuorum, isVoter, membersOf, quorumIndex } from './configuration.ts'
import {
  type AppendResponse,
  type Entry,
  type EntryId,
  type EntryKind,
  entryKind,
  type HeartbeatResponse,
} from './contract.ts'
import { type Core, type Leadership, reportCorruption, send } from './core.ts'
import { createEntry, idOf } from './log.ts'
import { Progress } from './progress.ts'

/** A read from disk waits for several turns of a busy leader, so it fetches the entries of several appends. */
const appendsPerRead = 4
/** The most entries in one read from disk, because many small entries take long to check and to encode. */
const entriesPerReadMax = 8192
/** Bytes from disk in flight, in full appends. The disk is faster than the peer, so more would only wait in its memory. */
const inflightFromDiskMax = 16

/** Appends entries of the current term. Returns the index of the first. */
export function appendAsLeader(core: Core, kind: EntryKind, payloads: readonly Uint8Array[]): number {
  const leadership = present(core.leadership, 'only a leader creates entries')
  assert(payloads.length > 0, 'at least one entry is appended')
  const { group } = core.options
  const first = core.log.lastIndex + 1
  let previousChain = present(core.log.chainAt(first - 1), 'the end of the log is known')
  for (const payload of payloads) {
    const index = core.log.lastIndex + 1
    const entry = createEntry({ group, index, term: core.term, kind, payload, previousChain })
    core.log.append(entry)
    leadership.uncommittedBytes += payload.length
    previousChain = entry.chain
    if (kind === entryKind.configuration) {
      core.configurations.append(index, decodeConfiguration(payload), core.commitIndex)
      syncPeers(core, leadership)
    }
  }
  leadership.isAppendDue = true
  return first
}

/** Makes the leader's peers equal to the current members. A removed member receives no more messages. */
export function syncPeers(core: Core, leadership: Leadership): void {
  const configuration = core.configurations.current
  const before = leadership.peers
  leadership.peers = new Map()
  for (const id of membersOf(configuration)) {
    if (id === core.id) continue
    const isLearner = !isVoter(configuration, id)
    const peer = before.get(id) ?? new Progress(core.log.lastIndex + 1, core.options.inflightMax, isLearner)
    peer.isLearner = isLearner
    leadership.peers.set(id, peer)
  }
  const target = leadership.transfer?.to
  if (target !== undefined && !isVoter(configuration, target)) leadership.transfer = undefined
  // With fewer voters, entries that are already replicated may now be committed.
  leadership.isCommitDue = true
  leadership.isAppendDue = true
}

/**
 * Sends each peer all appends that it may receive now. It runs once in each `ready`, so that entries are sent in
 * batches.
 */
export function flushAppends(core: Core, leadership: Leadership): void {
  if (!leadership.isAppendDue) return
  leadership.isAppendDue = false
  for (const [id, peer] of leadership.peers) {
    while (peer.canSend && sendNext(core, id, peer)) {
      assert(peer.inflight <= core.options.inflightMax, 'the number of unanswered appends is bounded')
    }
  }
}

/**
 * Sends a heartbeat to every peer and starts a new round. A response proves that this node was the leader when the
 * round started.
 */
export function broadcastHeartbeats(core: Core, leadership: Leadership): number {
  const round = ++leadership.round
  leadership.heartbeatElapsed = 0
  for (const [id, peer] of leadership.peers) {
    send(core, {
      kind: 'heartbeat',
      from: core.id,
      to: id,
      term: core.term,
      commit: Math.min(core.commitIndex, peer.match),
      round,
    })
  }
  return round
}

/** A peer acknowledged a heartbeat. Appends in flight may be lost, so sending resumes. */
export function handleHeartbeatResponse(
  core: Core,
  leadership: Leadership,
  response: HeartbeatResponse,
): void {
  const peer = leadership.peers.get(response.from)
  if (peer === undefined || response.round > leadership.round) return
  peer.silentTicks = 0
  peer.ackedRound = Math.max(peer.ackedRound, response.round)
  peer.resume()
  if (peer.state === 'snapshot') return
  peer.isPingDue = peer.match < core.log.lastIndex
  if (peer.isPingDue || peer.state === 'probe') leadership.isAppendDue = true
}

export function handleAppendResponse(core: Core, leadership: Leadership, response: AppendResponse): void {
  const peer = leadership.peers.get(response.from)
  if (peer === undefined) return
  peer.silentTicks = 0
  if (response.accepted) handleAccepted(core, leadership, peer, response.index)
  else handleRefused(core, peer, response)
  leadership.isAppendDue = true
}

/** Entries for a lagging peer were read from disk. An empty result means that the log released them. */
export function sendEntriesRead(
  core: Core,
  leadership: Leadership,
  read: { to: NodeId; entries: readonly Entry[]; previous: EntryId | undefined },
): void {
  const peer = leadership.peers.get(read.to)
  if (peer?.reading === undefined) return
  peer.reading = undefined
  leadership.isAppendDue = true
  const [first] = read.entries
  if (first === undefined) {
    requestSnapshot(core, read.to, peer)
    return
  }
  // If the peer's next index changed in the meantime, the next flush requests other entries.
  if (first.index !== peer.next) return
  let previous = present(read.previous, 'entries read from disk come with the previous entry')
  assert(previous.index === first.index - 1, 'the previous entry directly precedes them')
  for (const entries of appendsOf(read.entries, core.options.appendBytesMax)) {
    if (!peer.canSend) return
    sendAppend(core, { id: read.to, peer }, previous, entries)
    peer.sentFromDisk(entries.reduce((sum, { payload }) => sum + payload.length, 0))
    previous = present(peer.sentEnd, 'an append was sent')
  }
}

export function handleSnapshotSent(
  leadership: Leadership,
  sent: { readonly to: NodeId; readonly result: 'delivered' | 'failed'; readonly end: EntryId },
): void {
  const peer = leadership.peers.get(sent.to)
  if (peer === undefined || peer.state !== 'snapshot') return
  leadership.isAppendDue = true
  if (sent.result === 'delivered') {
    peer.snapshotDelivered = sent.end.index
    return
  }
  peer.becomeProbe(peer.match + 1)
  peer.pause()
}

/** Messages to this peer may be lost. */
export function handleUnreachable(core: Core, leadership: Leadership, id: NodeId): void {
  const peer = leadership.peers.get(id)
  if (peer === undefined || peer.state !== 'replicate') return
  assert(peer.match <= core.log.lastIndex, 'a peer matches only entries of this log')
  peer.becomeProbe(peer.match + 1)
  peer.pause()
}

/**
 * Counts a tick for every peer. If a peer does not report a delivered snapshot as installed, appends are tried again
 * after an election timeout.
 */
export function tickPeers(core: Core, leadership: Leadership): void {
  for (const peer of leadership.peers.values()) {
    peer.silentTicks++
    const index = peer.snapshotDelivered
    if (index === undefined || peer.countSnapshotTick() < core.options.electionTicks) continue
    peer.becomeProbe(Math.max(index, peer.match) + 1)
    leadership.isAppendDue = true
  }
}

/** Whether a majority responded within an election timeout. Otherwise the leader must step down. */
export function isQuorumActive(core: Core, leadership: Leadership): boolean {
  return hasQuorum(core.configurations.current, (id) => {
    if (id === core.id) return true
    const peer = leadership.peers.get(id)
    return peer !== undefined && peer.silentTicks <= core.options.electionTicks
  })
}

/**
 * The highest index that is durable on a quorum, if its entry is of the current term; else undefined. Entries of
 * earlier terms are committed only by a later entry of the current term (section 5.4.2 of the Raft paper).
 */
export function committableIndex(core: Core, leadership: Leadership): number | undefined {
  const index = quorumIndex(core.configurations.current, (id) =>
    id === core.id ? core.storage.durableIndex : (leadership.peers.get(id)?.match ?? 0),
  )
  if (index <= core.commitIndex) return undefined
  assert(index <= core.log.lastIndex, 'only entries of this log are replicated')
  return core.log.termAt(index) === core.term ? index : undefined
}

function handleAccepted(core: Core, leadership: Leadership, peer: Progress, index: number): void {
  // A peer cannot match more than it was sent. Such a response belongs to another leadership.
  if (index > core.log.lastIndex || index < peer.match) return
  if (peer.acknowledged(index)) leadership.isCommitDue = true
  if (peer.state === 'replicate') return
  // A peer that waits for a snapshot can use appends again if this log has the entry after its last one.
  if (peer.state === 'probe' || index >= core.log.base.index) peer.becomeReplicate()
}

function handleRefused(core: Core, peer: Progress, response: AppendResponse): void {
  if (response.forget && (peer.state === 'replicate' || response.hint.index < peer.match)) {
    resetPeer(core, peer, response.hint)
    return
  }
  // Responses can be reordered. Only a refusal of the current assumption counts.
  if (peer.state === 'snapshot' || response.index <= peer.match) return
  if (peer.state === 'probe' && response.index !== peer.next - 1) return
  const { hint } = response
  const own = core.log.endAt(hint.index)
  if (own !== undefined && own.term === hint.term && own.chain !== hint.chain) {
    const evidence = { index: hint.index, term: hint.term, chain: own.chain, peerChain: hint.chain }
    reportCorruption(core, { peer: response.from, ...evidence })
    return
  }
  const highest = core.log.lastIndexWithin(hint.term, hint.index)
  const agreed = highest ?? Math.min(hint.index, response.index - peer.nextStepBack())
  // Each refusal must step back, or both sides could compare the same entry forever.
  peer.becomeProbe(Math.max(peer.match, Math.min(agreed, response.index - 1)) + 1)
}

/**
 * The peer has no entries after `hint`. If `hint` is an entry of this log, the peer has all entries up to it. Otherwise
 * nothing is certain, because the peer has an older copy of its disk or the entry is not in memory here. The logs are
 * then compared from there downwards.
 */
function resetPeer(core: Core, peer: Progress, hint: EntryId): void {
  const own = core.log.endAt(hint.index)
  const isOwn = own !== undefined && own.term === hint.term && own.chain === hint.chain
  const agreed = core.log.lastIndexWithin(hint.term, hint.index) ?? hint.index
  peer.resetMatch(isOwn ? hint.index : 0, agreed + 1)
}

/** Sends one append. Returns whether another one may follow at once. */
function sendNext(core: Core, id: NodeId, peer: Progress): boolean {
  const { next } = peer
  if (next > core.log.lastIndex) {
    const isCommitSent = peer.commitSent >= Math.min(core.commitIndex, peer.match)
    if (peer.state === 'replicate' && isCommitSent && !peer.isPingDue) return false
    sendAppend(core, { id, peer }, core.log.end(), [])
    return false
  }
  if (next < core.log.firstIndex) {
    if (next > core.log.base.index) requestEntries(core, id, peer)
    else requestSnapshot(core, id, peer)
    return false
  }
  const previous = present(core.log.endAt(next - 1), 'the entry before the window is in memory')
  const entries = core.log.slice(next, core.log.lastIndex + 1, appendBytesFor(core, peer))
  sendAppend(core, { id, peer }, previous, entries)
  return true
}

/**
 * Returns the size limit of the next append. A repeated probe carries only one entry: it is sent with every heartbeat, and a peer
 * that installs a snapshot responds only to heartbeats, for many seconds.
 */
function appendBytesFor(core: Core, peer: Progress): number {
  return peer.hasProbed ? 0 : core.options.appendBytesMax
}

/** Divides entries into runs with at most `bytesMax` of payload, or one entry. */
function* appendsOf(entries: readonly Entry[], bytesMax: number): Generator<readonly Entry[], void, void> {
  let run: Entry[] = []
  let bytes = 0
  for (const entry of entries) {
    if (run.length > 0 && bytes + entry.payload.length > bytesMax) {
      yield run
      run = []
      bytes = 0
    }
    run.push(entry)
    bytes += entry.payload.length
  }
  yield run
}

function sendAppend(
  core: Core,
  target: { readonly id: NodeId; readonly peer: Progress },
  previous: EntryId,
  entries: readonly Entry[],
): void {
  const { id, peer } = target
  const last = previous.index + entries.length
  assert(last <= core.log.lastIndex, 'only entries of this log are sent')
  const commit = core.commitIndex
  send(core, { kind: 'appendRequest', from: core.id, to: id, term: core.term, previous, entries, commit })
  peer.commitSent = Math.min(commit, last)
  peer.sentEnd = entries.length === 0 ? previous : idOf(present(entries.at(-1), 'there is an entry'))
  peer.sent(last)
}

function requestEntries(core: Core, id: NodeId, peer: Progress): void {
  const { inflightMax, appendBytesMax } = core.options
  const roomByBytes = inflightFromDiskMax - Math.floor(peer.bytesFromDisk / appendBytesMax)
  const room = peer.state === 'probe' ? 1 : Math.min(inflightMax - peer.inflight, roomByBytes)
  if (room <= 0) {
    // The appends in flight may be lost. An empty append finds out, because the peer then refuses it.
    if (peer.isPingDue) sendAppend(core, { id, peer }, present(peer.sentEnd, 'appends are in flight'), [])
    return
  }
  peer.reading = peer.next
  core.outbox.logReads.push({
    to: id,
    first: peer.next,
    // The read reaches into the window, because the window's start moves on meanwhile. Reads that ended there would never catch
    // up.
    end: Math.min(core.storage.durableIndex + 1, peer.next + entriesPerReadMax),
    bytesMax: Math.min(room, appendsPerRead) * appendBytesFor(core, peer),
  })
}

function requestSnapshot(core: Core, id: NodeId, peer: Progress): void {
  assert(peer.state !== 'snapshot', 'a snapshot is requested once')
  peer.becomeSnapshot()
  core.outbox.snapshotsWanted.push(id)
}
