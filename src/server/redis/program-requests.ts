/** What the Redis requests of a program share, whether its node is embedded or remote. */
import { QuorateError } from '../../base/util/index.ts'

const waitingCountMax = 100_000

/** Limits the requests that run at the same time. The others wait in the order of their calls. */
export class RequestLimit {
  readonly #runningCountMax: number
  #runningCount = 0
  /** Each gets the turn of a request that has ended. */
  readonly #waiting = new Set<() => void>()

  constructor(runningCountMax: number) {
    this.#runningCountMax = runningCountMax
  }

  /** Error `overloaded`: too many requests wait. */
  async acquire(): Promise<void> {
    if (this.#runningCount < this.#runningCountMax) this.#runningCount++
    else if (this.#waiting.size < waitingCountMax)
      await new Promise<void>((resolve) => this.#waiting.add(resolve))
    else throw new QuorateError('overloaded', `${waitingCountMax} requests of this program wait already`)
  }

  release(): void {
    const [next] = this.#waiting
    if (next === undefined) {
      this.#runningCount--
      return
    }
    this.#waiting.delete(next)
    next()
  }
}

/** A request in RESP. Each character is a byte. */
export function requestText(args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`
}
