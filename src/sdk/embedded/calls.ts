import { QuorateError } from '../../base/util/index.ts'

/** The longest interval of a timer in Node. */
const idleMs = 2 ** 31 - 1

/**
 * Tracks the pending calls of a node, from its start to its end. Pending calls keep the program alive; the timers of the node do
 * not.
 */
export class Calls {
  /** Does nothing when it fires. While it is referenced, it keeps the event loop alive. */
  readonly #keepAlive: NodeJS.Timeout = setInterval(() => undefined, idleMs).unref()
  #pendingCount = 0
  #end: { readonly text: string; readonly cause: unknown } | undefined
  #onIdle: (() => void) | undefined

  /** Throws `stopped` once `end` has been called. */
  assertOpen(): void {
    if (this.#end !== undefined) throw stopped(this.#end.text, this.#end.cause)
  }

  /** Rejects all later calls. The first `text` is kept. The cause may follow in a later call of this method. */
  end(text: string, cause?: unknown): void {
    this.#end = { text: this.#end?.text ?? text, cause: this.#end?.cause ?? cause }
  }

  /** Keeps the program alive until `work` has settled. */
  async track<T>(work: Promise<T>): Promise<T> {
    if (this.#pendingCount++ === 0) this.#keepAlive.ref()
    try {
      return await work
    } finally {
      if (--this.#pendingCount === 0) {
        this.#keepAlive.unref()
        this.#onIdle?.()
      }
    }
  }

  /** Runs a call of the user. Throws after the end of the node, and when the signal is aborted. */
  async run<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    this.assertOpen()
    if (signal === undefined) return this.track(work())
    if (signal.aborted) throw cancelled(signal)
    return this.track(unlessAborted(work(), signal))
  }

  /** Resolves when no call is pending, and after `timeoutMs` at the latest. */
  async finished(timeoutMs: number): Promise<void> {
    if (this.#pendingCount === 0) return
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, timeoutMs)
      this.#onIdle = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  /** Removes the timer from the event loop. */
  release(): void {
    clearInterval(this.#keepAlive)
  }
}

export function stopped(text: string, cause?: unknown): QuorateError {
  return new QuorateError('stopped', text, cause === undefined ? undefined : { cause })
}

export function cancelled(signal: AbortSignal): QuorateError {
  const text = 'the call was aborted by its signal; a pending write may still happen'
  return new QuorateError('cancelled', text, { cause: signal.reason })
}

function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(cancelled(signal))
    signal.addEventListener('abort', abort, { once: true })
    const finish = (settle: () => void): void => {
      signal.removeEventListener('abort', abort)
      settle()
    }
    work.then(
      (value) => finish(() => resolve(value)),
      (error: unknown) => finish(() => reject(error)),
    )
  })
}
