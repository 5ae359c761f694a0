import { present, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Client } from './client.ts'
import { observed } from './observation.ts'
import { withLoadedScripts } from './replicated-scripts.ts'
import type { Request } from './request.ts'
import { runSessionCommand } from './session-commands.ts'
import {
  alone,
  type Batch,
  type ConsistentStore,
  isReady,
  type Later,
  type Replies,
  type Work,
} from './store.ts'

/** A batch for the leader, or replies that only wait for their place, such as QUEUED. */
type Item = Batch | readonly Reply[]

const itemCountMax = 512
const heldBytesMax = 1024 * 1024
/** The memory of a watched key at the leader, besides its name. */
const watchedKeyBytes = 400

/** The requests of one client that travel to the leader of the consistent databases together. */
export class Pipeline {
  readonly #client: Client
  #store: ConsistentStore | undefined
  #items: Item[] = []
  /** While it has only quick requests, they are here instead of in `#items`. */
  #quick: Request[] = []
  #itemBytes = 0
  #watchedBytes = 0

  constructor(client: Client) {
    this.#client = client
  }

  get isEmpty(): boolean {
    return this.#items.length + this.#quick.length === 0
  }

  get hasRoom(): boolean {
    return this.#items.length + this.#quick.length < itemCountMax && this.#itemBytes < heldBytesMax
  }

  /** An estimate of the memory of the requests and the watched keys. */
  get heldBytes(): number {
    return this.#itemBytes + this.#watchedBytes
  }

  add(item: Item): void {
    this.#endQuick()
    this.#items.push(item)
    this.#itemBytes += bytesOf(item)
  }

  /** Adds a quick request that has the right number of arguments. */
  addQuick(request: Request): void {
    if (this.#items.length === 0) this.#quick.push(request)
    else this.#items.push(alone(request))
    this.#itemBytes += request.heldBytes
  }

  /** Like `flush`, by `ConsistentStore.executeQuick`. Undefined: call `flush`. */
  flushQuick(later: Later): readonly Reply[] | 'later' | undefined {
    if (this.#quick.length === 0) return undefined
    const replies = this.#open().executeQuick?.(this.#quick, (found) =>
      later(
        isReady(found) ? this.#takeQuick(found) : found.then((ready) => this.#takeQuick(ready), failPipeline),
      ),
    )
    return typeof replies === 'object' ? this.#takeQuick(replies) : replies
  }

  /** The replies to the first items. The leader may leave the others for the next call. */
  flush(): Replies {
    this.#endQuick()
    const batches = this.#items.filter(isBatch)
    const replies = batches.length === 0 ? [] : this.#open().execute(batches, this.#form())
    return isReady(replies) ? this.#take(replies) : replies.then((ready) => this.#take(ready), failPipeline)
  }

  /** Runs a batch that cannot travel with others. The pipeline must be empty. */
  runAlone(batch: Batch): Replies {
    const { requests, isTransaction } = batch
    const [first] = requests
    if (first?.command.name === 'WATCH')
      this.#watchedBytes += first.heldBytes + watchedKeyBytes * first.args.length
    if (!isTransaction || !requests.some(usesConnection)) return this.#open().execute([batch], this.#form())
    return this.#runMixed(requests)
  }

  unwatch(): void {
    this.#watchedBytes = 0
    this.#store?.unwatch()
  }

  /** The commands of a transaction that use the connection run here, when the others have run at the leader. */
  async #runMixed(requests: readonly Request[]): Promise<readonly Reply[]> {
    const sent = requests.filter((request) => !usesConnection(request) || request.command.name === 'SELECT')
    const [reply = null] = await this.#open().execute([{ requests: sent, isTransaction: true }], 'structured')
    if (!Array.isArray(reply)) return [reply]
    const replies = new Map(sent.map((request, at) => [request, reply[at] as Reply]))
    const all = await this.#client.server.turns.run(() => this.#complete(requests, replies))
    return [(await Promise.all(all)).flat()]
  }

  *#complete(requests: readonly Request[], replies: ReadonlyMap<Request, Reply>): Steps<Replies[]> {
    const client = this.#client
    const all: Replies[] = []
    for (const request of requests) {
      const reply = usesConnection(request) ? client.login.refusalOf(request) : replies.get(request)
      const run = (): Work => runSessionCommand(client, request)
      all.push(reply === undefined ? yield* stepsOf(observed(client, request, run)) : [reply])
      yield
    }
    return all
  }

  #endQuick(): void {
    if (this.#quick.length === 0) return
    this.#items = this.#quick.map(alone)
    this.#quick = []
  }

  #takeQuick(replies: readonly Reply[]): readonly Reply[] {
    this.#quick = replies.length === this.#quick.length ? [] : this.#quick.slice(replies.length)
    this.#itemBytes = 0
    for (const request of this.#quick) this.#itemBytes += request.heldBytes
    return replies
  }

  #take(replies: readonly Reply[]): readonly Reply[] {
    const taken: Reply[] = []
    let [itemCount, batchCount] = [0, 0]
    for (const item of this.#items) {
      if (!isBatch(item)) taken.push(...item)
      else if (batchCount < replies.length) taken.push(replies[batchCount++] as Reply)
      else break
      itemCount++
    }
    this.#items = this.#items.slice(itemCount)
    this.#itemBytes = this.#items.reduce((sum, item) => sum + bytesOf(item), 0)
    return taken
  }

  #form(): 'structured' | undefined {
    return this.#client.isSideSession ? 'structured' : undefined
  }

  #open(): ConsistentStore {
    const client = this.#client
    this.#store ??= withLoadedScripts(
      client,
      present(client.server.consistent, 'there are consistent databases').storeFor(client),
    )
    return this.#store
  }
}

/** Whether the request reads or changes the connection of its client, or the state of that node. */
export function usesConnection({ command }: Request): boolean {
  return command.kind === 'session' && !command.flags.has('atLeader')
}

/** An error reply would stand for one request, and all would run again. Any other exception closes the connection. */
function failPipeline(cause: unknown): never {
  throw new Error(`a pipeline has failed: ${cause}`, { cause })
}

function isBatch(item: Item): item is Batch {
  return !Array.isArray(item)
}

function bytesOf(item: Item): number {
  let bytes = 0
  if (isBatch(item)) for (const request of item.requests) bytes += request.heldBytes
  return bytes
}
