/**
 * Anti-entropy. Piggybacked updates are fast but can be missed; a comparison of digests repairs that. Each covers the next few
 * members in the order of their ids, so its size does not depend on the size of the cluster. A checksum covers all members. While
 * it differs, the next comparison follows at once.
 */
import { ByteWriter, crc32c, type NodeId, noNode } from '../../base/util/index.ts'
import { sizeOfDigest, sizeOfEntry, sizeOfState } from './codec.ts'
import type { Compare, Digest, Entry, MemberState, Update } from './contract.ts'
import { bodyBytesMax, type Core, type Member, othersAlive, recordOf, sample, send } from './core.ts'
import { compareStandings, isEnded } from './records.ts'
import { isFading, learnState, positionOf } from './view.ts'

/** Digests in a routine comparison, and in one that follows because something differs. */
const digestsMax = { routine: 8, thorough: 40 }
/** One in this many comparisons is with a seed or a failed member, so that the sides of a healed network partition merge. */
const reunionInterval = 4
/** The most members that get a pushed state directly. In a larger cluster, the others get it from these. */
const pushesMax = 32
/** The size of a `compare` and of an `update` body without its digests and states. */
const compareHeadBytes = 24
const updateHeadBytes = 16

/** A member whose state the partner lacks, except for the entries up to `since`. */
interface Delta {
  readonly member: Member
  readonly since: number
}

interface Partner {
  readonly id: NodeId
  readonly address: string
}

export function tickAntiEntropy(core: Core): void {
  if (core.nextCompareMs > core.nowMs) return
  const { periodMs, compareMs } = core.options.timings
  core.nextCompareMs = core.nowMs + (core.hasMet ? compareMs : Math.min(periodMs, compareMs))
  core.compareCount++
  const partner = choosePartner(core)
  if (partner === undefined) return
  sendCompare(core, partner, digestsMax.routine)
}

/** Sends the own state, which fits into one message, without a comparison. */
export function pushOwnState(core: Core): void {
  const deltas = [{ member: core.own, since: 0 }]
  for (const { record } of sample(core, othersAlive(core), pushesMax))
    sendUpdate(core, record, { deltas, wanted: [], rest: noNode })
}

export function handleCompare(core: Core, message: Compare): void {
  if (core.responsesLeft === 0) return
  const digests = new Map(message.digests.map((digest) => [digest.id, digest]))
  const deltas: Delta[] = []
  const wanted: Digest[] = []
  const end = message.end === noNode ? core.ids.length : positionOf(core, message.end)
  for (const id of core.ids.slice(positionOf(core, message.first), end)) {
    const member = core.members.get(id)
    if (member === undefined || isFading(core, member.endedMs)) continue
    const theirs = digests.get(id)
    digests.delete(id)
    const ours = digestOf(member)
    if (theirs === undefined) deltas.push({ member, since: 0 })
    else {
      if (isNewer(ours, theirs)) {
        deltas.push({ member, since: ours.generation === theirs.generation ? theirs.version : 0 })
      }
      if (isNewer(theirs, ours)) wanted.push(ours)
    }
  }
  for (const { id } of digests.values()) {
    if (!core.members.has(id)) wanted.push({ id, generation: 0, incarnation: 0, status: 'alive', version: 0 })
  }
  const rest = message.checksum === checksumOf(core) ? noNode : message.end
  if (deltas.length === 0 && wanted.length === 0 && rest === noNode) return
  core.responsesLeft--
  sendUpdate(core, message.from, { deltas, wanted, rest })
}

export function handleUpdate(core: Core, message: Update): void {
  for (const state of message.states) learnState(core, state)
  const deltas: Delta[] = []
  for (const digest of message.wanted) {
    const member = core.members.get(digest.id)
    if (member === undefined || isFading(core, member.endedMs)) continue
    deltas.push({ member, since: digest.generation === member.record.generation ? digest.version : 0 })
  }
  if (deltas.length > 0) sendUpdate(core, message.from, { deltas, wanted: [], rest: noNode })
  if (message.next === noNode) return
  core.compareFrom = message.next
  sendCompare(core, message.from, digestsMax.thorough)
}

/** Whether `left` knows something of the member that `right` does not. */
function isNewer(left: Digest, right: Digest): boolean {
  if (compareStandings(left, right) > 0) return true
  return left.generation === right.generation && left.version > right.version
}

function digestOf({ record, entries }: Member): Digest {
  const { id, generation, incarnation, status } = record
  return { id, generation, incarnation, status, version: entries.version }
}

/** Chooses another member that is alive. Now and then, or when there is none, it chooses a failed one or a seed. */
function choosePartner(core: Core): Partner | undefined {
  const others = othersAlive(core).map((member) => member.record)
  if (others.length > 0 && core.compareCount % reunionInterval !== 0) return sample(core, others, 1)[0]
  const strange = new Set(core.contacts)
  for (const { record } of core.members.values()) if (record.status === 'failed') strange.add(record.address)
  for (const { address } of [core.own.record, ...others]) strange.delete(address)
  const [address] = sample(core, [...strange], 1)
  // Any member at that address may respond: one that lost its data has another identity at the same address.
  return address === undefined ? sample(core, others, 1)[0] : { id: noNode, address }
}

/** Compares the next members, and begins with the first ones again after the last. */
function sendCompare(core: Core, partner: Partner, countMax: number): void {
  const first = core.compareFrom
  const digests: Digest[] = []
  let bytesLeft = bodyBytesMax(core) - compareHeadBytes
  let position = positionOf(core, first)
  for (; position < core.ids.length && digests.length < countMax; position++) {
    const member = core.members.get(core.ids[position] as NodeId)
    if (member === undefined || isFading(core, member.endedMs)) continue
    const digest = digestOf(member)
    bytesLeft -= sizeOfDigest(digest)
    if (bytesLeft < 0) break
    digests.push(digest)
  }
  core.compareFrom = core.ids[position] ?? noNode
  send(core, partner, { kind: 'compare', first, end: core.compareFrom, digests, checksum: checksumOf(core) })
}

/** Returns a checksum of the membership. It leaves out suspicions and entries, which change all the time. */
function checksumOf(core: Core): number {
  const writer = new ByteWriter(core.ids.length * 20)
  for (const id of core.ids) {
    const member = core.members.get(id)
    if (member === undefined || isFading(core, member.endedMs)) continue
    const { generation, incarnation, status } = member.record
    writer.u64(id)
    writer.varint(generation)
    writer.varint(incarnation)
    writer.u8(isEnded(status) ? 1 : 0)
  }
  return crc32c(writer.view())
}

/**
 * Sends as many states as fit, in the order of ids. The receiver then compares again from the first state that did not fit, or
 * else from `rest`.
 */
function sendUpdate(
  core: Core,
  partner: Partner,
  { deltas, wanted, rest }: { deltas: readonly Delta[]; wanted: readonly Digest[]; rest: NodeId },
): void {
  let bytesLeft = bodyBytesMax(core) - updateHeadBytes
  const chosen: Digest[] = []
  for (const digest of wanted) {
    const size = sizeOfDigest(digest)
    // Half of the message is for states, so that each response makes progress.
    if (bytesLeft - size < bodyBytesMax(core) / 2) break
    bytesLeft -= size
    chosen.push(digest)
  }
  const states: MemberState[] = []
  let next = rest
  for (const { member, since } of deltas) {
    const whole = stateOf(core, member, since)
    // A state that fits into no message is cut to its oldest entries. The next comparison finds that more are missing.
    const state = states.length === 0 ? shorten(whole, bytesLeft) : whole
    const size = sizeOfState(state)
    if (size > bytesLeft) {
      next = member.record.id
      break
    }
    bytesLeft -= size
    states.push(state)
  }
  send(core, partner, { kind: 'update', states, wanted: chosen, next })
}

function stateOf(core: Core, member: Member, since: number): MemberState {
  const { entries } = member
  // Entries after a gap in the versions are left out, or the receiver would conclude that it has everything up to them.
  const known = entries.after(since).filter((entry) => entry.version <= entries.version)
  return { record: recordOf(core, member), since, version: Math.max(since, entries.version), entries: known }
}

function shorten(state: MemberState, bytesMax: number): MemberState {
  if (sizeOfState(state) <= bytesMax) return state
  let bytesLeft = bytesMax - sizeOfState({ ...state, entries: [] })
  const entries: Entry[] = []
  for (const entry of state.entries) {
    bytesLeft -= sizeOfEntry(entry)
    if (bytesLeft < 0) break
    entries.push(entry)
  }
  return { ...state, entries, version: entries.at(-1)?.version ?? state.since }
}
