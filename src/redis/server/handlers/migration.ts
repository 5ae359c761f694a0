// MIGRATE. Redis blocks until the target has replied; here other clients go on. So a watch begins before the keys are read, and
// the transaction that deletes them runs only if none has changed.
import type { Reply } from '../../codec/index.ts'
import { groupsWatchName } from '../../commands/index.ts'
import { type Client, Target } from '../clients/index.ts'
import { isError, ok, type Replies, Request, type SideSession } from '../requests/index.ts'
import { type MigrateRequest, readMigrateRequest } from './migrate-request.ts'

interface Dumped {
  readonly key: string
  readonly payload: string
  /** When the key expires, on the monotonic clock. Undefined if it has no TTL. */
  readonly expiresMs: number | undefined
}

/** The memory of a key during the transfer, besides its name and its payload: its requests, its watches and its reply. */
const keyBytes = 3_000

const noKey: Reply = { status: 'NOKEY' }
const onlyCopy: Reply = {
  error:
    'ERR In an always-writable cluster, MIGRATE could delete a write that it has not seen. ' +
    'Use COPY, a database from 1 to 15, or --redis-mode consistent',
}
const severalVersions: Reply = {
  error: 'ERR A key has several versions, and MIGRATE would move only one. Merge them with VSET, or use COPY',
}
const changed: Reply = {
  error:
    'ERR A key may have changed during MIGRATE, so the keys stay here, and an older copy is at the target. Retry with REPLACE',
}

/** One run of MIGRATE. */
export class Migration {
  /** An estimate of its memory. */
  heldBytes = 0
  readonly #client: Client
  #target: Target | undefined

  constructor(client: Client) {
    this.#client = client
  }

  /** Runs the command and resolves with its reply. It may reject with a QuorateError. */
  async run(args: readonly string[]): Promise<Reply> {
    const request = readMigrateRequest(args)
    if ('refusal' in request) return request.refusal
    if (!request.isCopy && this.#client.mode.mayMissWrites?.()) return onlyCopy
    const { server } = this.#client
    const target = new Target(server.targets, request.timeoutMs)
    this.#target = target
    const addresses = await target.resolve(request.host)
    if (target.failure !== undefined || addresses === undefined) return target.failure ?? null
    if ('problem' in addresses) return { error: `ERR MIGRATE is refused: ${addresses.problem}` }
    const watcher = server.openSideSession(this.#client)
    try {
      return await this.#move(request, { target, addresses, watcher })
    } finally {
      target.close()
      watcher.end()
    }
  }

  /** Ends the transfer because the client has gone. */
  cancel(): void {
    this.#target?.close()
  }

  async #move(
    request: MigrateRequest,
    { target, addresses, watcher }: { target: Target; addresses: readonly string[]; watcher: SideSession },
  ): Promise<Reply> {
    const { keys, isCopy, account } = request
    if (keys.length === 0) return noKey
    const watched = isCopy ? ok : await this.#ask(watcher, ['WATCH', ...keys, ...keys.map(groupsWatchName)])
    if (isError(watched)) return watched
    const dumped = await this.#read(request)
    if ('refusal' in dumped) return dumped.refusal
    if (dumped.length === 0) return noKey
    for (const { key, payload } of dumped) this.heldBytes += keyBytes + 2 * key.length + payload.length
    if (!this.#client.link.measure()) target.close()

    await target.connect(addresses, request.port)
    // The keys are sent only after these replies: after a failed SELECT, they would go to database 0.
    const logins = account.length === 0 ? [] : [['AUTH', ...account]]
    const greeted = await target.exchange([...logins, ['SELECT', `${request.database}`]])
    const refusal = errorAmong(greeted) ?? target.failure
    if (refusal !== undefined) return refusal
    const nowMs = this.#client.server.targets.time.monotonicMs()
    const replies = await target.exchange(dumped.map((one) => restoreOf(one, request.replaces, nowMs)))
    const failure = errorAmong(replies) ?? (replies.length < dumped.length ? target.failure : undefined)
    target.close()

    const moved = dumped.filter((_, at) => replies[at] === '+OK').map(({ key }) => key)
    const kept = isCopy || moved.length === 0 ? undefined : await this.#delete(watcher, moved)
    return kept ?? failure ?? ok
  }

  /** Dumps the keys that exist, in one transaction. It uses a further session, because EXEC would end the watch of the first. */
  async #read({ keys, isCopy }: MigrateRequest): Promise<readonly Dumped[] | { readonly refusal: Reply }> {
    const { server, mode } = this.#client
    const names = mode.hasVersions && !isCopy ? ['DUMP', 'PTTL', 'VGET'] : ['DUMP', 'PTTL']
    const reader = server.openSideSession(this.#client)
    const requests = keys.flatMap((key) => names.map((name) => [name, key]))
    const replies = await this.#transact(reader, requests).finally(() => reader.end())
    if (!Array.isArray(replies)) return { refusal: replies }
    // WRONGTYPE is ignored: VGET gives it for any key that is no string, and only strings have versions.
    const refusal = replies.find((reply) => isError(reply) && !reply.error.startsWith('WRONGTYPE'))
    if (refusal !== undefined) return { refusal }
    const nowMs = server.targets.time.monotonicMs()
    const dumped: Dumped[] = []
    for (const [at, key] of keys.entries()) {
      const [payload, ttl, versions] = replies.slice(at * names.length, (at + 1) * names.length)
      if (Array.isArray(versions) && versions[1].length > 1) return { refusal: severalVersions }
      if (typeof payload === 'string')
        dumped.push({ key, payload, expiresMs: Number(ttl) < 0 ? undefined : nowMs + Number(ttl) })
    }
    return dumped
  }

  /** Deletes the moved keys if none has changed. Resolves with undefined on success, or else with the error. */
  async #delete(watcher: SideSession, keys: readonly string[]): Promise<Reply | undefined> {
    for (const args of [['MULTI'], ['DEL', ...keys]]) await this.#ask(watcher, args)
    const [result = null] = await this.#client.server.turns.run<Replies>(() =>
      this.#client.mode.mayMissWrites?.() ? [changed] : watcher.run(new Request(['EXEC'])),
    )
    const reply: Reply = Array.isArray(result) ? result[0] : result
    if (typeof reply === 'number') return undefined
    if (!isError(reply) || reply === changed) return changed
    return { error: `${reply.error} (This is about deleting the keys here. The target has a copy.)` }
  }

  async #transact(session: SideSession, requests: readonly (readonly string[])[]): Promise<Reply> {
    for (const args of [['MULTI'], ...requests]) {
      const reply = await this.#ask(session, args)
      if (isError(reply)) return reply
    }
    return this.#ask(session, ['EXEC'])
  }

  async #ask(session: SideSession, args: readonly string[]): Promise<Reply> {
    const [reply = null] = await this.#client.server.turns.run<Replies>(() => session.run(new Request(args)))
    return reply
  }
}

/** Returns the RESTORE request for a key. A remaining TTL is at least 1 ms, because 0 would mean none. */
function restoreOf({ key, payload, expiresMs }: Dumped, replaces: boolean, nowMs: number): readonly string[] {
  const ttlMs = expiresMs === undefined ? 0 : Math.max(1, Math.ceil(expiresMs - nowMs))
  return ['RESTORE', key, `${ttlMs}`, payload, ...(replaces ? ['REPLACE'] : [])]
}

function errorAmong(lines: readonly string[]): Reply | undefined {
  const line = lines.find((one) => one !== '+OK')
  return line === undefined
    ? undefined
    : { error: `ERR Target instance replied with error: ${line.slice(1)}` }
}
