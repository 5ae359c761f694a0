import { connect } from '../../sdk/client/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'

/**
 * A client that can be replaced while programs hold it. After `reset`, its watches, leases and locks have ended, and the next
 * call connects again.
 */
export class ClientView {
  /** A proxy for the current client, which connects with its first call. */
  readonly client: Client
  readonly #endpoints: () => readonly string[]
  #present: Client | undefined

  constructor(endpoints: () => readonly string[]) {
    this.#endpoints = endpoints
    this.client = new Proxy({} as Client, {
      get: (_, name) => {
        this.#present ??= connect(endpoints())
        const value: unknown = Reflect.get(this.#present, name)
        return typeof value === 'function' ? value.bind(this.#present) : value
      },
    })
  }

  /** Later calls fail with `stopped`. */
  async end(): Promise<void> {
    this.#present ??= connect(this.#endpoints())
    await this.#present.close()
  }

  async reset(): Promise<void> {
    const client = this.#present
    this.#present = undefined
    await client?.close()
  }
}
