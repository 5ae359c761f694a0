import { assert } from '../../base/util/index.ts'
import { effectsIn, type Logged } from './change-log.ts'
import type { Shared } from './dataset-keyspace.ts'
import { type ChunkMemory, encodeEffects } from './effects.ts'
import type { Moment } from './renames.ts'
import type { Values } from './values.ts'

/** The changes between two seals. They keep what they have replaced, until one call of `undo` or `commit`. */
export interface Effects {
  /** Returns the effects as chunks, all of which `Dataset.apply` must get in order. Read them before the undo or commit. */
  chunks(memory?: ChunkMemory): Iterable<Uint8Array>
  /** Undoes the changes. All later changes must be sealed and undone already. */
  undo(): void
  commit(): void
}

/** Called when effects that have changed something are undone or committed, with about the number of values to be freed. */
type Settled = (fate: 'undone' | 'committed', freedCount: number) => void

/**
 * The size at which a chunk ends. A follower applies a chunk in one step, so it is small: even with one more page of changes, it
 * has about 3,000 tiny effects.
 */
const sealedChunkSize = 12 * 1024

/**
 * This is a class and not an object literal, because V8 would build a prototype for the generator method of each new object,
 * which takes as long as a small commit.
 */
export class SealedEffects implements Effects {
  readonly #shared: Shared
  readonly #settled: Settled
  readonly #changes: readonly Logged[]
  readonly #values: Values
  readonly #end: Moment
  #isSettled = false

  /** Takes the changes since the last seal. */
  constructor(shared: Shared, settled: Settled) {
    this.#shared = shared
    this.#settled = settled
    this.#changes = shared.log.take()
    this.#values = shared.state.values
    this.#end = shared.state.renames.now
  }

  *chunks(memory?: ChunkMemory): Iterable<Uint8Array> {
    assert(!this.#isSettled, 'effects are read before their memory is used again')
    for (const chunk of encodeEffects(effectsIn(this.#changes), sealedChunkSize, memory)) {
      yield chunk
      assert(!this.#isSettled, 'effects are read before their memory is used again')
    }
  }

  undo(): void {
    if (!this.#settle()) return
    const { log, state } = this.#shared
    assert(log.bytes === 0, 'later changes are undone first')
    assert(this.#values === state.values, 'no effect is undone after a clear')
    log.undo(this.#changes)
    this.#settled('undone', 0)
  }

  commit(): void {
    if (!this.#settle()) return
    const { log, state } = this.#shared
    state.renames.committed = this.#end
    this.#settled('committed', log.commit(this.#changes, this.#values))
  }

  /** Marks the effects as undone or committed. Returns false if there are no changes. */
  #settle(): boolean {
    assert(!this.#isSettled, 'effects are undone or committed, once')
    this.#isSettled = true
    return this.#changes.length > 0
  }
}
