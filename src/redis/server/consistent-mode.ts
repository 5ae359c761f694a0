import { present, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Client, type Mode, observed, rejected } from './clients/index.ts'
import { runSessionCommand, withLoadedScripts } from './handlers/index.ts'
import { closeIfForbidden, usesConnection } from './pipeline.ts'
import {
  type Batch,
  type ConsistentStore,
  type Done,
  executeOn,
  isReady,
  type Replies,
  type ReplyForm,
  type Request,
  type Route,
  type Work,
} from './requests/index.ts'

/** The memory of a watched key at the leader, besides its name. */
const watchedKeyBytes = 400

export function consistentMode(hasReplica: () => boolean): Mode {
  return {
    name: 'consistent',
    hasLeader: true,
    isClusterWide: true,
    allowsWaitsInScripts: true,
    hasVersions: false,
    routeFor: (client) => new LeaderRoute(client),
    hasAllKeys: hasReplica,
  }
}

/** Takes the batches of a client to the leader of the consistent databases. */
class LeaderRoute implements Route {
  /** A transaction travels as one RPC. */
  readonly transactionBytesMax = 144 * 1024 * 1024
  heldBytes = 0
  readonly #client: Client
  readonly #store: ConsistentStore

  constructor(client: Client) {
    const databases = present(client.server.consistent, 'there are consistent databases')
    this.#client = client
    this.#store = withLoadedScripts(client, databases.storeFor(client))
  }

  send(batches: readonly Batch[], done: Done, areAdjacent: boolean): void {
    this.#store.execute(batches, done, this.#form(areAdjacent))
  }

  run(batch: Batch): Replies {
    if (batch.isTransaction) {
      if (batch.requests.some(usesConnection)) return this.#runMixed(batch.requests)
    } else if (batch.problem !== undefined) {
      rejected(this.#client, batch, batch.problem, 'toplevel')
      return [batch.problem]
    }
    return executeOn(this.#store, [batch], this.#form(false))
  }

  watch(request: Request): Replies {
    this.heldBytes += request.heldBytes + watchedKeyBytes * request.args.length
    return this.run(request)
  }

  unwatch(): void {
    this.heldBytes = 0
    this.#store.unwatch()
  }

  /**
   * Runs a transaction with commands that use the connection. Those run on this node, after the others have run at the leader.
   */
  async #runMixed(requests: readonly Request[]): Promise<readonly Reply[]> {
    const sent = requests.filter((request) => !usesConnection(request) || request.command.name === 'SELECT')
    const { accessCount } = this.#client.login
    const [reply = null] = await executeOn(
      this.#store,
      [{ requests: sent, isTransaction: true }],
      'structured',
    )
    if (!Array.isArray(reply)) return [reply]
    if (this.#client.login.accessCount !== accessCount) closeIfForbidden(this.#client, sent)
    const replies = new Map(sent.map((request, at) => [request, reply[at] as Reply]))
    const all: Replies[] = []
    while (all.length < requests.length) {
      await this.#client.server.turns.run(() => this.#complete(requests, replies, all))
      await all.at(-1)
    }
    return [(await Promise.all(all)).flat()]
  }

  /**
   * Appends replies to `all`, up to the first request that waits. Going on could let a SUBSCRIBE overtake an earlier UNSUBSCRIBE.
   */
  *#complete(
    requests: readonly Request[],
    replies: ReadonlyMap<Request, Reply>,
    all: Replies[],
  ): Steps<void> {
    const client = this.#client
    while (all.length < requests.length) {
      const request = requests[all.length] as Request
      const reply = usesConnection(request) ? client.login.refusalOf(request) : replies.get(request)
      const run = (): Work => runSessionCommand(client, request, client.server.local)
      if (reply !== undefined) all.push([reply])
      // A SELECT has also run at the leader, which has shown it to monitors and counted it, so it is not observed again.
      else all.push(yield* stepsOf(replies.has(request) ? run() : observed(client, request, run)))
      if (!isReady(all.at(-1) as Replies)) return
      yield
    }
  }

  #form(areAdjacent: boolean): ReplyForm | undefined {
    if (this.#client.isSideSession) return 'structured'
    return areAdjacent ? 'joined' : undefined
  }
}
