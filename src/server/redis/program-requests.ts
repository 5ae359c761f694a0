/** What the Redis requests of a program share, whether its node is embedded or remote. */
import { Semaphore } from '../../base/queues/index.ts'
import { QuorateError } from '../../base/util/index.ts'

const waitingCountMax = 100_000

/** Limits the requests that run at the same time. The others wait in the order of their calls. */
export class RequestLimit {
  readonly #turns: Semaphore

  constructor(runningCountMax: number) {
    this.#turns = new Semaphore(runningCountMax)
  }

  /** Error `overloaded`: too many requests wait. */
  acquire(): Promise<void> {
    if (this.#turns.waitingCount < waitingCountMax) return this.#turns.acquire()
    return Promise.reject(
      new QuorateError('overloaded', `${waitingCountMax} requests of this program wait already`),
    )
  }

  release(): void {
    this.#turns.release()
  }
}

/** A request in RESP. Each character is a byte. */
export function requestText(args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`
}
