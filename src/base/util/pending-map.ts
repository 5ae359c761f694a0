/**
 * A map for entries that come and go by the thousand, such as requests that wait for their responses.
 *
 * When V8 replaces the table of a Map, the old table keeps its entries and a link to the new one. Once one table is in the old
 * generation, that chain keeps all later values alive until a full collection. Here each value is in a box that is emptied at its
 * removal, so the chain keeps only empty boxes.
 */
export class PendingMap<Key, Value> {
  readonly #boxes = new Map<Key, { value: Value | undefined }>()

  get size(): number {
    return this.#boxes.size
  }

  has(key: Key): boolean {
    return this.#boxes.has(key)
  }

  get(key: Key): Value | undefined {
    return this.#boxes.get(key)?.value
  }

  set(key: Key, value: Value): void {
    this.#boxes.set(key, { value })
  }

  /** Removes the entry, and returns its value. */
  take(key: Key): Value | undefined {
    const box = this.#boxes.get(key)
    if (box === undefined) return undefined
    const { value } = box
    box.value = undefined
    this.#boxes.delete(key)
    return value
  }

  /** These iterators follow later changes, as those of a Map do. */
  keys(): Iterable<Key> {
    return this.#boxes.keys()
  }

  *values(): Iterable<Value> {
    for (const { value } of this.#boxes.values()) yield value as Value
  }
}
