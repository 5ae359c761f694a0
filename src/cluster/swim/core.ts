import { assert, type NodeId, noNode, present, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { addressBytesMax, messageBytesMax, sizeOfMessage, sizeOfPiggyback } from './codec.ts'
import type {
  Ack,
  Compare,
  GossipEvent,
  GossipOptions,
  MemberRecord,
  Message,
  MessageBase,
  Nack,
  OutgoingMessage,
  Piggyback,
  Ping,
  PingRequest,
  Update,
} from './contract.ts'
import { EntryTable } from './entries.ts'
import { GapHistory } from './gaps.ts'
import { PiggybackQueue, type Subject } from './piggyback.ts'
import { isEnded } from './records.ts'

/** The most that a member stretches its own timeouts, as a factor minus one (Lifeguard, section IV.A). */
const slownessMax = 8

export interface Member {
  /** The member's record. Its `endedSeconds` is always 0, because `endedMs` has the time. */
  record: MemberRecord
  /** When it ended, by this member's clock. Undefined while it has not. */
  endedMs: number | undefined
  /** When this generation of the member was first seen here with its present status. */
  sinceMs: number
  gaps: GapHistory
  entries: EntryTable
}

/** A member that is suspected here. */
export interface Suspicion {
  startMs: number
  deadlineMs: number
  /** Others have already declared it failed, so there is nothing more to confirm. */
  isConfirmed: boolean
  /** The suspicion timeout has passed, and a last ping is pending. */
  isLast: boolean
}

/** The ping of this period. */
export interface Probe {
  readonly target: NodeId
  /** The target's generation. A later one may have another address, so its silence proves nothing. */
  readonly generation: number
  readonly sequence: number
  /** Without an ack by then, indirect probes start. Infinity once they have. */
  indirectMs: number
  isAcked: boolean
  /** Helpers of the indirect probe that have sent neither an ack nor a nack. */
  silentHelpers: number
}

/** A ping on behalf of another member. */
export interface Relay {
  readonly requester: { readonly id: NodeId; readonly address: string }
  readonly requestSequence: number
  readonly deadlineMs: number
}

/** The state of one member. The functions of the other files work on it, one subject each. */
export interface Core {
  readonly options: GossipOptions
  /** When this member started, or began anew after a very long pause. */
  startedMs: number
  /** Time of the present input. It never goes back. */
  nowMs: number
  /** The deadline of the last output. */
  deadlineMs: number
  /** This member itself; it is also in `members`. */
  readonly own: Member
  readonly members: Map<NodeId, Member>
  /** The keys of `members`, sorted. */
  readonly ids: NodeId[]
  /** Members that have not ended, with this one. */
  aliveCount: number
  readonly suspicions: Map<NodeId, Suspicion>
  readonly piggybacks: PiggybackQueue
  /** Addresses where other members may be found: the seeds, and those that were known before a long pause. */
  contacts: readonly string[]
  slowness: number
  /** Has had contact with another member since `startedMs`. */
  hasMet: boolean
  /** Was removed or replaced: sends nothing, ever again. */
  isSilent: boolean

  // ---- pings
  /** Members that are still to be pinged in this round, last one first. */
  round: NodeId[]
  probe: Probe | undefined
  /** Consecutive pings without an ack. Targets are random, so this is a sample of how many can be reached. */
  missedPings: number
  readonly relays: Map<number, Relay>
  nextSequence: number
  nextPeriodMs: number

  // ---- comparisons
  nextCompareMs: number
  compareCount: number
  /** Where the next comparison begins. */
  compareFrom: NodeId
  /** Responses to comparisons that may still be sent in this period. */
  responsesLeft: number

  // ---- outputs of the present input
  messages: OutgoingMessage[]
  events: GossipEvent[]
}

export function createCore(options: GossipOptions, nowMs: number): Core {
  const { id, generation, address, timings } = options
  const addressBytes = utf8Encode(address).length
  if (addressBytes === 0 || addressBytes > addressBytesMax) {
    const limits = `allowed are 1 to ${addressBytesMax}`
    throw new QuorateError('address-invalid', `the address of a member has ${addressBytes} bytes, ${limits}`)
  }
  assert(id !== noNode, 'a member has an id')
  assert(timings.pingTimeoutMs * 2 < timings.periodMs, 'a ping and a ping by others fit into a period')
  assert(options.membersMax >= 2, 'there is room for another member')
  const record: MemberRecord = {
    id,
    generation,
    incarnation: 0,
    status: 'alive',
    address,
    accusers: [],
    endedSeconds: 0,
  }
  const gaps = new GapHistory(timings.periodMs, nowMs)
  const own: Member = { record, endedMs: undefined, sinceMs: nowMs, gaps, entries: new EntryTable() }
  return {
    options,
    startedMs: nowMs,
    nowMs,
    deadlineMs: nowMs,
    own,
    members: new Map([[id, own]]),
    ids: [id],
    aliveCount: 1,
    suspicions: new Map(),
    piggybacks: new PiggybackQueue(),
    contacts: options.seeds,
    slowness: 0,
    hasMet: false,
    isSilent: false,
    round: [],
    probe: undefined,
    missedPings: 0,
    relays: new Map(),
    // Random, so that an ack for an earlier run matches no ping of this one.
    nextSequence: options.random.nextU32(),
    nextPeriodMs: nowMs,
    nextCompareMs: nowMs,
    compareCount: 0,
    compareFrom: noNode,
    responsesLeft: 0,
    messages: [],
    events: [],
  }
}

export function takeSequence(core: Core): number {
  core.nextSequence = (core.nextSequence + 1) >>> 0
  return core.nextSequence
}

export function emit(core: Core, kind: GossipEvent['kind'], record: MemberRecord): void {
  core.events.push({ kind, id: record.id, generation: record.generation })
}

/** A missed ack makes this member slower to suspect others, and an ack faster. */
export function changeSlowness(core: Core, by: number): void {
  core.slowness = Math.min(slownessMax, Math.max(0, core.slowness + by))
}

export function othersAlive(core: Core): Member[] {
  const found: Member[] = []
  for (const member of core.members.values()) {
    if (member !== core.own && !isEnded(member.record.status)) found.push(member)
  }
  return found
}

/** `count` different values in random order, or all when there are fewer. */
export function sample<Value>(core: Core, values: readonly Value[], count: number): Value[] {
  const rest = [...values]
  const chosen: Value[] = []
  while (chosen.length < count && rest.length > 0) {
    const at = core.options.random.between(0, rest.length)
    chosen.push(rest[at] as Value)
    rest[at] = rest[rest.length - 1] as Value
    rest.pop()
  }
  return chosen
}

/** The record in the form in which it is sent now. */
export function recordOf(core: Core, member: Member): MemberRecord {
  if (member.endedMs === undefined) return member.record
  // Rounded down, so that a record does not grow older each time it is passed on.
  const endedSeconds = Math.max(0, Math.floor((core.nowMs - member.endedMs) / 1000))
  return { ...member.record, endedSeconds }
}

// ---- sending -----------------------------------------------------------------------------------------------

type Unaddressed<M> = M extends Message ? Omit<M, keyof MessageBase> : never
export type Body = Unaddressed<Ping | Ack | PingRequest | Nack | Compare | Update>

/** Bytes of a message that its body may fill. */
export function bodyBytesMax(core: Core): number {
  return messageBytesMax - sizeOfMessage(address(core, noNode, { kind: 'ping', sequence: 0 }))
}

/** Sends a message, and fills it with piggybacked updates. */
export function send(core: Core, to: { readonly id: NodeId; readonly address: string }, body: Body): void {
  const message = address(core, to.id, body)
  const piggybacks = piggybacksFor(core, to.id, message)
  core.messages.push({
    address: to.address,
    message: piggybacks.length === 0 ? message : { ...message, piggybacks },
  })
}

/** Pings a suspected member, and only tells it that it is suspected. Its ack refutes that. */
export function pingSuspect(core: Core, member: Member): void {
  const { id, address: to } = member.record
  const piggybacks: Piggyback[] = [{ kind: 'record', record: member.record }]
  const ping = address(core, id, { kind: 'ping', sequence: takeSequence(core) })
  core.messages.push({ address: to, message: { ...ping, piggybacks } })
}

function address(core: Core, to: NodeId, body: Body): Message {
  return { cluster: core.options.cluster, from: recordOf(core, core.own), to, piggybacks: [], ...body }
}

/** A receiver that is suspected or declared dead gets that update first, because only it can refute it. */
function piggybacksFor(core: Core, to: NodeId, message: Message): Piggyback[] {
  const addressee = core.members.get(to)
  const mustKnow = addressee !== undefined && addressee.record.status !== 'alive'
  if (!mustKnow && core.piggybacks.size === 0) return []
  const piggybacks: Piggyback[] = []
  // The count of updates takes another byte from 128 on.
  let bytesMax = messageBytesMax - sizeOfMessage(message) - 1
  if (mustKnow) {
    const accusation: Piggyback = { kind: 'record', record: recordOf(core, addressee) }
    const size = sizeOfPiggyback(accusation)
    if (size > bytesMax) return []
    piggybacks.push(accusation)
    bytesMax -= size
  }
  const sentCountMax = 2 * Math.ceil(Math.log2(core.aliveCount + 1))
  piggybacks.push(...core.piggybacks.take({ bytesMax, sentCountMax }, (subject) => lookUp(core, subject)))
  return piggybacks
}

function lookUp(core: Core, { id, key }: Subject): Piggyback | undefined {
  const member = core.members.get(id)
  if (member === undefined) return undefined
  if (key === undefined) return { kind: 'record', record: recordOf(core, member) }
  const entry = member.entries.get(key)
  if (entry === undefined) return undefined
  return { kind: 'entry', owner: id, generation: member.record.generation, entry }
}

/** The member with this id, which must be known. */
export function memberOf(core: Core, id: NodeId): Member {
  return present(core.members.get(id), 'the member is known')
}
