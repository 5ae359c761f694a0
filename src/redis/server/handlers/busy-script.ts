// Scripts that pass `busy-reply-threshold`, and SCRIPT KILL and FUNCTION KILL.
//
// A script cannot pause, but it can be undone. So it runs in attempts of growing length, and the node reads requests between
// them. Scripts that can pause would have to be generators, which are much slower.

import type { Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { attemptTimes } from '../../scripting/index.ts'
import { type Client, type EarlyReplier, observed, rejected } from '../clients/index.ts'
import { type Batch, notAllowed, ok, type Request } from '../requests/index.ts'
import { notBusy } from './script-cache-commands.ts'

/** A script or function between two attempts. */
class BusyScript implements EarlyReplier {
  /** The reply of the script, once it is killed. */
  killed: Reply | undefined
  readonly #user: string | undefined
  readonly #kind: 'SCRIPT' | 'FUNCTION'

  constructor({ login }: Client, { command }: Request) {
    this.#user = login.user
    this.#kind = command.name.startsWith('FCALL') ? 'FUNCTION' : 'SCRIPT'
  }

  /**
   * The reply to a permitted request outside a transaction. Undefined if it must wait for its turn: after a refused MULTI or
   * SELECT, the next requests would not do what their client means.
   */
  replyTo(client: Client, request: Request): Reply | undefined {
    if (this.killed !== undefined || request.problem !== undefined) return undefined
    const { command } = request
    const isKill = isKillRequest(request)
    if (isKill && command.name === this.#kind) return this.#kill(client, request)
    if (!isKill && command.kind !== 'data' && command.kind !== 'script' && command.name !== 'PING')
      return undefined
    return refuse(client, request, {
      error: `BUSY Redis is busy running a script. You can only call ${this.#kind} KILL.`,
    })
  }

  #kill(client: Client, request: Request): Reply {
    const { login } = client
    if (login.user !== this.#user && !login.mayAdminister(request.fullName))
      return refuse(client, request, notAllowed(request.fullName))
    this.killed = { error: `ERR Script killed by user with ${this.#kind} KILL. Nothing was changed.` }
    return recorded(client, request, ok)
  }
}

function isKillRequest(request: Request): boolean {
  const { command, args } = request
  return command.kind === 'session' && args.length === 2 && /^(script|function)\|kill$/.test(request.fullName)
}

/**
 * For a leader: the reply to a batch that need not wait for its turn. It shows no data. A kill never waits, because a script that
 * begins meanwhile would keep it waiting to its end.
 */
export function replyBeforeTurn(client: Client, { isTransaction, requests }: Batch): Reply | undefined {
  const request = isTransaction ? undefined : requests[0]
  if (request === undefined) return undefined
  const reply = busyScriptOf(client)?.replyTo(client, request)
  return reply ?? (isKillRequest(request) ? recorded(client, request, notBusy) : undefined)
}

function recorded(client: Client, request: Request, reply: Reply): Reply {
  void observed(client, request, () => [reply])
  return reply
}

function refuse(client: Client, request: Request, refusal: Reply): Reply {
  rejected(client, request, refusal, 'toplevel')
  return refusal
}

/** The script that has paused the Redis clients of this node. */
export function busyScriptOf({ server: { turns } }: Client): EarlyReplier | undefined {
  return turns.pausedFor instanceof BusyScript ? turns.pausedFor : undefined
}

/** False with the default setting: the limit of a script ends it before the threshold. */
export function runsInAttempts({ server: { admin, scripts } }: Client): boolean {
  return scripts.canInterruptAfter(admin.settings.current.busyMs)
}

/** The result of `run`, which runs the script of `request` and has no other effect. `ifKilled` makes one of the error. */
export function* inAttempts<Result>(
  client: Client,
  request: Request,
  run: () => Result,
  ifKilled: (error: Reply) => Result,
): Steps<Result> {
  const { admin, scripts, turns, peers, clients } = client.server
  const script = new BusyScript(client, request)
  for (const ms of attemptTimes(admin.settings.current.busyMs)) {
    const attempt = scripts.attempt(ms, peers.isAlone(), run)
    if (attempt !== undefined) return attempt.result
    for (const { link } of clients) link.replyDuring?.(script)
    yield* turns.pauseFor(script)
    if (script.killed !== undefined) return ifKilled(script.killed)
  }
  return run()
}
