import { assert, compareBytes, concatBytes, QuorateError } from '../../base/util/index.ts'
import { OrderedEntries } from '../../replication/tables/index.ts'
import type { StateChange, Store, StoreEntry } from '../task/index.ts'

const zeroByte = Uint8Array.of(0)

/** What a task reads: its store, and on top the changes whose transaction has not committed yet. */
export class Uncommitted implements Store {
  readonly #changes = new OrderedEntries()
  #store: Store | undefined
  /** The number of calls of `add` that no call of `committed` has matched yet. */
  #count = 0

  constructor(store: Store) {
    this.#store = store
  }

  add(changes: readonly StateChange[]): void {
    this.#count++
    for (const change of changes) this.#changes.set(change)
  }

  /** Call it when the store has got the oldest changes that were added. */
  committed(changes: readonly StateChange[]): void {
    assert(this.#count > 0, 'only changes that were added are committed')
    if (--this.#count === 0) this.#changes.clear()
    else
      for (const change of changes)
        if (this.#changes.get(change.key) === change) this.#changes.remove(change.key)
  }

  /** Makes all further reads fail, because a handler that is still running must not see what the store gets from now on. */
  close(): void {
    this.#store = undefined
    this.#changes.clear()
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const change = this.#changes.get(key)
    return change === undefined ? this.#below().get(key) : change.value
  }

  range(first: Uint8Array, end: Uint8Array, countMax: number): readonly StoreEntry[] {
    const changes = this.#changes.cursor({ first, end })
    if (changes.entry === undefined) return this.#below().range(first, end, countMax)
    const found: StoreEntry[] = []
    const entries = entriesOf(this.#below(), first, end, countMax)
    for (let stored = entries.next().value; found.length < countMax;) {
      const change: StateChange | undefined = changes.entry
      const order =
        change === undefined ? 1 : stored === undefined ? -1 : compareBytes(change.key, stored.key)
      const next = order > 0 ? stored : change
      if (next === undefined) break
      if (next.value !== undefined) found.push(next as StoreEntry)
      if (order >= 0) stored = entries.next().value
      if (order <= 0) changes.advance()
    }
    return found
  }

  #below(): Store {
    if (this.#store === undefined) throw new QuorateError('cancelled', 'the worker has given up this task')
    return this.#store
  }
}

/**
 * Yields the store's entries in [first, end). It reads pages of growing size, because uncommitted tombstones can hide any number
 * of entries.
 */
function* entriesOf(
  store: Store,
  first: Uint8Array,
  end: Uint8Array,
  count: number,
): Generator<StoreEntry, undefined> {
  for (let from = first, size = count; ; size *= 2) {
    const page = store.range(from, end, size)
    yield* page
    const last = page[size - 1]
    if (last === undefined) return undefined
    from = concatBytes([last.key, zeroByte])
  }
}
