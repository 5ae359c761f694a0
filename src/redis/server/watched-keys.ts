import { eachInSteps, type Steps } from '../../base/util/index.ts'
import type { Watch } from '../commands/index.ts'
import type { Call } from './clients/index.ts'
import { ok, type Replies, type Turns } from './requests/index.ts'

/** The keys that a client watches on one engine. */
export class WatchedKeys {
  /** The watch on these keys. Undefined while there are none. */
  watch: Watch | undefined
  /** The number of WATCH requests that have named the keys. */
  requestCount = 0
  readonly #turns: Turns

  constructor(turns: Turns) {
    this.#turns = turns
  }

  add(call: Call, keys: readonly string[]): Steps<Replies> {
    this.requestCount++
    return this.#add(call, keys)
  }

  *#add({ engine, databaseNumber }: Call, keys: readonly string[]): Steps<Replies> {
    this.watch ??= engine.watch()
    yield* eachInSteps(keys, (key) => this.watch?.add(key, databaseNumber))
    return [ok]
  }

  clear(): void {
    const steps = this.watch?.end()
    this.watch = undefined
    this.requestCount = 0
    if (steps !== undefined) this.#end(steps)
  }

  #end(steps: Steps<void>): void {
    void this.#turns.run(() => steps)
  }
}
