import type { ScheduledEvent, Scheduler } from './scheduler.ts'

/**
 * One life of a program on a simulated machine. All callbacks from timers, disk and network pass through `deliver`. A dead
 * program receives none of them. A paused program receives them all when it resumes, in the same order.
 */
export class SimulatedProcess {
  #isAlive = true
  #isPaused = false
  /** True at first, because a program starts to run by itself. */
  #wasActive = true
  #waiting: (() => void)[] = []
  readonly #scheduler: Scheduler

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Whether anything was delivered since the last call. A program that receives nothing does nothing. */
  takeActivity(): boolean {
    const wasActive = this.#wasActive
    this.#wasActive = false
    return wasActive
  }

  /** Runs `callback` now, or after the pause, or never if the program is dead. Must be called from an event. */
  deliver(callback: () => void): void {
    if (!this.#isAlive) return
    if (this.#isPaused || this.#waiting.length > 0) this.#waiting.push(callback)
    else this.#run(callback)
  }

  #run(callback: () => void): void {
    this.#wasActive = true
    callback()
  }

  after(delayMs: number, callback: () => void): ScheduledEvent {
    return this.#scheduler.after(delayMs, () => this.deliver(callback))
  }

  /** Stops the program while the rest of the simulation continues, like SIGSTOP or a long garbage collection. */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#deliverNext()
  }

  end(): void {
    this.#isAlive = false
    this.#waiting = []
  }

  /** Runs each waiting callback as a separate event, before any callback that arrives later. */
  #deliverNext(): void {
    if (this.#waiting.length === 0) return
    this.#scheduler.after(0, () => {
      if (!this.#isAlive || this.#isPaused) return
      const callback = this.#waiting.shift()
      if (callback !== undefined) this.#run(callback)
      this.#deliverNext()
    })
  }
}
