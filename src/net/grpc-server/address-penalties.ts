import type { Time } from '../../base/io/index.ts'

const addressCountMax = 1_000
/** One error of an address is forgiven in this time. */
const forgivenEveryMs = 1_000
/** Upper limit of errors counted per address, so that honest clients behind it can still connect before they time out. */
const errorCountMax = 10
const readDelayMsPerError = 100
const lingerMsPerError = 1_000

interface ErrorCount {
  /** Errors that were not forgiven at `atMs`, as a float. */
  readonly count: number
  readonly atMs: number
}

/**
 * Remembers the addresses whose clients recently broke the HTTP/2 protocol.
 *
 * A client that floods the server reconnects at once, and each new connection costs as much as a hundred requests. So the more
 * errors an address has,
 * - the longer its failed connections stay open, unread (`addError`),
 * - the later its new connections are read (`readDelayMs`),
 * - the smaller their burst limits are (`burstShare`).
 *
 * Honest clients behind the same address connect later, and may cancel fewer calls at first.
 */
export class AddressPenalties {
  readonly #time: Time
  /** By address, in the order of the latest error. */
  readonly #errors = new Map<string, ErrorCount>()

  constructor(time: Time) {
    this.#time = time
  }

  /** Counts an error of a client. Returns how long its connection has to stay open. */
  addError(address: string | undefined): number {
    if (address === undefined) return lingerMsPerError
    const count = Math.min(errorCountMax, this.#errorCount(address) + 1)
    this.#errors.delete(address)
    this.#errors.set(address, { count, atMs: this.#time.monotonicMs() })
    if (this.#errors.size > addressCountMax) {
      const [oldest] = this.#errors.keys()
      this.#errors.delete(oldest as string)
    }
    return count * lingerMsPerError
  }

  // Reading `remoteAddress` of a socket costs a system call, so the methods below avoid it while no address has errors.

  /** How long a new connection waits before it is read. */
  readDelayMs(peer: { readonly remoteAddress?: string | undefined }): number {
    if (this.#errors.size === 0 || peer.remoteAddress === undefined) return 0
    return this.#errorCount(peer.remoteAddress) * readDelayMsPerError
  }

  /** The part of the burst limits that a new connection starts with: all, half after one error, a third after two. */
  burstShare(peer: { readonly remoteAddress?: string | undefined }): number {
    if (this.#errors.size === 0 || peer.remoteAddress === undefined) return 1
    return 1 / (1 + this.#errorCount(peer.remoteAddress))
  }

  #errorCount(address: string): number {
    const errors = this.#errors.get(address)
    if (errors === undefined) return 0
    const count = errors.count - (this.#time.monotonicMs() - errors.atMs) / forgivenEveryMs
    if (count > 0) return count
    this.#errors.delete(address)
    return 0
  }
}
