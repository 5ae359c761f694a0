import { type Steps, StringMap, StringSet, stepsOf } from '../../../base/util/index.ts'

/**
 * Whether a client of another node is still connected. `away`: its node does not respond, so the clients behind it go first.
 * `unknown`: its node will be asked, and the clients behind it wait for that.
 */
export type Presence = 'here' | 'away' | 'unknown'

/** A client that is blocked until one of its keys has an element. */
export interface WaitingClient {
  readonly keys: readonly string[]
  /** The type that a key must have, as TYPE names it. */
  readonly type: string
  /** Identifies a consumer group. If one of its blocked clients finds nothing, `serve` skips the others. */
  readonly group?: string
  /**
   * The default is `here`. With another result, the client keeps its place in the queue, and the owner must call `resume` later.
   */
  presence?(): Presence
  /** Takes from the key, which has that type. Returns whether it got an element, which unblocks it. */
  serve(key: string): boolean | Steps<boolean>
  /** Unblocks the client because a key was deleted, or has this other type. Without it, the client stays blocked. */
  lose?(key: string, type: string | undefined): void
}

/**
 * The blocked clients of each key, in FIFO order. It runs no commands itself.
 *
 * As in Redis, clients are served after the command, transaction or script that has changed a key, and a client that waits for
 * several keys gets the one that was changed first.
 */
export class WaitingClients {
  readonly #byKey = new StringMap<Set<WaitingClient>>()
  /** Changed keys with blocked clients, in the order of their changes. */
  readonly #changed = new StringSet()
  /** Keys that a client could have taken from, had it been `here`. */
  readonly #postponed = new StringSet()
  #keyCount = 0

  /** The number of keys on which clients are blocked. A key counts once for each client. */
  get keyCount(): number {
    return this.#keyCount
  }

  /** Whether `serve` has work. */
  get isDue(): boolean {
    return this.#changed.size > 0
  }

  add(client: WaitingClient): void {
    for (const key of new StringSet(client.keys)) {
      const clients = this.#byKey.get(key) ?? new Set<WaitingClient>()
      this.#byKey.set(key, clients.add(client))
      this.#keyCount++
    }
  }

  /** Does nothing if the client does not wait. */
  remove(client: WaitingClient): void {
    for (const key of client.keys) {
      const clients = this.#byKey.get(key)
      if (clients?.delete(client) !== true) continue
      this.#keyCount--
      if (clients.size > 0) continue
      this.#byKey.delete(key)
      this.#postponed.delete(key)
    }
  }

  has(key: string): boolean {
    return this.#keyCount > 0 && this.#byKey.has(key)
  }

  /** Notes a change of the key. Returns whether a client is blocked on it. */
  changed(key: string): boolean {
    const isAwaited = this.has(key)
    if (isAwaited) this.#changed.add(key)
    return isAwaited
  }

  /** Notes a change of all keys. */
  changedAll(): void {
    for (const key of this.#byKey.keys()) this.#changed.add(key)
  }

  /** Makes `serve` look again at the keys at which a client was not `here`. */
  resume(): void {
    for (const key of this.#postponed) {
      this.#postponed.delete(key)
      this.#changed.add(key)
    }
  }

  /** Serves the clients of the changed keys. `typeOf` returns undefined if there is no such key. */
  *serve(typeOf: (key: string) => string | undefined): Steps<void> {
    // BLMOVE can change another key, which joins the end of the queue.
    for (const key of this.#changed) {
      this.#changed.delete(key)
      const clients = this.#byKey.get(key) ?? new Set()
      const idleGroups = new Set<string>()
      for (const client of clients) {
        if (client.group !== undefined && idleGroups.has(client.group)) continue
        const type = typeOf(key)
        if (type === undefined) {
          for (const each of clients) each.lose?.(key, type)
          break
        }
        const presence = type === client.type ? (client.presence?.() ?? 'here') : 'here'
        if (presence === 'unknown') {
          this.#postponed.add(key)
          break
        }
        if (presence === 'away') this.#postponed.add(key)
        else if (type !== client.type) client.lose?.(key, type)
        else if (yield* stepsOf(client.serve(key))) this.remove(client)
        else if (client.group !== undefined) idleGroups.add(client.group)
        yield
      }
    }
  }
}
