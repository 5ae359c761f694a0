import { assert, present } from '../../base/util/index.ts'
import { decodeConfiguration } from './configuration.ts'
import {
  type AppendRequest,
  type Entry,
  type EntryId,
  entryKind,
  type Heartbeat,
  type InstallSnapshot,
  type SnapshotMetadata,
} from './contract.ts'
import { type Core, reportCorruption, send } from './core.ts'
import { chainOf } from './log.ts'
import { needsLeaderEnd, noteLeaderEnd } from './lost-entries.ts'

/** Handles an append from the leader of this term. A message is accepted completely or not at all. */
export function handleAppend(core: Core, request: AppendRequest): void {
  if (!isContiguous(request)) return
  noteLeaderEnd(core, request)
  core.leaderCommitIndex = Math.max(core.leaderCommitIndex, request.commit)
  if (!matchesPrevious(core, request)) return
  const firstNew = findFirstNew(core, request)
  if (firstNew === undefined) return
  if (!continuesChain(core, request, firstNew)) return
  appendNew(core, request.entries, firstNew)
  const last = request.previous.index + request.entries.length
  core.verifiedIndex = Math.max(core.verifiedIndex, last)
  core.isAcknowledgeDue = true
  advanceCommit(core, Math.min(request.commit, last))
}

export function handleHeartbeat(core: Core, heartbeat: Heartbeat): void {
  // The leader's commit index only counts for entries that are known to equal the leader's log.
  advanceCommit(core, Math.min(heartbeat.commit, core.verifiedIndex))
  const { from: to, round } = heartbeat
  assert(core.leader === to, 'a heartbeat comes from the current leader')
  // The leader assumes a higher match index than this node can confirm after its restart. In an idle cluster no append
  // would ever correct that.
  if (heartbeat.commit > core.verifiedIndex) {
    sendRefusal(core, { index: heartbeat.commit, hint: core.log.end(), forget: true })
  } else if (needsLeaderEnd(core)) sendRefusal(core, { index: 0, hint: core.log.end(), forget: true })
  send(core, { kind: 'heartbeatResponse', from: core.id, to, term: core.term, round })
}

/** A snapshot will follow outside of raft. If it contains nothing new, acknowledge it at once. */
export function handleInstallSnapshot(core: Core, message: InstallSnapshot): void {
  if (message.snapshot.end.index <= core.commitIndex) core.isAcknowledgeDue = true
}

/**
 * A snapshot was received completely and verified.
 * - If it is older than the commit index, it is ignored.
 * - If the log contains its last entry, only the commit index advances.
 * - Otherwise it replaces state and log.
 * In the first two cases it still restores a lost state, and the log stays.
 */
export function handleSnapshotReceived(core: Core, snapshot: SnapshotMetadata): void {
  const { end } = snapshot
  assert(core.role !== 'leader', 'a leader takes no snapshot')
  if (core.role === 'follower') core.isAcknowledgeDue = true
  if (end.index <= core.commitIndex) {
    if (core.isStateLost) restoreState(core, snapshot)
    return
  }
  const own = core.log.endAt(end.index)
  const isSameEntry = own !== undefined && own.term === end.term
  if (isSameEntry && own.chain !== end.chain) {
    const { index, term, chain: peerChain } = end
    reportCorruption(core, { peer: core.leader, index, term, chain: own.chain, peerChain })
    core.isAcknowledgeDue = false
    return
  }
  core.verifiedIndex = Math.max(core.verifiedIndex, end.index)
  if (isSameEntry) {
    advanceCommit(core, end.index)
    if (core.isStateLost) restoreState(core, snapshot)
    return
  }
  core.isStateLost = false
  core.storage.installed(snapshot, core.commitIndex)
  core.log.reset(end)
  core.configurations.reset(snapshot.configurationIndex, snapshot.configuration)
  core.commitIndex = end.index
  core.deliveredIndex = end.index
  core.appliedIndex = Math.max(core.appliedIndex, end.index)
  core.verifiedIndex = end.index
  core.readBack = []
  core.isReadingBack = false
}

/**
 * Drops delivered entries that are not applied. They are delivered again after the snapshot that restores the state.
 */
export function handleStateLost(core: Core): void {
  core.isStateLost = true
  core.readBack = []
  core.isReadingBack = false
}

/** Replaces the state with a committed snapshot. Applying continues after it, with the entries of the existing log. */
function restoreState(core: Core, snapshot: SnapshotMetadata): void {
  const { end } = snapshot
  // A snapshot before the base of the log is useless, because the entries that directly follow it are gone.
  if (end.index < core.log.base.index) return
  const own = core.log.endAt(end.index)
  if (own !== undefined && (own.term !== end.term || own.chain !== end.chain)) {
    const { index, term, chain: peerChain } = end
    reportCorruption(core, { peer: core.leader, index, term, chain: own.chain, peerChain })
    return
  }
  core.isStateLost = false
  const { configurations } = core
  // The configuration was lost with the state.
  if (configurations.current.voters.length === 0)
    configurations.reset(snapshot.configurationIndex, snapshot.configuration)
  core.storage.restored(snapshot)
  core.deliveredIndex = end.index
  core.deliveredBefore = end.index
  core.appliedIndex = end.index
}

/**
 * Whether this log contains the entry that precedes the entries of `request`. If not, sends a refusal or reports
 * corruption.
 */
function matchesPrevious(core: Core, request: AppendRequest): boolean {
  const { previous } = request
  const own = core.log.endAt(previous.index)
  if (own?.term === previous.term && own.chain === previous.chain) return true
  if (own !== undefined && (own.term === previous.term || previous.index <= core.commitIndex)) {
    reportMismatch(core, request, previous, own.chain)
    return false
  }
  // Every leader's log contains all committed entries. This one is no longer in memory, but it must be the same.
  if (previous.index <= core.commitIndex) return true
  refuse(core, request)
  return false
}

/**
 * Refuses an append. The hint is the last entry that can match a leader with `previous`: at or before it, and not of a
 * later term.
 */
function refuse(core: Core, request: AppendRequest): void {
  const { previous } = request
  const within = core.log.lastIndexWithin(previous.term, previous.index)
  // Every leader's log contains all committed entries, so the search can stop there.
  const index = Math.max(within ?? 0, core.commitIndex)
  const hint = present(core.log.endAt(index), 'entries from the commit index on are in memory')
  assert(index < previous.index || hint.term !== previous.term, 'the hint is not the refused entry')
  const forget = core.log.lastIndex < core.endBeforeCut || core.lostEnd !== undefined
  sendRefusal(core, { index: previous.index, hint, forget })
}

function sendRefusal(core: Core, refusal: { index: number; hint: EntryId; forget: boolean }): void {
  const { id: from, leader: to, term } = core
  send(core, { kind: 'appendResponse', from, to, term, accepted: false, ...refusal })
}

/** Position in `entries` of the first new entry; undefined when the logs contradict each other. */
function findFirstNew(core: Core, request: AppendRequest): number | undefined {
  const { entries } = request
  for (const [slot, entry] of entries.entries()) {
    const term = core.log.termAt(entry.index)
    if (term !== undefined) {
      const chain = present(core.log.chainAt(entry.index), 'an entry with a term has a chain')
      if (term === entry.term && chain === entry.chain) continue
      if (term === entry.term || entry.index <= core.commitIndex) {
        reportMismatch(core, request, entry, chain)
        return undefined
      }
      return slot
    }
    if (entry.index > core.log.lastIndex) return slot
    assert(entry.index <= core.commitIndex, 'only committed entries leave the window')
  }
  return entries.length
}

/** Recomputes the chain over the new entries. They must continue the history of this log. */
function continuesChain(core: Core, request: AppendRequest, firstNew: number): boolean {
  const { entries } = request
  const before = entries[firstNew]
  if (before === undefined) return true
  let chain = present(core.log.chainAt(before.index - 1), 'new entries follow the end of this log')
  for (let slot = firstNew; slot < entries.length; slot++) {
    const entry = present(entries[slot], 'the slot is within the entries')
    const { index, term, kind, payloadChecksum } = entry
    chain = chainOf(chain, { group: core.options.group, index, term, kind, payloadChecksum })
    if (chain === entry.chain) continue
    reportMismatch(core, request, entry, chain)
    return false
  }
  return true
}

function appendNew(core: Core, entries: readonly Entry[], firstNew: number): void {
  const first = entries[firstNew]
  if (first === undefined) return
  if (first.index <= core.log.lastIndex) truncate(core, first.index - 1)
  for (let slot = firstNew; slot < entries.length; slot++) {
    const entry = present(entries[slot], 'the slot is within the entries')
    core.log.append(entry)
    if (entry.kind === entryKind.configuration) {
      core.configurations.append(entry.index, decodeConfiguration(entry.payload), core.commitIndex)
    }
  }
}

/** Removes entries that conflict with the leader's log, and any configuration among them. */
function truncate(core: Core, index: number): void {
  assert(index >= core.commitIndex, 'committed entries are never truncated')
  assert(index >= core.verifiedIndex, 'entries verified against the leader are never truncated')
  core.log.truncateAfter(index)
  core.storage.truncated(index)
  core.configurations.truncateAfter(index)
}

function advanceCommit(core: Core, index: number): void {
  assert(index <= core.log.lastIndex, 'only entries in the log can be committed')
  if (index > core.commitIndex) core.commitIndex = index
}

function reportMismatch(core: Core, request: AppendRequest, position: EntryId, chain: number): void {
  const { index, term, chain: peerChain } = position
  reportCorruption(core, { peer: request.from, index, term, chain, peerChain })
}

/**
 * Whether the entries follow `previous` without a gap and with terms that do not decrease. No correct leader sends
 * anything else.
 */
function isContiguous(request: AppendRequest): boolean {
  let { index, term } = request.previous
  for (const entry of request.entries) {
    if (entry.index !== ++index || entry.term < term || entry.term > request.term) return false
    term = entry.term
  }
  return true
}
