import { isQuorateError, type LeaseId, type QuorateError } from '../../base/util/index.ts'
import type { CallOptions, KeyStore, Lease } from '../api/index.ts'
import { type Calls, stopped } from './calls.ts'

/** The time that `close` gives to pending calls. */
const finishTimeoutMs = 1_000

interface OpenWatch {
  end(error?: QuorateError): void
}

interface OpenLease {
  readonly id: LeaseId
  end(reason: QuorateError): void
}

interface OpenLink {
  close(): Promise<void>
  end(): void
}

/** Tracks the watches, leases and Kafka link that a program holds at its node or client, and ends them when that closes. */
export class Holdings {
  readonly #calls: Calls
  readonly #revokeLease: KeyStore['revokeLease']
  readonly #beforeClose: AbortController
  readonly #watches = new Set<OpenWatch>()
  readonly #leases = new Set<OpenLease>()
  #link: OpenLink | undefined
  #closing: Promise<void> | undefined

  /** `beforeClose` is aborted when the program closes its node or client, which still accepts calls then. */
  constructor(calls: Calls, revokeLease: KeyStore['revokeLease'], beforeClose: AbortController) {
    this.#calls = calls
    this.#revokeLease = revokeLease
    this.#beforeClose = beforeClose
  }

  get isClosing(): boolean {
    return this.#closing !== undefined
  }

  /** Opens a watch that ends with `signal`. It has to call `ended` once, when it has ended for any reason. */
  watch<Watch extends OpenWatch>(signal: AbortSignal | undefined, open: (ended: () => void) => Watch): Watch {
    const abort = (): void => watch.end()
    const watch = open(() => {
      this.#watches.delete(watch)
      signal?.removeEventListener('abort', abort)
    })
    this.#watches.add(watch)
    signal?.addEventListener('abort', abort, { once: true })
    if (signal?.aborted === true) watch.end()
    return watch
  }

  /** `create` returns the lease with this id, which has to call `ended` once. `revoke` also succeeds if the lease has ended. */
  lease<Held extends OpenLease>(
    id: LeaseId,
    create: (parts: { readonly revoke: Lease['release']; readonly ended: () => void }) => Held,
  ): Held {
    const revoke = async (options?: CallOptions): Promise<void> => {
      try {
        await this.#revokeLease(id, options)
      } catch (error) {
        // `stopped` is no failure, because `close` revokes all held leases itself.
        if (!isQuorateError(error, 'lease-not-found', 'stopped')) throw error
      }
    }
    const lease = create({ revoke, ended: () => this.#leases.delete(lease) })
    this.#leases.add(lease)
    return lease
  }

  /** Registers the Kafka link, once the program uses topics, so that it is closed with the rest. */
  link(link: OpenLink): void {
    this.#link = link
  }

  /** Ends everything and rejects later calls. `failure` is the error for readers of watches; without it, their loops end. */
  end(text: string, cause?: unknown, failure?: QuorateError): void {
    this.#calls.end(text, cause)
    this.#link?.end()
    for (const watch of this.#watches) watch.end(failure)
    for (const lease of this.#leases) lease.end(failure ?? stopped(text, cause))
  }

  /** Ends everything, gives pending calls a second, and runs `stop`. Only the first call does something. */
  close(text: string, stop: () => void | Promise<void>): Promise<void> {
    if (this.#closing === undefined) {
      // Set `#closing` first: the end of a watch or a lease may make the program call `close` again.
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#closing = promise
      resolve(this.#close(text, stop))
    }
    return this.#closing
  }

  async #close(text: string, stop: () => void | Promise<void>): Promise<void> {
    // The link closes first, because record handlers that are still running may need keys and locks.
    if (this.#link !== undefined) await this.#calls.track(this.#link.close())
    this.#beforeClose.abort()
    // Revoke held leases, so that other programs need not wait for their end. A lease that cannot be revoked ends by itself.
    for (const { id } of this.#leases) this.#revokeLease(id).catch(() => undefined)
    this.end(text)
    await this.#calls.finished(finishTimeoutMs)
    try {
      await stop()
    } finally {
      this.#calls.release()
    }
  }
}
