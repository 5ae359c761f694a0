import { sleep, type Time, type Timer } from '../../base/io/index.ts'
import { assert } from '../../base/util/index.ts'
import type { StateStore, StateStores } from './contract.ts'
import { Damage, memoryStorage, type Storage } from './folder.ts'
import { RunStore } from './run-store.ts'

/**
 * The limit for the unsaved changes of all stores of a worker. They begin to save at half of it, and one transaction can exceed
 * it. Twice this limit is too much for a heap of 64 MiB, which also holds the code and the next transaction.
 */
const pendingBytesMax = 4 * 1024 * 1024
/** Stores are saved at this interval. After a crash, the changelog of about this time is read again. */
const saveIntervalMs = 10_000
/** An unused store is kept for this long, because a task that has moved away may come back, for example in a rolling restart. */
const unusedMsMax = 10 * 60_000
/** A merge in memory lets other work run after this many bytes. */
const turnBytes = 4 * 1024 * 1024

/** Stores for tests, and for state that fits into memory. */
export function memoryStores(time: Time): StateStores {
  let bytes = 0
  const pause = (size: number): Promise<void> | undefined => {
    bytes = (bytes < turnBytes ? bytes : 0) + size
    return bytes < turnBytes ? undefined : sleep(time, 0)
  }
  return new Stores(memoryStorage(new Map(), pause), time)
}

export class Stores implements StateStores {
  readonly #storage: Storage
  readonly #time: Time
  readonly #open = new Map<string, RunStore>()
  /** The stores that are not open, each with the time since when it has been unused. */
  readonly #unused = new Map<string, number>()
  /** Opens, closes and removals run one after the other. */
  #queue: Promise<unknown> = Promise.resolve()
  #saving: Promise<void> | undefined
  #timer: Timer

  constructor(storage: Storage, time: Time) {
    this.#storage = storage
    this.#time = time
    for (const name of storage.names) this.#unused.set(name, time.monotonicMs())
    this.#timer = time.startTimer(saveIntervalMs, () => this.#tick())
  }

  tasks(): readonly string[] {
    return [...this.#open.keys(), ...this.#unused.keys()]
  }

  open(name: string, identity: string): Promise<StateStore> {
    return this.#inTurn(async () => {
      assert(!this.#open.has(name), 'a store is open once')
      const store = new RunStore(await this.#storage.open(name), identity)
      await store.load()
      this.#unused.delete(name)
      this.#open.set(name, store)
      return {
        get offset() {
          return store.offset
        },
        get isDamaged() {
          return store.failure instanceof Damage
        },
        get: (key) => store.get(key),
        range: (first, end, limit) => store.range(first, end, limit),
        apply: (changes, offset) => store.apply(changes, offset),
        hasRoom: () => this.#hasRoom(),
        close: () => this.#inTurn(() => this.#close(name, store)),
      }
    })
  }

  remove(name: string): Promise<void> {
    return this.#inTurn(async () => {
      const store = this.#open.get(name)
      if (store !== undefined) await this.#close(name, store)
      await this.#remove(name)
    })
  }

  close(): Promise<void> {
    this.#timer.cancel()
    return this.#inTurn(async () => {
      await Promise.all([...this.#open].map(([name, store]) => this.#close(name, store)))
      await this.#storage.close().catch(() => undefined)
    })
  }

  /**
   * Saves stores until their unsaved changes fit into the limit. The largest buffer goes first: the larger a run is, the less
   * often its entries are merged.
   */
  async #hasRoom(): Promise<void> {
    for (;;) {
      let [bytes, largest]: [number, RunStore?] = [0]
      for (const store of this.#open.values()) {
        if (store.failure !== undefined) throw store.failure
        bytes += store.pendingBytes
        if (store.pendingBytes > (largest?.pendingBytes ?? 0)) largest = store
      }
      if (bytes < pendingBytesMax / 2) return
      this.#saving ??= largest?.save().then(() => {
        this.#saving = undefined
      })
      if (bytes < pendingBytesMax) return
      assert(this.#saving !== undefined, 'a writer that waits for room waits for a save')
      await this.#saving
    }
  }

  #tick(): void {
    this.#timer = this.#time.startTimer(saveIntervalMs, () => this.#tick())
    for (const store of this.#open.values()) void store.save()
    const isExpired = (name: string): boolean =>
      this.#time.monotonicMs() - (this.#unused.get(name) ?? Number.POSITIVE_INFINITY) > unusedMsMax
    // A failure is ignored, because a store that cannot be removed only takes space.
    for (const name of [...this.#unused.keys()].filter(isExpired))
      this.#inTurn(async () => isExpired(name) && this.#remove(name)).catch(() => undefined)
  }

  async #close(name: string, store: RunStore): Promise<void> {
    if (this.#open.get(name) !== store) return
    this.#open.delete(name)
    this.#unused.set(name, this.#time.monotonicMs())
    await store.close()
    // A failure is ignored: if the store stays, its damage is found again.
    if (store.isInDoubt) await this.#remove(name).catch(() => undefined)
  }

  async #remove(name: string): Promise<void> {
    this.#unused.delete(name)
    await this.#storage.remove(name)
  }

  #inTurn<Result>(step: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(step)
    this.#queue = result.catch(() => undefined)
    return result
  }
}
