import { StringMap } from '../../base/util/index.ts'
import { idOf, type RegisterName } from '../../redis/crdt/index.ts'

/** A longer queue would cost more memory and time than anti-entropy. */
const countMax = 100_000

/** The registers whose current state a peer may lack. Each is queued once, however often it changes. */
export class PendingRegisters {
  #registers = new StringMap<RegisterName>()

  get size(): number {
    return this.#registers.size
  }

  /** Queues a register. Returns false, and empties the queue, if there are too many. */
  add({ key, part, field }: RegisterName): boolean {
    this.#registers.set(idOf({ key, part, field }), { key, part, field })
    if (this.#registers.size <= countMax) return true
    this.#registers = new StringMap()
    return false
  }

  take(): readonly RegisterName[] {
    const registers = [...this.#registers.values()]
    this.#registers = new StringMap()
    return registers
  }
}
