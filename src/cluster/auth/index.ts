/**
 * auth: users and permissions. Users have roles, roles have permissions on ranges of keys, and the role root may do everything.
 * The catalog of group 0 stores them, so all members have the same ones. The module is pure.
 *
 * Terms:
 * - *Access control*: what etcd calls authentication. While it is off, every client may do everything.
 * - *User*: a name. Clients prove who they are with a password, a token that was issued for a password, or a certificate.
 * - *Permission*: read, write or both, for one key or a range.
 * - *Credentials*: the verifiers that are stored in place of a password.
 *
 * Invariants:
 * 1. The default is to deny. An unreadable entry grants no access.
 * 2. An operation needs permission for all its parts, also for those that will not run: the compares and both branches of a
 *    transaction, at every depth.
 * 3. Every change of users, roles or permissions changes the catalog entry `access`. So its version tells whether an earlier
 *    check still holds, and of two changes at once only one succeeds.
 * 4. While access control is on, the user root keeps the role root.
 *
 * Files in reading order: entries and redis-rules (the values in the catalog), key-ranges (unions of permissions),
 * access-control (the checks), administration (changes), credentials, acls and acls-catalog (Kafka's ACLs), authorizer (the
 * one place that applies them), provider-tokens with token-watch (OpenID Connect).
 *
 * Not included: hashing and tokens (`authenticator`), and the choice of checks for a request (`etcd/server`, `kafka/server`).
 *
 * Sources: etcd 3.6, server/auth/store.go, range_perm_cache.go, and server/etcdserver/apply/apply_auth.go.
 */

export { AccessControl, type AccessKind, type LeaseKeys } from './access-control.ts'
export {
  type Acl,
  type AclClient,
  type AclFilter,
  type AclOperation,
  AclRules,
  anonymous,
  clusterName,
  isMatch,
  type ResourceType,
} from './acls.ts'
export { AclDirectory, aclChanges, credentialsChange, readAcls } from './acls-catalog.ts'
export { type AccessRequest, planAccessChange, rootUser, verifierChanges } from './administration.ts'
export { authorize, everything, type Permissions } from './authorizer.ts'
export {
  type Authenticator,
  type Credentials,
  credentialsOfHash,
  isSamePassword,
  memberUser,
  type PasswordLogin,
  type SaltedPassword,
  type ScramMechanism,
  type ScramProof,
  type ScramVerifier,
} from './credentials.ts'
export {
  accessName,
  decodeAccess,
  decodeRole,
  decodeUser,
  encodeAccess,
  encodeRole,
  encodeUser,
  type Permission,
  permissionTypes,
  rolePrefix,
  type UserEntry,
  userPrefix,
  withOnlyPassword,
} from './entries.ts'
export type { KeyInterval } from './key-operation.ts'
export {
  type ProviderTokens,
  providerFor,
  stillProves,
  tokenLoginName,
  usersOfClaims,
} from './provider-tokens.ts'
export type { RedisKeyRule, RedisRules, RedisSelector } from './redis-rules.ts'
export { watchToken } from './token-watch.ts'
