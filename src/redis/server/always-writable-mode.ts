import { finish, type NodeId, QuorateError, stringOf } from '../../base/util/index.ts'
import type { Administration, MemoryLimit } from '../admin-state/index.ts'
import type { Reply } from '../codec/index.ts'
import { alwaysWritableStringSizeMax } from '../commands/index.ts'
import { writeDumpedKey } from '../rdb/index.ts'
import { abandoned, type Client, type Engine, hasWrite, type Mode, mayStartWrite } from './clients/index.ts'
import { Executor, type StoreFactory } from './executor.ts'
import { afterLibraries, chunkBytes } from './handlers/index.ts'
import {
  type Batch,
  batchOf,
  type Done,
  errorReplies,
  isError,
  type Replies,
  Request,
  type Route,
  type Storage,
  type Store,
  type Work,
} from './requests/index.ts'
import type { Session } from './session.ts'

/** The storage prefetches the keys of up to this many requests at once. */
const aheadCountMax = 16
const longString: Reply = {
  error: 'TOOLARGE A string can have 5 MiB in the always-writable database, and 64 MiB in a consistent one',
}
const noEviction = {
  error:
    "OOM command not allowed when used memory > 'maxmemory'. In a cluster, only consistent databases evict: see --redis-mode",
}

export function alwaysWritableMode(
  { peers, databaseOf }: Engine,
  storage: Storage,
  storeFor: StoreFactory,
  { settings }: Administration,
): Mode {
  return {
    name: 'alwaysWritable',
    hasLeader: false,
    isClusterWide: false,
    allowsWaitsInScripts: false,
    hasVersions: true,
    routeFor: (client) => new ReplicaRoute(client, storeFor(new Executor(client))),
    hasAllKeys: () => !peers.isSharded(),
    // A cluster deletes a key long after its expiry, so a key with a TTL must not be cached there.
    mayCache: (key) =>
      peers.isAlone() || Number(finish(databaseOf(0).start(Request.probe(['PTTL', key])))) < 0,
    mayMissWrites: () => !peers.isAlone() || peers.usesPaxos?.() === true,
    memoryAdvice: () =>
      settings.current.policy === 'noeviction' || peers.isAlone() ? undefined : noEviction,
    prefetch(reader) {
      const coming = reader.readAhead(aheadCountMax)
      if (coming.length > 1) storage.prefetch(coming.map((args) => args.map(stringOf)))
    },
    async settled() {
      if (!storage.isDurable && !storage.isStalled)
        await new Promise<void>((resolve) => storage.whenDurable(resolve))
    },
  }
}

/** Passes the batches of a client to its chain of stores. Only requests for the same other replica travel in a pipeline. */
export class ReplicaRoute implements Route {
  readonly transactionBytesMax: number = Number.POSITIVE_INFINITY
  readonly #client: Client
  readonly #store: Store
  /** The replica that gets the pipeline. */
  #destination: NodeId | undefined

  constructor(client: Client, store: Store) {
    this.#client = client
    this.#store = store
  }

  evictionBefore(request: Request, queued: readonly Request[] = []): MemoryLimit | undefined {
    return this.#client.evictionBefore(request.command.name === 'EXEC' ? queued : [request])
  }

  refusalOf(batch: Batch): Reply | undefined {
    const client = this.#client
    if (batch.isTransaction) {
      for (const { args } of batch.requests) {
        const shortage = client.shortageFor(args)
        if (shortage !== undefined)
          return { error: `EXECABORT Transaction discarded because of: ${shortage.error}` }
      }
      return undefined
    }
    for (const arg of batch.args) if (arg.length > alwaysWritableStringSizeMax) return longString
    const shortage = batch.command.access === 'write' ? client.shortageFor(batch.args) : undefined
    // Even an empty transaction deletes expired keys. While writes are refused, nothing else would free memory.
    if (shortage !== undefined) client.server.local.databaseOf(0).atOnce(() => undefined)
    return shortage
  }

  run(batch: Batch): Replies {
    const { turns } = this.#client.server
    const mayStart = !hasWrite(batch) || mayStartWrite(this.#client, turns.beganMs)
    if (mayStart === false) return [abandoned]
    if (mayStart !== true) return mayStart.then(() => turns.run(() => this.run(batch)))
    if (!batch.requests.some(callsFunction)) return this.#store.execute(batch)
    return afterLibraries(this.#client, () => this.#store.execute(batch))
  }

  mayJoin(request: Request, { pipeline, queued }: Session): boolean {
    const destination = queued === undefined ? this.#store.destinationOf?.(request) : undefined
    if (pipeline.isEmpty) this.#destination = destination
    return destination !== undefined && destination === this.#destination
  }

  send(batches: readonly Batch[], done: Done): void {
    done(this.#forward(batches as readonly Request[]))
  }

  /** Forwards the first requests that still share a destination, or else passes the first one to the store. */
  async #forward(requests: readonly Request[]): Promise<readonly Reply[]> {
    const [client, store] = [this.#client, this.#store]
    const first = requests[0] as Request
    const mayStart =
      !requests.some(hasWrite) || mayStartWrite(client, client.server.admin.options.time.monotonicMs())
    if (mayStart === false) return requests.map(() => abandoned)
    if (mayStart !== true) return mayStart.then(() => this.#forward(requests))
    const destination = requests.length > 1 ? store.destinationOf?.(first) : undefined
    if (destination !== undefined) {
      const end = requests.findIndex((request) => store.destinationOf?.(request) !== destination)
      const replies = await store.forward?.(destination, end < 0 ? requests : requests.slice(0, end))
      if (replies !== undefined && replies.length > 0) return replies
    }
    try {
      return await client.server.turns.run(() => store.execute(first))
    } catch (error) {
      return errorReplies(error)
    }
  }

  watch({ args }: Request): Work {
    return this.#store.watch(args.slice(1))
  }

  unwatch(): void {
    this.#store.unwatch()
  }

  get heldBytes(): number {
    return this.#store.heldBytes
  }

  /** Reads the keys one by one, wherever they are, each as a whole. */
  async *dump(): AsyncIterable<string> {
    let cursor = '0'
    do {
      const [next, keys] = (await this.#read(['SCAN', cursor, 'COUNT', '1000'])) as [string, string[]]
      let text = ''
      for (const key of keys) {
        const [payload, expiresAt] = await this.#read(['DUMP', key], ['PEXPIRETIME', key])
        const endMs = Number(expiresAt) < 0 ? Number.POSITIVE_INFINITY : Number(expiresAt)
        if (typeof payload === 'string') text += writeDumpedKey(key, payload, endMs)
        if (text.length < chunkBytes) continue
        yield text
        text = ''
      }
      yield text
      cursor = next
    } while (cursor !== '0')
  }

  async #read(...all: readonly (readonly string[])[]): Promise<readonly Reply[]> {
    const requests = all.map((args) => new Request(args))
    const batch = batchOf(requests, requests.length > 1)
    const [reply = null] = await this.#client.server.turns.run<Replies>(() => this.#store.execute(batch))
    const error = Array.isArray(reply) ? reply.find(isError) : reply
    if (error !== undefined && isError(error)) throw new QuorateError('cancelled', error.error)
    // The scan cannot go on after a conversion, because the cursors of the two modes differ.
    if (this.#client.mode.name !== 'alwaysWritable')
      throw new QuorateError('cancelled', 'database 0 has become consistent')
    return reply as readonly Reply[]
  }
}

function callsFunction({ command }: Request): boolean {
  return command.kind === 'script' && command.name.startsWith('FCALL')
}
