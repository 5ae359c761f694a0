import {
  bytesFromLatin1,
  compareBytes,
  latin1FromBytes,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import { type Credentials, credentialsFromJson, credentialsToJson } from './credentials.ts'
import type { KeyInterval } from './key-operation.ts'
import { type RedisRules, redisRulesFromJson } from './redis-rules.ts'

/** Names of the entries in the catalog. docs/internals/formats/catalog.md describes their values, which are JSON. */
export const accessName = 'access'
export const userPrefix = 'user/'
export const rolePrefix = 'role/'

/** The entry `access`. Every change of users, roles or permissions also changes it. */
export interface AccessEntry {
  readonly isEnabled: boolean
  /** etcd's authRevision. 1 in a cluster that never had users. */
  readonly revision: number
  /** Signs the tokens of clients. */
  readonly tokenKey: Uint8Array | undefined
}

export interface UserEntry {
  /** Names of the roles, sorted. A role that does not exist gives no permission. */
  readonly roles: readonly string[]
  /** Undefined for a user without a password, who has a certificate. */
  readonly credentials: Credentials | undefined
  /** The user's ACL rules for Redis. Missing if the roles alone decide. Once a user has rules, it keeps them. */
  readonly redis?: RedisRules
}

export interface RoleEntry {
  /** Sorted by key and range end. */
  readonly permissions: readonly Permission[]
}

export interface Permission extends KeyInterval {
  readonly type: PermissionType
}
export const permissionTypes = ['read', 'write', 'readwrite'] as const
export type PermissionType = (typeof permissionTypes)[number]

// Each decoder returns undefined for an entry that this build cannot read. Each encoder keeps the fields of `before` that this
// build does not know.

export function decodeAccess(value: Uint8Array): AccessEntry | undefined {
  const json = parse(value)
  if (typeof json?.isEnabled !== 'boolean' || !Number.isSafeInteger(json.revision)) return undefined
  const tokenKey = typeof json.tokenKey === 'string' ? fromBase64(json.tokenKey) : undefined
  return { isEnabled: json.isEnabled, revision: Number(json.revision), tokenKey }
}

export function encodeAccess(
  { tokenKey, ...entry }: AccessEntry,
  before: Uint8Array | undefined,
): Uint8Array {
  return print(before, { ...entry, tokenKey: tokenKey && toBase64(tokenKey) })
}

export function decodeUser(value: Uint8Array): UserEntry | undefined {
  const json = parse(value) ?? {}
  // If an entry has `roles`, any Redis rules in it are stale: an older build could not read that user, and has created a new one.
  if (json.roles !== undefined) return userOf(json.roles, json.credentials)
  const [user, redis] = [userOf(json.grantedRoles, json.credentials), redisRulesFromJson(json.redis)]
  return user && redis && { ...user, redis }
}

/** A user with rules has no field `roles`. So a build that would ignore the rules cannot read the user, and grants it nothing. */
export function encodeUser(user: UserEntry, before: Uint8Array | undefined): Uint8Array {
  const { roles, credentials, redis = before && decodeUser(before)?.redis } = user
  return print(before, {
    roles: redis === undefined ? roles : undefined,
    grantedRoles: redis === undefined ? undefined : roles,
    credentials: credentials && credentialsToJson(credentials),
    redis,
  })
}

/** Returns the user with `credentials` as the only password. It also removes the further passwords and `nopass` of Redis. */
export function withOnlyPassword(
  { roles, redis }: UserEntry,
  credentials: Credentials | undefined,
): UserEntry {
  return { roles, credentials, ...(redis && { redis: { ...redis, isNopass: false, hashes: [] } }) }
}

function userOf(roles: unknown, credentials: unknown): UserEntry | undefined {
  if (!Array.isArray(roles) || !roles.every((role) => typeof role === 'string')) return undefined
  if (credentials === undefined) return { roles, credentials }
  if (typeof credentials !== 'object' || credentials === null) return undefined
  try {
    return { roles, credentials: credentialsFromJson(credentials) }
  } catch {
    return undefined
  }
}

export function decodeRole(value: Uint8Array): RoleEntry | undefined {
  const permissions = parse(value)?.permissions
  if (!Array.isArray(permissions)) return undefined
  const decoded = permissions.map(decodePermission)
  return decoded.every((permission) => permission !== undefined) ? { permissions: decoded } : undefined
}

export function encodeRole({ permissions }: RoleEntry, before: Uint8Array | undefined): Uint8Array {
  const sorted = permissions.toSorted(
    (left, right) => compareBytes(left.key, right.key) || compareBytes(left.rangeEnd, right.rangeEnd),
  )
  return print(before, {
    permissions: sorted.map(({ type, key, rangeEnd }) => ({
      type,
      key: toBase64(key),
      rangeEnd: toBase64(rangeEnd),
    })),
  })
}

function decodePermission(json: unknown): Permission | undefined {
  if (typeof json !== 'object' || json === null) return undefined
  const fields: Readonly<Record<string, unknown>> = { ...json }
  const type = permissionTypes.find((known) => known === fields.type)
  const key = fromBase64(fields.key)
  const rangeEnd = fromBase64(fields.rangeEnd)
  if (type === undefined || key === undefined || rangeEnd === undefined) return undefined
  return { type, key, rangeEnd }
}

/** Returns undefined for anything but a JSON object. */
function parse(value: Uint8Array): Readonly<Record<string, unknown>> | undefined {
  try {
    const json: unknown = JSON.parse(utf8Decode(value) ?? '')
    return typeof json === 'object' && json !== null ? { ...json } : undefined
  } catch {
    // The error would quote the value, which has secrets.
    return undefined
  }
}

function print(before: Uint8Array | undefined, fields: Readonly<Record<string, unknown>>): Uint8Array {
  return utf8Encode(JSON.stringify({ ...(before && parse(before)), ...fields }))
}

function toBase64(bytes: Uint8Array): string {
  return btoa(latin1FromBytes(bytes))
}

function fromBase64(text: unknown): Uint8Array | undefined {
  try {
    return typeof text === 'string' ? bytesFromLatin1(atob(text)) : undefined
  } catch {
    return undefined
  }
}
