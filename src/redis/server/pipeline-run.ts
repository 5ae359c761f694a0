import { afterSteps, isSteps, present, type Steps, stepsOf } from '../../base/util/index.ts'
import { isLong, type Reply, type ReplyWriter } from '../codec/index.ts'
import {
  Call,
  type Client,
  type Engine,
  hasWrite,
  rejected,
  runOnData,
  type Waiter,
} from './clients/index.ts'
import { startBatch, thenUnblock } from './dispatch.ts'
import { deletesDocuments } from './handlers/index.ts'
import {
  type Batch,
  isReady,
  ok,
  quickPerClockRead,
  type Replies,
  type ReplyForm,
  type Request,
  type Work,
  watchBroken,
} from './requests/index.ts'
import type { WatchedKeys } from './watched-keys.ts'

/** A pipeline of a client for the consistent databases. */
export interface PipelineCall {
  readonly client: Client
  readonly databaseNumber: number
  readonly batches: readonly Batch[]
  readonly form: ReplyForm | undefined
  /** The number of the client's WATCH requests that are still in force. */
  readonly watchCount: number
}

/** Where a pipeline runs. */
export interface PipelinePlace {
  readonly engine: Engine
  /** The keys that the client watches on that engine. */
  readonly watched: WatchedKeys
  /** Who waits for a blocked request. The default is the client itself. */
  readonly waiter?: Waiter | undefined
  /** Called between batches. The run ends if it returns false. */
  goesOn(): boolean
}

/** The rest of a pipeline waits for the next call when the replies have this size. */
const repliesBytesMax = 4 * 1024 * 1024

/** The loop in which the consistent databases run a pipeline: at the leader, for a client of any node, or at a follower. */
export class PipelineRun {
  readonly #pipeline: PipelineCall
  readonly #place: PipelinePlace
  readonly #call: Call
  readonly #out: ReplyWriter
  #quickCount = 0
  /** The first batches that are known to have no write. */
  #readCount = 0
  /** Set when no further batch runs. */
  #result: Replies | undefined

  constructor(pipeline: PipelineCall, place: PipelinePlace) {
    const { client, databaseNumber, form } = pipeline
    const out = client.server.replyWriter
    this.#pipeline = pipeline
    this.#place = place
    this.#out = out
    this.#call = new Call(
      client,
      place.engine,
      databaseNumber,
      place.waiter ?? client,
      form === 'structured' ? undefined : out,
    )
  }

  /**
   * Returns one reply for each of the first batches, or a promise of them if the only one has blocked, or if the last one is a
   * long query. Call it in `runIsolated`.
   */
  start(): Work {
    const { client, form } = this.#pipeline
    client.server.turns.noteRequest()
    this.#out.beginPipeline(client.version, form === 'joined')
    const steps = this.#proceed()
    return this.#result ?? this.#proceedInSteps(steps)
  }

  /** Runs batches until there is a result, or until one has steps. These are returned, and must end before the next call. */
  #proceed(): Steps<void> | undefined {
    const { batches } = this.#pipeline
    while (this.#result === undefined) {
      const batch = batches[this.#out.count] as Batch
      const steps =
        !batch.isTransaction && this.#isPlain(batch) ? this.#runPlain(batch) : this.#runBatch(batch)
      if (steps !== undefined) return steps
    }
    return undefined
  }

  /** Whether the request is a data command that needs no eviction or tracking before it runs. Nearly all requests are. */
  #isPlain({ command }: Request): boolean {
    if (command.kind !== 'data' || command.subcommands !== undefined || command.isSearch) return false
    const { client } = this.#call
    return command.access === 'read' || (!client.isNoLoop && client.hasRoom())
  }

  #runPlain(request: Request): Steps<void> | undefined {
    const call = this.#call
    const work = runOnData(call, request, 'toplevel', call.out)
    if (isLong(work) || call.engine.blocking.isDue) return this.#endPlain(work)
    return this.#add(work, request.isQuick)
  }

  *#endPlain(work: Reply | Steps<Reply>): Steps<void> {
    const { blocking } = this.#call.engine
    const reply = yield* stepsOf(work)
    if (blocking.isDue) yield* blocking.serve()
    const steps = this.#add(reply, false)
    if (steps !== undefined) yield* steps
  }

  #runBatch(batch: Batch): Steps<void> | undefined {
    if (!batch.isTransaction && batch.command.isSearch && this.#mustBeginCall(batch)) {
      this.#result = this.#out.endPipeline()
      return undefined
    }
    const { client, engine } = this.#call
    const needsRoom = hasWrite(batch) && !client.hasRoom()
    const work = thenUnblock(engine, needsRoom ? this.#makeRoomAndStart(batch) : this.#start(batch, true))
    return isSteps(work) ? this.#collectAfter(batch, work) : this.#collect(batch, work)
  }

  /**
   * Whether a search command must wait for the next call, because it may go on in the background. The replies of earlier writes
   * belong into the log with their effects, and a call that deletes documents may run twice.
   */
  #mustBeginCall(request: Request): boolean {
    const { batches } = this.#pipeline
    const { count } = this.#out
    if (request.command.access === 'write') return count > 0 && deletesDocuments(request)
    while (this.#readCount < count && !hasWrite(batches[this.#readCount] as Batch)) this.#readCount++
    return this.#readCount < count
  }

  *#proceedInSteps(first: Steps<void> | undefined): Steps<Replies> {
    for (let steps = first; steps !== undefined; steps = this.#proceed()) yield* steps
    return present(this.#result, 'a run without further steps has ended')
  }

  #collect(batch: Batch, replies: Replies): Steps<void> | undefined {
    if (batch.isTransaction) this.#place.watched.clear()
    if (isReady(replies)) return this.#add(replies[0] as Reply, !batch.isTransaction && batch.isQuick)
    const earlier = this.#out.count === 0 ? undefined : this.#out.endPipeline()
    this.#result = earlier === undefined ? replies : replies.then((last) => [...earlier, ...last])
    return undefined
  }

  *#collectAfter(batch: Batch, work: Steps<Replies>): Steps<void> {
    const steps = this.#collect(batch, yield* work)
    if (steps !== undefined) yield* steps
  }

  /** Takes the reply to a batch, and decides whether the run ends, pauses or goes on. */
  #add(reply: Reply, isQuick: boolean): Steps<void> | undefined {
    const out = this.#out
    out.add(reply, repliesBytesMax)
    if (out.count === this.#pipeline.batches.length || out.repliesBytes >= repliesBytesMax)
      this.#result = out.endPipeline()
    else if (!isQuick || ++this.#quickCount % quickPerClockRead === 0) {
      if (this.#call.client.server.turns.isSliceOver) return this.#pause()
      this.#askToGoOn()
    }
    return undefined
  }

  *#pause(): Steps<void> {
    yield
    this.#askToGoOn()
  }

  #askToGoOn(): void {
    if (!this.#place.goesOn()) this.#result = this.#out.endPipeline()
  }

  #makeRoomAndStart(batch: Batch): Work {
    const limit = this.#call.client.evictionBefore(batch.requests)
    return afterSteps<void, Replies>(limit?.evict(), () => this.#start(batch, false))
  }

  /**
   * Starts a batch. A transaction fails if this node has not seen all its WATCH requests: another leader has taken one, so
   * changes may have gone unnoticed.
   */
  #start(batch: Batch, hasRoom: boolean): Work {
    const { watched } = this.#place
    if (batch.isTransaction) {
      if (!this.#hasAllWatches()) return [watchBroken]
    } else if (batch.command.name === 'WATCH')
      return this.#hasAllWatches() ? watched.add(this.#call, batch.args.slice(1)) : [ok]
    const shortage = hasRoom ? undefined : this.#shortageFor(batch)
    return shortage === undefined ? startBatch(this.#call, batch, watched.watch) : [shortage]
  }

  /** Whether this node has all watches of the client. Watches that the client has ended are dropped first. */
  #hasAllWatches(): boolean {
    const { watched } = this.#place
    const { watchCount } = this.#pipeline
    if (watchCount === 0) watched.clear()
    return watchCount === watched.requestCount
  }

  #shortageFor({ requests, isTransaction }: Batch): Reply | undefined {
    const { client } = this.#call
    for (const request of requests) {
      const shortage = request.command.access === 'write' ? client.shortageFor(request.args) : undefined
      if (shortage === undefined) continue
      rejected(client, request, shortage, 'toplevel')
      return isTransaction
        ? { error: `EXECABORT Transaction discarded because of: ${shortage.error}` }
        : shortage
    }
    return undefined
  }
}
