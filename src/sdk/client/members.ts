import type { Socket } from 'node:net'
import { type BackoffPolicy, backoffMs } from '../../base/io/index.ts'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import { Connection } from './connection.ts'
import { type ClientTlsOptions, dial } from './dial.ts'
import type { Endpoint } from './endpoints.ts'

/** Time for one member to accept a connection. */
const dialTimeoutMs = 1_500
/** The backoff after each round in which no member was reachable. */
const redials: BackoffPolicy = { firstMs: 50, maxMs: 1_000, jitter: { min: 0.5, max: 1.5 } }
/** Watches per connection. A server allows a few thousand calls on each, and other calls need some of them. */
const watchesPerLane = 1_000

/**
 * The connections to a cluster. All calls use one connection to one member, and fail over to the next member. Only a program with
 * more than a thousand watches has further connections, its *lanes*.
 */
export class Members {
  readonly #endpoints: readonly Endpoint[]
  readonly #tls: ClientTlsOptions
  readonly #lanes: Lane[] = []
  readonly #dialing = new Set<Socket>()
  /** Index of the member to try first. */
  #preferred: number
  #hasConnected = false
  #isClosed = false

  constructor(endpoints: readonly Endpoint[], tls: ClientTlsOptions) {
    this.#endpoints = endpoints
    this.#tls = tls
    // A random start spreads the clients over the members.
    this.#preferred = Math.floor(Math.random() * endpoints.length)
    this.main = new Lane((failedRounds) => this.#open(failedRounds))
    this.#lanes.push(this.main)
  }

  /** The lane of everything but watches. */
  readonly main: Lane

  get count(): number {
    return this.#endpoints.length
  }

  /** Whether a member has ever responded. If none has, the addresses may be wrong. */
  get hasConnected(): boolean {
    return this.#hasConnected
  }

  /** Returns a lane with room for a new watch. The watch has to add itself to the lane's `watchCount`. */
  laneForWatch(): Lane {
    let lane = this.#lanes.find(({ watchCount }) => watchCount < watchesPerLane)
    if (lane === undefined) {
      lane = new Lane((failedRounds) => this.#open(failedRounds))
      this.#lanes.push(lane)
    }
    return lane
  }

  /** The next call goes to another member if there is one. Calls that are under way continue. */
  avoid({ connection }: Link, reason: string): void {
    if (this.#endpoints.length > 1) connection.leave(reason)
  }

  close(): void {
    this.#isClosed = true
    for (const lane of this.#lanes) lane.link?.connection.close()
    for (const socket of this.#dialing) socket.destroy()
  }

  #preferNext(): void {
    this.#preferred = (this.#preferred + 1) % this.#endpoints.length
  }

  /** Tries each member once. Error `connect-failed` with all reasons. */
  async #open(failedRounds: number): Promise<Link> {
    if (failedRounds > 0) await pause(backoffMs(redials, failedRounds - 1, Math.random()))
    const reasons: string[] = []
    for (let tries = 0; tries < this.#endpoints.length && !this.#isClosed; tries++) {
      const endpoint = this.#endpoints[this.#preferred] as Endpoint
      try {
        return await this.#connect(endpoint)
      } catch (error) {
        const text = messageOf(error)
        reasons.push(text.includes(endpoint.text) ? text : `${endpoint.text}: ${text}`)
        this.#preferNext()
      }
    }
    if (this.#isClosed) throw new QuorateError('stopped', 'the client is closed')
    throw new QuorateError('connect-failed', `no member can be reached: ${reasons.join('; ')}`)
  }

  async #connect(endpoint: Endpoint): Promise<Link> {
    let opened: Socket | undefined
    try {
      const socket = await dial(endpoint, this.#tls, dialTimeoutMs, (dialed) => {
        opened = dialed
        this.#dialing.add(dialed)
      })
      const connection = new Connection(socket, () => {
        if (this.#endpoints[this.#preferred] === endpoint) this.#preferNext()
      })
      await connection.ready(dialTimeoutMs)
      this.#hasConnected = true
      return { connection, endpoint }
    } finally {
      if (opened !== undefined) this.#dialing.delete(opened)
    }
  }
}

/** A connection and the member at its other end. */
export interface Link {
  readonly connection: Connection
  readonly endpoint: Endpoint
}

/** A connection that is replaced when it fails. Concurrent callers share one attempt. */
export class Lane {
  watchCount = 0
  #link: Link | undefined
  #opening: Promise<Link> | undefined
  #failedRounds = 0
  readonly #open: (failedRounds: number) => Promise<Link>

  constructor(open: (failedRounds: number) => Promise<Link>) {
    this.#open = open
  }

  /** The usable link, or undefined if `connect` must be called first. */
  get link(): Link | undefined {
    return this.#link?.connection.isUsable === true ? this.#link : undefined
  }

  /** Opens a new link. Errors: `connect-failed` after one attempt with each member; `stopped` if the client is closed. */
  connect(): Promise<Link> {
    this.#opening ??= this.#reopen()
    return this.#opening
  }

  async #reopen(): Promise<Link> {
    try {
      this.#link = await this.#open(this.#failedRounds)
      this.#failedRounds = 0
      return this.#link
    } catch (error) {
      this.#failedRounds++
      throw error
    } finally {
      this.#opening = undefined
    }
  }
}

/** Sleeps without keeping the program alive. */
function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms).unref()
  })
}
