/**
 * The changes that an operator requests: other members, or another leader. The leader carries each of them out in steps, and
 * `advance` in node.ts continues them after every input.
 */
import { assert, type NodeId, noNode, present } from '../../base/util/index.ts'
import { completeJoint, encodeConfiguration, isJoint, nextConfiguration } from './configuration.ts'
import { type ConfigurationChange, entryKind, type ProposeResult } from './contract.ts'
import { type Core, isSettled, type Leadership, send, type Transfer } from './core.ts'
import { becomeFollower } from './election.ts'
import { appendAsLeader } from './replication.ts'

// ---- members ----------------------------------------------------------------------------------------------

/**
 * Starts a configuration change. There is one change at a time, and none before an entry of the leader's own term is
 * committed. Otherwise two leaders with different unfinished changes could each find a majority.
 */
export function proposeChange(
  core: Core,
  leadership: Leadership,
  change: ConfigurationChange,
): ProposeResult {
  const { current, index } = core.configurations
  if (isJoint(current) || index > core.commitIndex || !isSettled(core)) {
    return { ok: false, reason: 'change-in-progress' }
  }
  if (leadership.transfer !== undefined) return { ok: false, reason: 'transferring' }
  const payload = encodeConfiguration(nextConfiguration(current, change))
  const first = appendAsLeader(core, entryKind.configuration, [payload])
  return { ok: true, index: first, term: core.term }
}

/**
 * Continues an unfinished change after its configuration is committed: completes a joint change, or steps down because this
 * leader was removed.
 */
export function continueChange(core: Core, leadership: Leadership): void {
  const { current, index } = core.configurations
  if (index > core.commitIndex || !isSettled(core)) return
  if (!isJoint(current)) handOverLeadership(core, leadership)
  else appendAsLeader(core, entryKind.configuration, [encodeConfiguration(completeJoint(current))])
}

// ---- leadership -------------------------------------------------------------------------------------------

/**
 * Starts a leadership transfer. Proposals are rejected, `to` is brought up to date and then asked to campaign. The
 * transfer is abandoned after an election timeout.
 */
export function startTransfer(core: Core, leadership: Leadership, to: NodeId): ProposeResult {
  const accepted = { ok: true, index: core.log.lastIndex, term: core.term } as const
  if (!core.configurations.current.voters.includes(to)) return { ok: false, reason: 'not-a-voter' }
  if (to === core.id || leadership.transfer?.to === to) return accepted
  if (leadership.transfer !== undefined) return { ok: false, reason: 'transferring' }
  leadership.transfer = { to, elapsed: 0, isTimeoutNowSent: false }
  leadership.isAppendDue = true
  return accepted
}

/** Transfers leadership to the most up-to-date reachable voter. Does nothing when there is none. */
export function startResign(core: Core, leadership: Leadership): void {
  const to = bestSuccessor(core, leadership)
  if (to === noNode || leadership.transfer !== undefined) return
  const result = startTransfer(core, leadership, to)
  assert(result.ok, 'a transfer to a voter is accepted')
}

/** Asks the target to campaign once it has the whole log. */
export function continueTransfer(core: Core, leadership: Leadership, transfer: Transfer): void {
  if (transfer.isTimeoutNowSent) return
  const peer = present(leadership.peers.get(transfer.to), 'the target of a transfer is a member')
  if (peer.match < core.log.lastIndex) return
  transfer.isTimeoutNowSent = true
  send(core, { kind: 'timeoutNow', from: core.id, to: transfer.to, term: core.term })
}

/**
 * Counts the time of a transfer. When it expires and this leader has lost its state, it steps down all the same, and
 * the other nodes elect a leader.
 */
export function tickTransfer(core: Core, leadership: Leadership, transfer: Transfer): void {
  if (++transfer.elapsed < core.options.electionTicks) return
  leadership.transfer = undefined
  if (!core.isStateLost) return
  becomeFollower(core, { term: core.term, leader: noNode }, 'has no state, and nobody took over')
}

/**
 * Steps down after this leader was removed. It asks a successor to campaign, so that the group does not wait for an
 * election timeout.
 */
function handOverLeadership(core: Core, leadership: Leadership): void {
  const to = bestSuccessor(core, leadership)
  const { term } = core
  if (to !== noNode) send(core, { kind: 'timeoutNow', from: core.id, to, term })
  becomeFollower(core, { term, leader: noNode }, 'is no voter of the committed configuration')
}

/** The most up-to-date voter among the peers that respond; 0n when there is none. */
function bestSuccessor(core: Core, leadership: Leadership): NodeId {
  let best = noNode
  let bestMatch = -1
  for (const [id, peer] of leadership.peers) {
    const isAble = core.configurations.current.voters.includes(id)
    if (!isAble || peer.silentTicks > core.options.electionTicks || peer.match <= bestMatch) continue
    best = id
    bestMatch = peer.match
  }
  return best
}
