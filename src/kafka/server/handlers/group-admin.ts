import {
  type DeleteGroupsRequest,
  type DeleteGroupsResponse,
  type DescribeGroupsRequest,
  type DescribeGroupsResponse,
  type DescribeGroupsResponseGroup,
  errorCodes,
  type ListGroupsRequest,
  type ListGroupsResponse,
  type ListGroupsResponseGroup,
} from '../../codec/index.ts'
import type { DescribedGroup } from '../../consumer-groups/index.ts'
import { allowedOperations, forbidden, operationsUnknown } from '../access/index.ts'
import { orRefused } from '../groups/index.ts'
import { type Failure, mapInTurns, parallelItemsMax } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'
import { ledCoordinators } from './groups.ts'
import { SharePlaces } from './share-offsets.ts'

const deleteTimeoutMs = 30_000

/** A group that only has committed offsets, as programs without a membership leave them. */
const emptyGroup = { protocolType: '', groupState: 'Empty' }

export const listGroups: Handler<ListGroupsRequest, ListGroupsResponse> = {
  async handle(call, { statesFilter, typesFilter }) {
    const { broker, groups } = call
    const all = new Map<string, ListGroupsResponseGroup>()
    for (const coordinator of await ledCoordinators(call)) {
      for (const groupId of broker.groups.names(coordinator))
        all.set(groupId, { groupId, ...emptyGroup, groupType: 'classic' })
      for (const group of groups.list(coordinator)) all.set(group.groupId, group)
    }
    const [states, types] = [new Set<string>(), new Set<string>()]
    await mapInTurns(call.time, statesFilter, (state) => states.add(state.toLowerCase()))
    await mapInTurns(call.time, typesFilter, (type) => types.add(type.toLowerCase()))
    const seesAll = forbidden(call, 'describe', 'cluster') === undefined
    const wanted = [...all.values()].filter(
      ({ groupId, groupState, groupType }) =>
        (seesAll || forbidden(call, 'describe', 'group', groupId) === undefined) &&
        (states.size === 0 || states.has(groupState.toLowerCase())) &&
        (types.size === 0 || types.has(groupType)),
    )
    return { throttleTimeMs: 0, errorCode: errorCodes.none, groups: wanted }
  },
  fail: (_, { errorCode }) => noGroups(errorCode),
}

function noGroups(errorCode: number): ListGroupsResponse {
  return { throttleTimeMs: 0, errorCode, groups: [] }
}

export const describeGroups: Handler<DescribeGroupsRequest, DescribeGroupsResponse> = {
  async handle(call, request) {
    const describeOne = (groupId: string): DescribeGroupsResponseGroup => {
      const { found, isOther } = call.groups.use(groupId, ({ classic, epochs }) => {
        return { found: classic.describe(groupId), isOther: epochs.has(groupId) }
      })
      return {
        ...describe(call, groupId, found, call.broker.groups.hasOffsets(groupId) && !isOther),
        authorizedOperations: allowedOperations(call, request.includeAuthorizedOperations, 'group', groupId),
      }
    }
    const groups = await mapInTurns(call.time, request.groups, (groupId) =>
      orRefused(
        () => describeOne(groupId),
        (failure) => refusedGroup(groupId, failure),
      ),
    )
    return { throttleTimeMs: 0, groups }
  },
  fail: (request, failure) => ({
    throttleTimeMs: 0,
    groups: request.groups.map((groupId) => refusedGroup(groupId, failure)),
  }),
}

function refusedGroup(groupId: string, { errorCode, text }: Failure): DescribeGroupsResponseGroup {
  return { ...noGroup(groupId), errorCode, errorMessage: text }
}

function describe(
  { version }: Call,
  groupId: string,
  found: DescribedGroup | undefined,
  hasOnlyOffsets: boolean,
): DescribeGroupsResponseGroup {
  if (found !== undefined) return { ...noGroup(groupId), ...found }
  if (hasOnlyOffsets) return { ...noGroup(groupId), ...emptyGroup }
  // Older clients know a missing group by its state.
  if (version < 6) return noGroup(groupId)
  return {
    ...noGroup(groupId),
    errorCode: errorCodes.groupIdNotFound,
    errorMessage: `there is no classic group "${groupId}"`,
  }
}

function noGroup(groupId: string): DescribeGroupsResponseGroup {
  return {
    errorCode: errorCodes.none,
    errorMessage: undefined,
    groupId,
    groupState: 'Dead',
    protocolType: '',
    protocolData: '',
    members: [],
    authorizedOperations: operationsUnknown,
  }
}

export const deleteGroups: Handler<DeleteGroupsRequest, DeleteGroupsResponse> = {
  async handle(call, { groupsNames }) {
    const places = new SharePlaces(call)
    const results = await mapInTurns(
      call.time,
      groupsNames,
      async (groupId) => ({
        groupId,
        errorCode: await orRefused(
          () => deleteGroup(call, groupId, places),
          ({ errorCode }) => errorCode,
        ),
      }),
      parallelItemsMax,
    )
    return { throttleTimeMs: 0, results }
  },
  fail: (request, { errorCode }) => ({
    throttleTimeMs: 0,
    results: request.groupsNames.map((groupId) => ({ groupId, errorCode })),
  }),
}

async function deleteGroup({ broker, groups }: Call, groupId: string, places: SharePlaces): Promise<number> {
  const hasOffsets = broker.groups.hasOffsets(groupId)
  const isShared = groups.use(groupId, ({ shares }) => shares.has(groupId))
  const errorCode = await new Promise<number>((resolve) => {
    groups.use(groupId, (coordinators, nowMs) => coordinators.delete(groupId, nowMs, resolve))
  })
  const isMissing = errorCode === errorCodes.groupIdNotFound
  if (errorCode !== errorCodes.none && !isMissing) return errorCode
  // An earlier attempt may have deleted only the group, and not yet its progress in the partitions.
  const hadPlaces = (isShared || (isMissing && !hasOffsets)) && (await places.forget(groupId))
  if (hasOffsets) await broker.groups.deleteOffsets(groupId, undefined, deleteTimeoutMs)
  return isMissing && !hadPlaces && !hasOffsets ? errorCode : errorCodes.none
}
