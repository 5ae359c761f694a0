import { assert, type NodeId, noNode, present } from '../../base/util/index.ts'
import { hasQuorum, isOnlyVoter } from './configuration.ts'
import type { ReadIndexRequest, ReadIndexResponse } from './contract.ts'
import { type Core, isSettled, type Leadership, send, type WaitingRead } from './core.ts'
import { broadcastHeartbeats } from './replication.ts'

/** Maximum number of waiting reads. Further ones fail. */
const waitingReadsMax = 65_536

/** A local read. It waits for a round that starts after this call. */
export function requestReadIndex(core: Core, request: number): void {
  assert(Number.isSafeInteger(request), 'a read has an integer as its number')
  if (core.leader === noNode || !enqueue(core, { from: core.id, request })) {
    core.outbox.readFailures.push(request)
  }
}

/**
 * A follower requests a read index for its local reads. When too many reads wait, the request is dropped, and the
 * follower retries with a new number.
 *
 * The request was made after its reads began, so it shows what the response to a heartbeat would: its sender was still in this
 * term then. If the sender and this node are a quorum, no round is needed. See docs/internals/design/consensus.md.
 */
export function handleReadIndexRequest(core: Core, leadership: Leadership, request: ReadIndexRequest): void {
  assert(request.term === core.term, 'a request for a read index counts only in its term')
  const { from } = request
  if (!leadership.peers.has(from)) return
  const read = { from, request: request.request }
  const isConfirmed = hasQuorum(core.configurations.current, (id) => id === core.id || id === from)
  if (isConfirmed && isSettled(core)) respond(core, [read], core.commitIndex)
  else enqueue(core, read)
}

export function handleReadIndexResponse(core: Core, response: ReadIndexResponse): void {
  const { forward } = core.reads
  if (forward === undefined || forward.number !== response.request) return
  core.reads.forward = undefined
  // The read index is committed, so the commit index may advance. Otherwise the reads would wait for the next append or
  // heartbeat.
  core.commitIndex = Math.max(core.commitIndex, Math.min(response.index, core.verifiedIndex))
  for (const { request } of forward.waiting) {
    core.outbox.readStates.push({ request, index: response.index })
  }
}

/** Counts a tick of a follower. A request without a response is retried with a new number after an election timeout. */
export function tickReads(core: Core): void {
  const { forward } = core.reads
  if (forward === undefined || ++forward.elapsed < core.options.electionTicks) return
  core.reads.forward = undefined
  core.reads.queued = [...forward.waiting, ...core.reads.queued]
}

/** Whether a round, or a request to the leader, can start for the queued reads. */
export function canStartReads(core: Core): boolean {
  const { batch, forward } = core.reads
  if (batch !== undefined || forward !== undefined) return false
  return core.leadership !== undefined ? isSettled(core) : core.leader !== noNode
}

/** Starts a round for all queued reads. It runs once in each `ready`, so that reads share a round. */
export function flushReads(core: Core): void {
  if (!canStartReads(core)) return
  const waiting = core.reads.queued
  core.reads.queued = []
  if (core.leadership === undefined) forwardReads(core, waiting)
  else if (isOnlyVoter(core.configurations.current, core.id)) respond(core, waiting, core.commitIndex)
  else {
    const round = broadcastHeartbeats(core, core.leadership)
    core.reads.batch = { round, index: core.commitIndex, waiting }
  }
}

/**
 * Releases the reads of the current round once a quorum has confirmed, after the round started, that this node leads.
 */
export function releaseConfirmedReads(core: Core, leadership: Leadership): void {
  const batch = present(core.reads.batch, 'a round has reads')
  assert(isSettled(core), 'a round starts only when the leader knows every commit')
  const isConfirmed = hasQuorum(
    core.configurations.current,
    (id: NodeId) => id === core.id || (leadership.peers.get(id)?.ackedRound ?? 0) >= batch.round,
  )
  if (!isConfirmed) return
  core.reads.batch = undefined
  respond(core, batch.waiting, batch.index)
}

/** The leader was lost. Local reads fail at once. Reads of other nodes get no response, and those nodes retry. */
export function failReads(core: Core): void {
  const { queued, batch, forward } = core.reads
  for (const waiting of [forward?.waiting, batch?.waiting, queued]) {
    for (const { from, request } of waiting ?? []) {
      if (from === core.id) core.outbox.readFailures.push(request)
    }
  }
  core.reads.queued = []
  core.reads.batch = undefined
  core.reads.forward = undefined
}

function enqueue(core: Core, read: WaitingRead): boolean {
  const { queued, batch, forward } = core.reads
  const count = queued.length + (batch?.waiting.length ?? 0) + (forward?.waiting.length ?? 0)
  if (count >= waitingReadsMax) return false
  queued.push(read)
  return true
}

function forwardReads(core: Core, waiting: WaitingRead[]): void {
  assert(core.reads.forward === undefined, 'at most one request to the leader is pending')
  const number = core.reads.nextForward++
  core.reads.forward = { number, elapsed: 0, waiting }
  const { id: from, leader: to, term } = core
  send(core, { kind: 'readIndexRequest', from, to, term, request: number })
}

function respond(core: Core, waiting: readonly WaitingRead[], index: number): void {
  assert(index <= core.commitIndex, 'a read sees only what is committed')
  for (const { from, request } of waiting) {
    if (from === core.id) core.outbox.readStates.push({ request, index })
    else {
      send(core, { kind: 'readIndexResponse', from: core.id, to: from, term: core.term, request, index })
    }
  }
}
