import {
  type AclOperation,
  clusterName,
  type Permissions,
  type ResourceType,
} from '../../../cluster/auth/index.ts'
import { aclNumbers } from '../../codec/index.ts'
import { type Failure, refusal } from '../requests/index.ts'

export { everything, type Permissions } from '../../../cluster/auth/index.ts'

const refusals = {
  topic: 'topicAuthorizationFailed',
  group: 'groupAuthorizationFailed',
  cluster: 'clusterAuthorizationFailed',
  'transactional-id': 'transactionalIdAuthorizationFailed',
} as const satisfies Record<ResourceType, string>

/**
 * Returns the error for a client that may not do this, or undefined if it may. The error does not reveal whether the resource
 * exists.
 */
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

/** The value for the authorized operations in a response if the client did not ask for them. */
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
