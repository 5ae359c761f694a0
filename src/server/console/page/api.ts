import type { ClusterReport, Level, LocksReport, ReplicasReport } from '../page-data.ts'
import { fromBase64, toAddress, toBase64 } from './bytes.ts'

/** The login, and the requests that read. */

/** Why a request failed, in words for people. */
export class RequestError extends Error {
  /**
   * `login`: the server wants to know the user. `forbidden`: this user may not. `offline`: no response. `outdated`: the data has
   * changed since the user agreed to the action.
   */
  readonly kind: 'login' | 'forbidden' | 'offline' | 'outdated' | 'other'

  constructor(kind: RequestError['kind'], message: string) {
    super(message)
    this.kind = kind
  }
}

export interface KeyVersion {
  readonly value: Uint8Array
  readonly createRevision: number
  readonly modRevision: number
  /** Number of changes since the key was created. */
  readonly version: number
  /** As text, because it has 64 bits; "0": none. */
  readonly lease: string
}

export interface Lease {
  /** -1: the lease has ended. */
  readonly secondsLeft: number
  readonly secondsGranted: number
}

const timeoutMs = 10_000
const tokenName = 'quorate-token'

/** The login token. It is sent in a header, so no other site can use it, and it ends with this tab. */
let token = sessionStorage.getItem(tokenName) ?? undefined
let user = sessionStorage.getItem('quorate-user') ?? undefined

/** The server's last word on whether this address may write. */
let changes: ClusterReport['changes']

export function currentUser(): string | undefined {
  return token === undefined ? undefined : user
}

/** Whether the page offers changes. The server decides about each one. */
export function mayChange(): boolean {
  return changes === 'allowed' && currentUser() !== undefined
}

export async function logIn(name: string, password: string): Promise<void> {
  forgetUser()
  const reply = (await post('/page/v3/auth/authenticate', { name, password })) as { token: string }
  token = reply.token
  user = name
  sessionStorage.setItem(tokenName, token)
  sessionStorage.setItem('quorate-user', name)
}

export function forgetUser(): void {
  token = undefined
  sessionStorage.removeItem(tokenName)
}

export async function readCluster(): Promise<ClusterReport> {
  const cluster = (await get('/page/status')) as ClusterReport
  changes = cluster.changes
  return cluster
}

export async function readReplicas(): Promise<ReplicasReport> {
  return (await get('/page/replicas')) as ReplicasReport
}

/** One page of what is directly below a prefix. `from`: the `next` of the page before. */
export async function readLevel(
  prefix: Uint8Array,
  separators: string,
  from: string | undefined,
): Promise<Level> {
  const place = from === undefined ? '' : `&from=${toAddress(fromBase64(from))}`
  return (await get(
    `/page/keys?prefix=${toAddress(prefix)}&separators=${encodeURIComponent(separators)}${place}`,
  )) as Level
}

/** The locks and elections whose names begin with the prefix. */
export async function readLocks(prefix: Uint8Array): Promise<LocksReport> {
  return (await get(`/page/locks?prefix=${toAddress(prefix)}`)) as LocksReport
}

interface RangeResponse {
  readonly kvs?: readonly {
    readonly key: string
    readonly value?: string
    readonly create_revision: string
    readonly mod_revision: string
    readonly version: string
    readonly lease?: string
  }[]
}

/** A client that has a lock or waits for it. */
export interface Contender {
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** As text, because it has 64 bits. */
  readonly lease: string
}

/** The most contenders of a lock that are shown. */
export const contendersMax = 20

/**
 * The clients that want a lock or to lead an election, the owner first. The key of each is the name, "/" and its lease in
 * hexadecimal.
 */
export async function readContenders(name: Uint8Array): Promise<readonly Contender[]> {
  const prefix = new Uint8Array([...name, 0x2f])
  const query = {
    key: toBase64(prefix),
    range_end: toBase64(new Uint8Array([...name, 0x30])),
    serializable: true,
    sort_order: 'ASCEND',
    sort_target: 'CREATE',
    limit: contendersMax,
  }
  const { kvs = [] } = (await post('/page/v3/kv/range', query)) as RangeResponse
  return kvs.map(({ key, value = '', lease = '0' }) => ({
    key: fromBase64(key),
    value: fromBase64(value),
    lease,
  }))
}

/**
 * The key as of a revision, 0 for now. Undefined: it did not exist, or the revision was removed by a compaction. `isNewest`: the
 * member that serves the page first asks the leader whether it lags behind.
 */
export async function readKey(
  key: Uint8Array,
  revision: number,
  { isNewest = false }: { readonly isNewest?: boolean } = {},
): Promise<KeyVersion | undefined> {
  const query = { key: toBase64(key), revision, serializable: !isNewest }
  const reply = (await post('/page/v3/kv/range', query).catch((error: unknown) => {
    if (revision > 0 && error instanceof RequestError && error.message.includes('compacted')) return {}
    throw error
  })) as RangeResponse
  const [pair] = reply.kvs ?? []
  return (
    pair && {
      value: fromBase64(pair.value ?? ''),
      createRevision: Number(pair.create_revision),
      modRevision: Number(pair.mod_revision),
      version: Number(pair.version),
      lease: pair.lease ?? '0',
    }
  )
}

export async function readLease(id: string): Promise<Lease> {
  const reply = (await post('/page/v3/lease/timetolive', { ID: id })) as {
    TTL?: string
    grantedTTL?: string
  }
  return { secondsLeft: Number(reply.TTL ?? 0), secondsGranted: Number(reply.grantedTTL ?? 0) }
}

export function get(path: string, signal?: AbortSignal): Promise<unknown> {
  return request(path, { signal: signal ?? null })
}

export function post(path: string, body: unknown): Promise<unknown> {
  return request(path, { method: 'POST', body: JSON.stringify(body) })
}

async function request(path: string, options: RequestInit): Promise<unknown> {
  const headers = token === undefined ? {} : { authorization: token }
  const signal = AbortSignal.any([
    AbortSignal.timeout(timeoutMs),
    ...(options.signal ? [options.signal] : []),
  ])
  const response = await fetch(path, { ...options, headers, signal }).catch(() => undefined)
  if (response === undefined) throw new RequestError('offline', 'The server does not answer.')
  const text = await response.text().catch(() => undefined)
  if (text === undefined) throw new RequestError('offline', 'The server does not answer.')
  if (response.ok) return JSON.parse(text)
  throw errorOf(response.status, text)
}

function errorOf(status: number, text: string): RequestError {
  let message = text.trim()
  try {
    message = JSON.parse(text).message ?? message
  } catch {
    // The text is the message.
  }
  const words = message.replace(/^etcdserver: /, '')
  if (/user name is empty|invalid auth token|revision of auth store is old/.test(message)) {
    return new RequestError(
      'login',
      token === undefined ? 'Log in to see keys and topics.' : 'Your login has ended. Log in again.',
    )
  }
  if (/permission denied/.test(message)) return new RequestError('forbidden', 'This user may not read this.')
  if (/authentication failed/.test(message)) return new RequestError('login', 'Name or password is wrong.')
  return new RequestError('other', words === '' ? `The server answered with status ${status}.` : words)
}
