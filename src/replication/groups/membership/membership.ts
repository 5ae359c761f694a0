import { ByteReader, ByteWriter, formatId, type NodeId, QuorateError } from '../../../base/util/index.ts'
import type { PeerProgress } from '../../raft/index.ts'
import { clusterVersionMin } from '../contract/index.ts'
import { readStrings, writeStrings } from '../wire/index.ts'
import { type MemberList, type MemberRecord, memberIdOf, withMember, withoutMember } from './members.ts'

/**
 * The rules for changes of the member list, as pure functions, and the encoding of a request. `member-changes.ts` sends the
 * requests to the leader and proposes the changes there.
 */

/** A change of the member list. The node that a client asks sends it to the leader. */
export type MembershipRequest =
  | {
      readonly kind: 'add'
      readonly peerUrls: readonly string[]
      readonly isLearner: boolean
      /** Part of the new id, so that a member never gets the id of a removed one with the same peer URLs. */
      readonly salt: string
    }
  | { readonly kind: 'remove'; readonly id: NodeId }
  | { readonly kind: 'update'; readonly id: NodeId; readonly peerUrls: readonly string[] }
  | { readonly kind: 'promote'; readonly id: NodeId }
  | ({ readonly kind: 'publish'; readonly id: NodeId } & PublishedFacts)
  | { readonly kind: 'raise'; readonly version: number }

/** Facts that a member publishes about itself after each start. */
export interface PublishedFacts {
  readonly name: string
  readonly clientUrls: readonly string[]
  readonly directoryId: bigint
  readonly commandVersion: number
}

/** The state of the leader that decides whether a change is allowed. */
export interface MembershipView {
  readonly lastIndex: number
  readonly progress: ReadonlyMap<NodeId, PeerProgress>
  /** A learner that has been silent for more ticks than this is not ready to vote. */
  readonly silentTicksMax: number
  readonly learnersMax: number
}

/** A learner is ready to vote when it has this share of the leader's log. */
const readyShare = 0.9

/**
 * The member list after the change, or the same object if the change is already in effect. Throws a `QuorateError` with the
 * reason if the change is not allowed.
 */
export function changeMemberList(
  list: MemberList,
  request: MembershipRequest,
  view: MembershipView,
): MemberList {
  switch (request.kind) {
    case 'add':
      return addMember(list, request, view)
    case 'remove':
      return removeMember(list, request.id)
    case 'update':
      return updateMember(list, request.id, request.peerUrls)
    case 'promote':
      return promoteMember(list, request.id, view)
    case 'publish':
      return publishMember(list, request)
    case 'raise':
      return withVersion(list, request.version)
  }
}

/**
 * Returns the list with at least this cluster version. Learners count, and so does a leaving member, which may even lead.
 * A member that has never started is no obstacle: it has no data, and an older build would refuse to start.
 * Error: `cluster-version-too-low`.
 */
function withVersion(list: MemberList, version: number): MemberList {
  if (list.clusterVersion >= version) return list
  const behind = [...list.members, ...list.leaving].filter(
    ({ commandVersion }) => commandVersion > 0 && Math.max(commandVersion, clusterVersionMin) < version,
  )
  if (behind.length === 0) return { ...list, clusterVersion: version }
  const names = behind.map(({ id, name }) => name || formatId(id)).join(', ')
  throw new QuorateError('cluster-version-too-low', `these members must first run this release: ${names}`)
}

/** Whether the change is in effect in `list`. */
export function includesChange(list: MemberList, request: MembershipRequest): boolean {
  switch (request.kind) {
    case 'add':
      return findMember(list, memberIdOf(request.peerUrls, request.salt)) !== undefined
    case 'remove':
      return findMember(list, request.id) === undefined
    case 'update':
      return equalTexts(findMember(list, request.id)?.peerUrls ?? [], request.peerUrls)
    case 'promote':
      return findMember(list, request.id)?.isLearner === false
    case 'publish': {
      const member = findMember(list, request.id)
      return member !== undefined && isPublished(member, request)
    }
    case 'raise':
      return list.clusterVersion >= request.version
  }
}

/** A learner that was added as a voter and has caught up. Undefined: there is none. */
export function readyToPromote(list: MemberList, view: MembershipView): NodeId | undefined {
  return list.members.find(
    (member) => member.isLearner && member.promoteWhenReady && isCaughtUp(member.id, view),
  )?.id
}

export function findMember(list: MemberList, id: NodeId): MemberRecord | undefined {
  return list.members.find((member) => member.id === id)
}

/** A member or a leaving member. Both must be reachable. */
export function findPeer(list: MemberList, id: NodeId): MemberRecord | undefined {
  return findMember(list, id) ?? list.leaving.find((member) => member.id === id)
}

export function findByUrls(list: MemberList, peerUrls: readonly string[]): MemberRecord | undefined {
  return list.members.find((member) => member.peerUrls.some((url) => peerUrls.includes(url)))
}

function addMember(
  list: MemberList,
  request: { peerUrls: readonly string[]; isLearner: boolean; salt: string },
  view: MembershipView,
): MemberList {
  checkUrls(request.peerUrls)
  const id = memberIdOf(request.peerUrls, request.salt)
  const holder = findByUrls(list, request.peerUrls)
  // The same request was applied before: its sender retries if the response was lost.
  if (holder?.id === id) return list
  if (holder !== undefined) {
    const text = `member ${formatId(holder.id)} already has one of the peer URLs ${request.peerUrls.join(',')}`
    throw new QuorateError('peer-url-exists', text)
  }
  if (findMember(list, id) !== undefined || list.removed.includes(id)) {
    throw new QuorateError('member-exists', `member id ${formatId(id)} was already used`)
  }
  if (request.isLearner) {
    const learners = list.members.filter((member) => member.isLearner && !member.promoteWhenReady)
    if (learners.length >= view.learnersMax) {
      throw new QuorateError(
        'too-many-learners',
        `there are ${learners.length} learners, the limit is ${view.learnersMax}`,
      )
    }
  }
  return withMember(list, {
    id,
    directoryId: 0n,
    name: '',
    peerUrls: [...request.peerUrls],
    clientUrls: [],
    commandVersion: 0,
    // It gets its vote once it has the log. Before that, it would raise the majority without contributing to it.
    isLearner: true,
    promoteWhenReady: !request.isLearner,
  })
}

function removeMember(list: MemberList, id: NodeId): MemberList {
  required(list, id)
  if (list.members.every((member) => member.isLearner || member.id === id)) {
    throw new QuorateError('not-enough-started-members', 'the last voter cannot be removed')
  }
  return withoutMember(list, id)
}

/** The list that asks for this member's vote in the other groups, before it gets one in group 0. */
export function beforePromotion(list: MemberList, id: NodeId): MemberList {
  return withMember(list, { ...required(list, id), promoteWhenReady: true })
}

/** The list that tells the other groups to continue without this member, before group 0 removes it. One removal at a time. */
export function beforeRemoval(list: MemberList, id: NodeId): MemberList {
  const others = withoutRemoval(list)
  return withMember(others, { ...required(others, id), isBeingRemoved: true })
}

/** The list without a prepared removal. */
export function withoutRemoval(list: MemberList): MemberList {
  return { ...list, members: list.members.map(({ isBeingRemoved: _, ...member }) => member) }
}

function updateMember(list: MemberList, id: NodeId, peerUrls: readonly string[]): MemberList {
  checkUrls(peerUrls)
  const member = required(list, id)
  const holder = list.members.find(
    (other) => other.id !== id && other.peerUrls.some((url) => peerUrls.includes(url)),
  )
  if (holder !== undefined) {
    throw new QuorateError(
      'peer-url-exists',
      `member ${formatId(holder.id)} already has one of the peer URLs ${peerUrls.join(',')}`,
    )
  }
  return equalTexts(member.peerUrls, peerUrls)
    ? list
    : withMember(list, { ...member, peerUrls: [...peerUrls] })
}

function promoteMember(list: MemberList, id: NodeId, view: MembershipView): MemberList {
  const member = required(list, id)
  if (!member.isLearner) {
    throw new QuorateError('member-not-learner', `member ${formatId(id)} is not a learner`)
  }
  if (!isCaughtUp(id, view)) {
    const match = view.progress.get(id)?.match ?? 0
    const text = `learner ${formatId(id)} has the log up to ${match} of ${view.lastIndex}`
    throw new QuorateError('learner-not-ready', text)
  }
  return withMember(list, { ...member, isLearner: false, promoteWhenReady: false })
}

function publishMember(list: MemberList, request: PublishedFacts & { id: NodeId }): MemberList {
  const member = required(list, request.id)
  if (member.directoryId !== 0n && member.directoryId !== request.directoryId) {
    const text = `member ${formatId(request.id)} has another data directory than before`
    throw new QuorateError('data-wiped', text)
  }
  if (isPublished(member, request)) return list
  const { name, clientUrls, directoryId, commandVersion } = request
  const published = { ...member, name, clientUrls: [...clientUrls], directoryId, commandVersion }
  return withVersion(withMember(list, published), Math.min(commandVersion, clusterVersionMin))
}

function isPublished(member: MemberRecord, request: PublishedFacts): boolean {
  return (
    member.name === request.name &&
    member.commandVersion === request.commandVersion &&
    member.directoryId === request.directoryId &&
    equalTexts(member.clientUrls, request.clientUrls)
  )
}

export function isResponsive(id: NodeId, { progress, silentTicksMax }: MembershipView): boolean {
  return (progress.get(id)?.silentTicks ?? Number.POSITIVE_INFINITY) <= silentTicksMax
}

/** Whether the peer responds and has nearly all of the leader's log. */
function isCaughtUp(id: NodeId, view: MembershipView): boolean {
  const progress = view.progress.get(id)
  return (
    progress !== undefined &&
    progress.silentTicks <= view.silentTicksMax &&
    progress.match > 0 &&
    progress.match >= readyShare * view.lastIndex
  )
}

function required(list: MemberList, id: NodeId): MemberRecord {
  const member = findMember(list, id)
  if (member === undefined) throw new QuorateError('member-not-found', `there is no member ${formatId(id)}`)
  return member
}

function checkUrls(urls: readonly string[]): void {
  if (urls.length === 0) throw new QuorateError('member-urls-invalid', 'a member needs at least one peer URL')
  for (const url of urls) {
    if (!/^https?:\/\/(?:[^/\s:]+|\[[0-9a-fA-F:]+\]):\d{1,5}$/.test(url)) {
      throw new QuorateError('member-urls-invalid', `"${url}" is not a peer URL of the form http://host:port`)
    }
  }
}

function equalTexts(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((text, i) => text === right[i])
}

const operations = ['add', 'remove', 'update', 'promote', 'publish', 'raise'] as const

export function encodeMembershipRequest(request: MembershipRequest): Uint8Array {
  const writer = new ByteWriter()
  writer.u8(operations.indexOf(request.kind))
  if (request.kind === 'add') {
    writer.u8(request.isLearner ? 1 : 0)
    writeStrings(writer, [request.salt])
    writeStrings(writer, request.peerUrls)
    return writer.copy()
  }
  if (request.kind === 'raise') writer.u16(request.version)
  else writer.u64(request.id)
  if (request.kind === 'update') writeStrings(writer, request.peerUrls)
  if (request.kind === 'publish') {
    writer.u64(request.directoryId)
    writer.u16(request.commandVersion)
    writeStrings(writer, [request.name])
    writeStrings(writer, request.clientUrls)
  }
  return writer.copy()
}

export function decodeMembershipRequest(bytes: Uint8Array): MembershipRequest {
  const reader = new ByteReader(bytes)
  const kind = operations[reader.u8()]
  switch (kind) {
    case 'add': {
      const isLearner = reader.u8() !== 0
      const [salt = ''] = readStrings(reader)
      return { kind, isLearner, salt, peerUrls: readStrings(reader) }
    }
    case 'remove':
    case 'promote':
      return { kind, id: reader.u64() }
    case 'update':
      return { kind, id: reader.u64(), peerUrls: readStrings(reader) }
    case 'publish': {
      const id = reader.u64()
      const directoryId = reader.u64()
      const commandVersion = reader.u16()
      const [name = ''] = readStrings(reader)
      return { kind, id, directoryId, commandVersion, name, clientUrls: readStrings(reader) }
    }
    case 'raise':
      return { kind, version: reader.u16() }
    default:
      throw new QuorateError('frame-malformed', 'a membership request has an unknown kind')
  }
}

/** The leader's response to a request: the last index of its log, which contains the change. */
export function encodeChangeResponse(lastIndex: number): Uint8Array {
  const writer = new ByteWriter()
  writer.varint(lastIndex)
  return writer.copy()
}

export function decodeChangeResponse(bytes: Uint8Array): number {
  const reader = new ByteReader(bytes)
  const lastIndex = reader.varint()
  reader.finish('an answer to a membership request')
  return lastIndex
}
