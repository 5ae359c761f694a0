// Runs a batch on the engine of its call, in either replication mode.
import { afterFirstStep, afterSteps, finish, isSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import { isLong, type Reply, type ReplyWriter, sizeOfReply } from '../codec/index.ts'
import { replyTooLarge, type Watch } from '../commands/index.ts'
import {
  beginning,
  type Call,
  type Context,
  type Engine,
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
  runSearchCommand,
  runSessionCommand,
  runSubcommand,
  runsInAttempts,
  selectWithin,
  waitForReplicas,
} from './handlers/index.ts'
import {
  type Batch,
  holdsTooMuch,
  isReady,
  type Replies,
  type Request,
  replyBytesMax,
  type Work,
  watchBroken,
} from './requests/index.ts'

/** Begins a batch. The caller runs its steps, and then serves the blocked clients. */
export function startBatch(call: Call, batch: Batch, watch: Watch | undefined): Work {
  return call.client.isNoLoop ? startAsWriter(call, batch, watch) : startUntracked(call, batch, watch)
}

function startAsWriter(call: Call, batch: Batch, watch: Watch | undefined): Work {
  if (batch.requests.every(({ command }) => command.access === 'read'))
    return startUntracked(call, batch, watch)
  return call.client.server.tracking.asWriter(call, () => startUntracked(call, batch, watch))
}

/** Like `startBatch`, but does not tell client-side caching which client makes the writes. */
export function startUntracked(call: Call, batch: Batch, watch: Watch | undefined): Work {
  return batch.isTransaction
    ? runTransaction(call, batch.requests, watch)
    : startRequest(call, batch, 'toplevel')
}

/** Serves the blocked clients after `work`, so that they get what a batch has added before the next batch can take it. */
export function thenUnblock(engine: Engine, work: Work): Work {
  return isSteps(work) || engine.blocking.isDue ? unblockAfter(engine, work) : work
}

function* unblockAfter({ blocking }: Engine, work: Work): Steps<Replies> {
  const replies = isSteps(work) ? yield* work : work
  if (blocking.isDue) yield* blocking.serve()
  return replies
}

/** Each request runs here: alone, in a transaction, or called by a script. */
function startRequest(call: Call, request: Request, context: Context): Work {
  if (runsOnKeyspace(request, context)) {
    const out = context === 'lua' ? undefined : call.out
    const work = runOnData(call, request, context, out)
    return isLong(work) ? takenAfter(work, out) : [out === undefined ? work : out.take(work)]
  }
  const beganMs = beginning(call, request, context)
  return ended(call.client, request, beganMs, dispatch(call, request, context))
}

function* takenAfter(steps: Steps<Reply>, out: ReplyWriter | undefined): Steps<Replies> {
  const reply = yield* steps
  return [out === undefined ? reply : out.take(reply)]
}

function dispatch(call: Call, request: Request, context: Context): Work {
  const { command } = request
  const { problem } = request
  if (problem !== undefined) return [problem]
  if (command.isSearch) return runSearchCommand(call, request, context)
  switch (command.kind) {
    case 'script':
      return runsInAttempts(call)
        ? evaluateInAttempts(call, request)
        : afterSteps<Reply, Replies>(evaluate(call, request), inOwnList)
    case 'blocking':
      return runBlockingCommand(call, request, context)
    case 'wait':
      return waitForReplicas(call, request, context)
    case 'publish':
      return afterSteps<Reply, Replies>(afterFirstStep(publish(call.engine, request)), inOwnList)
    case 'pubsub':
      return runSubcommand(pubsubSubcommands, call.client, request, call.engine)
    default:
      return command.name === 'SELECT'
        ? [selectWithin(call, request.args[1] ?? '')]
        : runSessionCommand(call.client, request, call.engine)
  }
}

function inOwnList(reply: Reply): Replies {
  return [reply]
}

function runsOnKeyspace(request: Request, context: Context): boolean {
  const { command, texts } = request
  if (command.isSearch) return false
  // In a script, every data command runs directly: a script cannot wait, neither in XREAD nor for other nodes.
  if (context === 'lua') return command.data !== undefined
  // Only MEMORY USAGE is about a key.
  if (command.name === 'MEMORY' && texts.length > 1) return request.subcommand?.name === 'memory|usage'
  return (
    command.kind === 'unknown' ||
    (command.data !== undefined && command.kind !== 'session' && !request.mayBlock)
  )
}

function evaluateInAttempts(call: Call, request: Request): Work {
  return inAttempts(
    call,
    request,
    () => [finish(evaluate(call, request))],
    (error) => [error],
  )
}

function evaluate(call: Call, request: Request): Reply | Steps<Reply> {
  const { tracksScripts, server } = call.client
  if (!tracksScripts) return runScript(call, request, startRequest)
  return server.tracking.runScript(call, request, () => runScript(call, request, startRequest))
}

/** As in Redis, permissions are checked again: they may have been revoked since a request was queued. */
function* runTransaction(call: Call, requests: readonly Request[], watch: Watch | undefined): Steps<Replies> {
  if (watch?.isBroken === true) return [watchBroken]
  const all: Replies[] = []
  const { server, login } = call.client
  const writtenBefore = call.engine.writtenBytes()
  const { databaseNumber } = call
  let bytesLeft = replyBytesMax
  showToMonitors(call, ['multi'])
  for (const request of requests) {
    // The limit is checked by what was written, because a short request such as RENAME can add a long string to the log.
    const mayWrite = request.command.access !== 'read' && request.command.kind !== 'session'
    const isFull = mayWrite && server.isTooMuch(call.engine.writtenBytes() - writtenBefore)
    const refusal = login.refusalOf(request) ?? (isFull ? holdsTooMuch : undefined)
    if (refusal !== undefined) rejected(call.client, request, refusal, 'multi')
    const replies = refusal === undefined ? yield* stepsOf(startRequest(call, request, 'multi')) : [refusal]
    // Replies that are too large to be sent are not kept.
    all.push(bytesLeft < 0 && isReady(replies) ? [replyTooLarge] : replies)
    if (isReady(replies)) bytesLeft -= sizeOfReply(replies, bytesLeft)
    yield
  }
  showToMonitors(call, ['exec'])
  call.select(databaseNumber)
  return all.every(isReady) ? [joined(all)] : Promise.all(all).then((ready) => [joined(ready)])
}

/** Concatenates lists of replies. `flat` takes ten times as long. */
function joined(all: readonly (readonly Reply[])[]): readonly Reply[] {
  const flat: Reply[] = []
  for (const replies of all) for (const reply of replies) flat.push(reply)
  return flat
}
