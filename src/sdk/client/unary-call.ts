import { type BackoffPolicy, backoffMs } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { cancelled, type WaitOptions } from '../embedded/index.ts'
import type { CallEnd } from './call-end.ts'
import type { Call, CallHandlers } from './connection.ts'
import type { Credentials } from './credentials.ts'
import type { Link, Members } from './members.ts'
import type { Method } from './methods.ts'
import { errorOf, nextStep } from './refusals.ts'

/**
 * `read`: changes nothing, so it can be retried. `localRead`: also works at a member without a leader. `write`: is retried only
 * if it has certainly not happened. `idempotent`: a write that can always be retried.
 */
export type CallKind = 'read' | 'localRead' | 'write' | 'idempotent'

export interface CallContext {
  readonly members: Members
  readonly credentials: Credentials
  /** Settles when the watches that the program has begun before this call are open. Undefined if they are. */
  readonly earlierWatches: Promise<void> | undefined
}

/** The first round tries all members without a delay. This backoff applies to the attempts after it. */
const retries: BackoffPolicy = { firstMs: 25, maxMs: 500 }
/** With a longer delay, a timer of Node fires at once. */
const timerMsMax = 2 ** 31 - 1
/** The limit of new logins per call: a server that also refuses fresh tokens will keep refusing. */
const loginsMax = 2

/** Runs a call, at several members if necessary, until it has a response, its deadline has passed or its signal is aborted. */
export function callMethod<Request, Response>(
  context: CallContext,
  method: Method<Request, Response>,
  request: Request,
  kind: CallKind,
  wait: WaitOptions,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const call = new UnaryCall(context, method, method.encode(request), kind, wait, { resolve, reject })
    if (context.earlierWatches === undefined) call.start()
    else void context.earlierWatches.then(() => call.start())
  })
}

interface Settle<Response> {
  resolve(response: Response): void
  reject(error: unknown): void
}

class UnaryCall<Response> implements CallHandlers {
  readonly #context: CallContext
  readonly #method: Method<never, Response>
  readonly #message: Uint8Array
  readonly #kind: CallKind
  readonly #wait: WaitOptions
  readonly #settle: Settle<Response>
  readonly #timer: NodeJS.Timeout
  #link: Link | undefined
  #call: Call | undefined
  #response: Response | undefined
  #attempts = 0
  #attemptedMs = 0
  #token: string | undefined
  #logins = 0
  /** The error of the last attempt. */
  #lastError: QuorateError | undefined
  #isOver = false

  constructor(
    context: CallContext,
    method: Method<never, Response>,
    message: Uint8Array,
    kind: CallKind,
    wait: WaitOptions,
    settle: Settle<Response>,
  ) {
    this.#context = context
    this.#method = method
    this.#message = message
    this.#kind = kind
    this.#wait = wait
    this.#settle = settle
    this.#timer = setTimeout(() => this.#expire(), Math.min(wait.timeoutMs, timerMsMax)).unref()
    wait.signal?.addEventListener('abort', this.#abort, { once: true })
  }

  start(): void {
    if (this.#isOver) return
    const { members, credentials } = this.#context
    const { link } = members.main
    if (link === undefined || credentials.token === undefined) {
      void this.#prepare()
      return
    }
    this.#attempts++
    this.#attemptedMs = performance.now()
    this.#link = link
    this.#token = credentials.token
    const needsLeader = this.#kind !== 'localRead'
    const { path, metadata } = this.#method
    const headers = credentials.headers(path, link.endpoint, needsLeader, this.#wait.timeoutMs, metadata)
    this.#call = link.connection.open({ headers, message: this.#message, isEndless: false }, this)
  }

  onMessage(message: Uint8Array): void {
    try {
      this.#response = this.#method.decode(message)
    } catch (error) {
      this.#fail(error)
    }
  }

  onEnd(end: CallEnd): void {
    this.#call = undefined
    if (this.#isOver) return
    // Only a successful call has a response, so the status after it may be lost.
    if (this.#response !== undefined && (end.kind === 'lost' || end.status === 0)) {
      this.#finish()
      this.#settle.resolve(this.#response)
      return
    }
    if (end.kind === 'status' && end.status === 0) {
      this.#fail(new QuorateError('frame-malformed', 'the answer is empty'))
      return
    }
    const isWrite = this.#kind === 'write'
    const error = errorOf(end, isWrite, this.#link?.endpoint.text ?? '')
    const step = nextStep(end, isWrite)
    const { members, credentials } = this.#context
    if (
      step === 'fail' ||
      (step === 'login' && (++this.#logins > loginsMax || !credentials.drop(this.#token)))
    ) {
      this.#fail(error)
      return
    }
    this.#lastError = error
    if (step === 'elsewhere' && this.#link !== undefined) members.avoid(this.#link, error.message)
    this.#startLater()
  }

  /** Waits for a connection and a token, and then starts the call. */
  async #prepare(): Promise<void> {
    const { members, credentials } = this.#context
    try {
      await members.main.connect()
      if (credentials.token === undefined) await credentials.renew(this.#wait)
      this.start()
    } catch (error) {
      // A timeout is retried, because the login may be shared with another call that had a shorter deadline.
      const mayPass =
        isQuorateError(error, 'timeout') || (isQuorateError(error, 'connect-failed') && members.hasConnected)
      if (!mayPass) this.#fail(error)
      else {
        this.#lastError = error
        this.start()
      }
    }
  }

  #startLater(): void {
    const rounds = Math.floor(this.#attempts / this.#context.members.count)
    if (rounds === 0) this.start()
    else setTimeout(() => this.start(), backoffMs(retries, rounds - 1)).unref()
  }

  #expire(): void {
    const link = this.#link
    if (this.#call !== undefined && link !== undefined && link.connection.receivedMs < this.#attemptedMs) {
      this.#context.members.avoid(link, 'the server does not answer')
    }
    const isUnknown = this.#kind === 'write' && this.#call !== undefined
    const cause = this.#lastError
    const reason = cause === undefined ? '' : `; ${cause.message}`
    const text = `no answer within ${this.#wait.timeoutMs} ms${reason}`
    this.#fail(
      isUnknown
        ? new QuorateError('outcome-unknown', `${text}; the write may have happened or not`, { cause })
        : new QuorateError('timeout', text, { cause }),
    )
  }

  readonly #abort = (): void => {
    this.#fail(cancelled(this.#wait.signal as AbortSignal))
  }

  #fail(error: unknown): void {
    if (this.#isOver) return
    this.#finish()
    this.#call?.cancel()
    this.#settle.reject(error)
  }

  #finish(): void {
    this.#isOver = true
    clearTimeout(this.#timer)
    this.#wait.signal?.removeEventListener('abort', this.#abort)
  }
}
