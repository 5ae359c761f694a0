/**
 * Merges records and entries into this member's view. Every kind of message carries them, and only `learn` decides their effect.
 */
import { assert, compareIds, type NodeId, noNode } from '../../base/util/index.ts'
import { accusersMax } from './codec.ts'
import type { Entry, MemberRecord, MemberState } from './contract.ts'
import {
  type Core,
  changeSlowness,
  emit,
  type Member,
  memberOf,
  pingSuspect,
  type Suspicion,
} from './core.ts'
import { EntryTable } from './entries.ts'
import { GapHistory } from './gaps.ts'
import { urgency } from './piggyback.ts'
import { compareStandings, isEnded } from './records.ts'

/** Beyond this, a member takes a new generation. No member refutes so often. */
const incarnationMax = 0xffff_ffff

export function learn(core: Core, record: MemberRecord): void {
  if (record.id === core.options.id) {
    learnOfSelf(core, record)
    return
  }
  const member = core.members.get(record.id)
  if (member === undefined) {
    admit(core, record)
    return
  }
  const order = compareStandings(record, member.record)
  if (order < 0) return
  if (order === 0) merge(core, member, record)
  else if (record.status === 'alive') revive(core, member, record)
  else if (record.status === 'suspected') suspect(core, member, record)
  else if (record.status !== 'failed') end(core, member, record)
  else if (isEnded(member.record.status)) end(core, member, record)
  else {
    // A member is declared dead only after its suspicion timeout has passed here. Otherwise the sides of a healed network
    // partition would declare each other dead again.
    const accusation: MemberRecord = { ...record, status: 'suspected', endedSeconds: 0 }
    if (compareStandings(accusation, member.record) > 0) suspect(core, member, accusation)
    confirm(core, member)
  }
}

/** An update of one entry. If its member is unknown, anti-entropy delivers it later. */
export function learnEntry(core: Core, owner: NodeId, generation: number, entry: Entry): void {
  const member = core.members.get(owner)
  if (member === undefined || member === core.own || member.record.generation !== generation) return
  if (!member.entries.take(entry)) return
  core.piggybacks.add({ id: owner, key: entry.key }, urgency.entry)
  emit(core, 'entriesChanged', member.record)
}

export function learnState(core: Core, state: MemberState): void {
  learn(core, state.record)
  const member = core.members.get(state.record.id)
  if (member === undefined || member === core.own) return
  if (member.record.generation !== state.record.generation) return
  if (member.entries.takeAll(state)) emit(core, 'entriesChanged', member.record)
}

/** `accuser` got no ack from the member. Further accusers shorten its suspicion timeout. */
export function accuse(core: Core, member: Member, accuser: NodeId): void {
  const { record } = member
  assert(!isEnded(record.status), 'only a member that has not ended is accused')
  if (record.status === 'suspected') merge(core, member, { ...record, accusers: [accuser] })
  else suspect(core, member, { ...record, status: 'suspected', accusers: [accuser] })
}

/**
 * Declares suspects dead after their timeout, unless they ack a last ping. After many changes the refutation may still be in
 * transit, because a message has no room for all updates.
 */
export function endSuspicions(core: Core): void {
  for (const [id, suspicion] of core.suspicions) {
    if (suspicion.deadlineMs > core.nowMs) continue
    const member = memberOf(core, id)
    if (!suspicion.isLast) {
      suspicion.isLast = true
      suspicion.deadlineMs = core.nowMs + core.options.timings.pingTimeoutMs * (core.slowness + 1)
      pingSuspect(core, member)
      continue
    }
    end(core, member, { ...member.record, status: 'failed', accusers: [], endedSeconds: 0 })
  }
}

/** Removes what is known of a member, as if it had never been met. */
export function forget(core: Core, id: NodeId): void {
  const member = memberOf(core, id)
  assert(member !== core.own, 'a member does not forget itself')
  if (!isEnded(member.record.status)) core.aliveCount--
  core.suspicions.delete(id)
  core.members.delete(id)
  core.ids.splice(positionOf(core, id), 1)
}

/** The position of the first id that is not smaller. */
export function positionOf(core: Core, id: NodeId): number {
  let first = 0
  let end = core.ids.length
  while (first < end) {
    const middle = (first + end) >>> 1
    if (compareIds(core.ids[middle] as NodeId, id) < 0) first = middle + 1
    else end = middle
  }
  return first
}

/**
 * Whether a tombstone is near the end of its life, when it is not spread any more. A member that has just forgotten it would
 * otherwise learn it again from one that is about to forget it, without end.
 */
export function isFading(core: Core, endedMs: number | undefined): boolean {
  return endedMs !== undefined && core.nowMs - endedMs > core.options.timings.forgetMs * (7 / 8)
}

// ---- one member --------------------------------------------------------------------------------------------

function admit(core: Core, record: MemberRecord): void {
  const { id } = record
  const endedMs = isEnded(record.status) ? core.nowMs - record.endedSeconds * 1000 : undefined
  if (isFading(core, endedMs) || !makeRoom(core, endedMs)) return
  const member: Member = {
    record: { ...record, status: 'alive', accusers: [], endedSeconds: 0 },
    endedMs: undefined,
    sinceMs: core.nowMs,
    gaps: newGaps(core),
    entries: new EntryTable(),
  }
  core.ids.splice(positionOf(core, id), 0, id)
  core.members.set(id, member)
  core.aliveCount++
  if (endedMs !== undefined) {
    setRecord(core, member, record)
    return
  }
  emit(core, 'joined', record)
  core.piggybacks.add({ id, key: undefined }, urgency.arrival)
  joinRound(core, id)
  if (record.status === 'suspected') suspect(core, member, record)
}

/** Makes room for one more member by dropping the oldest tombstone. */
function makeRoom(core: Core, endedMs: number | undefined): boolean {
  if (core.members.size < core.options.membersMax) return true
  let first = noNode
  let firstMs = endedMs ?? Number.POSITIVE_INFINITY
  for (const [id, member] of core.members) {
    if (member.endedMs === undefined || member.endedMs >= firstMs) continue
    first = id
    firstMs = member.endedMs
  }
  if (first === noNode) return false
  forget(core, first)
  return true
}

/** A new member gets a random place in the present round, so it is pinged as soon as the others on average. */
function joinRound(core: Core, id: NodeId): void {
  if (core.round.includes(id)) return
  core.round.splice(core.options.random.between(0, core.round.length + 1), 0, id)
}

function newGaps(core: Core): GapHistory {
  return new GapHistory(core.options.timings.periodMs, core.nowMs)
}

/** Merges a record that has the same standing as the known one: its accusers, or its time of ending. */
function merge(core: Core, member: Member, record: MemberRecord): void {
  const { id, accusers } = member.record
  if (record.status === 'suspected') {
    const added = record.accusers.filter((accuser) => !accusers.includes(accuser))
    if (added.length === 0 || accusers.length >= accusersMax) return
    member.record = { ...member.record, accusers: [...accusers, ...added].slice(0, accusersMax) }
    core.piggybacks.add({ id, key: undefined }, urgency.suspicion)
    setDeadline(core, member)
  } else if (member.endedMs !== undefined) {
    // The earliest time is the closest to the truth: each step from member to member adds its delay.
    member.endedMs = Math.min(member.endedMs, core.nowMs - record.endedSeconds * 1000)
  }
}

function revive(core: Core, member: Member, record: MemberRecord): void {
  const before = member.record
  const isRestart = record.generation !== before.generation
  setRecord(core, member, record)
  // A silent member is back, so this one is no longer isolated.
  if (before.status !== 'alive') core.missedPings = 0
  if (isEnded(before.status)) {
    emit(core, 'joined', record)
    joinRound(core, record.id)
  } else if (isRestart) emit(core, 'restarted', record)
  else if (before.status === 'suspected') emit(core, 'recovered', record)
  // Only a refutation is urgent: it races against the suspicion.
  core.piggybacks.add(
    { id: record.id, key: undefined },
    before.status === 'alive' ? urgency.arrival : urgency.suspicion,
  )
}

function suspect(core: Core, member: Member, record: MemberRecord): void {
  if (record.generation !== member.record.generation || isEnded(member.record.status)) {
    revive(core, member, { ...record, status: 'alive', accusers: [] })
  }
  const wasSuspected = member.record.status === 'suspected'
  setRecord(core, member, record)
  core.suspicions.set(record.id, {
    startMs: core.nowMs,
    deadlineMs: 0,
    isConfirmed: false,
    isLast: false,
  })
  setDeadline(core, member)
  if (!wasSuspected) emit(core, 'suspected', record)
  core.piggybacks.add({ id: record.id, key: undefined }, urgency.suspicion)
}

function confirm(core: Core, member: Member): void {
  const suspicion = core.suspicions.get(member.record.id)
  assert(suspicion !== undefined, 'a suspected member has a suspicion')
  suspicion.isConfirmed = true
  setDeadline(core, member)
}

function end(core: Core, member: Member, record: MemberRecord): void {
  const before = member.record.status
  setRecord(core, member, record)
  core.piggybacks.add({ id: record.id, key: undefined }, urgency.end)
  if (record.status === before) return
  assert(record.status === 'failed' || record.status === 'left' || record.status === 'removed', 'it ended')
  emit(core, record.status, record)
}

/** The only place that changes the generation and the status of a member. */
export function setRecord(core: Core, member: Member, record: MemberRecord): void {
  if (record.generation !== member.record.generation) {
    member.gaps = newGaps(core)
    member.entries = new EntryTable()
  }
  if (record.generation !== member.record.generation || record.status !== member.record.status) {
    member.sinceMs = core.nowMs
  }
  const wasEnded = isEnded(member.record.status)
  const ends = isEnded(record.status)
  if (wasEnded && !ends) core.aliveCount++
  if (!wasEnded && ends) core.aliveCount--
  member.endedMs = ends ? core.nowMs - record.endedSeconds * 1000 : undefined
  member.record = { ...record, endedSeconds: 0 }
  if (record.status !== 'suspected') core.suspicions.delete(record.id)
}

// ---- suspicion ---------------------------------------------------------------------------------------------

/**
 * The suspicion timeout, from the start of the suspicion. One accuser may itself be the one with a bad network, so it must wait
 * long. Each further one shortens the time, by less and less (Lifeguard, section IV.B).
 */
export function suspicionMs(of: { accusers: number; alive: number; periodMs: number }): number {
  const least = 4 * Math.max(1, Math.log10(of.alive)) * of.periodMs
  // The suspected member cannot confirm, nor can the first accuser.
  const confirmationsMax = Math.min(accusersMax - 1, of.alive - 2)
  if (confirmationsMax < 1) return Math.round(least)
  const confirmations = Math.max(0, of.accusers - 1)
  const share = Math.min(1, Math.log(confirmations + 1) / Math.log(confirmationsMax + 1))
  return Math.round(least * (6 - 5 * share))
}

function setDeadline(core: Core, member: Member): void {
  const suspicion: Suspicion | undefined = core.suspicions.get(member.record.id)
  assert(suspicion !== undefined, 'a suspected member has a suspicion')
  if (suspicion.isLast) return
  const accusers = suspicion.isConfirmed ? accusersMax : member.record.accusers.length
  const { periodMs } = core.options.timings
  suspicion.deadlineMs = suspicion.startMs + suspicionMs({ accusers, alive: core.aliveCount, periodMs })
}

// ---- this member itself ------------------------------------------------------------------------------------

function learnOfSelf(core: Core, record: MemberRecord): void {
  if (core.isSilent) return
  const own = core.own.record
  if (record.status === 'removed') {
    core.isSilent = true
    emit(core, 'removed', own)
    return
  }
  if (record.generation > own.generation || record.incarnation >= incarnationMax) {
    core.isSilent = true
    emit(core, 'replaced', record)
    return
  }
  if (own.status === 'left' || compareStandings(record, own) <= 0) return
  // Others took this member for silent, so perhaps it was.
  changeSlowness(core, 1)
  core.own.record = { ...own, incarnation: record.incarnation + 1 }
  core.piggybacks.add({ id: own.id, key: undefined }, urgency.suspicion)
}
