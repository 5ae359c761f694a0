import { StringMap } from '../../base/util/index.ts'
import type { Database } from './database.ts'
import type { EffectKind } from './effects.ts'
import type { State } from './state.ts'

type Listener = (key: string) => void

const ofDatabase = new WeakMap<Database, PrefixListeners>()

/**
 * Calls the listeners of a key's prefixes before its value changes. A change costs one lookup for each length that a prefix has,
 * however many listeners the database has.
 */
export class PrefixListeners {
  readonly #state: State
  readonly #database: Database
  readonly #byLength = new Map<number, StringMap<Set<Listener>>>()

  private constructor(state: State, database: Database) {
    this.#state = state
    this.#database = database
  }

  static of(state: State, database: Database): PrefixListeners {
    const listeners = ofDatabase.get(database) ?? new PrefixListeners(state, database)
    ofDatabase.set(database, listeners)
    return listeners
  }

  /** The listener is called once for each of its prefixes that a key has. */
  add(prefixes: readonly string[], listener: Listener): void {
    for (const prefix of prefixes) {
      const byPrefix = this.#byLength.get(prefix.length) ?? new StringMap()
      byPrefix.set(prefix, (byPrefix.get(prefix) ?? new Set()).add(listener))
      this.#byLength.set(prefix.length, byPrefix)
    }
    this.#state.beforeChange.add(this.#beforeChange)
  }

  delete(prefixes: readonly string[], listener: Listener): void {
    for (const prefix of prefixes) {
      const byPrefix = this.#byLength.get(prefix.length)
      const listeners = byPrefix?.get(prefix)
      listeners?.delete(listener)
      if (listeners?.size === 0) byPrefix?.delete(prefix)
      if (byPrefix?.size === 0) this.#byLength.delete(prefix.length)
    }
    if (this.#byLength.size === 0) this.#state.beforeChange.delete(this.#beforeChange)
  }

  readonly #beforeChange = (database: Database, key: string, kind: EffectKind): void => {
    if (database !== this.#database || kind === 'expiry' || kind === 'fieldExpiry') return
    for (const [length, byPrefix] of this.#byLength) {
      const listeners = length > key.length ? undefined : byPrefix.get(key.slice(0, length))
      if (listeners !== undefined) for (const listener of listeners) listener(key)
    }
  }
}
