import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { type Command, type RedisCalls, required } from './redis-calls.ts'

/** Each attempt goes to the next endpoint, which may be on the side of the majority. */
const attemptCountMax = 3

/**
 * Runs commands on one key of the always-writable database so that a majority of its replicas decides them. A node that has just
 * come back thus sees what was written without it. If no majority can decide, the commands run at one node from then on.
 */
export class MajorityCalls {
  readonly #calls: RedisCalls
  /** A conditional write that changes nothing. It makes the transaction go through Paxos. */
  readonly #condition: Command
  readonly #onFallback: (reason: string) => void
  #failureCount = 0
  #isLocal = false

  constructor(calls: RedisCalls, key: string, onFallback: (reason: string) => void) {
    this.#calls = calls
    this.#condition = ['DELIFEQ', `${key}:none:{${key}}`, '']
    this.#onFallback = onFallback
  }

  /** See `RedisCalls.run`. */
  async run(commands: readonly Command[]): Promise<readonly unknown[]> {
    if (this.#isLocal) return await this.#calls.run(commands)
    const [opening, condition, ...replies] = await this.#sendTransaction(commands)
    const refusal = [opening, condition].find((reply) => reply instanceof Error)
    if (refusal !== undefined) {
      this.#fallBack(refusal.message)
      throw new QuorateError('connection-lost', refusal.message)
    }
    const checked = (all: readonly unknown[]): readonly unknown[] =>
      all.map((reply, at) => required(reply, commands[at]?.[0] ?? 'EXEC'))
    const [, ...results] = checked(replies).at(-1) as readonly unknown[]
    return checked(results)
  }

  async #sendTransaction(commands: readonly Command[]): Promise<readonly unknown[]> {
    try {
      const replies = await this.#calls.send([['MULTI'], this.#condition, ...commands, ['EXEC']])
      this.#failureCount = 0
      return replies
    } catch (error) {
      const lacksMajority = isQuorateError(error) && error.message.startsWith('NOQUORUM ')
      if (lacksMajority && ++this.#failureCount === attemptCountMax) this.#fallBack('too few nodes respond')
      throw error
    }
  }

  #fallBack(reason: string): void {
    this.#isLocal = true
    this.#onFallback(reason)
  }
}
