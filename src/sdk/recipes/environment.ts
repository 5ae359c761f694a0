import {
  Backoff,
  type BackoffPolicy,
  type Entropy,
  randomUnit,
  type Time,
  type Timer,
} from '../../base/io/index.ts'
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

const retries: BackoffPolicy = { firstMs: 50, maxMs: 1_000, jitter: { min: 0.5, max: 1 } }
/** Time for the cluster to respond, until a wait gets another deadline. */
const responseMsMax = 7_000

/** Retries an idempotent call after transient errors, such as an election, until `signal` is aborted. */
export async function persist<T>(
  { time, entropy }: CoordinationEnvironment,
  signal: AbortSignal,
  call: () => Promise<T>,
): Promise<T> {
  const backoff = new Backoff(retries, { time, random: () => randomUnit(entropy), signal })
  let failure: unknown
  try {
    for (;;) {
      signal.throwIfAborted()
      try {
        return await call()
      } catch (error) {
        // The call was cancelled by `signal`, which has the better reason.
        signal.throwIfAborted()
        if (!isTransient(error)) throw error
        failure = error
      }
      await backoff.wait()
    }
  } catch (error) {
    if (!isQuorateError(error, 'timeout') || !isQuorateError(failure)) throw error
    throw new QuorateError('timeout', `${error.message}: ${failure.message}`, { cause: failure })
  }
}

/** Whether the same call can succeed later. It cannot if the node is closed, or if the client has never connected. */
function isTransient(error: unknown): boolean {
  if (!isQuorateError(error) || error.code === 'stopped' || error.code === 'connect-failed') return false
  return error.retriable || error.code === 'outcome-unknown'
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
