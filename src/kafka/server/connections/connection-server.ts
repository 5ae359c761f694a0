import type {
  Address,
  Connection,
  Listener,
  Logger,
  Network,
  NodeBudget,
  Time,
  Timer,
} from '../../../base/io/index.ts'
import { ClientListener } from '../../../net/listener/index.ts'
import { ClientSession } from '../access/index.ts'
import type { KafkaCounts, KafkaLimits } from '../requests/index.ts'
import { ClientConnection, type Exchange, type ResponseBytes } from './client-connection.ts'
import { RequestBuffers } from './request-buffers.ts'
import { RequestMemory } from './request-memory.ts'

export interface ConnectionServerOptions {
  readonly network: Network
  readonly time: Time
  readonly logger: Logger
  readonly limits: KafkaLimits
  readonly budget: NodeBudget
  readonly counts: KafkaCounts
  /** True if the client must still authenticate before it may write. */
  isUnauthenticated(session: ClientSession, remote: string): boolean
  /** Applies the quota for new connections. Returns 0 to admit one, or the milliseconds after which it is closed. */
  admit(remote: string): number
  /** Serves one request. A `frame-malformed` closes the connection. */
  serve(request: Uint8Array, exchange: Exchange): Promise<ResponseBytes>
}

/** A client or a scanner can repeat its mistake without end, so the log gets at most this many lines in this time. */
const mistakeLinesMax = 10
const mistakeIntervalMs = 10_000
/** At most this many refused connections stay open for a moment, so that their clients do not connect again at once. */
const refusedMax = 1_000
/** While memory is short, the server looks this often for clients that hoard it. */
const reviewMs = 1_000
/** Unread responses may exceed the budget of the node by this factor until the next review, because most are read at once. */
const responseBurstFactor = 4

/** Kafka's policy for net/listener: it throttles new connections, replaces idle ones and evicts slow readers. */
export class ConnectionServer {
  readonly #options: ConnectionServerOptions
  readonly #requestMemory: RequestMemory
  readonly #requestBuffers = new RequestBuffers()
  readonly #listener: ClientListener<ClientConnection>
  readonly #refused = new Map<Connection, Timer>()
  /** An upper bound of the unread response bytes: the last count, plus all responses since then. */
  #responseBytes = 0
  #review: Timer | undefined
  #isStopping = false
  #mistakes = { sinceMs: Number.NEGATIVE_INFINITY, lines: 0, omitted: 0 }

  constructor(options: ConnectionServerOptions) {
    this.#options = options
    const { time, budget, limits } = options
    this.#listener = new ClientListener(time, budget, {
      connectionCountMax: limits.connectionCountMax,
      bufferedBytesMax: limits.responseBytesTotalMax,
      stopGraceMs: limits.stopGraceMs,
      replace: (clients) => this.#closeIdlest(clients),
      bufferedBytes: (client) => client.responseBytes,
      evict: (client, bytesMax) =>
        client.refuse(`clients left more than ${bytesMax} bytes of answers unread, this one the most`),
      drain: (client) => client.stop(),
      close: (client) => client.close(),
    })
    this.#requestMemory = new RequestMemory(
      () => budget.bufferBytesMax(limits.requestBytesTotalMax),
      () => this.#reviewSoon(),
    )
  }

  /** Accepts clients at an address. `isLoginRequired` is as in `ClientSession`. Errors: `address-in-use`, `address-invalid`. */
  listen(
    address: Address,
    isLoginRequired = false,
    network: Network = this.#options.network,
  ): Promise<Listener> {
    return this.#listener.listen<Connection>({
      bind: (accept) =>
        network.listen(address, (connection) => {
          if (this.#admit(connection)) accept(connection)
        }),
      open: (connection, onClosed) => this.#open(connection, isLoginRequired, onClosed),
      refuse: (connection) => {
        this.#logMistake(connection.remote, this.#limitCause())
        connection.destroy()
      },
    })
  }

  /** Serves the requests that have arrived, at most for `stopGraceMs`, and closes everything. */
  stop(): Promise<void> {
    this.#isStopping = true
    this.#review?.cancel()
    for (const connection of [...this.#refused.keys()]) this.#closeRefused(connection)
    return this.#listener.stop()
  }

  /** Returns whether the connection is served. If not, it is closed, at once or after its throttle time. */
  #admit(connection: Connection): boolean {
    const { time, admit } = this.#options
    const refusedMs = this.#isStopping ? 0 : admit(connection.remote)
    if (refusedMs === 0 && !this.#isStopping) return true
    if (refusedMs === 0 || this.#refused.size >= refusedMax) {
      connection.destroy()
      return false
    }
    const close = (): void => this.#closeRefused(connection)
    connection.pauseReading()
    connection.setHandlers({ onData: () => undefined, onDrain: () => undefined, onClose: close })
    this.#refused.set(connection, time.startTimer(refusedMs, close))
    return false
  }

  #open(connection: Connection, isLoginRequired: boolean, onClosed: () => void): ClientConnection {
    const { time, limits, counts, serve, isUnauthenticated } = this.#options
    counts.connectionsAccepted++
    counts.connections++
    const session = new ClientSession({ isLoginRequired, certificateName: connection.clientName })
    const client: ClientConnection = new ClientConnection({
      connection,
      session,
      isUnauthenticated: () => isUnauthenticated(session, connection.remote),
      time,
      limits,
      counts,
      requestMemory: this.#requestMemory,
      requestBuffers: this.#requestBuffers,
      serve,
      onMistake: (remote, cause) => this.#logMistake(remote, cause),
      onResponsesHeld: (bytes) => this.#onBuffered(client, bytes),
      onClosed: () => {
        counts.connections--
        onClosed()
      },
    })
    return client
  }

  #closeRefused(connection: Connection): void {
    this.#refused.get(connection)?.cancel()
    if (this.#refused.delete(connection)) connection.destroy()
  }

  #closeIdlest(clients: Iterable<ClientConnection>): ClientConnection | undefined {
    let idlest: ClientConnection | undefined
    for (const each of clients) if ((each.idleMs ?? -1) > (idlest?.idleMs ?? -1)) idlest = each
    idlest?.refuse(`it was idle, and ${this.#limitCause()}`)
    return idlest
  }

  #limitCause(): string {
    return `${this.#listener.connectionCountMax} connections are open, which is the limit`
  }

  #onBuffered(client: ClientConnection, newBytes: number): void {
    this.#listener.noteBuffered(client)
    this.#responseBytes += newBytes
    const bytesMax = this.#listener.bufferedBytesMax
    if (this.#responseBytes <= bytesMax || !this.#isOverBudget()) return
    this.#reviewSoon()
    this.#listener.enforceBudget(
      Math.min(bytesMax * responseBurstFactor, this.#options.limits.responseBytesTotalMax),
    )
  }

  #isOverBudget(): boolean {
    this.#responseBytes = this.#listener.countBufferedBytes()
    return this.#responseBytes > this.#listener.bufferedBytesMax
  }

  #reviewSoon(): void {
    if (this.#review !== undefined || this.#isStopping) return
    this.#review = this.#options.time.startTimer(reviewMs, () => {
      this.#review = undefined
      this.#listener.enforceBudget(this.#listener.bufferedBytesMax, (client) => client.slowMs >= reviewMs)
      this.#closeHoarders()
      if (this.#requestMemory.isWanted || this.#isOverBudget()) this.#reviewSoon()
    })
  }

  /**
   * Closes the connections that hoard at least half as much as the worst one. That may free enough, so the others stay for now.
   */
  #closeHoarders(): void {
    const hoards = Array.from(this.#listener.clients(), (connection) => ({
      connection,
      bytes: connection.hoardedBytes,
    }))
    const largestBytes = hoards.reduce((largest, { bytes }) => Math.max(largest, bytes), 1)
    for (const { connection, bytes } of hoards)
      if (2 * bytes >= largestBytes)
        connection.refuse(`it kept ${bytes} bytes for its requests while others waited for memory`)
  }

  #logMistake(remote: string, cause: string): void {
    const { logger, time, counts } = this.#options
    counts.connectionsClosed++
    const nowMs = time.monotonicMs()
    if (nowMs - this.#mistakes.sinceMs >= mistakeIntervalMs) {
      const { omitted } = this.#mistakes
      if (omitted > 0) logger.log('warn', 'kafka-connections-closed', { count: omitted })
      this.#mistakes = { sinceMs: nowMs, lines: 0, omitted: 0 }
    }
    if (this.#mistakes.lines < mistakeLinesMax) {
      this.#mistakes.lines++
      logger.log('warn', 'kafka-connection-closed', { remote, cause })
    } else this.#mistakes.omitted++
  }
}
