import { finish, isSteps, type NodeId, type Steps } from '../../base/util/index.ts'
import type { MemoryLimit } from '../administration/index.ts'
import { type Reply, sizeOfReply } from '../codec/index.ts'
import { Client, type Link, type ServerState } from './client.ts'
import { Executor } from './executor.ts'
import type { Login } from './login.ts'
import { beginning, record, rejected } from './observation.ts'
import type { Request } from './request.ts'
import { type Batch, isReady, ok, type Replies, type Work, watchBroken } from './store.ts'
import type { Presence } from './waiting-clients.ts'

/** A pipeline, with the state of the connection that its commands depend on. */
export interface PipelineCall {
  readonly batches: readonly Batch[]
  readonly databaseNumber: number
  readonly version: 2 | 3
  /** The name of the client. */
  readonly name: string
  readonly isNoLoop: boolean
  readonly tracksScripts: boolean
  /** The WATCH requests of the client that still count. */
  readonly watchCount: number
}

/** The client that a stand-in acts for. */
export interface Caller {
  readonly node: NodeId
  readonly id: number
  readonly remote: string
  readonly login: Login
  isCutOff(): boolean
}

/** The rest of a pipeline waits for the next call when the replies have this size. */
const repliesBytesMax = 4 * 1024 * 1024
/** A pause reads the clock, which costs a tenth of a GET. */
const quickPerStep = 16
/** A quick request adds less memory than this to that of its arguments. */
const quickGrowthBytesMax = 2_048
const nothing = (): void => undefined
const alwaysHere = (): Presence => 'here'

/** Runs the pipelines of one client on the consistent databases, on the node that executes them. */
export class StandIn {
  readonly client: Client
  /** Called in the task in which the blocked request of `run` gets an element. */
  onServed: (reply: Reply) => void = nothing
  /** Asked before that. */
  presence: () => Presence = alwaysHere
  readonly #executor: Executor
  #watchCount = 0

  constructor(server: ServerState, { node, id, remote, login, isCutOff }: Caller) {
    const link: Link = {
      node,
      id,
      remote,
      isCutOff,
      presence: () => this.presence(),
      served: (reply) => this.onServed(reply),
      push: nothing,
      close: nothing,
      measure: () => true,
    }
    this.client = new Client(server, link, login)
    this.#executor = new Executor(this.client)
  }

  get isWatching(): boolean {
    return this.#watchCount > 0
  }

  /**
   * The replies to the first batches, one each. A promise if the only batch has blocked. `goesOn` is called between batches, and
   * ends the run if it returns false.
   */
  *run(call: PipelineCall, goesOn: () => boolean): Steps<Replies> {
    const { client } = this
    const { blocking } = client.server
    client.databaseNumber = call.databaseNumber
    client.version = call.version
    client.name = call.name
    client.isNoLoop = call.isNoLoop
    client.tracksScripts = call.tracksScripts
    const quick =
      call.isNoLoop || !call.batches.every(isQuick)
        ? undefined
        : this.runQuick(call.batches.map(firstOf), call)
    if (quick !== undefined) return quick
    const all: Reply[] = []
    let [bytes, quickCount] = [0, 0]
    for (const batch of call.batches) {
      const limit = this.#evictionBefore(batch)
      if (limit !== undefined) yield* limit.evict()
      const work = this.#start(batch, call.watchCount)
      const replies = isSteps(work) ? yield* work : work
      if (batch.isTransaction && this.isWatching) this.unwatch()
      if (blocking.isDue) yield* blocking.serve()
      if (!isReady(replies)) return replies
      if (all.push(replies[0] as Reply) === call.batches.length) break
      bytes += sizeOfReply(replies[0] as Reply, repliesBytesMax)
      if (bytes >= repliesBytesMax) break
      if (isQuick(batch) && ++quickCount < quickPerStep) continue
      quickCount = 0
      yield
      if (!goesOn()) break
    }
    return all
  }

  /**
   * Like `run`, for quick requests, whose only key comes first. Undefined, and nothing has run, if they could cause work that
   * needs steps: notifications, an eviction, or the service of blocked clients.
   */
  runQuick(
    requests: readonly Request[],
    caller: Pick<PipelineCall, 'databaseNumber' | 'name'>,
  ): readonly Reply[] | undefined {
    const { client } = this
    const { blocking, publisher } = client.server
    const { databaseNumber } = caller
    client.databaseNumber = databaseNumber
    client.name = caller.name
    let growthBytes = 0
    for (const request of requests) {
      if (blocking.awaits(databaseNumber, request.args[1] ?? '')) return undefined
      if (request.command.access === 'write') growthBytes += request.heldBytes + quickGrowthBytesMax
    }
    if (publisher.classes.setting !== '' || (growthBytes > 0 && !client.hasRoomFor(growthBytes)))
      return undefined
    const database = client.server.databaseOf(databaseNumber)
    const all: Reply[] = []
    let bytes = 0
    for (const request of requests) {
      const beganMs = beginning(client, request, 'toplevel')
      const reply = record(client, request, beganMs, finish(database.start(request)))
      all.push(reply)
      bytes += sizeOfReply(reply, repliesBytesMax)
      if (bytes >= repliesBytesMax) break
    }
    return all
  }

  unwatch(): void {
    this.#watchCount = 0
    this.#executor.unwatch()
  }

  /** The counts of the watches differ if another leader has taken one, and then changes may have gone unnoticed. */
  #start(batch: Batch, watchCount: number): Work {
    const { requests, isTransaction } = batch
    if (isTransaction) {
      if (watchCount === 0 && this.isWatching) this.unwatch()
      if (watchCount !== this.#watchCount) return [watchBroken]
    } else if (requests[0]?.command.name === 'WATCH') return this.#watch(requests[0], watchCount)
    const shortage = this.#shortageFor(requests)
    if (shortage === undefined) return this.#executor.start(batch)
    return [
      isTransaction ? { error: `EXECABORT Transaction discarded because of: ${shortage.error}` } : shortage,
    ]
  }

  #watch({ args }: Request, watchCount: number): Work {
    if (watchCount === 0) this.unwatch()
    if (watchCount !== this.#watchCount) return [ok]
    this.#watchCount++
    return this.#executor.watch(args.slice(1))
  }

  #evictionBefore({ requests }: Batch): MemoryLimit | undefined {
    for (const request of requests) {
      const limit = this.client.evictionBefore(request)
      if (limit !== undefined) return limit
    }
    return undefined
  }

  #shortageFor(requests: readonly Request[]): { readonly error: string } | undefined {
    for (const request of requests) {
      const shortage = request.command.access === 'write' ? this.client.shortageFor(request.args) : undefined
      if (shortage === undefined) continue
      rejected(this.client, request, shortage, 'toplevel')
      return shortage
    }
    return undefined
  }
}

function firstOf({ requests }: Batch): Request {
  return requests[0] as Request
}

function isQuick({ requests, isTransaction }: Batch): boolean {
  return !isTransaction && requests[0]?.isQuick === true
}
