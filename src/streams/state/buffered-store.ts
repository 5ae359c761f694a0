import { ByteReader, ByteWriter, copyBytes, equalBytes, utf8Encode } from '../../base/util/index.ts'
import { createStore, type Pair, type Store, type StoreBackend } from '../../replication/tables/index.ts'
import type { StateChange } from '../task/index.ts'

/** The memory of a pending change besides its bytes: two arrays and an entry. */
const changeCostBytes = 400
/** The tables of a backend have the names of the key store. */
const rows = 'history'
/** In `meta`, and part of every batch. head = u53 changelog offset | identity */
const headKey = Uint8Array.of(1)
const offsetBytes = 8

/** One store: a backend behind its write buffer. Its owner decides when it saves. */
export class BufferedStore {
  readonly backend: StoreBackend
  offset = 0
  /** The first error of the backend. The store saves nothing after it. */
  failure: unknown
  /** Something was applied since the last call of `save`. */
  isDirty = false
  readonly #buffer: Store
  readonly #identity: Uint8Array
  #saved: Promise<void> = Promise.resolve()

  constructor(backend: StoreBackend, identity: string) {
    this.backend = backend
    this.#buffer = createStore(backend)
    this.#identity = utf8Encode(identity)
  }

  /** Continues from what the backend has, or empties it. */
  async load(): Promise<void> {
    const head = this.backend.get('meta', headKey)
    if (head === undefined) return
    if (equalBytes(head.subarray(offsetBytes), this.#identity)) this.offset = new ByteReader(head).u53()
    else await this.backend.clear()
  }

  /** The memory of all that is not saved yet. */
  get pendingBytes(): number {
    const { bytes, operations } = this.#buffer.pending
    return bytes + operations * changeCostBytes
  }

  get(key: Uint8Array): Uint8Array | undefined {
    try {
      return this.#buffer.get(rows, key)
    } catch (error) {
      throw this.#fail(error)
    }
  }

  range(first: Uint8Array, end: Uint8Array, limit: number): Pair[] {
    try {
      return [...this.#buffer.range(rows, { first, end, limit })]
    } catch (error) {
      throw this.#fail(error)
    }
  }

  /** A view would keep a whole response of a broker in memory, so the bytes are copied. */
  apply(changes: Iterable<StateChange>, offset: number): void {
    try {
      for (const { key, value } of changes) {
        if (value === undefined) this.#buffer.delete(rows, copyBytes(key))
        else this.#buffer.put(rows, copyBytes(key), copyBytes(value))
      }
    } catch (error) {
      throw this.#fail(error)
    }
    this.offset = offset
    this.isDirty = true
  }

  /** Resolves when all that was applied is durable, or `failure` is set. */
  save(): Promise<void> {
    this.isDirty = false
    this.#saved = this.#saved.then(() => this.#save()).catch((error: unknown) => void this.#fail(error))
    return this.#saved
  }

  async #save(): Promise<void> {
    if (this.failure !== undefined) return
    const head = new ByteWriter()
    head.u53(this.offset)
    head.raw(this.#identity)
    this.#buffer.put('meta', headKey, head.copy())
    await this.backend.commit(this.#buffer.takeBatch() ?? [])
    this.#buffer.flushed()
  }

  #fail(error: unknown): unknown {
    this.failure ??= error
    return error
  }
}
