import { StringMap } from '../../base/util/index.ts'
import { idOf, type RegisterName } from '../../redis/crdt/index.ts'

/** More of them would take more memory and time than a comparison. */
const countMax = 100_000

/** Places that another member may not have as they are now. Each is here once, however often it changes. */
export class PendingRegisters {
  #registers = new StringMap<RegisterName>()

  get size(): number {
    return this.#registers.size
  }

  /** Returns false, and drops everything, if there are too many. */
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
