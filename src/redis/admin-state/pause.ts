import type { Time, Timer } from '../../base/io/index.ts'

type PauseMode = 'write' | 'all'

/** The longest pause. A timer with a longer delay would fire at once. */
const pauseMsMax = 2 ** 31 - 1

/** CLIENT PAUSE on one node. */
export class Pause {
  /** What is paused, or undefined if nothing is. */
  mode: PauseMode | undefined
  readonly #time: Time
  readonly #waiting = new Set<() => void>()
  #endMs = 0
  #timer: Timer | undefined

  constructor(time: Time) {
    this.#time = time
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  /** As in Redis, a second pause can only make the first one longer or stricter. */
  begin(mode: PauseMode, durationMs: number): void {
    const nowMs = this.#time.monotonicMs()
    this.mode = this.mode === 'all' ? 'all' : mode
    this.#endMs = Math.max(this.#endMs, nowMs + Math.min(durationMs, pauseMsMax))
    this.#timer?.cancel()
    this.#timer = this.#time.startTimer(this.#endMs - nowMs, () => this.end())
  }

  end(): void {
    this.mode = undefined
    this.#endMs = 0
    this.#timer?.cancel()
    for (const resume of this.#waiting) resume()
  }

  /** Resolves when the pause has ended, or the client has gone. */
  wait(gone: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const resume = (): void => {
        this.#waiting.delete(resume)
        gone.removeEventListener('abort', resume)
        resolve()
      }
      this.#waiting.add(resume)
      gone.addEventListener('abort', resume)
      if (gone.aborted) resume()
    })
  }
}
