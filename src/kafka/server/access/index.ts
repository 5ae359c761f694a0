/**
 * kafka/server/access: who a client is, and what it may do. The users and rules are those of `cluster/auth`.
 *
 * Files in reading order: `access` has the users and rules, and `permissions` those of one client. `client-session` is the state
 * of a client, `sasl-exchange` its login, and `client-address` its host. `delegation` has the permissions of what the servers do
 * on behalf of a user.
 */
export {
  type Caller,
  clientOf,
  currentPermissions,
  isUnauthenticated,
  type KafkaAccess,
  type KafkaUsers,
  permissionsAfterWait,
} from './access.ts'
export { hostOf, ipOf } from './client-address.ts'
export { ClientSession, type Login } from './client-session.ts'
export { delegate, ownerProblem, shownConfiguration, withoutOwners } from './delegation.ts'
export {
  allowedOperations,
  everything,
  forbidden,
  operationsUnknown,
  type Permissions,
} from './permissions.ts'
export {
  type Proved,
  plainExchange,
  type SaslExchange,
  scramExchange,
  tokenExchange,
} from './sasl-exchange.ts'
