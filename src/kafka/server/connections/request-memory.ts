/** The limit of a small request, such as a heartbeat, a commit or a long poll. */
const smallBytesMax = 16 * 1024
/** The limit of a usual request, such as that of a producer with default settings. */
const usualBytesMax = 4 * 1024 * 1024
/** One connection reads no further request while it holds this part of a space. */
const connectionShare = 1 / 8

/**
 * Memory for the requests of all connections. A request waits until there is space for all of it, so requests that have begun can
 * always end.
 *
 * Each kind of request has a space of its own, and waits only for its kind. Otherwise the heartbeats of consumers would wait
 * behind the batches of producers, and producers behind clients that only announce requests.
 */
export class RequestMemory {
  readonly #small: Space
  readonly #usual: Space
  readonly #large: Space
  readonly #smallUnauthenticated: Space
  readonly #unauthenticated: Space

  /**
   * `bytesMax` is for the requests that are not small; the other spaces add about a fifth. It can change at any time. `onWait` is
   * called when a request has to wait.
   */
  constructor(bytesMax: () => number, onWait: () => void) {
    const spaceOf = (share: number): Space => new Space(() => bytesMax() * share, onWait)
    this.#small = spaceOf(1 / 8)
    this.#usual = spaceOf(1 / 2)
    this.#large = spaceOf(1 / 2)
    this.#smallUnauthenticated = spaceOf(1 / 32)
    this.#unauthenticated = spaceOf(1 / 32)
  }

  /** Whether any request waits for memory. */
  get isWanted(): boolean {
    const spaces = [this.#small, this.#usual, this.#large, this.#smallUnauthenticated, this.#unauthenticated]
    return spaces.some(({ isWanted }) => isWanted)
  }

  /** Returns the space for a request of this size. `isUnauthenticated` says that the client has yet to log in. */
  spaceFor(bytes: number, isUnauthenticated: boolean): Space {
    if (bytes <= smallBytesMax) return isUnauthenticated ? this.#smallUnauthenticated : this.#small
    if (isUnauthenticated) return this.#unauthenticated
    return bytes <= usualBytesMax ? this.#usual : this.#large
  }
}

/** The memory for one kind of request. Waiting requests get it in the order in which they asked. */
export class Space {
  readonly #bytesMax: () => number
  readonly #onWait: () => void
  #usedBytes = 0
  readonly #waiting = new Map<object, { readonly bytes: number; readonly granted: () => void }>()

  constructor(bytesMax: () => number, onWait: () => void) {
    this.#bytesMax = bytesMax
    this.#onWait = onWait
  }

  /** Whether a request waits for memory of this space. */
  get isWanted(): boolean {
    return this.#waiting.size > 0
  }

  /** Whether a connection that holds these bytes has had its share. Small requests never amount to it. */
  isShareUsed(bytes: number): boolean {
    return bytes > usualBytesMax && bytes >= this.#bytesMax() * connectionShare
  }

  /**
   * Takes the bytes and returns true, or returns false and calls `granted` once they are taken. `owner` can wait for one request
   * at a time.
   */
  take(owner: object, bytes: number, granted: () => void): boolean {
    if (this.#waiting.size === 0 && this.#fits(bytes)) {
      this.#usedBytes += bytes
      return true
    }
    this.#waiting.set(owner, { bytes, granted })
    this.#onWait()
    return false
  }

  /** Ends the wait of `owner`, if it waits. */
  cancel(owner: object): void {
    if (this.#waiting.delete(owner)) this.#grant()
  }

  /** Gives back what one `take` took. */
  give(bytes: number): void {
    this.#usedBytes -= bytes
    this.#grant()
  }

  #grant(): void {
    for (const [owner, { bytes, granted }] of this.#waiting) {
      if (!this.#fits(bytes)) return
      this.#waiting.delete(owner)
      this.#usedBytes += bytes
      granted()
    }
  }

  /** Whether the bytes can be taken now. An empty space takes any request, because one may be larger than the whole space. */
  #fits(bytes: number): boolean {
    return this.#usedBytes === 0 || this.#usedBytes + bytes <= this.#bytesMax()
  }
}
