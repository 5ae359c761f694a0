import { assert } from '../../../src/base/util/index.ts'
import { campaign } from '../../../src/replication/raft/election.ts'
import type { TestNode } from './cluster.ts'

/**
 * Lets time pass at one node until something happens. How long it takes does not matter, because events may happen in
 * any order.
 */
export type Passed = 'election' | 'candidacy' | 'lease' | 'heartbeat' | 'quorum' | 'retry'

/**
 * - election: the election timeout ends.
 * - candidacy: the same, without pre-vote and leader protection.
 * - lease: the node has not heard from its leader for so long that it may vote for another.
 * - heartbeat: the next heartbeats of a leader are due.
 * - quorum: a leader has heard from no peer for an election timeout.
 * - retry: an unanswered request or transfer times out.
 */
export function passTime({ core, raft }: TestNode, what: Passed): void {
  const { electionTicks, heartbeatTicks } = core.options
  const { leadership } = core
  switch (what) {
    case 'election':
      core.electionElapsed = core.electionTimeout
      break
    case 'candidacy':
      if (raft.role === 'leader' || !core.configurations.mayCampaign(raft.id, raft.commitIndex)) return
      campaign(core, { isTransfer: true, cause: 'heard no leader for an election timeout' })
      return
    case 'lease':
      core.electionElapsed = Math.max(core.electionElapsed, electionTicks)
      return
    case 'heartbeat':
      assert(leadership !== undefined, 'only a leader sends heartbeats')
      leadership.heartbeatElapsed = heartbeatTicks
      break
    case 'quorum':
      for (const peer of leadership?.peers.values() ?? []) peer.silentTicks = electionTicks
      break
    case 'retry':
      if (leadership?.transfer !== undefined) leadership.transfer.elapsed = electionTicks
      if (core.reads.forward !== undefined) core.reads.forward.elapsed = electionTicks
      core.electionElapsed = 0
  }
  raft.tick()
}

/** Resets all timers, except for whether the leader protection is over. `passTime` decides when they expire. */
export function forgetTime({ core }: TestNode): void {
  const { electionTicks } = core.options
  core.electionElapsed = core.electionElapsed < electionTicks ? 0 : electionTicks
  core.windowAge.ticks = 0
  if (core.reads.forward !== undefined) core.reads.forward.elapsed = 0
  const { leadership } = core
  if (leadership === undefined) return
  leadership.heartbeatElapsed = 0
  if (leadership.transfer !== undefined) leadership.transfer.elapsed = 0
  for (const peer of leadership.peers.values()) peer.silentTicks = 0
}
