import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'

interface Waiter {
  poll(): void
  reject(error: unknown): void
}

/** Calls that wait for a change of the topics, groups or leaders, each with a deadline. */
export class Waiters {
  readonly #time: Time
  readonly #waiters = new Set<Waiter>()

  constructor(time: Time) {
    this.#time = time
  }

  /** Resolves with the first value of `find` that is not undefined. Errors: `timeout`, `stopped`. */
  wait<T>(find: () => T | undefined, timeoutMs: number, what: string): Promise<T> {
    const found = find()
    if (found !== undefined) return Promise.resolve(found)
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel()
        this.#waiters.delete(waiter)
      }
      const waiter: Waiter = {
        poll: () => {
          const value = find()
          if (value === undefined) return
          end()
          resolve(value)
        },
        reject: (error) => {
          end()
          reject(error)
        },
      }
      const timer = this.#time.startTimer(timeoutMs, () => {
        waiter.reject(new QuorateError('timeout', `${what} took more than ${timeoutMs} ms`))
      })
      this.#waiters.add(waiter)
    })
  }

  /** Checks all waiting calls again. Call it when something has changed. */
  poll(): void {
    for (const waiter of [...this.#waiters]) waiter.poll()
  }

  rejectAll(error: unknown): void {
    for (const waiter of [...this.#waiters]) waiter.reject(error)
  }
}
