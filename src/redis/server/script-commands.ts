import { isSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { findCommand, readStreamsRequest, requestKeys, requestProblem } from '../commands/index.ts'
import { slotOf } from '../crdt/index.ts'
import type { Caller } from '../scripting/index.ts'
import { type ConnectionCommand, notAllowed, ok } from './command.ts'
import { isReady, type Replies, startOn } from './contract.ts'
import type { Session } from './session.ts'

/** Commands about the connection or the server that scripts may call, too. */
const allowedInScripts = /^(PING|ECHO|SELECT|TIME|PUBLISH|INFO|COMMAND)$/i
const otherSlot: Reply = {
  error:
    'ERR Other members keep other keys, so a script can only use keys in the slot of those that it names',
}

export const scriptCommands: readonly (readonly [string, ConnectionCommand])[] = [
  ['EVAL', { arity: -3, run: (session, args) => evaluate(session, args, 'evaluate', false) }],
  ['EVAL_RO', { arity: -3, run: (session, args) => evaluate(session, args, 'evaluate', true) }],
  ['EVALSHA', { arity: -3, run: (session, args) => evaluate(session, args, 'evaluateSha', false) }],
  ['EVALSHA_RO', { arity: -3, run: (session, args) => evaluate(session, args, 'evaluateSha', true) }],
  ['SCRIPT', { arity: -2, run: (session, args) => [manage(session, args)] }],
]

function evaluate(
  session: Session,
  args: readonly string[],
  method: 'evaluate' | 'evaluateSha',
  isReadOnly: boolean,
): readonly Reply[] {
  const { store, scripts, login } = session.options
  const slot = Number(args[1]) > 0 ? slotOf(args[2] ?? '') : undefined
  const caller: Caller = {
    user: login.user,
    isAlone: store.isAlone !== false,
    call: (request) =>
      store.isSharded === true && isOutside(request, slot) ? otherSlot : call(session, request),
    mayCall: (request) => mayCall(session, request),
    shortageFor: (request) => session.shortageFor(request),
    atOnce: (run) => session.holdMessages(() => store.atOnce(run)),
  }
  return [scripts[method](args, isReadOnly, caller)]
}

function mayCall(session: Session, args: readonly string[]): boolean | undefined {
  const [name = ''] = args
  if (findCommand(name) === undefined && session.ownCommand(name) === undefined) return undefined
  return session.options.login.refusalOf(args) === undefined
}

export function isAllowedInScripts(name: string): boolean {
  return allowedInScripts.test(name)
}

/** Whether a request can touch keys of other slots. */
function isOutside(args: readonly string[], slot: number | undefined): boolean {
  if (requestProblem(args) !== undefined) return false
  return requestKeys(args)?.some((key) => slotOf(key) !== slot) ?? true
}

/** Runs a command for a script. */
function call(session: Session, args: readonly string[]): Reply | Steps<Reply> {
  const [name = ''] = args
  const refusal = session.options.login.refusalOf(args)
  if (refusal !== undefined) return refusal
  // Those of src/redis/commands answer XREAD without waiting.
  const own = findCommand(name) === undefined ? session.ownCommand(name) : undefined
  if (own !== undefined && !allowedInScripts.test(name))
    return { error: 'ERR This Redis command is not allowed from script' }
  const problem = requestProblem(args, own?.arity)?.[0] as { readonly error: string } | undefined
  if (problem !== undefined)
    return problem.error.startsWith('ERR unknown command') ? unknownCommand : wrongCount
  if (/^xread(group)?$/i.test(name)) {
    const request = readStreamsRequest(args)
    if ('blockMs' in request && request.blockMs !== undefined) {
      return { error: `ERR ${name.toLowerCase()} command is not allowed with BLOCK option from scripts` }
    }
  }
  const work = own === undefined ? startOn(session.options.store, args) : own.run(session, args.slice(1))
  return isSteps(work) ? replyAfter(work) : replyIn(work)
}

function* replyAfter(steps: Steps<Replies>): Steps<Reply> {
  return replyIn(yield* steps)
}

function replyIn(answers: Replies): Reply {
  if (isReady(answers)) return answers[0] as Reply
  // It goes on without the script, which cannot wait.
  void Promise.allSettled([answers])
  return { error: 'ERR This command needs time, so a script cannot call it' }
}

const unknownCommand: Reply = { error: 'ERR Unknown Redis command called from script' }
const wrongCount: Reply = { error: 'ERR Wrong number of args calling Redis command from script' }

function manage({ options }: Session, [action = '', ...args]: readonly string[]): Reply {
  const { scripts, store, login } = options
  const [first] = args
  switch (action.toUpperCase()) {
    case 'LOAD':
      return first === undefined || args.length > 1
        ? wrongWords('load')
        : scripts.load(first, store.isAlone !== false)
    case 'EXISTS':
      return first === undefined ? wrongWords('exists') : args.map((sha) => Number(scripts.has(sha)))
    case 'FLUSH':
      // All users share the cache.
      if (!login.isAdministrator) return notAllowed('script|flush')
      if (args.length > 1 || (first !== undefined && !/^a?sync$/i.test(first)))
        return { error: 'ERR SCRIPT FLUSH only support SYNC|ASYNC option' }
      scripts.flush()
      return ok
    case 'KILL':
      // Nobody can ask while a script runs.
      return { error: 'NOTBUSY No scripts in execution right now.' }
  }
  return { error: `ERR unknown subcommand '${action}'. Try SCRIPT HELP.` }
}

function wrongWords(action: string): Reply {
  return { error: `ERR wrong number of arguments for 'script|${action}' command` }
}
