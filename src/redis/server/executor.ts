import { afterSteps, eachInSteps, finish, isSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import { isLong, type Reply, type ReplyWriter, sizeOfReply } from '../codec/index.ts'
import { replyTooLarge, type Watch } from '../commands/index.ts'
import {
  beginning,
  type Call,
  type Client,
  type Context,
  ended,
  rejected,
  runOnData,
  showToMonitors,
} from './clients/index.ts'
import {
  inAttempts,
  publish,
  pubsubSubcommands,
  runBlockingCommand,
  runScript,
  runSessionCommand,
  runSubcommand,
  runsInAttempts,
  waitForReplicas,
} from './handlers/index.ts'
import {
  type Batch,
  type Database,
  holdsTooMuch,
  inList,
  isReady,
  ok,
  type Replies,
  type Request,
  replyBytesMax,
  type Store,
  type Work,
  watchBroken,
} from './requests/index.ts'

/** Builds the chain of stores for one client. */
export type StoreFactory = (executor: Executor) => Store

/** The outcome of a batch on a scratch database. */
export interface DryRun {
  readonly replies: Replies
  /** Delivers the messages that the batch has published. Call it when its writes are committed. */
  publish(): Promise<void>
}

/** Executes the batches of one client on this node. It is the last store of every chain. */
export class Executor implements Store {
  readonly client: Client
  #call: Call
  #watch: Watch | undefined

  constructor(client: Client) {
    const { server } = client
    // SELECT can change the database within a transaction or script.
    const database: Database = {
      start: (request, out) => {
        request.isNoTouch = client.status.isNoTouch && request.command.name !== 'TOUCH'
        return server.databaseOf(client.databaseNumber).start(request, out)
      },
      atOnce: (run) => server.databaseOf(client.databaseNumber).atOnce(run),
    }
    this.client = client
    this.#call = { client, database, isInTransaction: false, out: undefined }
  }

  /** The commands of the next batches write their stored data there. Undefined: they return it. */
  replyTo(out: ReplyWriter | undefined): void {
    if (out !== this.#call.out) this.#call = { ...this.#call, out }
  }

  /** As `start`, for a single data command of a client without NOLOOP. Pass its reply to the writer before the next one runs. */
  startOnData(request: Request): Reply | Steps<Reply> {
    return runOnData(this.#call, request, 'toplevel', this.#call.out)
  }

  execute(batch: Batch): Replies {
    const work = this.thenUnblock(this.start(batch))
    return isSteps(work) ? this.#runSteps(work) : work
  }

  #runSteps(steps: Steps<Replies>): Replies {
    return this.client.server.turns.run(() => steps)
  }

  /** Begins the batch. The caller runs its steps, and then serves the blocked clients. */
  start(batch: Batch): Work {
    return this.#start(batch, this.#watch)
  }

  #start(batch: Batch, watch: Watch | undefined): Work {
    return this.client.isNoLoop ? this.#startAsWriter(batch, watch) : start(this.#call, batch, watch)
  }

  #startAsWriter(batch: Batch, watch: Watch | undefined): Work {
    const { client } = this
    if (batch.requests.every(({ command }) => command.access === 'read'))
      return start(this.#call, batch, watch)
    return client.server.tracking.asWriter(client, () => start(this.#call, batch, watch))
  }

  /** Like `execute`, for a store that must do more in the same turn. Nothing runs before the first step. */
  prepare(batch: Batch): Steps<Replies> {
    return this.#prepared(batch, this.#watch)
  }

  *#prepared(batch: Batch, watch: Watch | undefined): Steps<Replies> {
    return yield* this.#unblockAfter(this.#start(batch, watch))
  }

  /** Executes the batch on another database without a pause. It ignores the watch, which an earlier run could have broken. */
  dryRun(batch: Batch, database: Database): DryRun {
    const { scripts, turns, publisher } = this.client.server
    const call = { ...this.#call, database: publisher.observe(database, 0) }
    const { result, messages } = publisher.withhold(() =>
      scripts.together(() => finish(start(call, batch, undefined))),
    )
    return {
      replies: result,
      publish: async () => {
        for (const message of messages) await turns.run(() => publisher.publish(message))
      },
    }
  }

  /** Blocked clients get what a batch has added before the next batch can take it. */
  thenUnblock(work: Work): Work {
    return isSteps(work) || this.client.server.blocking.isDue ? this.#unblockAfter(work) : work
  }

  *#unblockAfter(work: Work): Steps<Replies> {
    const { blocking } = this.client.server
    const replies = isSteps(work) ? yield* work : work
    if (blocking.isDue) yield* blocking.serve()
    return replies
  }

  *watch(keys: readonly string[]): Steps<Replies> {
    const { server, databaseNumber } = this.client
    this.#watch ??= server.watch()
    yield* eachInSteps(keys, (key) => this.#watch?.add(key, databaseNumber))
    return [ok]
  }

  unwatch(): void {
    const steps = this.#watch?.end()
    if (steps !== undefined) void this.client.server.turns.run(() => steps)
    this.#watch = undefined
  }

  get isWatching(): boolean {
    return this.#watch !== undefined
  }

  get watchedKeys(): readonly string[] {
    return this.#watch?.keys() ?? []
  }

  get isWatchBroken(): boolean {
    return this.#watch?.isBroken === true
  }

  get heldBytes(): number {
    return this.#watch?.heldBytes ?? 0
  }
}

function start(call: Call, { requests, isTransaction }: Batch, watch: Watch | undefined): Work {
  if (isTransaction) return runTransaction({ ...call, isInTransaction: true }, requests, watch)
  return startRequest(call, requests[0] as Request, 'toplevel')
}

/** Each request runs here: alone, in a transaction, or called by a script. */
function startRequest(call: Call, request: Request, context: Context): Work {
  if (runsOnKeyspace(request, context)) {
    const out = context === 'lua' ? undefined : call.out
    const work = runOnData(call, request, context, out)
    return isLong(work) ? takenAfter(work, out) : [out === undefined ? work : out.take(work)]
  }
  const beganMs = beginning(call.client, request, context)
  return ended(call.client, request, beganMs, dispatch(call, request))
}

function* takenAfter(steps: Steps<Reply>, out: ReplyWriter | undefined): Steps<Replies> {
  const reply = yield* steps
  return [out === undefined ? reply : out.take(reply)]
}

function dispatch(call: Call, request: Request): Work {
  const { command } = request
  const { problem } = request
  if (problem !== undefined) return [problem]
  switch (command.kind) {
    case 'script':
      return runsInAttempts(call.client)
        ? evaluateInAttempts(call, request)
        : afterSteps<Reply, Replies>(evaluate(call, request), (reply) => [reply])
    case 'blocking':
      return runBlockingCommand(call, request)
    case 'wait':
      return waitForReplicas(call, request)
    case 'publish':
      return inList(publish(call.client, request))
    case 'pubsub':
      return runSubcommand(pubsubSubcommands, call.client, request)
    default:
      return runSessionCommand(call.client, request)
  }
}

function runsOnKeyspace(request: Request, context: Context): boolean {
  const { command, args } = request
  // A script cannot wait, neither in XREAD nor for other nodes.
  if (context === 'lua') return command.data !== undefined
  // Only MEMORY USAGE is about a key.
  if (command.name === 'MEMORY' && args.length > 1) return request.subcommand?.name === 'memory|usage'
  return command.kind === 'data' || command.kind === 'unknown'
}

function evaluateInAttempts(call: Call, request: Request): Work {
  return inAttempts(
    call.client,
    request,
    () => [finish(evaluate(call, request))],
    (error) => [error],
  )
}

function evaluate(call: Call, request: Request): Reply | Steps<Reply> {
  const { tracksScripts, server } = call.client
  if (!tracksScripts) return runScript(call, request, startRequest)
  return server.tracking.runScript(call, request, (tracked) => runScript(tracked, request, startRequest))
}

/** As in Redis, permissions are checked again: they may have been revoked since a request was queued. */
function* runTransaction(call: Call, requests: readonly Request[], watch: Watch | undefined): Steps<Replies> {
  if (watch?.isBroken === true) return [watchBroken]
  const all: Replies[] = []
  const { server, login } = call.client
  const writtenBefore = server.writtenBytes()
  let bytesLeft = replyBytesMax
  showToMonitors(call.client, ['multi'])
  for (const request of requests) {
    // A short request such as RENAME can add a long string to the log.
    const mayWrite = request.command.access !== 'read' && request.command.kind !== 'session'
    const isFull = mayWrite && server.isTooMuch(server.writtenBytes() - writtenBefore)
    const refusal = login.refusalOf(request) ?? (isFull ? holdsTooMuch : undefined)
    if (refusal !== undefined) rejected(call.client, request, refusal, 'multi')
    const replies = refusal === undefined ? yield* stepsOf(startRequest(call, request, 'multi')) : [refusal]
    // Replies that are too large to be sent are not kept.
    all.push(bytesLeft < 0 && isReady(replies) ? [replyTooLarge] : replies)
    if (isReady(replies)) bytesLeft -= sizeOfReply(replies, bytesLeft)
    yield
  }
  showToMonitors(call.client, ['exec'])
  return all.every(isReady) ? [joined(all)] : Promise.all(all).then((ready) => [joined(ready)])
}

/** `flat` takes ten times as long. */
function joined(all: readonly (readonly Reply[])[]): readonly Reply[] {
  const flat: Reply[] = []
  for (const replies of all) for (const reply of replies) flat.push(reply)
  return flat
}
