import {
  type AclClient,
  type AclOperation,
  type AclRules,
  clusterName,
  type ResourceType,
} from '../../cluster/auth/index.ts'
import { aclNumbers } from '../codec/index.ts'
import { type Failure, refusal } from './error-map.ts'

/** The permissions of the client of a request. */
export interface Permissions {
  allows(operation: AclOperation, resource: ResourceType, name: string): boolean
  /** Whether there is any name with which the client may do this. */
  allowsAny(operation: AclOperation, resource: ResourceType): boolean
}

/** The permissions of administrators, and of every client while there is no access control. */
export const everything: Permissions = { allows: () => true, allowsAny: () => true }

export function permissionsOf(rules: AclRules, client: AclClient): Permissions {
  return {
    allows: (operation, resource, name) => rules.allows(client, operation, resource, name),
    allowsAny: (operation, resource) => rules.allowsAny(client, operation, resource),
  }
}

const refusals = {
  topic: 'topicAuthorizationFailed',
  group: 'groupAuthorizationFailed',
  cluster: 'clusterAuthorizationFailed',
  'transactional-id': 'transactionalIdAuthorizationFailed',
} as const satisfies Record<ResourceType, string>

/** The error for a client that may not do this. It is the same whether the resource exists or not. */
export function forbidden(
  { permissions }: { readonly permissions: Permissions },
  operation: AclOperation,
  resource: ResourceType,
  name: string = clusterName,
): Failure | undefined {
  if (permissions.allows(operation, resource, name)) return undefined
  const about = resource === 'cluster' ? 'the cluster' : `${resource} "${name}"`
  return refusal(refusals[resource], `the client has no ${operation} permission for ${about}`)
}

/** The operations that Kafka's tools expect for each resource. */
const operationsOn: Readonly<Record<'topic' | 'group' | 'cluster', readonly AclOperation[]>> = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'],
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
  cluster: [
    'create',
    'alter',
    'describe',
    'cluster-action',
    'describe-configs',
    'alter-configs',
    'idempotent-write',
  ],
}

/** The client did not ask for its operations. */
export const operationsUnknown: number = -2_147_483_648

/** The operations that the client may do, one bit each. `isWanted` says whether it has asked. */
export function allowedOperations(
  { permissions }: { readonly permissions: Permissions },
  isWanted: boolean,
  resource: 'topic' | 'group' | 'cluster',
  name: string = clusterName,
): number {
  if (!isWanted) return operationsUnknown
  let bits = 0
  for (const operation of operationsOn[resource])
    if (permissions.allows(operation, resource, name)) bits |= 1 << aclNumbers.operation[operation]
  return bits
}
