import type {
  Address,
  Connection,
  Listener,
  Logger,
  Network,
  NodeBudget,
  Time,
  Timer,
} from '../../base/io/index.ts'
import { type Answer, ClientConnection, type Exchange } from './client-connection.ts'
import { ClientSession } from './client-session.ts'
import type { KafkaCounts } from './counts.ts'
import type { KafkaLimits } from './limits.ts'
import { MemoryBudget } from './memory-budget.ts'
import { RequestBuffers } from './request-buffers.ts'

export interface ConnectionServerOptions {
  readonly network: Network
  readonly time: Time
  readonly logger: Logger
  readonly limits: KafkaLimits
  readonly budget: NodeBudget
  readonly counts: KafkaCounts
  /** Whether this client has yet to log in before it may write. */
  isStranger(session: ClientSession, remote: string): boolean
  /** Before a connection is served. 0: it may be; otherwise the time after which it is closed. */
  admit(remote: string): number
  /** Answers one request. A `frame-malformed` closes the connection. */
  serve(request: Uint8Array, exchange: Exchange): Promise<Answer>
}

/** A client or a scanner can repeat its mistake without end, so the log gets at most this many lines in this time. */
const mistakeLinesMax = 10
const mistakeIntervalMs = 10_000
/** Refused connections that stay open for a moment, so that their clients do not connect again at once. */
const refusedMax = 1_000
/** While memory is short, the server looks this often for clients that keep it from others. */
const reviewMs = 1_000
/** Unread answers may exceed the budget of the node by this factor until the next review, because most are read at once. */
const answerBurstFactor = 4

/** Accepts connections and enforces the limits that they share. */
export class ConnectionServer {
  readonly #options: ConnectionServerOptions
  readonly #requestMemory: MemoryBudget
  readonly #requestBuffers = new RequestBuffers()
  readonly #listeners = new Set<Listener>()
  readonly #connections = new Set<ClientConnection>()
  readonly #refused = new Map<Connection, Timer>()
  /** Unread answers of all connections at the last count, and all answers since then. So it is never too low. */
  #answerBytes = 0
  #review: Timer | undefined
  #isStopping = false
  #onEmpty: (() => void) | undefined
  #mistakes = { sinceMs: Number.NEGATIVE_INFINITY, lines: 0, omitted: 0 }

  constructor(options: ConnectionServerOptions) {
    this.#options = options
    const { budget, limits } = options
    this.#requestMemory = new MemoryBudget(
      () => budget.bufferBytesMax(limits.requestBytesTotalMax),
      () => this.#reviewSoon(),
    )
  }

  /** `isLoginRequired`: as in `ClientSession`. Errors: `address-in-use`, `address-invalid`. */
  async listen(address: Address, isLoginRequired = false): Promise<Listener> {
    const listener = await this.#options.network.listen(address, (connection) =>
      this.#accept(connection, isLoginRequired),
    )
    this.#listeners.add(listener)
    return listener
  }

  /** Answers the requests that have arrived, at most for `stopGraceMs`, and closes everything. */
  async stop(): Promise<void> {
    this.#isStopping = true
    this.#review?.cancel()
    for (const connection of [...this.#refused.keys()]) this.#closeRefused(connection)
    for (const listener of this.#listeners) await listener.close()
    for (const connection of [...this.#connections]) connection.stop()
    if (this.#connections.size === 0) return
    await new Promise<void>((resolve) => {
      const timer = this.#options.time.startTimer(this.#options.limits.stopGraceMs, resolve)
      this.#onEmpty = () => {
        timer.cancel()
        resolve()
      }
    })
    for (const connection of [...this.#connections]) connection.close()
  }

  #accept(connection: Connection, isLoginRequired: boolean): void {
    const { time, limits, counts, admit, serve, isStranger } = this.#options
    const refusedMs = this.#isStopping ? 0 : admit(connection.remote)
    if (refusedMs > 0 && this.#refused.size < refusedMax) {
      connection.pauseReading()
      connection.setHandlers({
        onData: () => undefined,
        onDrain: () => undefined,
        onClose: () => this.#closeRefused(connection),
      })
      this.#refused.set(
        connection,
        time.startTimer(refusedMs, () => this.#closeRefused(connection)),
      )
      return
    }
    if (refusedMs > 0 || this.#isStopping || !this.#makeRoom(connection)) {
      connection.destroy()
      return
    }
    counts.connectionsAccepted++
    counts.connections++
    const session = new ClientSession({ isLoginRequired, certificateName: connection.clientName })
    const client = new ClientConnection({
      connection,
      session,
      isStranger: () => isStranger(session, connection.remote),
      time,
      limits,
      counts,
      requestMemory: this.#requestMemory,
      requestBuffers: this.#requestBuffers,
      serve,
      onMistake: (remote, cause) => this.#logMistake(remote, cause),
      onAnswersHeld: (bytes) => this.#answersHeld(bytes),
      onClosed: () => {
        counts.connections--
        this.#connections.delete(client)
        if (this.#connections.size === 0) this.#onEmpty?.()
      },
    })
    this.#connections.add(client)
  }

  #closeRefused(connection: Connection): void {
    this.#refused.get(connection)?.cancel()
    if (this.#refused.delete(connection)) connection.destroy()
  }

  /** Closes the connection that is idle for the longest time if there are too many. False: all are in use. */
  #makeRoom(connection: Connection): boolean {
    const { connectionCountMax } = this.#options.limits
    if (this.#connections.size < connectionCountMax) return true
    let idlest: ClientConnection | undefined
    for (const each of this.#connections) if ((each.idleMs ?? -1) > (idlest?.idleMs ?? -1)) idlest = each
    const cause = `${connectionCountMax} connections are open, which is the limit`
    if (idlest === undefined) this.#logMistake(connection.remote, cause)
    else idlest.refuse(`it was idle, and ${cause}`)
    return idlest !== undefined
  }

  #answersHeld(newBytes: number): void {
    const { budget, limits } = this.#options
    const bytesMax = budget.bufferBytesMax(limits.answerBytesTotalMax)
    this.#answerBytes += newBytes
    if (this.#answerBytes <= bytesMax || this.#countAnswers() <= bytesMax) return
    this.#reviewSoon()
    this.#limitAnswers(Math.min(bytesMax * answerBurstFactor, limits.answerBytesTotalMax), 0)
  }

  #countAnswers(): number {
    this.#answerBytes = 0
    for (const { answerBytes } of this.#connections) this.#answerBytes += answerBytes
    return this.#answerBytes
  }

  /** Readers that have been slow for `slowMsMin` may together hold `bytesMax`. Those that hold most are closed. */
  #limitAnswers(bytesMax: number, slowMsMin: number): void {
    const holders = [...this.#connections].filter((each) => each.answerBytes > 0 && each.slowMs >= slowMsMin)
    let total = holders.reduce((sum, { answerBytes }) => sum + answerBytes, 0)
    if (total <= bytesMax) return
    for (const each of holders.sort((left, right) => right.answerBytes - left.answerBytes)) {
      if (total <= bytesMax) return
      total -= each.answerBytes
      each.refuse(`clients left more than ${bytesMax} bytes of answers unread, this one the most`)
    }
  }

  #reviewSoon(): void {
    if (this.#review !== undefined || this.#isStopping) return
    const { time, budget, limits } = this.#options
    this.#review = time.startTimer(reviewMs, () => {
      this.#review = undefined
      const bytesMax = budget.bufferBytesMax(limits.answerBytesTotalMax)
      this.#limitAnswers(bytesMax, reviewMs)
      this.#closeHoarders()
      if (this.#requestMemory.isWanted || this.#countAnswers() > bytesMax) this.#reviewSoon()
    })
  }

  /** Only the largest ones, because that may be enough. */
  #closeHoarders(): void {
    const hoards = Array.from(this.#connections, (connection) => ({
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
