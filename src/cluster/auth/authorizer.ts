import { type AclClient, type AclOperation, type AclRules, canonicalHost, type ResourceType } from './acls.ts'

/** What one client may do with topics, groups, transactional ids and the cluster. */
export interface Permissions {
  allows(operation: AclOperation, resource: ResourceType, name: string): boolean
  /** Whether there is any name with which the client may do this. */
  allowsAny(operation: AclOperation, resource: ResourceType): boolean
}

/** The users and rules of the cluster, as they are now. */
interface AclSource {
  readonly users: { readonly isEnabled: boolean; isRoot(name: string): boolean }
  rules(): AclRules
}

/** The permissions of administrators, and of every client while there is no access control. */
export const everything: Permissions = { allows: () => true, allowsAny: () => true }

/**
 * The present permissions of a client. Every route to topics asks here, with the user that the client has proved and the address
 * from which it has come to the cluster. That address may have any spelling.
 */
export function authorize(source: AclSource, { user, host }: AclClient): Permissions {
  const { users } = source
  if (!users.isEnabled || (user !== undefined && users.isRoot(user))) return everything
  const rules = source.rules()
  const client = { user, host: canonicalHost(host) }
  return {
    allows: (operation, resource, name) => rules.allows(client, operation, resource, name),
    allowsAny: (operation, resource) => rules.allowsAny(client, operation, resource),
  }
}
