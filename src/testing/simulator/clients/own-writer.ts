import { isQuorateError, type SeededRandom } from '../../../base/util/index.ts'
import type { Violation } from '../checkers/index.ts'
import { errorOf } from './redis-client.ts'
import type { RedisConnection } from './redis-connection.ts'

export const ownWrites =
  'Redis data: while all replicas respond, a client sees its own writes, also with sharding'

/** The keys of one client. They are in different slots, so a node serves some and forwards the others. */
const keyCount = 8
const replyMsMax = 6_000

/** A client of the always-writable database that uses keys of its own on one connection, and knows what they must contain. */
export class OwnWriter {
  readonly violations: Violation[] = []
  readonly #name: string
  readonly #connection: RedisConnection
  readonly #random: SeededRandom
  readonly #values = new Map<string, number>()
  #count = 0

  constructor(name: string, connection: RedisConnection, random: SeededRandom) {
    this.#name = name
    this.#connection = connection
    this.#random = random
  }

  /** Writes some keys, and reads all. Resolves with false after an error, which leaves the keys in an unknown state. */
  async step(): Promise<boolean> {
    const keys = Array.from({ length: keyCount }, (_, at) => `own:${this.#name}:${at}`)
    // Writes to one key travel to its replica together.
    const key = this.#random.pick(keys)
    const writes = Array.from({ length: this.#random.between(1, 4) }, () =>
      this.#drawWrite(key, this.#random.pick(keys)),
    )
    try {
      const replies = await Promise.all(
        [...writes, ['MGET', ...keys]].map((request) => this.#connection.call(request, replyMsMax)),
      )
      const read = replies.pop()
      if (replies.some((reply) => errorOf(reply) !== undefined) || !Array.isArray(read)) return false
      const expected = keys.map((key) => this.#values.get(key)?.toString() ?? null)
      if (JSON.stringify(read) === JSON.stringify(expected)) return true
      const facts = `after ${writes.flat().join(' ')}, its keys are ${JSON.stringify(read)}, not ${JSON.stringify(expected)}`
      this.violations.push({ promise: ownWrites, facts })
    } catch (error) {
      if (!isQuorateError(error)) throw error
    }
    return false
  }

  #drawWrite(key: string, other: string): readonly string[] {
    const values = this.#values
    const value = 1_000 * ++this.#count
    switch (this.#random.pick(['SET', 'MSET', 'INCR', 'DEL'] as const)) {
      case 'SET':
        values.set(key, value)
        return ['SET', key, `${value}`]
      case 'MSET':
        values.set(key, value).set(other, value)
        return ['MSET', key, `${value}`, other, `${value}`]
      case 'INCR':
        values.set(key, (values.get(key) ?? 0) + 1)
        return ['INCR', key]
      case 'DEL':
        values.delete(key)
        return ['DEL', key]
    }
  }
}
