import { emptyBytes, latin1FromBytes, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  accessName,
  type Credentials,
  credentialsOfHash,
  decodeAccess,
  decodeRole,
  decodeUser,
  encodeAccess,
  encodeRole,
  encodeUser,
  isSamePassword,
  type Permission,
  permissionTypes,
  rolePrefix,
  type UserEntry,
  userPrefix,
} from '../../cluster/auth/index.ts'
import type { CatalogEntry, CatalogReads } from '../../cluster/catalog/index.ts'
import type { BoltReader } from '../bbolt/index.ts'
import { MessageReader, MessageWriter } from '../codec/index.ts'
import { bucketNames, decodeNumber, encodeNumber, unreadable } from './etcd-schema.ts'

/**
 * Users, roles and permissions. A database has them twice:
 * - in etcd's buckets, with the hashes of bcrypt. etcd cannot check a password without one;
 * - in the bucket `quorate`, as entries of the catalog. These are used only if their revision equals etcd's `authRevision`.
 *   Otherwise etcd has changed users or roles since, and its buckets are read.
 *
 * The key that signs tokens is left out: whoever has a backup must not be able to create tokens for the running cluster.
 */
const messages = new MessageWriter()
const keptPrefixes: readonly string[] = [userPrefix, rolePrefix, 'kafka-acl/']

/** Replaces a user entry that cannot be read: it has no roles and no password. */
const nobody: UserEntry = { roles: [], credentials: undefined }

type Pair = readonly [key: Uint8Array, value: Uint8Array]

/** Whether an entry of the catalog says who may do what. All others belong to the cluster. */
export function isAccessEntry({ name }: Pick<CatalogEntry, 'name'>): boolean {
  return name === accessName || keptPrefixes.some((prefix) => name.startsWith(prefix))
}

export function accessEntriesIn(catalog: CatalogReads): readonly CatalogEntry[] {
  return [accessName, ...keptPrefixes].flatMap((prefix) => catalog.entries(prefix)).filter(isAccessEntry)
}

/** The content of the four buckets, from access entries. */
export function accessBuckets(entries: readonly CatalogEntry[]): ReadonlyMap<string, readonly Pair[]> {
  const access = decodeAccess(entries.find(({ name }) => name === accessName)?.value ?? utf8Encode('{}'))
  const users = named(entries, userPrefix).map(([name, value]): Pair => {
    return [utf8Encode(name), encodeUserMessage(name, decodeUser(value) ?? nobody)]
  })
  const roles = named(entries, rolePrefix).map(([name, value]): Pair => {
    return [utf8Encode(name), encodeRoleMessage(name, decodeRole(value)?.permissions ?? [])]
  })
  return new Map([
    [
      bucketNames.auth,
      [
        // An entry that cannot be read gives nobody access, here as in the cluster.
        [utf8Encode('authEnabled'), Uint8Array.of((access?.isEnabled ?? entries.length > 0) ? 1 : 0)],
        [utf8Encode('authRevision'), encodeNumber(access?.revision ?? 1)],
      ],
    ],
    [bucketNames.users, users],
    [bucketNames.roles, roles],
    [
      bucketNames.quorate,
      entries.map(({ name, value }): Pair => [utf8Encode(name), withoutSecrets(name, value)]),
    ],
  ])
}

/** The access entries of a database. */
export function* accessEntriesOf(file: BoltReader): Generator<CatalogEntry, void, void> {
  const auth = new Map(Array.from(file.pairs(bucketNames.auth), ({ key, value }) => [utf8Decode(key), value]))
  const revision = decodeNumber(auth.get('authRevision') ?? encodeNumber(1))
  const isEnabled = auth.get('authEnabled')?.[0] === 1
  const own = Array.from(file.pairs(bucketNames.quorate), ({ key, value }) => ({
    name: textOf(key),
    version: 0,
    value,
  }))
  const access = own.find(({ name }) => name === accessName)
  if (access !== undefined && decodeAccess(access.value)?.revision === revision) {
    yield* own.filter(isAccessEntry)
    return
  }
  let users = 0
  for (const { key, value } of file.pairs(bucketNames.users)) {
    yield {
      name: userPrefix + textOf(key),
      version: 0,
      value: encodeUser(decodeUserMessage(value), undefined),
    }
    users++
  }
  for (const { key, value } of file.pairs(bucketNames.roles)) {
    const permissions = decodePermissions(value)
    yield { name: rolePrefix + textOf(key), version: 0, value: encodeRole({ permissions }, undefined) }
  }
  if (users === 0 && !isEnabled) return
  const value = encodeAccess({ isEnabled, revision, tokenKey: undefined }, undefined)
  yield { name: accessName, version: 0, value }
}

function named(
  entries: readonly CatalogEntry[],
  prefix: string,
): (readonly [name: string, value: Uint8Array])[] {
  return entries
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name, value }) => [name.slice(prefix.length), value])
}

function withoutSecrets(name: string, value: Uint8Array): Uint8Array {
  const access = name === accessName ? decodeAccess(value) : undefined
  return access === undefined ? value : encodeAccess({ ...access, tokenKey: undefined }, value)
}

function textOf(bytes: Uint8Array): string {
  const text = utf8Decode(bytes)
  if (text === undefined) throw unreadable('a name is not UTF-8')
  return text
}

// ---- authpb of etcd ---------------------------------------------------------------------------------------

/**
 * User { name=1, password=2, roles=3, options=4 { noPassword=1 } }
 *
 * A user without a password can never get one, in etcd and here. So a user whose password has no bcrypt hash gets one that nobody
 * knows, until root sets another.
 */
function encodeUserMessage(name: string, { roles, credentials }: UserEntry): Uint8Array {
  messages.begin()
  if (credentials === undefined) {
    const mark = messages.mark()
    messages.bool(0x8, true)
    messages.embedded(0x22, mark)
  }
  for (const role of roles.toReversed()) messages.textAlways(0x1a, role)
  if (credentials !== undefined) messages.text(0x12, credentials.bcrypt ?? unknownHash)
  messages.text(0xa, name)
  return messages.finish()
}

function decodeUserMessage(bytes: Uint8Array): UserEntry {
  const reader = new MessageReader(bytes)
  const roles: string[] = []
  let hash = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    if (tag === 0x12) hash = reader.byteString()
    else if (tag === 0x1a) roles.push(reader.text())
    else reader.skip(tag, [2, 3])
  }
  const known = credentialsOfHash(latin1FromBytes(hash)) ?? unknownCredentials
  return { roles: roles.sort(), credentials: hash.length > 0 ? known : undefined }
}

/** This is not a valid bcrypt hash, so every password is wrong. */
const unknownHash = '*'
/** A SCRAM verifier that matches no password. */
const unknownVerifier = {
  salt: new Uint8Array(16),
  iterations: 4096,
  storedKey: new Uint8Array(32),
  serverKey: new Uint8Array(32),
}
const unknownCredentials: Credentials = { scramSha256: unknownVerifier }

/** Whether there is a password with which the user can log in. */
export function hasKnownPassword({ credentials }: UserEntry): boolean {
  return credentials !== undefined && !isSamePassword(credentials, unknownCredentials)
}

/** Role { name=1, permissions=2 repeated Permission { type=1, key=2, rangeEnd=3 } } */
function encodeRoleMessage(name: string, permissions: readonly Permission[]): Uint8Array {
  messages.begin()
  for (const { type, key, rangeEnd } of permissions.toReversed()) {
    const mark = messages.mark()
    messages.byteString(0x1a, rangeEnd)
    messages.byteString(0x12, key)
    messages.enumeration(0x8, permissionTypes.indexOf(type))
    messages.embedded(0x12, mark)
  }
  messages.text(0xa, name)
  return messages.finish()
}

function decodePermissions(bytes: Uint8Array): Permission[] {
  const reader = new MessageReader(bytes)
  const permissions: Permission[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    if (tag !== 0x12) {
      reader.skip(tag, [2])
      continue
    }
    const outer = reader.open()
    permissions.push(decodePermission(reader))
    reader.close(outer)
  }
  return permissions
}

function decodePermission(reader: MessageReader): Permission {
  let type = permissionTypes[0] as Permission['type'] | undefined
  let key: Uint8Array = emptyBytes
  let rangeEnd: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    if (tag === 0x8) type = permissionTypes[reader.enumeration()]
    else if (tag === 0x12) key = reader.byteString()
    else if (tag === 0x1a) rangeEnd = reader.byteString()
    else reader.skip(tag, [1, 2, 3])
  }
  if (type === undefined) throw unreadable('a permission has an unknown type')
  return { type, key, rangeEnd }
}
