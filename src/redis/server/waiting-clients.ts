import { type Steps, StringMap, StringSet, stepsOf } from '../../base/util/index.ts'
/** A client that waits until one of its keys has something to take. */
export interface WaitingClient {
  readonly keys: readonly string[]
  /** The type that a key must have, as TYPE names it. */
  readonly type: string
  /** Of all clients with the same one, none finds anything if one does not. */
  readonly group?: string
  /** Takes from the key, which has that type. Returns whether there was something, which ends the waiting. */
  serve(key: string): boolean | Steps<boolean>
  /** Ends the waiting because a key has gone. Without it, the client waits for a new one. */
  lose?(): void
}

/**
 * Who waits for which key. Who has waited for longest is served first. This is pure: it does not run commands by itself.
 *
 * As in Redis, clients are served after the command, transaction or script that has changed a key, and a client that waits for
 * several keys gets the one that was changed first.
 */
export class WaitingClients {
  readonly #byKey = new StringMap<Set<WaitingClient>>()
  /** Keys that were changed and may have something, in the order of their changes. */
  readonly #changed = new StringSet()
  #keyCount = 0

  /** How many keys are waited for. A key counts once for each client. */
  get keyCount(): number {
    return this.#keyCount
  }

  /** Whether `serve` has something to look at. */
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
      if (clients.size === 0) this.#byKey.delete(key)
    }
  }

  /** Somebody has changed the key. Returns whether anybody waits for it. */
  changed(key: string): boolean {
    const isAwaited = this.#byKey.size > 0 && this.#byKey.has(key)
    if (isAwaited) this.#changed.add(key)
    return isAwaited
  }

  /** Serves whom it can. `typeOf` returns undefined if there is no such key. */
  *serve(typeOf: (key: string) => string | undefined): Steps<void> {
    // Taking from a list can add to another one, which then comes last.
    for (const key of this.#changed) {
      this.#changed.delete(key)
      const clients = this.#byKey.get(key) ?? new Set()
      const idleGroups = new Set<string>()
      for (const client of clients) {
        if (client.group !== undefined && idleGroups.has(client.group)) continue
        const type = typeOf(key)
        if (type === undefined) {
          for (const each of clients) each.lose?.()
          break
        }
        if (type !== client.type) client.lose?.()
        else if (yield* stepsOf(client.serve(key))) this.remove(client)
        else if (client.group !== undefined) idleGroups.add(client.group)
        yield
      }
    }
  }
}
