import { emptyBytes, present, QuorateError } from '../../../base/util/index.ts'
import {
  errorCodes,
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
  type FindCoordinatorResponseCoordinator,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type JoinGroupRequest,
  type JoinGroupResponse,
  type LeaveGroupRequest,
  type LeaveGroupResponse,
  type SyncGroupRequest,
  type SyncGroupResponse,
} from '../../codec/index.ts'
import type { GroupCoordinators, JoinResult, SyncResult } from '../../consumer-groups/index.ts'
import { forbidden, hostOf } from '../access/index.ts'
import { type GroupHost, orRefused } from '../groups/index.ts'
import { type Failure, mapInTurns, none, refusal } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

// ---- FindCoordinator ----------------------------------------------------------------------------------------

/** The kinds of coordinators. */
const keyTypes = { group: 0, transaction: 1 } as const
const findTimeoutMs = 10_000

export const findCoordinator: Handler<FindCoordinatorRequest, FindCoordinatorResponse> = {
  async handle(call, request) {
    if (request.keyType !== keyTypes.group && request.keyType !== keyTypes.transaction)
      return coordinatorResponse(
        request,
        noCoordinator(refusal('invalidRequest', `no coordinator has the key type ${request.keyType}`)),
      )
    await call.awaitTurn()
    const found = new Map<number, Promise<Coordinator>>()
    const numberOf = (key: string): number => {
      const number = call.broker.coordinators.numberOf(key)
      if (!found.has(number)) found.set(number, coordinatorIn(call, number))
      return number
    }
    // Older versions have one key, and its coordinator in the response itself.
    if (call.version < 4)
      return coordinatorResponse(
        request,
        await coordinatorIn(call, call.broker.coordinators.numberOf(request.key)),
      )
    const numbers = await mapInTurns(call.time, request.coordinatorKeys, numberOf)
    const coordinators = await mapInTurns(call.time, request.coordinatorKeys.entries(), async ([i, key]) => ({
      key,
      ...(await present(found.get(numbers[i] ?? 0), 'each key has a coordinator')),
    }))
    return { throttleTimeMs: 0, ...noCoordinator(none), coordinators }
  },
  fail: (request, failure) => coordinatorResponse(request, noCoordinator(failure)),
}

function coordinatorIn({ broker }: Call, number: number): Promise<Coordinator> {
  return orRefused(async () => {
    const { broker: leader } = await broker.coordinator(number, findTimeoutMs)
    if (leader === undefined)
      return noCoordinator(refusal('coordinatorNotAvailable', 'no node leads the groups now'))
    const { id, host, port } = leader
    return { nodeId: id, host, port, errorCode: errorCodes.none, errorMessage: undefined }
  }, noCoordinator)
}

/**
 * The coordinators that this node leads. Clients ask every broker for the groups and transactions that it coordinates, and fail
 * if one refuses. So a node that leads none responds with an empty list. Error: `no-leader` while a coordinator has no leader,
 * because no node would list its groups.
 */
export async function ledCoordinators({ broker }: Call): Promise<readonly number[]> {
  const { numbers } = broker.coordinators
  const leaders = await Promise.all(numbers.map((number) => broker.coordinator(number, findTimeoutMs)))
  const offline = broker.offlineBrokers()
  if (leaders.some((leader) => leader.broker === undefined || offline.has(leader.broker.id)))
    throw new QuorateError('no-leader', 'no node leads the groups now')
  return numbers.filter((_, i) => leaders[i]?.broker?.id === broker.address?.id)
}

/** Why the client may not know the coordinator of this group or transaction. */
export function coordinatorRefusal(call: Call, keyType: number, key: string): Failure | undefined {
  if (keyType === keyTypes.group) return forbidden(call, 'describe', 'group', key)
  if (keyType === keyTypes.transaction) return forbidden(call, 'describe', 'transactional-id', key)
  return forbidden(call, 'cluster-action', 'cluster')
}

type Coordinator = Omit<FindCoordinatorResponseCoordinator, 'key'>

function noCoordinator({ errorCode, text }: Failure): Coordinator {
  return { nodeId: -1, host: '', port: -1, errorCode, errorMessage: text }
}

/** The same response for all keys. */
function coordinatorResponse(
  request: FindCoordinatorRequest,
  coordinator: Coordinator,
): FindCoordinatorResponse {
  const { nodeId, host, port, errorCode, errorMessage } = coordinator
  const coordinators = request.coordinatorKeys.map((key) => ({
    key,
    nodeId,
    host,
    port,
    errorCode,
    errorMessage,
  }))
  return { throttleTimeMs: 0, ...coordinator, coordinators }
}

// ---- members ------------------------------------------------------------------------------------------------

export const joinGroup: Handler<JoinGroupRequest, JoinGroupResponse> = {
  async handle(call, request) {
    const { version, clientId, remote } = call
    const joining = { ...request, version, clientId, clientHost: hostOf(remote) }
    const response = await wait<JoinResult>(call, request.groupId, (coordinators, nowMs, resolve) =>
      coordinators.join(joining, nowMs, resolve),
    )
    return response === undefined ? undefined : { throttleTimeMs: 0, ...response }
  },
  fail: (request, { errorCode }) => ({
    throttleTimeMs: 0,
    errorCode,
    generationId: -1,
    protocolType: undefined,
    protocolName: '',
    leader: '',
    skipAssignment: false,
    memberId: request.memberId,
    members: [],
  }),
}

export const syncGroup: Handler<SyncGroupRequest, SyncGroupResponse> = {
  async handle(call, request) {
    // From version 5 on, the protocol type and name are required. Older versions lack them, and then they are not checked.
    const isComplete = request.protocolType !== undefined && request.protocolName !== undefined
    if (call.version >= 5 && !isComplete) return syncRefusal(errorCodes.inconsistentGroupProtocol)
    const response = await wait<SyncResult>(call, request.groupId, ({ classic }, nowMs, resolve) =>
      classic.sync(request, nowMs, resolve),
    )
    return response === undefined ? undefined : { throttleTimeMs: 0, ...response }
  },
  fail: (_, { errorCode }) => syncRefusal(errorCode),
}

function syncRefusal(errorCode: number): SyncGroupResponse {
  return {
    throttleTimeMs: 0,
    errorCode,
    protocolType: undefined,
    protocolName: undefined,
    assignment: emptyBytes,
  }
}

/** Starts a JoinGroup or SyncGroup, and waits for the other members. Resolves to undefined if the connection closes meanwhile. */
function wait<Outcome extends JoinResult | SyncResult>(
  { groups, passOn, onHurry }: Call,
  groupId: string,
  start: (coordinators: GroupCoordinators, nowMs: number, response: (response: Outcome) => void) => void,
): Promise<Outcome | undefined> {
  return new Promise((resolve, reject) => {
    const response = (value: Outcome): void => {
      forget()
      resolve(value)
    }
    const forget = onHurry(() => {
      forget()
      groups.cancel(groupId, response as Parameters<GroupHost['cancel']>[1])
      resolve(undefined)
    })
    try {
      groups.use(groupId, (coordinators, nowMs) => start(coordinators, nowMs, response))
      passOn()
    } catch (error) {
      forget()
      reject(error)
    }
  })
}

export const heartbeat: Handler<HeartbeatRequest, HeartbeatResponse> = {
  async handle(call, request) {
    const errorCode = call.groups.use(request.groupId, ({ classic }, nowMs) =>
      classic.heartbeat(request, nowMs),
    )
    return { throttleTimeMs: 0, errorCode }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode }),
}

export const leaveGroup: Handler<LeaveGroupRequest, LeaveGroupResponse> = {
  async handle(call, request) {
    const { groupId, memberId } = request
    const isSingle = call.version < 3
    const members = isSingle ? [{ memberId, groupInstanceId: undefined, reason: undefined }] : request.members
    const response = call.groups.use(groupId, (coordinators, nowMs) =>
      coordinators.leave({ groupId, members }, nowMs),
    )
    const errorCode =
      response.errorCode === errorCodes.none && isSingle ? response.members[0]?.errorCode : response.errorCode
    return { throttleTimeMs: 0, errorCode: errorCode ?? errorCodes.none, members: response.members }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode, members: [] }),
}
