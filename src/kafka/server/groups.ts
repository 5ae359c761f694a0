import { emptyBytes, QuorateError } from '../../base/util/index.ts'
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
} from '../codec/index.ts'
import type { GroupCoordinators, JoinAnswer, SyncAnswer } from '../consumer-groups/index.ts'
import type { Call, Handler } from './call.ts'
import { hostOf } from './client-address.ts'
import { type Failure, refusal } from './error-map.ts'
import { coordinatorFailure, type GroupHost } from './group-host.ts'
import { forbidden } from './permissions.ts'

// ---- FindCoordinator ----------------------------------------------------------------------------------------

/** What a client looks for. */
const keyTypes = { group: 0, transaction: 1 } as const
const findTimeoutMs = 10_000

export const findCoordinator: Handler<FindCoordinatorRequest, FindCoordinatorResponse> = {
  async handle(call, request) {
    if (request.keyType !== keyTypes.group && request.keyType !== keyTypes.transaction)
      return coordinatorAnswer(
        request,
        noCoordinator(refusal('invalidRequest', `no coordinator has the key type ${request.keyType}`)),
      )
    await call.awaitTurn()
    try {
      const { broker } = await call.broker.coordinator(findTimeoutMs)
      if (broker === undefined)
        return coordinatorAnswer(
          request,
          noCoordinator(refusal('coordinatorNotAvailable', 'no node leads the groups now')),
        )
      const { id, host, port } = broker
      return coordinatorAnswer(request, {
        nodeId: id,
        host,
        port,
        errorCode: errorCodes.none,
        errorMessage: undefined,
      })
    } catch (error) {
      return coordinatorAnswer(request, noCoordinator(coordinatorFailure(error)))
    }
  },
  fail: (request, failure) => coordinatorAnswer(request, noCoordinator(failure)),
}

/**
 * Clients ask every broker for the groups and transactions that it coordinates, and fail if one refuses. So the others answer
 * with an empty list. Error: `no-leader` while there is no coordinator, because all lists would be empty.
 */
export async function isCoordinator({ broker }: Call): Promise<boolean> {
  const { broker: coordinator } = await broker.coordinator(findTimeoutMs)
  if (coordinator === undefined || broker.offlineBrokers().has(coordinator.id))
    throw new QuorateError('no-leader', 'no node leads the groups now')
  return coordinator.id === broker.address?.id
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

/** All groups and transactions have the same coordinator. */
function coordinatorAnswer(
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
    const answer = await wait<JoinAnswer>(call, request.groupId, (coordinators, nowMs, resolve) =>
      coordinators.join(joining, nowMs, resolve),
    )
    return answer === undefined ? undefined : { throttleTimeMs: 0, ...answer }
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
    // Older versions do not have them, and then they are not checked.
    const isComplete = request.protocolType !== undefined && request.protocolName !== undefined
    if (call.version >= 5 && !isComplete) return syncRefusal(errorCodes.inconsistentGroupProtocol)
    const answer = await wait<SyncAnswer>(call, request.groupId, ({ classic }, nowMs, resolve) =>
      classic.sync(request, nowMs, resolve),
    )
    return answer === undefined ? undefined : { throttleTimeMs: 0, ...answer }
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

/** Waits for the other members of the group. Undefined: the connection has closed, so there is no answer. */
function wait<Answer extends JoinAnswer | SyncAnswer>(
  { groups, passOn, onHurry }: Call,
  groupId: string,
  start: (coordinators: GroupCoordinators, nowMs: number, answer: (answer: Answer) => void) => void,
): Promise<Answer | undefined> {
  return new Promise((resolve, reject) => {
    const answer = (value: Answer): void => {
      forget()
      resolve(value)
    }
    const forget = onHurry(() => {
      forget()
      groups.cancel(groupId, answer as Parameters<GroupHost['cancel']>[1])
      resolve(undefined)
    })
    try {
      groups.use((coordinators, nowMs) => start(coordinators, nowMs, answer))
      passOn()
    } catch (error) {
      forget()
      reject(error)
    }
  })
}

export const heartbeat: Handler<HeartbeatRequest, HeartbeatResponse> = {
  async handle(call, request) {
    const errorCode = call.groups.use(({ classic }, nowMs) => classic.heartbeat(request, nowMs))
    return { throttleTimeMs: 0, errorCode }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode }),
}

export const leaveGroup: Handler<LeaveGroupRequest, LeaveGroupResponse> = {
  async handle(call, request) {
    const { groupId, memberId } = request
    const isSingle = call.version < 3
    const members = isSingle ? [{ memberId, groupInstanceId: undefined, reason: undefined }] : request.members
    const answer = call.groups.use((coordinators, nowMs) => coordinators.leave({ groupId, members }, nowMs))
    const errorCode =
      answer.errorCode === errorCodes.none && isSingle ? answer.members[0]?.errorCode : answer.errorCode
    return { throttleTimeMs: 0, errorCode: errorCode ?? errorCodes.none, members: answer.members }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode, members: [] }),
}
