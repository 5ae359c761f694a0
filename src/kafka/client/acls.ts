import { aclNumbers, nameOfNumber } from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient } from './client.ts'
import { check } from './refusals.ts'

/** Allows or denies something. The names are those of `aclNumbers`. */
export interface AccessRule {
  readonly permission: keyof typeof aclNumbers.permission
  /** `*` means all users. */
  readonly user: string
  /** An IP address, or `*`. */
  readonly host: string
  readonly operation: keyof typeof aclNumbers.operation
  readonly resource: keyof typeof aclNumbers.resource
  readonly name: string
  /** For all names that begin with `name`. */
  readonly isPrefix: boolean
}

export async function createAccessRule(client: KafkaClient, rule: AccessRule): Promise<void> {
  const { pattern, ...numbers } = numbersOf(rule)
  const creations = [{ ...numbers, resourceName: rule.name, resourcePatternType: pattern }]
  await client.retry(async () => {
    const { results } = await client.callAny(calls.createAcls, { creations })
    for (const { errorCode, errorMessage } of results) check(errorCode, 'access rule', errorMessage)
  })
}

/** Returns whether there was such a rule. */
export async function deleteAccessRule(client: KafkaClient, rule: AccessRule): Promise<boolean> {
  const { principal, host, pattern, resourceType, ...others } = numbersOf(rule)
  const filter = {
    resourceTypeFilter: resourceType,
    resourceNameFilter: rule.name,
    patternTypeFilter: pattern,
  }
  const filters = [{ ...others, ...filter, principalFilter: principal, hostFilter: host }]
  return await client.retry(async () => {
    const { filterResults } = await client.callAny(calls.deleteAcls, { filters })
    for (const { errorCode, errorMessage } of filterResults) check(errorCode, 'access rule', errorMessage)
    return filterResults.some(({ matchingAcls }) => matchingAcls.length > 0)
  })
}

function numbersOf({ permission, user, host, operation, resource, isPrefix }: AccessRule) {
  return {
    resourceType: aclNumbers.resource[resource],
    pattern: aclNumbers.pattern[isPrefix ? 'prefixed' : 'literal'],
    principal: `User:${user}`,
    host,
    operation: aclNumbers.operation[operation],
    permissionType: aclNumbers.permission[permission],
  }
}

/** Returns all rules whose resource, operation and permission `aclNumbers` knows. Kafka can have others. */
export async function accessRules(client: KafkaClient): Promise<readonly AccessRule[]> {
  const { any: every } = aclNumbers
  const nothing = { resourceNameFilter: undefined, principalFilter: undefined, hostFilter: undefined }
  const all = {
    ...nothing,
    resourceTypeFilter: every,
    patternTypeFilter: every,
    operation: every,
    permissionType: every,
  }
  return await client.retry(async () => {
    const { errorCode, errorMessage, resources } = await client.callAny(calls.describeAcls, all)
    check(errorCode, 'access rules', errorMessage)
    return resources.flatMap(({ resourceType, resourceName: name, patternType, acls }) =>
      acls.flatMap(({ principal, host, ...acl }) => {
        const resource = nameOfNumber(aclNumbers.resource, resourceType)
        const operation = nameOfNumber(aclNumbers.operation, acl.operation)
        const permission = nameOfNumber(aclNumbers.permission, acl.permissionType)
        if (resource === undefined || operation === undefined || permission === undefined) return []
        const isPrefix = patternType === aclNumbers.pattern.prefixed
        return [
          { permission, user: principal.replace(/^User:/, ''), host, operation, resource, name, isPrefix },
        ]
      }),
    )
  })
}
