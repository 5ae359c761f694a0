import { type Entropy, randomU32, type Time, type Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { KeyStore } from '../api/index.ts'

/** The dependencies of the recipes. */
export interface CoordinationEnvironment {
  readonly store: KeyStore
  /** Grants the leases of keys with `ttlSeconds`. Default: ordinary leases of `store`. */
  readonly grantWithDeadline?: KeyStore['grantLease']
  /** Clocks, and timers for calls that a program waits for. */
  readonly time: Time
  /** Timers for work in the background, such as renewals. They do not keep the program alive. */
  readonly backgroundTime: Time
  readonly entropy: Entropy
  /** Aborted when the store is about to close, while it still accepts calls. */
  readonly closing: AbortSignal
}

/** First and longest backoff before a retry. */
const backoffMsMin = 50
const backoffMsMax = 1_000
/** Time for the cluster to respond, until a wait gets another deadline. */
const responseMsMax = 7_000

/** A number in [0, 1). */
export function randomUnit(entropy: Entropy): number {
  return randomU32(entropy) / 0x1_0000_0000
}

/** Retries an idempotent call after transient errors, such as an election, until `signal` is aborted. */
export async function persist<T>(
  environment: CoordinationEnvironment,
  signal: AbortSignal,
  call: () => Promise<T>,
): Promise<T> {
  let failure: unknown
  try {
    for (let delayMs = backoffMsMin; ; delayMs = Math.min(2 * delayMs, backoffMsMax)) {
      signal.throwIfAborted()
      try {
        return await call()
      } catch (error) {
        // The call was cancelled by `signal`, which has the better reason.
        signal.throwIfAborted()
        if (!isTransient(error)) throw error
        failure = error
      }
      await pause(environment, delayMs * (0.5 + randomUnit(environment.entropy) / 2), signal)
    }
  } catch (error) {
    if (!isQuorateError(error, 'timeout') || !isQuorateError(failure)) throw error
    throw new QuorateError('timeout', `${error.message}: ${failure.message}`, { cause: failure })
  }
}

/** Whether the same call can succeed later. A closed node stays closed, and a client that never had a connection gets none. */
function isTransient(error: unknown): boolean {
  if (!isQuorateError(error) || error.code === 'stopped' || error.code === 'connect-failed') return false
  return error.retriable || error.code === 'outcome-unknown'
}

/** Resolves after `delayMs`. Rejects with the reason of `signal` if that is aborted. */
export async function pause(
  { time }: Pick<CoordinationEnvironment, 'time'>,
  delayMs: number,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted()
  const { promise, resolve } = Promise.withResolvers<void>()
  const timer = time.startTimer(delayMs, resolve)
  const abort = (): void => resolve()
  signal.addEventListener('abort', abort)
  await promise
  timer.cancel()
  signal.removeEventListener('abort', abort)
  signal.throwIfAborted()
}

/**
 * Everything that can end a wait: the caller's signal, a deadline, and the signals of what the wait depends on. `signal` is
 * aborted with the error that the waiting call throws.
 */
export class Wait {
  readonly #time: Time
  readonly #startMs: number
  readonly #over = new AbortController()
  readonly #sources: { readonly signal: AbortSignal; readonly abort: () => void }[] = []
  #timer: Timer | undefined

  constructor(time: Time, signal: AbortSignal | undefined) {
    this.#time = time
    this.#startMs = time.monotonicMs()
    this.endAfter(responseMsMax, 'the cluster did not answer')
    if (signal === undefined) return
    const text = 'the call was aborted by its signal'
    this.endWith(signal, () => new QuorateError('cancelled', text, { cause: signal.reason }))
  }

  get signal(): AbortSignal {
    return this.#over.signal
  }

  /** The wait also ends when `signal` is aborted. */
  endWith(signal: AbortSignal, reasonOf: () => unknown = () => signal.reason): void {
    const abort = (): void => this.#over.abort(reasonOf())
    if (signal.aborted) abort()
    else signal.addEventListener('abort', abort)
    this.#sources.push({ signal, abort })
  }

  /** Sets the deadline, counted from the start of the wait. `text` says why it took too long. */
  endAfter(limitMs: number, text: string): void {
    this.#timer?.cancel()
    this.#timer = undefined
    if (limitMs === Number.POSITIVE_INFINITY) return
    const end = (): void => this.#over.abort(new QuorateError('timeout', `${text} for ${limitMs} ms`))
    const leftMs = this.#startMs + limitMs - this.#time.monotonicMs()
    if (leftMs <= 0) end()
    else this.#timer = this.#time.startTimer(leftMs, end)
  }

  /** Must be called when the wait is over. */
  done(): void {
    this.#timer?.cancel()
    for (const { signal, abort } of this.#sources) signal.removeEventListener('abort', abort)
  }
}
