import { present, QuorateError } from '../../../base/util/index.ts'
import {
  type Acl,
  type AclFilter,
  aclChanges,
  clusterName,
  isMatch,
  readAcls,
} from '../../../cluster/auth/index.ts'
import type { CatalogReads } from '../../../cluster/catalog/index.ts'
import {
  aclNumbers,
  type CreateAclsRequest,
  type CreateAclsRequestCreation,
  type CreateAclsResponse,
  type DeleteAclsRequest,
  type DeleteAclsResponse,
  type DescribeAclsRequest,
  type DescribeAclsResponse,
  type DescribeAclsResponseResource,
  nameOfNumber,
} from '../../codec/index.ts'
import { forbidden, permissionsAfterWait } from '../access/index.ts'
import { type Failure, failureOf, mapInTurns, none, refusal } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

const noUsers = refusal('securityDisabled', 'this server has no users')
/** The limit for filters times rules: DeleteAcls compares all pairs in one step, and its response can list each. */
const comparisonsMax = 1_000_000

// ---- DescribeAcls -------------------------------------------------------------------------------------------

export const describeAcls: Handler<DescribeAclsRequest, DescribeAclsResponse> = {
  async handle({ access }, request) {
    if (access === undefined) return described(noUsers, [])
    const filter = filterFrom(request)
    if ('errorCode' in filter) return described(filter, [])
    const found = readAcls(access.catalog).filter((acl) => isMatch(acl, filter))
    const byResource = Map.groupBy(found, ({ resource, pattern, name }) => `${resource} ${pattern} ${name}`)
    const resources = [...byResource.values()].map((acls) => {
      const { resourceType, resourceName, patternType } = numbersOf(present(acls[0], 'no group is empty'))
      return { resourceType, resourceName, patternType, acls: acls.map(numbersOf) }
    })
    return described(none, resources)
  },
  fail: (_, failure) => described(failure, []),
}

function described(
  { errorCode, text }: Failure,
  resources: readonly DescribeAclsResponseResource[],
): DescribeAclsResponse {
  return { throttleTimeMs: 0, errorCode, errorMessage: text, resources }
}

function numbersOf({ resource, name, pattern, principal, host, operation, permission }: Acl) {
  return {
    resourceType: aclNumbers.resource[resource],
    resourceName: name,
    patternType: aclNumbers.pattern[pattern],
    principal,
    host,
    operation: aclNumbers.operation[operation],
    permissionType: aclNumbers.permission[permission],
  }
}

function filterFrom(request: DescribeAclsRequest): AclFilter | Failure {
  const { resourceTypeFilter, patternTypeFilter, operation, permissionType } = request
  const filter = {
    name: request.resourceNameFilter,
    principal: request.principalFilter,
    host: request.hostFilter,
    resource: nameOfNumber(aclNumbers.resource, resourceTypeFilter),
    pattern: nameOfNumber(aclNumbers.pattern, patternTypeFilter),
    operation: nameOfNumber(aclNumbers.operation, operation),
    permission: nameOfNumber(aclNumbers.permission, permissionType),
  }
  const isKnown = (word: string | undefined, number: number): boolean =>
    word !== undefined || number === aclNumbers.any
  return isKnown(filter.resource, resourceTypeFilter) &&
    isKnown(filter.pattern, patternTypeFilter) &&
    isKnown(filter.operation, operation) &&
    isKnown(filter.permission, permissionType)
    ? filter
    : refusal('invalidRequest', 'the filter has a type or an operation that this server does not know')
}

// ---- CreateAcls ---------------------------------------------------------------------------------------------

export const createAcls: Handler<CreateAclsRequest, CreateAclsResponse> = {
  async handle(call, { creations }) {
    const results = await mapInTurns(call.time, creations, aclFrom)
    const added = results.filter((result): result is Acl => !('errorCode' in result))
    const effect = added.some(({ permission }) => permission === 'deny') ? 'forbids' : 'allows'
    const failure = await change(call, effect, (acls) => [...acls, ...added])
    return createResponse(results.map((result) => ('errorCode' in result ? result : failure)))
  },
  fail: ({ creations }, failure) => createResponse(creations.map(() => failure)),
}

function createResponse(failures: readonly Failure[]): CreateAclsResponse {
  const results = failures.map(({ errorCode, text }) => ({ errorCode, errorMessage: text }))
  return { throttleTimeMs: 0, results }
}

function aclFrom(creation: CreateAclsRequestCreation): Acl | Failure {
  const { resourceName: name, principal, host } = creation
  const resource = nameOfNumber(aclNumbers.resource, creation.resourceType)
  const pattern = nameOfNumber(aclNumbers.pattern, creation.resourcePatternType)
  const operation = nameOfNumber(aclNumbers.operation, creation.operation)
  const permission = nameOfNumber(aclNumbers.permission, creation.permissionType)
  if (resource === undefined || operation === undefined)
    return refusal('invalidRequest', 'there are rules for topics, groups, transactional ids and the cluster')
  if (pattern === undefined || pattern === 'match' || permission === undefined)
    return refusal('invalidRequest', 'a rule allows or denies, for a literal name or a prefix')
  if (resource === 'cluster' && name !== clusterName)
    return refusal('invalidRequest', `the only name for the cluster is ${clusterName}`)
  if (name === '' || host === '') return refusal('invalidRequest', 'a rule needs a name and a host')
  if (!/^User:./s.test(principal))
    return refusal('invalidRequest', `the principal "${principal}" does not have the form User:NAME`)
  return { resource, name, pattern, principal, host, operation, permission }
}

async function change(
  call: Call,
  effect: 'allows' | 'forbids',
  replace: (acls: readonly Acl[]) => readonly Acl[],
): Promise<Failure> {
  const { access } = call
  if (access === undefined) return noUsers
  let refused: Failure | undefined
  try {
    const plan = (catalog: CatalogReads) => {
      // The client may have lost its permission since the request arrived.
      refused = forbidden({ permissions: permissionsAfterWait(call) }, 'alter', 'cluster')
      if (refused !== undefined) return []
      const before = readAcls(catalog)
      return aclChanges(before, replace(before))
    }
    await access.change(plan, effect, call.guard)
    return refused ?? none
  } catch (error) {
    return failureOf(error, true)
  }
}

// ---- DeleteAcls ---------------------------------------------------------------------------------------------

export const deleteAcls: Handler<DeleteAclsRequest, DeleteAclsResponse> = {
  async handle(call, { filters }) {
    const parsed = await mapInTurns(call.time, filters, filterFrom)
    let deleted: readonly (readonly Acl[])[] = []
    const failure = await change(call, 'forbids', (acls) => {
      if (parsed.length * acls.length > comparisonsMax)
        throw new QuorateError(
          'invalid-argument',
          `too many filters for ${acls.length} rules; send fewer at a time`,
        )
      deleted = parsed.map((filter) =>
        'errorCode' in filter ? [] : acls.filter((acl) => isMatch(acl, filter)),
      )
      const all = new Set(deleted.flat())
      return acls.filter((acl) => !all.has(acl))
    })
    return deleteResponse(
      await mapInTurns(call.time, parsed.entries(), ([i, filter]) => {
        const problem = 'errorCode' in filter ? filter : failure
        return { failure: problem, acls: problem === none ? (deleted[i] ?? []) : [] }
      }),
    )
  },
  fail: ({ filters }, failure) => deleteResponse(filters.map(() => ({ failure, acls: [] }))),
}

function deleteResponse(
  results: readonly { readonly failure: Failure; readonly acls: readonly Acl[] }[],
): DeleteAclsResponse {
  const filterResults = results.map(({ failure: { errorCode, text }, acls }) => ({
    errorCode,
    errorMessage: text,
    matchingAcls: acls.map((acl) => ({
      errorCode: none.errorCode,
      errorMessage: undefined,
      ...numbersOf(acl),
    })),
  }))
  return { throttleTimeMs: 0, filterResults }
}
