import { StringMap } from '../../base/util/index.ts'
import { idOf, type PlaceName } from '../../redis/crdt/index.ts'

/** More of them would take more memory and time than a comparison. */
const countMax = 100_000

/** Places that another member may not have as they are now. Each is here once, however often it changes. */
export class WaitingPlaces {
  #places = new StringMap<PlaceName>()

  get size(): number {
    return this.#places.size
  }

  /** Returns false, and drops everything, if there are too many. */
  add({ key, part, field }: PlaceName): boolean {
    this.#places.set(idOf({ key, part, field }), { key, part, field })
    if (this.#places.size <= countMax) return true
    this.#places = new StringMap()
    return false
  }

  take(): readonly PlaceName[] {
    const places = [...this.#places.values()]
    this.#places = new StringMap()
    return places
  }
}
