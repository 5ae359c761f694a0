import {
  assert,
  copyBytes,
  type NodeId,
  noNode,
  QuorateError,
  unreachable,
  utf8Encode,
} from '../../base/util/index.ts'
import { handleCompare, handleUpdate, pushOwnState, tickAntiEntropy } from './anti-entropy.ts'
import { keyBytesMax, sizeOfEntry, valueBytesMax } from './codec.ts'
import type { Gossip, GossipOptions, GossipOutput, MemberRecord, MemberView, Message } from './contract.ts'
import { oldestAlive, sideGoesOn } from './coordinator.ts'
import { type Core, changeSlowness, createCore, othersAlive, sample, send, takeSequence } from './core.ts'
import { entriesMax } from './entries.ts'
import { urgency } from './piggyback.ts'
import {
  excuseProbing,
  handleAck,
  handleNack,
  handlePing,
  handlePingRequest,
  probingDeadline,
  tickProbing,
} from './probing.ts'
import { isEnded } from './records.ts'
import { endSuspicions, forget, learn, learnEntry, setRecord } from './view.ts'

/** Members that are told directly that this one leaves. */
const farewellCount = 8
/** How many addresses of members are kept as contacts after a very long pause. */
const contactsMax = 16
/** The size limit for all entries of a member together, so that its state fits into one message. */
const entriesBytesMax = 800
/**
 * A member that has missed this many pings in a row, or one for each member, is isolated. With more than half of the members
 * in reach, six misses in a row have a chance below one in sixty.
 */
const missedPingsMax = 6
/** A member without contact takes itself for the only one after this many periods. */
const lonelyPeriods = 5

/** One member of the cluster at its start. It does nothing before the first `tick`. */
export function createGossip(options: GossipOptions, nowMs: number): Gossip {
  return gossipFromCore(createCore(options, nowMs))
}

/** The interface over the state. Tests use it to reach into the state. */
export function gossipFromCore(core: Core): Gossip {
  return {
    tick: (nowMs) => perform(core, nowMs, () => tick(core)),
    receive: (message, nowMs) => perform(core, nowMs, () => receive(core, message)),
    setEntry: (key, value, nowMs) => perform(core, nowMs, () => setEntry(core, key, value)),
    push: (nowMs) => perform(core, nowMs, () => pushOwnState(core)),
    leave: (nowMs) => perform(core, nowMs, () => leave(core)),
    remove: (id, nowMs) => perform(core, nowMs, () => remove(core, id)),
    members: (nowMs) => membersOf(core, nowMs),
    get coordinator() {
      const isLonely = core.nowMs - core.startedMs >= lonelyPeriods * core.options.timings.periodMs
      const mayDecide = core.hasMet || isLonely || !hasContacts(core)
      return mayDecide && goesOn(core) ? oldestAlive(countedRecordsOf(core)) : noNode
    },
    get goesOn() {
      return goesOn(core)
    },
    get slowness() {
      return core.slowness
    },
  }
}

/** Every input goes through here: first the clock, then the input, then what it leads to. */
function perform(core: Core, nowMs: number, input: () => void): GossipOutput {
  core.messages = []
  core.events = []
  if (!core.isSilent) {
    advanceClock(core, nowMs)
    input()
  }
  core.deadlineMs = core.isSilent ? Number.POSITIVE_INFINITY : deadlineOf(core)
  return { messages: core.isSilent ? [] : core.messages, events: core.events, deadlineMs: core.deadlineMs }
}

/**
 * If this member was paused, it could not hear the others: the lost time counts against none of them, and the probe of this
 * period is dropped.
 */
function advanceClock(core: Core, nowMs: number): void {
  core.nowMs = Math.max(core.nowMs, nowMs)
  const { pingTimeoutMs, forgetMs } = core.options.timings
  const lateMs = core.nowMs - core.deadlineMs
  if (lateMs <= pingTimeoutMs) return
  changeSlowness(core, 2)
  excuseProbing(core)
  for (const member of core.members.values()) member.gaps.excuse(lateMs)
  for (const suspicion of core.suspicions.values()) {
    suspicion.startMs += lateMs
    suspicion.deadlineMs += lateMs
  }
  if (lateMs > forgetMs / 2) beginAnew(core)
}

/** Drops the view after a very long pause, so that it cannot resurrect members whose tombstones the others have dropped. */
function beginAnew(core: Core): void {
  const addresses = sample(core, othersAlive(core), contactsMax).map((member) => member.record.address)
  core.contacts = [...new Set([...core.options.seeds, ...addresses])]
  for (const id of [...core.ids]) if (id !== core.options.id) forget(core, id)
  core.startedMs = core.nowMs
  core.hasMet = false
}

function deadlineOf(core: Core): number {
  let deadlineMs = Math.min(probingDeadline(core), core.nextCompareMs)
  for (const suspicion of core.suspicions.values()) deadlineMs = Math.min(deadlineMs, suspicion.deadlineMs)
  // A further accuser can move the deadline of a suspicion into the past. That must not look like a pause of this member.
  return Math.max(deadlineMs, core.nowMs)
}

function tick(core: Core): void {
  if (core.nextCompareMs <= core.nowMs) forgetEnded(core)
  tickProbing(core)
  // This follows the probe, because with one more accuser the suspicion timeout may have passed already.
  endSuspicions(core)
  tickAntiEntropy(core)
}

/**
 * Garbage-collects old tombstones. A side that the split rule stops keeps those of failed members: a minority would otherwise
 * become a whole cluster by waiting. Their time of failure is moved forward, so that they are still spread to new members.
 */
function forgetEnded(core: Core): void {
  const { forgetMs } = core.options.timings
  const keepsFailed = !goesOn(core)
  for (const [id, member] of core.members) {
    if (member.endedMs === undefined || member === core.own || core.nowMs - member.endedMs < forgetMs)
      continue
    if (member.record.status === 'failed' && keepsFailed) member.endedMs = core.nowMs - forgetMs / 2
    else forget(core, id)
  }
}

function receive(core: Core, message: Message): void {
  if (message.cluster !== core.options.cluster) return
  if (message.to !== noNode && message.to !== core.options.id) return
  learn(core, message.from)
  // An own message comes back when the own address is among the seeds.
  if (core.isSilent || message.from.id === core.options.id) return
  core.hasMet = true
  core.members.get(message.from.id)?.gaps.heard(core.nowMs)
  for (const piggyback of message.piggybacks) {
    if (piggyback.kind === 'record') learn(core, piggyback.record)
    else learnEntry(core, piggyback.owner, piggyback.generation, piggyback.entry)
  }
  dispatch(core, message)
}

function dispatch(core: Core, message: Message): void {
  switch (message.kind) {
    case 'ping':
      handlePing(core, message)
      break
    case 'ack':
      handleAck(core, message)
      break
    case 'pingRequest':
      handlePingRequest(core, message)
      break
    case 'nack':
      handleNack(core, message)
      break
    case 'compare':
      handleCompare(core, message)
      break
    case 'update':
      handleUpdate(core, message)
      break
    default:
      unreachable(message, 'a gossip message has a known kind')
  }
}

function setEntry(core: Core, key: string, value: Uint8Array): void {
  const { entries, record } = core.own
  const keyBytes = utf8Encode(key).length
  if (keyBytes === 0 || keyBytes > keyBytesMax) {
    throw new QuorateError('invalid-argument', `a key has ${keyBytes} bytes, allowed are 1 to ${keyBytesMax}`)
  }
  if (value.length > valueBytesMax) {
    throw new QuorateError(
      'invalid-argument',
      `a value has ${value.length} bytes, the limit is ${valueBytesMax}`,
    )
  }
  const entry = { key, version: entries.version + 1, value: copyBytes(value) }
  const others = entries.after(0).filter((other) => other.key !== key)
  if (others.length >= entriesMax) {
    throw new QuorateError('invalid-argument', `a member has at most ${entriesMax} entries`)
  }
  let bytes = sizeOfEntry(entry)
  for (const other of others) bytes += sizeOfEntry(other)
  if (bytes > entriesBytesMax) {
    throw new QuorateError(
      'invalid-argument',
      `the entries would have ${bytes} bytes, the limit is ${entriesBytesMax}`,
    )
  }
  assert(entries.take(entry), 'a new version is accepted')
  core.piggybacks.add({ id: record.id, key }, urgency.entry)
}

function leave(core: Core): void {
  const { own } = core
  if (own.record.status === 'left') return
  setRecord(core, own, { ...own.record, status: 'left' })
  core.piggybacks.add({ id: own.record.id, key: undefined }, urgency.end)
  for (const member of sample(core, othersAlive(core), farewellCount)) {
    send(core, member.record, { kind: 'ping', sequence: takeSequence(core) })
  }
}

function remove(core: Core, id: NodeId): void {
  const member = core.members.get(id)
  if (member === undefined || member === core.own) {
    throw new QuorateError('member-not-found', 'only another known member can be removed')
  }
  learn(core, { ...member.record, status: 'removed', accusers: [], endedSeconds: 0 })
  // The ping tells the member of its removal, if it still runs.
  send(core, member.record, { kind: 'ping', sequence: takeSequence(core) })
}

function membersOf(core: Core, nowMs: number): MemberView[] {
  return core.ids.flatMap((id) => {
    const member = core.members.get(id)
    if (member === undefined) return []
    const { generation, incarnation, status, address } = member.record
    // A member pings each other one once in a round, and is pinged as often.
    const expectedMs = (core.options.timings.periodMs * (core.aliveCount + 1)) / 2
    const phi = member === core.own ? 0 : member.gaps.phi(Math.max(nowMs, core.nowMs), expectedMs)
    const sinceMs = member.endedMs ?? member.sinceMs
    return [{ id, generation, incarnation, status, address, sinceMs, phi, entries: member.entries.values() }]
  })
}

function recordsOf(core: Core): MemberRecord[] {
  return [...core.members.values()].map((member) => member.record)
}

/**
 * An isolated member counts all others as failed here. It suspects them only one by one and slowly, because the fault
 * is probably its own, but it must not stay active meanwhile.
 */
function goesOn(core: Core): boolean {
  const records = countedRecordsOf(core)
  if (core.missedPings < Math.min(core.aliveCount, missedPingsMax))
    return sideGoesOn(core.options.splitRule, records)
  const alone = records.map((record) => {
    return record === core.own.record || isEnded(record.status)
      ? record
      : { ...record, status: 'failed' as const }
  })
  return sideGoesOn(core.options.splitRule, alone)
}

function countedRecordsOf(core: Core): MemberRecord[] {
  return recordsOf(core).filter(({ id }) => core.options.isCounted?.(id) ?? true)
}

function hasContacts({ contacts, options }: Core): boolean {
  return contacts.some((address) => address !== options.address)
}
