import { isSteps, type Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { Scripts } from '../../scripting/index.ts'
import type { Login } from '../access/index.ts'
import type { Call } from '../clients/index.ts'
import { Request } from '../requests/index.ts'
import { ScriptCaller, type Start } from './script-caller.ts'

/** Runs EVAL, EVALSHA, FCALL or a read-only variant. Published messages leave when the script commits. */
export function runScript(call: Call, script: Request, start: Start): Reply | Steps<Reply> {
  const caller = new ScriptCaller(call, script, start)
  script.hasFlushedAll = false
  // A SELECT of the script lasts until its end.
  const { databaseNumber } = call
  const work = evaluate(call.client.server.scripts, script, caller)
  if (isSteps(work)) return endAfter(work, call, databaseNumber, caller)
  call.select(databaseNumber)
  return caller.end(work)
}

function evaluate(
  scripts: Scripts,
  { args, command: { name, access } }: Request,
  caller: ScriptCaller,
): Reply | Steps<Reply> {
  const [rest, isReadOnly] = [args.slice(1), access === 'read']
  if (name === 'EVALSHA' || name === 'EVALSHA_RO') return scripts.evaluateSha(rest, isReadOnly, caller)
  return name === 'EVAL' || name === 'EVAL_RO'
    ? scripts.evaluate(rest, isReadOnly, caller)
    : scripts.callFunction(rest, isReadOnly, caller)
}

function* endAfter(
  steps: Steps<Reply>,
  call: Call,
  databaseNumber: number,
  caller: ScriptCaller,
): Steps<Reply> {
  const reply = yield* steps
  call.select(databaseNumber)
  return caller.end(reply)
}

/**
 * Returns the request in a form for a node that may not know the script: an EVALSHA becomes an EVAL. The source of an EVAL is
 * cached here, because the client may send its hash next.
 */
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

/**
 * On the node that receives the result of `withScriptSource`:
 * an EVAL that the user may not run must have been an EVALSHA, so it is checked as one.
 */
export function restoreScriptOrigin(login: Login, request: Request): void {
  const { name } = request.command
  if ((name === 'EVAL' || name === 'EVAL_RO') && login.refusalOf(request) !== undefined)
    request.origin = new Request([name.replace('EVAL', 'EVALSHA')])
}
