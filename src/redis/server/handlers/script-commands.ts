import { afterSteps, assert, finish, isSteps, type Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { whyLeftOut } from '../../commands/index.ts'
import { slotOf } from '../../crdt/index.ts'
import { LimitError } from '../../lua/index.ts'
import type { Caller, Scripts } from '../../scripting/index.ts'
import { keyNeedsOf, type Login } from '../access/index.ts'
import { type Call, type Client, rejected } from '../clients/index.ts'
import { isError, isReady, type Replies, Request, refusalInScript, type Work } from '../requests/index.ts'
import { pausesOf } from './busy-script.ts'
import { migrateIsNotAtomic } from './migrate-request.ts'
import { systemKeysOf } from './replicated-scripts.ts'

/** Runs a command of a script as it runs any other. */
type Start = (call: Call, request: Request, context: 'lua') => Work

const otherSlot: Reply = {
  error:
    'ERR Other members keep other keys, so a script can only use keys in the slot of those that it names',
}

const otherMode: Reply = {
  error:
    'ERR A script in a consistent database cannot empty the always-writable database 0: call FLUSHALL outside of it',
}

/** Runs EVAL, EVALSHA, FCALL or a read-only variant. Published messages leave when the script commits. */
export function runScript(call: Call, script: Request, start: Start): Reply | Steps<Reply> {
  const { args, command } = script
  const { client, database } = call
  const { login, server } = client
  const slot = Number(args[2]) > 0 ? slotOf(args[3] ?? '') : undefined
  let areKeysChecked = false
  script.hasFlushedAll = false
  // Redis checks the declared keys before a script begins. Here that waits for the first refusal, so a script that stays within
  // its permissions runs, whatever it declares.
  const run = (request: Request): Reply | Steps<Reply> => {
    const refusal = login.refusalOf(request)
    if (refusal === undefined)
      return request.command.name === 'FLUSHALL'
        ? flushAll(call, request, script, start)
        : runCommand(call, request, start)
    rejected(client, request, refusal, 'lua')
    if (!areKeysChecked) abortIfKeyIsForbidden(login, script)
    areKeysChecked = true
    return refusal
  }
  const caller: Caller = {
    user: login.user,
    isAlone: server.peers.isAlone(),
    system: systemKeysOf(client),
    call: (called) => {
      const request = new Request(called)
      if (client.sharding !== undefined) return refusalInScript(request, slot) ?? run(request)
      return server.peers.isSharded() && isOutside(request, slot) ? otherSlot : run(request)
    },
    refused: (called, refusal) => rejected(client, new Request(called), refusal, 'lua'),
    mayCall: (called) => {
      const request = new Request(called)
      return request.command.kind === 'unknown' ? undefined : login.refusalOf(request) === undefined
    },
    shortageFor: (called) => client.shortageFor(called),
    atOnce: (run) => database.atOnce(run),
    pause: pausesOf(client, script),
  }
  const { name, access } = command
  const method = name.startsWith('FCALL')
    ? 'callFunction'
    : name.startsWith('EVALSHA')
      ? 'evaluateSha'
      : 'evaluate'
  // A SELECT of the script lasts until its end.
  const { databaseNumber } = client
  let work: Reply | Steps<Reply> = null
  try {
    work = server.scripts[method](args.slice(1), access === 'read', caller)
    return isSteps(work) ? thenSelect(client, databaseNumber, work) : work
  } finally {
    if (!isSteps(work)) client.databaseNumber = databaseNumber
  }
}

function* thenSelect(client: Client, databaseNumber: number, steps: Steps<Reply>): Steps<Reply> {
  try {
    return yield* steps
  } finally {
    client.databaseNumber = databaseNumber
  }
}

/** The request for a node that may not know the script. A source is cached here, because the client may send its hash next. */
export function withScriptSource(scripts: Scripts, request: Request): Request {
  if (!request.command.name.startsWith('EVAL')) return request
  const [name = '', script = '', ...rest] = request.args
  if (!request.command.name.startsWith('EVALSHA')) {
    if (!scripts.isPaused) scripts.load(script)
    return request
  }
  const source = scripts.sourceOf(script)
  return source === undefined ? request : new Request([name.replace(/sha/i, ''), source, ...rest])
}

/** For the receiver of `withScriptSource`: an EVAL that the user may not run must have been an EVALSHA. */
export function restoreScriptOrigin(login: Login, request: Request): void {
  const { name } = request.command
  if ((name === 'EVAL' || name === 'EVAL_RO') && login.refusalOf(request) !== undefined)
    request.origin = new Request([name.replace('EVAL', 'EVALSHA')])
}

/** Undoes the script, as if it had not begun. */
function abortIfKeyIsForbidden(login: Login, script: Request): void {
  const refusal = script.keys === undefined ? undefined : finish(login.check(script, keyNeedsOf))
  if (refusal !== undefined) throw new LimitError(refusal.error)
}

/** Whether a request can touch keys of other slots. */
function isOutside(request: Request, slot: number | undefined): boolean {
  if (request.command.data === undefined || request.problem !== undefined) return false
  return request.keys?.some((key) => slotOf(key) !== slot) ?? true
}

function runCommand(call: Call, request: Request, start: Start): Reply | Steps<Reply> {
  const { command } = request
  if (command.kind === 'unknown') return unknownCommand(command.name)
  if (command.name === 'MIGRATE') return migrateIsNotAtomic
  if (command.data === undefined && !command.flags.has('inScripts'))
    return { error: 'ERR This Redis command is not allowed from script' }
  if (request.problem !== undefined)
    return { error: 'ERR Wrong number of args calling Redis command from script' }
  if (request.blockMs !== undefined)
    return {
      error: `ERR ${command.name.toLowerCase()} command is not allowed with BLOCK option from scripts`,
    }
  return afterSteps(start(call, request, 'lua'), replyIn)
}

/** It empties one mode. The other follows before the reply only if the script runs on its client's node, which must see that. */
function flushAll(call: Call, request: Request, script: Request, start: Start): Reply | Steps<Reply> {
  const { isConsistent, server } = call.client
  if (isConsistent && server.consistent?.isConsistent(0) === false) return otherMode
  return afterSteps(runCommand(call, request, start), (reply: Reply) => {
    script.hasFlushedAll ||= !isConsistent && !isError(reply)
    return reply
  })
}

function unknownCommand(name: string): Reply {
  const reason = whyLeftOut(name)
  const error = 'ERR Unknown Redis command called from script'
  return { error: reason === undefined ? error : `${error}: ${reason}` }
}

function replyIn(replies: Replies): Reply {
  assert(isReady(replies), 'the commands that scripts may call do not wait')
  return replies[0] as Reply
}
