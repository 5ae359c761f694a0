import { type LeaseId, latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import {
  decodeRole,
  decodeUser,
  type Permission,
  rolePrefix,
  type UserEntry,
  userPrefix,
} from '../../cluster/auth/index.ts'
import type { BoltReader } from '../bbolt/index.ts'
import { type KeyValue, MessageReader, readKeyValue } from '../codec/index.ts'
import { accessEntriesOf } from './access-buckets.ts'
import { bucketNames, encodeRevision, unreadable } from './etcd-schema.ts'
import type { Backup } from './restored-state.ts'

export interface BackupUser {
  readonly name: string
  readonly roles: readonly string[]
  readonly hasPassword: boolean
  /** The bcrypt hash of the password. Undefined if there is none; only a restore takes over a hash of another kind. */
  readonly hash: string | undefined
  /** Set if the user has ACL rules for Redis, which the etcd API cannot set. */
  readonly hasRedisRules?: true
}

export interface BackupRole {
  readonly name: string
  readonly permissions: readonly Permission[]
}

/**
 * The content of a backup at its last revision. It keeps the names of all keys in memory, and reads their values when they are
 * needed. Errors: `format-unsupported` for the first format of Quorate; `data-damaged`.
 */
export class BackupContent {
  readonly revision: number
  readonly users: readonly BackupUser[]
  readonly roles: readonly BackupRole[]
  /** The granted TTL of each lease, by id. The ids are signed, as in the API. */
  readonly leaseSeconds: ReadonlyMap<LeaseId, number>
  readonly #database: BoltReader
  /** The place of the last change of each key that exists. Keys are in Latin-1, whose order is that of the bytes. */
  readonly #places = new Map<string, { readonly revision: number; readonly sub: number }>()

  constructor({ database, items }: Backup) {
    if (database === undefined)
      throw new QuorateError(
        'format-unsupported',
        'this backup is of Quorate 0.1: use "quorate snapshot restore"',
      )
    this.#database = database
    const leases = new Map<LeaseId, number>()
    const users: BackupUser[] = []
    const roles: BackupRole[] = []
    const steps = items()
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) {
      const item = step.value
      if (item.kind === 'change') {
        const { revision, sub, record } = item
        if (record.isPut) this.#places.set(latin1FromBytes(record.key), { revision, sub })
        else this.#places.delete(latin1FromBytes(record.key))
      } else if (item.kind === 'lease') {
        leases.set(BigInt.asIntN(64, item.lease.id), item.lease.ttlSeconds)
      } else if (item.kind === 'catalog') {
        const { name, value } = item.entry
        if (name.startsWith(userPrefix)) users.push(userOf(name.slice(userPrefix.length), decodeUser(value)))
        if (name.startsWith(rolePrefix))
          roles.push({
            name: name.slice(rolePrefix.length),
            permissions: decodeRole(value)?.permissions ?? [],
          })
      }
    }
    this.revision = step.value.revision
    this.leaseSeconds = leases
    this.users = users
    this.roles = roles
  }

  get keyCount(): number {
    return this.#places.size
  }

  /** All pairs in the order of their keys. */
  *pairs(): Generator<KeyValue, void, void> {
    for (const key of [...this.#places.keys()].sort()) {
      const { revision, sub } = this.#places.get(key) ?? { revision: 0, sub: 0 }
      const value = this.#database.get(bucketNames.keys, encodeRevision(revision, sub))
      if (value === undefined) throw unreadable(`the change at revision ${revision} is missing`)
      yield readKeyValue(new MessageReader(value))
    }
  }
}

/** The users of a backup, without reading its keys. The first format of Quorate has none. */
export function backupUsers({ database }: Backup): readonly BackupUser[] {
  return [...(database === undefined ? [] : accessEntriesOf(database))]
    .filter(({ name }) => name.startsWith(userPrefix))
    .map(({ name, value }) => userOf(name.slice(userPrefix.length), decodeUser(value)))
}

function userOf(name: string, entry: UserEntry | undefined): BackupUser {
  const { roles, credentials } = entry ?? { roles: [], credentials: undefined }
  const hasPassword = credentials !== undefined
  return { name, roles, hasPassword, hash: credentials?.bcrypt, ...(entry?.redis && { hasRedisRules: true }) }
}
