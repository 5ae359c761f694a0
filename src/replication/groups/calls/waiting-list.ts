import { assert, type ErrorCode, PendingMap, QuorateError } from '../../../base/util/index.ts'

/**
 * Pending requests, by number. Each ends exactly once, at the latest at its deadline. Later responses are ignored.
 */
export class WaitingList<Result> {
  readonly bound: number
  readonly #waiters = new PendingMap<number, Waiter<Result>>()

  constructor(bound: number) {
    this.bound = bound
  }

  get size(): number {
    return this.#waiters.size
  }

  get isFull(): boolean {
    return this.#waiters.size >= this.bound
  }

  /** Returns the response to request `sequence`. The caller must check `isFull` first. */
  add(sequence: number, deadlineMs: number): Promise<Result> {
    assert(!this.isFull, 'the caller checks that the list is not full')
    assert(!this.#waiters.has(sequence), 'a request number is used once')
    return new Promise((resolve, reject) => {
      this.#waiters.set(sequence, { sequence, resolve, reject, deadlineMs })
    })
  }

  has(sequence: number): boolean {
    return this.#waiters.has(sequence)
  }

  resolve(sequence: number, result: Result): void {
    this.#waiters.take(sequence)?.resolve(result)
  }

  reject(sequence: number, error: QuorateError): void {
    this.#waiters.take(sequence)?.reject(error)
  }

  rejectAll(code: ErrorCode, text: string, isMeant: (sequence: number) => boolean = () => true): void {
    // All requests share one error, because thousands of errors with their stacks would block the event loop.
    const error = new QuorateError(code, text)
    for (const sequence of [...this.#waiters.keys()].filter(isMeant)) this.reject(sequence, error)
  }

  /** Rejects the requests whose deadline has passed. */
  expire(nowMs: number, code: ErrorCode, text: string): void {
    let error: QuorateError | undefined
    for (const { sequence, deadlineMs } of this.#waiters.values()) {
      if (deadlineMs > nowMs) continue
      error ??= new QuorateError(code, text)
      this.reject(sequence, error)
    }
  }
}

interface Waiter<Result> {
  readonly sequence: number
  resolve(result: Result): void
  reject(error: QuorateError): void
  readonly deadlineMs: number
}
