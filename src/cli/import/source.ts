import { emptyBytes, keyAfter, type LeaseId } from '../../base/util/index.ts'
import { permissionTypes } from '../../cluster/auth/index.ts'
import type { BackupRole, BackupUser } from '../../etcd/backup/index.ts'
import {
  decodeAuthRoleGetResponse,
  decodeAuthRolesResponse,
  decodeAuthUserListResponse,
  decodeLeaseTimeToLiveResponse,
  decodeRangeResponse,
  decodeWatchResponse,
  encodeAuthNameRequest,
  encodeAuthRoleRequest,
  encodeLeaseTimeToLiveRequest,
  encodeRangeRequest,
  encodeWatchRequest,
  type KeyValue,
  plainRangeRequest,
  plainWatchRequest,
  type RangeResponse,
  type WatchResponse,
} from '../../etcd/codec/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'

const zero = Uint8Array.of(0)
/** Target size of a page. The size of the values is known only after the first page. */
const pageBytes = 4 * 1024 * 1024
const firstPageKeys = 100
const pageKeysMax = 10_000

/** The source of an import: a running cluster or a backup. */
export interface ImportSource {
  /** The newest revision. */
  revision(): Promise<number>
  /** All pairs as of a revision, in the order of their keys. */
  pairs(revision: number): AsyncGenerator<KeyValue, void, void>
  /** Changes after a revision, as they happen. */
  changes(revision: number): AsyncGenerator<WatchResponse, void, void>
  /** The granted TTL of a lease. 0 if it has expired or was revoked. */
  leaseSeconds(id: LeaseId): Promise<number>
  access(): Promise<ImportedAccess>
  close(): void
}

export interface ImportedAccess {
  readonly users: readonly BackupUser[]
  readonly roles: readonly BackupRole[]
}

export class RunningSource implements ImportSource {
  readonly #client: MemberClient

  constructor(client: MemberClient) {
    this.#client = client
  }

  revision(): Promise<number> {
    return revisionOf(this.#client)
  }

  pairs(revision: number): AsyncGenerator<KeyValue, void, void> {
    return pairsOf(this.#client, revision)
  }

  async *changes(revision: number): AsyncGenerator<WatchResponse, void, void> {
    const createRequest = { ...plainWatchRequest, key: zero, rangeEnd: zero, startRevision: revision + 1 }
    const request = encodeWatchRequest({ kind: 'createRequest', createRequest })
    for await (const response of this.#client.responses('/etcdserverpb.Watch/Watch', request, true))
      yield decodeWatchResponse(response)
  }

  async leaseSeconds(id: LeaseId): Promise<number> {
    const request = encodeLeaseTimeToLiveRequest({ id, keys: false })
    const response = await this.#client.call('/etcdserverpb.Lease/LeaseTimeToLive', request)
    const { ttl, grantedTtl } = decodeLeaseTimeToLiveResponse(response)
    return ttl <= 0 ? 0 : grantedTtl
  }

  /** Reads users and roles. The API shows no password hashes, and does not say which users have no password. */
  async access(): Promise<ImportedAccess> {
    const call = (name: string, request = emptyBytes): Promise<Uint8Array> =>
      this.#client.call(`/etcdserverpb.Auth/${name}`, request)
    const users: BackupUser[] = []
    for (const name of decodeAuthUserListResponse(await call('UserList')).users) {
      const { roles } = decodeAuthRolesResponse(await call('UserGet', encodeAuthNameRequest({ name })))
      users.push({ name, roles, hasPassword: true, hash: undefined })
    }
    const roles: BackupRole[] = []
    for (const name of decodeAuthRolesResponse(await call('RoleList')).roles) {
      const { perm } = decodeAuthRoleGetResponse(await call('RoleGet', encodeAuthRoleRequest({ role: name })))
      const permissions = perm.flatMap(({ permType, key, rangeEnd }) => {
        const type = permissionTypes[permType]
        return type === undefined ? [] : [{ type, key, rangeEnd }]
      })
      roles.push({ name, permissions })
    }
    return { users, roles }
  }

  close(): void {
    this.#client.close()
  }
}

export async function revisionOf(client: MemberClient): Promise<number> {
  return (await readPage(client, { key: zero, revision: 0, limit: 1 })).header?.revision ?? 0
}

export async function hasKeys(client: MemberClient): Promise<boolean> {
  return (await readPage(client, { key: zero, revision: 0, limit: 1 })).kvs.length > 0
}

/** All pairs of a running cluster as of a revision, in the order of their keys. */
export async function* pairsOf(client: MemberClient, revision: number): AsyncGenerator<KeyValue, void, void> {
  let limit = firstPageKeys
  for (let key: Uint8Array | undefined = zero; key !== undefined;) {
    const { kvs, more }: RangeResponse = await readPage(client, { key, revision, limit })
    yield* kvs
    const last = kvs.at(-1)
    key = more && last !== undefined ? keyAfter(last.key) : undefined
    const bytes = kvs.reduce((sum, pair) => sum + pair.key.length + pair.value.length, 1)
    limit = Math.min(Math.max(1, Math.floor((kvs.length * pageBytes) / bytes)), pageKeysMax)
  }
}

/** The first `limit` pairs from `key` on. */
async function readPage(
  client: MemberClient,
  { key, revision, limit }: { key: Uint8Array; revision: number; limit: number },
): Promise<RangeResponse> {
  const request = encodeRangeRequest({ ...plainRangeRequest, key, rangeEnd: zero, limit, revision })
  return decodeRangeResponse(await client.call('/etcdserverpb.KV/Range', request))
}
