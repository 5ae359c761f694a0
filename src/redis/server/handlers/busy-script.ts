// What other clients can do during a long script: get BUSY after `busy-reply-threshold`, kill it, and ask FUNCTION STATS.
//
// At the leader of the consistent databases, a long script pauses, and the node reads requests meanwhile. In the always-writable
// database it cannot pause: an undo would also take back what peers have merged. There it runs in attempts of growing length.

import type { Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { LimitError } from '../../lua/index.ts'
import { attemptTimes, type Caller as ScriptCaller } from '../../scripting/index.ts'
import {
  type Call,
  type Client,
  type EarlyReplier,
  type Engine,
  observed,
  rejected,
} from '../clients/index.ts'
import { type Batch, notAllowed, ok, type Request } from '../requests/index.ts'
import { functionStatistics } from './function-commands.ts'
import { notBusy } from './script-cache-commands.ts'

type Caller = Pick<Call, 'client' | 'engine'>

/** A script or function in a pause, or between two attempts. */
class BusyScript implements EarlyReplier {
  /** The reply of the script, once it is killed. */
  killed: { readonly error: string } | undefined
  /** Whether the script has passed `busy-reply-threshold`. Until then, other requests wait for their turn and get no BUSY. */
  isBusy = false
  /** When the script began, on the monotonic clock. It is set at the first pause. */
  beganMs: number | undefined
  /** Its time without the pauses. Its limits count the same time, so a busy node still ends a stuck loop before any BUSY. */
  runningMs = 0
  readonly #user: string | undefined
  readonly #kind: 'SCRIPT' | 'FUNCTION'
  readonly #engine: Engine
  readonly #request: Request

  constructor({ client, engine }: Caller, request: Request) {
    this.#user = client.login.user
    this.#engine = engine
    this.#request = request
    this.#kind = request.command.name.startsWith('FCALL') ? 'FUNCTION' : 'SCRIPT'
  }

  /**
   * Returns the reply to a permitted request outside a transaction, or undefined if it must wait for its turn. MULTI and SELECT
   * wait, because after their refusal the next requests would not do what the client means.
   */
  replyTo(client: Client, request: Request): Reply | undefined {
    if (this.killed !== undefined || request.problem !== undefined) return undefined
    const { command } = request
    const isKill = isKillRequest(request)
    if (isKill && command.name === this.#kind) return this.#kill(client, request)
    const isStatistics = request.args.length === 2 && request.fullName === 'function|stats'
    if (isStatistics && this.#kind === 'FUNCTION')
      return recorded(client, request, this.#statisticsFor(client))
    const usesData =
      command.kind === 'data' || command.kind === 'script' || command.name === 'PING' || isStatistics
    if (!isKill && !(usesData && this.isBusy)) return undefined
    return refuse(client, request, {
      error: `BUSY Redis is busy running a script. You can only call ${this.#kind} KILL.`,
    })
  }

  /** Returns the reply to FUNCTION STATS. A call's arguments may hold secrets, so only its user and administrators see them. */
  #statisticsFor({ login, server }: Client): Reply {
    const { args } = this.#request
    const command =
      login.user === this.#user || login.mayAdminister('function|stats') ? args : args.slice(0, 2)
    const nowMs = server.admin.options.time.monotonicMs()
    const durationMs = Math.floor(nowMs - (this.beganMs ?? nowMs))
    const system = this.#engine.system ?? server.scripts.libraryCopy.system
    return functionStatistics(system, {
      map: ['name', args[1] ?? '', 'command', command, 'duration_ms', durationMs],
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
 * At a leader, returns the reply to a batch that need not wait for its turn, or undefined. Such a reply shows no data. A kill
 * never waits, because a script that begins meanwhile would keep it waiting until that script has ended.
 */
export function replyBeforeTurn(client: Client, request: Batch): Reply | undefined {
  if (request.isTransaction) return undefined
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

/** Returns the `pause` function for the script of `request`. Undefined unless this is the leader of consistent databases. */
export function pausesOf(call: Call, request: Request): ScriptCaller['pause'] {
  if (call.engine.announce === undefined) return undefined
  let script: BusyScript | undefined
  return (workMs) => {
    script ??= new BusyScript(call, request)
    return pause(call.client, script, workMs)
  }
}

function* pause(client: Client, script: BusyScript, workMs: number): Steps<void> {
  const { admin, turns } = client.server
  const isFirst = script.beganMs === undefined
  script.beganMs ??= admin.options.time.monotonicMs() - workMs
  script.runningMs += workMs
  const becomesBusy = !script.isBusy && script.runningMs >= admin.settings.current.busyMs
  script.isBusy ||= becomesBusy
  if (isFirst || becomesBusy) replyToWaiting(client, script)
  yield* turns.pauseFor(script, workMs)
  if (script.killed !== undefined) throw new LimitError(script.killed.error)
}

function replyToWaiting({ server: { clients } }: Client, script: BusyScript): void {
  for (const { link } of clients) link.replyDuring?.(script)
}

/** Whether a script runs in attempts. With the default settings none does, because its own limit ends it before the threshold. */
export function runsInAttempts({ client, engine }: Caller): boolean {
  const { admin, scripts } = client.server
  return engine.announce === undefined && scripts.canInterruptAfter(admin.settings.current.busyMs)
}

/**
 * Runs `run` in attempts of growing length, and returns its result. `run` runs the script of `request` and must have no other
 * effect. If the script is killed, `ifKilled` makes the result from the error.
 */
export function* inAttempts<Result>(
  caller: Caller,
  request: Request,
  run: () => Result,
  ifKilled: (error: Reply) => Result,
): Steps<Result> {
  const { client, engine } = caller
  const { admin, scripts, turns } = client.server
  const script = new BusyScript(caller, request)
  script.isBusy = true
  script.beganMs = admin.options.time.monotonicMs()
  for (const ms of attemptTimes(admin.settings.current.busyMs)) {
    const attempt = scripts.attempt(ms, engine.peers.isAlone(), run)
    if (attempt !== undefined) return attempt.result
    replyToWaiting(client, script)
    yield* turns.pauseFor(script, 0)
    if (script.killed !== undefined) return ifKilled(script.killed)
  }
  return run()
}
