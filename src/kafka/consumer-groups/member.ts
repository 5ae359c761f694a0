/** A member of a consumer group, the responses that it can get, and the choice of a protocol that all members know. */
import { copyBytes, emptyBytes, equalBytes } from '../../base/util/index.ts'
import type { GroupProtocol, JoinRequest, JoinResult, SyncResult } from './contract.ts'

export type RespondToJoin = (result: JoinResult) => void
export type RespondToSync = (result: SyncResult) => void

export interface Member {
  readonly id: string
  /** Set for a static member, which keeps its place in the group when its process starts again. */
  readonly instanceId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  sessionTimeoutMs: number
  rebalanceTimeoutMs: number
  protocols: readonly GroupProtocol[]
  assignment: Uint8Array
  /** The member has asked to be in the next generation. */
  hasJoined: boolean
  /** Its client knows the member id or has an instance id, so it can come back as this member after a lost connection. */
  canReturn: boolean
  /** The member is in the generation and has not asked for its assignment. */
  owesSync: boolean
  /** Requests that wait for their response. */
  join: RespondToJoin | undefined
  sync: RespondToSync | undefined
  /** The end of its session. Infinity while a request waits, because a client sends one request at a time. */
  deadlineMs: number
  /** Its size for the memory limits. */
  bytes: number
}

/** The memory of a member's objects, which exist even if all its names and values are empty. */
const memberBytes = 500
/** The memory of the objects of each protocol but the first. */
const protocolBytes = 200

export function createMember(id: string, instanceId: string | undefined, request: JoinRequest): Member {
  return {
    id,
    instanceId,
    clientId: request.clientId,
    clientHost: request.clientHost,
    ...membershipOf(request),
    assignment: emptyBytes,
    hasJoined: false,
    canReturn: instanceId !== undefined,
    owesSync: false,
    join: undefined,
    sync: undefined,
    deadlineMs: Infinity,
    bytes: 0,
  }
}

/** The fields that each JoinGroup sets anew. */
export function membershipOf(
  request: JoinRequest,
): Pick<Member, 'sessionTimeoutMs' | 'rebalanceTimeoutMs' | 'protocols'> {
  const { sessionTimeoutMs, rebalanceTimeoutMs, protocols } = request
  return {
    sessionTimeoutMs,
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    // The request is a part of a large network buffer, which must not stay in memory with the member.
    protocols: protocols.map(({ name, metadata }) => ({ name, metadata: copyBytes(metadata) })),
  }
}

export function sizeOfMember({ id, instanceId, assignment, ...rest }: Member): number {
  return sizeOf([id, instanceId, rest.clientId, rest.clientHost], rest.protocols) + assignment.length
}

/** The size of the member that would be created for this request. */
export function sizeOfJoin({
  memberId,
  groupInstanceId,
  clientId,
  clientHost,
  protocols,
}: JoinRequest): number {
  return sizeOf([memberId, groupInstanceId, clientId, clientHost], protocols)
}

function sizeOf(texts: readonly (string | undefined)[], protocols: readonly GroupProtocol[]): number {
  let bytes = memberBytes + Math.max(protocols.length - 1, 0) * protocolBytes
  for (const text of texts) bytes += text?.length ?? 0
  for (const { name, metadata } of protocols) bytes += name.length + metadata.length
  return bytes
}

export function metadataFor(member: Member, protocol: string | undefined): Uint8Array {
  return member.protocols.find(({ name }) => name === protocol)?.metadata ?? emptyBytes
}

export function equalProtocols(left: readonly GroupProtocol[], right: readonly GroupProtocol[]): boolean {
  return (
    left.length === right.length &&
    left.every(({ name, metadata }, i) => {
      const other = right[i]
      return other !== undefined && other.name === name && equalBytes(other.metadata, metadata)
    })
  )
}

/** The names of the protocols that all of these members know. */
export function commonProtocols(members: readonly Member[]): ReadonlySet<string> {
  let common: ReadonlySet<string> | undefined
  for (const { protocols } of members)
    common = new Set(protocols.map(({ name }) => name).filter((name) => common?.has(name) ?? true))
  return common ?? new Set()
}

/**
 * Returns the protocol with the most votes, or undefined without members. Each member votes for the first of its protocols that
 * all others know too.
 */
export function selectProtocol(members: readonly Member[]): string | undefined {
  const common = commonProtocols(members)
  const votes = new Map<string, number>()
  for (const { protocols } of members) {
    const vote = protocols.find(({ name }) => common.has(name))
    if (vote !== undefined) votes.set(vote.name, (votes.get(vote.name) ?? 0) + 1)
  }
  let selected: string | undefined
  let votesMax = 0
  for (const [name, count] of votes) {
    if (count <= votesMax) continue
    selected = name
    votesMax = count
  }
  return selected
}

export function joinError(errorCode: number, memberId: string): JoinResult {
  return {
    errorCode,
    generationId: -1,
    protocolType: undefined,
    protocolName: '',
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  }
}

export function syncError(errorCode: number): SyncResult {
  return { errorCode, protocolType: undefined, protocolName: undefined, assignment: emptyBytes }
}
