// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.
import type { KafkaReader } from './reader.ts'
import { type KafkaWriter, refuse, required } from './writer.ts'

export interface FindCoordinatorRequest {
  readonly key: string // versions 0 to 3
  readonly keyType: number // from version 1
  readonly coordinatorKeys: readonly string[] // from version 4
}

export function readFindCoordinatorRequest(reader: KafkaReader, version: number): FindCoordinatorRequest {
  reader.begin('FindCoordinatorRequest', version >= 3)
  const key = version <= 3 ? reader.string('key') : ''
  const keyType = version >= 1 ? reader.int8('keyType') : 0
  const coordinatorKeys =
    version >= 4 ? reader.array('coordinatorKeys', (from) => from.string('coordinatorKeys')) : []
  reader.skipTags()
  return { key, keyType, coordinatorKeys }
}

export function writeFindCoordinatorRequest(
  writer: KafkaWriter,
  message: FindCoordinatorRequest,
  version: number,
): void {
  writer.isFlexible = version >= 3
  if (version <= 3) {
    writer.string(message.key)
  } else if (message.key !== '') refuse('FindCoordinatorRequest.key', version)
  if (version >= 1) {
    writer.int8(message.keyType)
  } else if (message.keyType !== 0) refuse('FindCoordinatorRequest.keyType', version)
  if (version >= 4) {
    writer.array(message.coordinatorKeys, (to, element) => to.string(element))
  } else if (message.coordinatorKeys.length !== 0) refuse('FindCoordinatorRequest.coordinatorKeys', version)
  writer.noTags()
}

export interface FindCoordinatorResponse {
  readonly throttleTimeMs: number // from version 1
  readonly errorCode: number // versions 0 to 3
  readonly errorMessage: string | undefined // versions 1 to 3
  readonly nodeId: number // versions 0 to 3
  readonly host: string // versions 0 to 3
  readonly port: number // versions 0 to 3
  readonly coordinators: readonly FindCoordinatorResponseCoordinator[] // from version 4
}

export function readFindCoordinatorResponse(reader: KafkaReader, version: number): FindCoordinatorResponse {
  reader.begin('FindCoordinatorResponse', version >= 3)
  const throttleTimeMs = version >= 1 ? reader.int32('throttleTimeMs') : 0
  const errorCode = version <= 3 ? reader.int16('errorCode') : 0
  const errorMessage: string | undefined =
    version >= 1 && version <= 3 ? reader.nullableString('errorMessage') : undefined
  const nodeId = version <= 3 ? reader.int32('nodeId') : 0
  const host = version <= 3 ? reader.string('host') : ''
  const port = version <= 3 ? reader.int32('port') : 0
  const coordinators =
    version >= 4 ? reader.array('coordinators', readFindCoordinatorResponseCoordinator) : []
  reader.skipTags()
  return { throttleTimeMs, errorCode, errorMessage, nodeId, host, port, coordinators }
}

export function writeFindCoordinatorResponse(
  writer: KafkaWriter,
  message: FindCoordinatorResponse,
  version: number,
): void {
  writer.isFlexible = version >= 3
  if (version >= 1) {
    writer.int32(message.throttleTimeMs)
  }
  if (version <= 3) {
    writer.int16(message.errorCode)
  }
  if (version >= 1 && version <= 3) {
    writer.nullableString(message.errorMessage)
  }
  if (version <= 3) {
    writer.int32(message.nodeId)
    writer.string(message.host)
    writer.int32(message.port)
  }
  if (version >= 4) {
    writer.array(message.coordinators, writeFindCoordinatorResponseCoordinator)
  }
  writer.noTags()
}

export interface FindCoordinatorResponseCoordinator {
  readonly key: string
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

function readFindCoordinatorResponseCoordinator(reader: KafkaReader): FindCoordinatorResponseCoordinator {
  const key = reader.string('key')
  const nodeId = reader.int32('nodeId')
  const host = reader.string('host')
  const port = reader.int32('port')
  const errorCode = reader.int16('errorCode')
  const errorMessage = reader.nullableString('errorMessage')
  reader.skipTags()
  return { key, nodeId, host, port, errorCode, errorMessage }
}

function writeFindCoordinatorResponseCoordinator(
  writer: KafkaWriter,
  message: FindCoordinatorResponseCoordinator,
): void {
  writer.string(message.key)
  writer.int32(message.nodeId)
  writer.string(message.host)
  writer.int32(message.port)
  writer.int16(message.errorCode)
  writer.nullableString(message.errorMessage)
  writer.noTags()
}

export interface JoinGroupRequest {
  readonly groupId: string
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number // from version 1
  readonly memberId: string
  readonly groupInstanceId: string | undefined // from version 5
  readonly protocolType: string
  readonly protocols: readonly JoinGroupRequestProtocol[]
  readonly reason: string | undefined // from version 8
}

export function readJoinGroupRequest(reader: KafkaReader, version: number): JoinGroupRequest {
  reader.begin('JoinGroupRequest', version >= 6)
  const groupId = reader.string('groupId')
  const sessionTimeoutMs = reader.int32('sessionTimeoutMs')
  const rebalanceTimeoutMs = version >= 1 ? reader.int32('rebalanceTimeoutMs') : -1
  const memberId = reader.string('memberId')
  const groupInstanceId: string | undefined =
    version >= 5 ? reader.nullableString('groupInstanceId') : undefined
  const protocolType = reader.string('protocolType')
  const protocols = reader.array('protocols', readJoinGroupRequestProtocol)
  const reason: string | undefined = version >= 8 ? reader.nullableString('reason') : undefined
  reader.skipTags()
  return {
    groupId,
    sessionTimeoutMs,
    rebalanceTimeoutMs,
    memberId,
    groupInstanceId,
    protocolType,
    protocols,
    reason,
  }
}

export function writeJoinGroupRequest(writer: KafkaWriter, message: JoinGroupRequest, version: number): void {
  writer.isFlexible = version >= 6
  writer.string(message.groupId)
  writer.int32(message.sessionTimeoutMs)
  if (version >= 1) {
    writer.int32(message.rebalanceTimeoutMs)
  }
  writer.string(message.memberId)
  if (version >= 5) {
    writer.nullableString(message.groupInstanceId)
  } else if (message.groupInstanceId !== undefined) refuse('JoinGroupRequest.groupInstanceId', version)
  writer.string(message.protocolType)
  writer.array(message.protocols, writeJoinGroupRequestProtocol)
  if (version >= 8) {
    writer.nullableString(message.reason)
  }
  writer.noTags()
}

export interface JoinGroupRequestProtocol {
  readonly name: string
  readonly metadata: Uint8Array
}

function readJoinGroupRequestProtocol(reader: KafkaReader): JoinGroupRequestProtocol {
  const name = reader.string('name')
  const metadata = reader.bytes('metadata')
  reader.skipTags()
  return { name, metadata }
}

function writeJoinGroupRequestProtocol(writer: KafkaWriter, message: JoinGroupRequestProtocol): void {
  writer.string(message.name)
  writer.bytes(message.metadata)
  writer.noTags()
}

export interface JoinGroupResponse {
  readonly throttleTimeMs: number // from version 2
  readonly errorCode: number
  readonly generationId: number
  readonly protocolType: string | undefined // from version 7
  readonly protocolName: string | undefined
  readonly leader: string
  readonly skipAssignment: boolean // from version 9
  readonly memberId: string
  readonly members: readonly JoinGroupResponseMember[]
}

export function readJoinGroupResponse(reader: KafkaReader, version: number): JoinGroupResponse {
  reader.begin('JoinGroupResponse', version >= 6)
  const throttleTimeMs = version >= 2 ? reader.int32('throttleTimeMs') : 0
  const errorCode = reader.int16('errorCode')
  const generationId = reader.int32('generationId')
  const protocolType: string | undefined = version >= 7 ? reader.nullableString('protocolType') : undefined
  const protocolName = version >= 7 ? reader.nullableString('protocolName') : reader.string('protocolName')
  const leader = reader.string('leader')
  const skipAssignment = version >= 9 ? reader.bool('skipAssignment') : false
  const memberId = reader.string('memberId')
  const members = reader.array('members', readJoinGroupResponseMember, version)
  reader.skipTags()
  return {
    throttleTimeMs,
    errorCode,
    generationId,
    protocolType,
    protocolName,
    leader,
    skipAssignment,
    memberId,
    members,
  }
}

export function writeJoinGroupResponse(
  writer: KafkaWriter,
  message: JoinGroupResponse,
  version: number,
): void {
  writer.isFlexible = version >= 6
  if (version >= 2) {
    writer.int32(message.throttleTimeMs)
  }
  writer.int16(message.errorCode)
  writer.int32(message.generationId)
  if (version >= 7) {
    writer.nullableString(message.protocolType)
  }
  if (version >= 7) writer.nullableString(message.protocolName)
  else writer.string(required(message.protocolName, 'JoinGroupResponse.protocolName'))
  writer.string(message.leader)
  if (version >= 9) {
    writer.bool(message.skipAssignment)
  }
  writer.string(message.memberId)
  writer.array(message.members, writeJoinGroupResponseMember, version)
  writer.noTags()
}

export interface JoinGroupResponseMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined // from version 5
  readonly metadata: Uint8Array
}

function readJoinGroupResponseMember(reader: KafkaReader, version: number): JoinGroupResponseMember {
  const memberId = reader.string('memberId')
  const groupInstanceId: string | undefined =
    version >= 5 ? reader.nullableString('groupInstanceId') : undefined
  const metadata = reader.bytes('metadata')
  reader.skipTags()
  return { memberId, groupInstanceId, metadata }
}

function writeJoinGroupResponseMember(
  writer: KafkaWriter,
  message: JoinGroupResponseMember,
  version: number,
): void {
  writer.string(message.memberId)
  if (version >= 5) {
    writer.nullableString(message.groupInstanceId)
  }
  writer.bytes(message.metadata)
  writer.noTags()
}

export interface SyncGroupRequest {
  readonly groupId: string
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | undefined // from version 3
  readonly protocolType: string | undefined // from version 5
  readonly protocolName: string | undefined // from version 5
  readonly assignments: readonly SyncGroupRequestAssignment[]
}

export function readSyncGroupRequest(reader: KafkaReader, version: number): SyncGroupRequest {
  reader.begin('SyncGroupRequest', version >= 4)
  const groupId = reader.string('groupId')
  const generationId = reader.int32('generationId')
  const memberId = reader.string('memberId')
  const groupInstanceId: string | undefined =
    version >= 3 ? reader.nullableString('groupInstanceId') : undefined
  const protocolType: string | undefined = version >= 5 ? reader.nullableString('protocolType') : undefined
  const protocolName: string | undefined = version >= 5 ? reader.nullableString('protocolName') : undefined
  const assignments = reader.array('assignments', readSyncGroupRequestAssignment)
  reader.skipTags()
  return { groupId, generationId, memberId, groupInstanceId, protocolType, protocolName, assignments }
}

export function writeSyncGroupRequest(writer: KafkaWriter, message: SyncGroupRequest, version: number): void {
  writer.isFlexible = version >= 4
  writer.string(message.groupId)
  writer.int32(message.generationId)
  writer.string(message.memberId)
  if (version >= 3) {
    writer.nullableString(message.groupInstanceId)
  } else if (message.groupInstanceId !== undefined) refuse('SyncGroupRequest.groupInstanceId', version)
  if (version >= 5) {
    writer.nullableString(message.protocolType)
    writer.nullableString(message.protocolName)
  }
  writer.array(message.assignments, writeSyncGroupRequestAssignment)
  writer.noTags()
}

export interface SyncGroupRequestAssignment {
  readonly memberId: string
  readonly assignment: Uint8Array
}

function readSyncGroupRequestAssignment(reader: KafkaReader): SyncGroupRequestAssignment {
  const memberId = reader.string('memberId')
  const assignment = reader.bytes('assignment')
  reader.skipTags()
  return { memberId, assignment }
}

function writeSyncGroupRequestAssignment(writer: KafkaWriter, message: SyncGroupRequestAssignment): void {
  writer.string(message.memberId)
  writer.bytes(message.assignment)
  writer.noTags()
}

export interface SyncGroupResponse {
  readonly throttleTimeMs: number // from version 1
  readonly errorCode: number
  readonly protocolType: string | undefined // from version 5
  readonly protocolName: string | undefined // from version 5
  readonly assignment: Uint8Array
}

export function readSyncGroupResponse(reader: KafkaReader, version: number): SyncGroupResponse {
  reader.begin('SyncGroupResponse', version >= 4)
  const throttleTimeMs = version >= 1 ? reader.int32('throttleTimeMs') : 0
  const errorCode = reader.int16('errorCode')
  const protocolType: string | undefined = version >= 5 ? reader.nullableString('protocolType') : undefined
  const protocolName: string | undefined = version >= 5 ? reader.nullableString('protocolName') : undefined
  const assignment = reader.bytes('assignment')
  reader.skipTags()
  return { throttleTimeMs, errorCode, protocolType, protocolName, assignment }
}

export function writeSyncGroupResponse(
  writer: KafkaWriter,
  message: SyncGroupResponse,
  version: number,
): void {
  writer.isFlexible = version >= 4
  if (version >= 1) {
    writer.int32(message.throttleTimeMs)
  }
  writer.int16(message.errorCode)
  if (version >= 5) {
    writer.nullableString(message.protocolType)
    writer.nullableString(message.protocolName)
  }
  writer.bytes(message.assignment)
  writer.noTags()
}

export interface HeartbeatRequest {
  readonly groupId: string
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | undefined // from version 3
}

export function readHeartbeatRequest(reader: KafkaReader, version: number): HeartbeatRequest {
  reader.begin('HeartbeatRequest', version >= 4)
  const groupId = reader.string('groupId')
  const generationId = reader.int32('generationId')
  const memberId = reader.string('memberId')
  const groupInstanceId: string | undefined =
    version >= 3 ? reader.nullableString('groupInstanceId') : undefined
  reader.skipTags()
  return { groupId, generationId, memberId, groupInstanceId }
}

export function writeHeartbeatRequest(writer: KafkaWriter, message: HeartbeatRequest, version: number): void {
  writer.isFlexible = version >= 4
  writer.string(message.groupId)
  writer.int32(message.generationId)
  writer.string(message.memberId)
  if (version >= 3) {
    writer.nullableString(message.groupInstanceId)
  } else if (message.groupInstanceId !== undefined) refuse('HeartbeatRequest.groupInstanceId', version)
  writer.noTags()
}

export interface HeartbeatResponse {
  readonly throttleTimeMs: number // from version 1
  readonly errorCode: number
}

export function readHeartbeatResponse(reader: KafkaReader, version: number): HeartbeatResponse {
  reader.begin('HeartbeatResponse', version >= 4)
  const throttleTimeMs = version >= 1 ? reader.int32('throttleTimeMs') : 0
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { throttleTimeMs, errorCode }
}

export function writeHeartbeatResponse(
  writer: KafkaWriter,
  message: HeartbeatResponse,
  version: number,
): void {
  writer.isFlexible = version >= 4
  if (version >= 1) {
    writer.int32(message.throttleTimeMs)
  }
  writer.int16(message.errorCode)
  writer.noTags()
}

export interface LeaveGroupRequest {
  readonly groupId: string
  readonly memberId: string // versions 0 to 2
  readonly members: readonly LeaveGroupRequestMember[] // from version 3
}

export function readLeaveGroupRequest(reader: KafkaReader, version: number): LeaveGroupRequest {
  reader.begin('LeaveGroupRequest', version >= 4)
  const groupId = reader.string('groupId')
  const memberId = version <= 2 ? reader.string('memberId') : ''
  const members = version >= 3 ? reader.array('members', readLeaveGroupRequestMember, version) : []
  reader.skipTags()
  return { groupId, memberId, members }
}

export function writeLeaveGroupRequest(
  writer: KafkaWriter,
  message: LeaveGroupRequest,
  version: number,
): void {
  writer.isFlexible = version >= 4
  writer.string(message.groupId)
  if (version <= 2) {
    writer.string(message.memberId)
  } else if (message.memberId !== '') refuse('LeaveGroupRequest.memberId', version)
  if (version >= 3) {
    writer.array(message.members, writeLeaveGroupRequestMember, version)
  } else if (message.members.length !== 0) refuse('LeaveGroupRequest.members', version)
  writer.noTags()
}

export interface LeaveGroupRequestMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  readonly reason: string | undefined // from version 5
}

function readLeaveGroupRequestMember(reader: KafkaReader, version: number): LeaveGroupRequestMember {
  const memberId = reader.string('memberId')
  const groupInstanceId = reader.nullableString('groupInstanceId')
  const reason: string | undefined = version >= 5 ? reader.nullableString('reason') : undefined
  reader.skipTags()
  return { memberId, groupInstanceId, reason }
}

function writeLeaveGroupRequestMember(
  writer: KafkaWriter,
  message: LeaveGroupRequestMember,
  version: number,
): void {
  writer.string(message.memberId)
  writer.nullableString(message.groupInstanceId)
  if (version >= 5) {
    writer.nullableString(message.reason)
  }
  writer.noTags()
}

export interface LeaveGroupResponse {
  readonly throttleTimeMs: number // from version 1
  readonly errorCode: number
  readonly members: readonly LeaveGroupResponseMember[] // from version 3
}

export function readLeaveGroupResponse(reader: KafkaReader, version: number): LeaveGroupResponse {
  reader.begin('LeaveGroupResponse', version >= 4)
  const throttleTimeMs = version >= 1 ? reader.int32('throttleTimeMs') : 0
  const errorCode = reader.int16('errorCode')
  const members = version >= 3 ? reader.array('members', readLeaveGroupResponseMember) : []
  reader.skipTags()
  return { throttleTimeMs, errorCode, members }
}

export function writeLeaveGroupResponse(
  writer: KafkaWriter,
  message: LeaveGroupResponse,
  version: number,
): void {
  writer.isFlexible = version >= 4
  if (version >= 1) {
    writer.int32(message.throttleTimeMs)
  }
  writer.int16(message.errorCode)
  if (version >= 3) {
    writer.array(message.members, writeLeaveGroupResponseMember)
  }
  writer.noTags()
}

export interface LeaveGroupResponseMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  readonly errorCode: number
}

function readLeaveGroupResponseMember(reader: KafkaReader): LeaveGroupResponseMember {
  const memberId = reader.string('memberId')
  const groupInstanceId = reader.nullableString('groupInstanceId')
  const errorCode = reader.int16('errorCode')
  reader.skipTags()
  return { memberId, groupInstanceId, errorCode }
}

function writeLeaveGroupResponseMember(writer: KafkaWriter, message: LeaveGroupResponseMember): void {
  writer.string(message.memberId)
  writer.nullableString(message.groupInstanceId)
  writer.int16(message.errorCode)
  writer.noTags()
}
