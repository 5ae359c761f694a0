import { type Connection, type Share, schedulerOf, type Time, type Timer } from '../../../base/io/index.ts'
import { WriteGuard } from '../../../base/outages/index.ts'
import { assert, isQuorateError, QuorateError, RingQueue } from '../../../base/util/index.ts'
import type { ClientSession } from '../access/index.ts'
import type { KafkaCounts, KafkaLimits } from '../requests/index.ts'
import { foreignProtocol } from './foreign-protocol.ts'
import { hasNoResponse, isProduce } from './produce-requests.ts'
import type { RequestBuffers } from './request-buffers.ts'
import type { RequestMemory, Space } from './request-memory.ts'
import { RequestReader } from './request-reader.ts'
import { joinSmall, sizeOf } from './response-parts.ts'

/** The bytes of a response, in order. Undefined: the request has no response. */
export type ResponseBytes = readonly Uint8Array[] | undefined

/** A request while it is served. */
export interface Exchange {
  /** Address of the client, for logs and lists of members. */
  readonly remote: string
  readonly session: ClientSession
  /** Decides whether a change may still start after its request has waited, for example because the client may have left. */
  readonly guard: WriteGuard
  /**
   * Says that this request only waits from now on, so the next one of its connection may start. Without this call, the next one
   * starts after the response.
   */
  passOn(): void
  /**
   * Calls `listener` when the response is wanted at once: the connection has closed, or the server stops. Returns the function
   * that unregisters it.
   */
  onHurry(listener: () => void): () => void
  /**
   * Like `onHurry`, for a response that can leave at any time, such as that of a long poll. `listener` is also called when a
   * later request awaits its turn.
   */
  onWanted(listener: () => void): () => void
  /**
   * Resolves when all earlier requests of the connection have their responses. A response that is made before that may be stale
   * when it is sent, because it has to wait for theirs.
   */
  awaitTurn(): Promise<void>
  /** Whether all earlier requests of the connection have their responses, so that this one's can leave at once. */
  hasTurn(): boolean
  /** When the request arrived. For one that was sent while reading was paused, it is when that pause began. */
  readonly receivedMs: number
  /** For this time, no further request of this connection is read or started. Returns the function that ends it earlier. */
  pause(ms: number): () => void
  /** Has the memory of these bytes freed when the response is sent. Nothing else may refer to it. */
  freeAfterResponse(bytes: Uint8Array): void
  /** Closes the connection, and drops its later requests. */
  endConnection(cause: string): void
  /** Closes only the socket, because the client must learn of an error for which there is no response. */
  disconnect(cause: string): void
  /** Reads no further request, and closes the connection after the response to this one. */
  endAfterResponse(cause: string): void
}

export interface ClientConnectionOptions {
  readonly connection: Connection
  readonly session: ClientSession
  readonly time: Time
  readonly limits: KafkaLimits
  readonly counts: KafkaCounts
  /** The memory for the requests of all connections. */
  readonly requestMemory: RequestMemory
  readonly requestBuffers: RequestBuffers
  /** Whether the client has yet to log in before it may write. */
  isUnauthenticated(): boolean
  /** Serves one request. It must keep no view of `request` after the response. A `frame-malformed` closes the connection. */
  serve(request: Uint8Array, exchange: Exchange): Promise<ResponseBytes>
  /** Called when the server closes the connection because of a mistake of the client or a limit. */
  onMistake(remote: string, cause: string): void
  /** Called after responses were sent or queued. `responseBytes` has grown by at most `bytes` since the last call. */
  onResponsesHeld(bytes: number): void
  onClosed(): void
}

interface Request extends Exchange {
  readonly bytes: Uint8Array
  readonly claim: Claim
  /** The parts of the response. Undefined until it is known, and empty for a request without a response. */
  response: readonly Uint8Array[] | undefined
  /** The arguments of `freeAfterResponse`. */
  readonly unused: Uint8Array[]
}

/** Memory that a request has or waits for. */
interface Claim {
  readonly space: Space
  readonly bytes: number
  /** When the memory was granted. Undefined while the request waits for it. */
  grantedMs: number | undefined
}

/** While others wait for memory, a client has this long to send a request, or to read a response that holds up its requests. */
const holdMsMax = 10_000

/** A request that is read within this time after a pause was sent during the pause. */
const lateMs = 1_000

/**
 * One connection of a client. Requests start in their order, and responses leave in the same order. A request starts when the one
 * before it has its response or only waits (`passOn`). So producers have several batches under way, whose appends keep their
 * order, and a heartbeat does not wait for a long poll.
 *
 * Invariants
 * - A request is covered by the request memory from its first byte until its response is known.
 * - While too many response bytes are unsent, no request is started, so a slow reader delays only itself.
 * - The requests that were read outlive the socket, unless the server has closed it for a mistake or a limit.
 * - A request starts only if the `WriteGuard` of the connection allows it. A producer with acks=0 waits for nothing, so it never
 *   gives up on a request, and its batches start without this check.
 */
export class ClientConnection {
  readonly remote: string
  readonly #options: ClientConnectionOptions
  readonly #share: Share
  readonly #reader: RequestReader
  readonly #guard: WriteGuard
  /** All requests without a sent response, oldest first. */
  readonly #requests: RingQueue<Request>
  /** The requests that have not started. */
  readonly #waiting: RingQueue<Request>
  /** The request that started last, until it has its response or calls `passOn`. */
  #current: Request | undefined
  /** Set while the current request awaits its turn. */
  #onTurn: (() => void) | undefined
  #isStarting = false
  #isSendDue = false
  /** The claim of the request that is being received. */
  #claim: Claim | undefined
  /** Bytes of the received requests whose responses are not known. */
  #requestBytes = 0
  /** When this connection last got its turn in the event loop. */
  #sliceStartMs = 0
  #isYielding = false
  #isReadingPaused = false
  /** Runs while the client has to wait because of its quota. */
  #pause: { readonly timer: Timer; readonly untilMs: number } | undefined
  /** When the last pause began and ended. */
  #paused = { fromMs: 0, untilMs: Number.NEGATIVE_INFINITY }
  /** Since when the client reads its responses too slowly. */
  #blockedMs: number | undefined
  #isStopping = false
  /** The connection has ended, and no further request starts. */
  #isClosed = false
  #hasSocket = true
  /** The client has closed its side, which is known some turns before the connection has closed. */
  #hasLeft = false
  #isFirstData = true
  /** Bytes of responses that wait for an earlier response. */
  #heldBytes = 0
  /** The bytes of the responses since the last `onResponsesHeld`. */
  #newResponseBytes = 0
  #lastTrafficMs: number
  #lastBufferedBytes = 0
  #timer: Timer | undefined
  readonly #hurryListeners = new Set<() => void>()
  readonly #wantedListeners = new Set<() => void>()

  constructor(options: ClientConnectionOptions) {
    const { connection, limits, time } = options
    this.#options = options
    this.#share = schedulerOf(time).kafka
    this.remote = connection.remote
    this.#reader = new RequestReader(limits.requestBytesMax, options.requestBuffers)
    this.#requests = new RingQueue(limits.requestCountMax)
    this.#waiting = new RingQueue(limits.requestCountMax)
    this.#lastTrafficMs = time.monotonicMs()
    this.#guard = WriteGuard.ofConnection(time, () => this.#hasLeft || this.#isClosed)
    connection.setHandlers({
      onData: (bytes) => this.#received(bytes),
      borrowsData: true,
      onDrain: () => this.#drained(),
      onEnd: () => {
        this.#hasLeft = true
        connection.end()
      },
      onClose: () => this.#socketClosed(),
    })
    this.#watchTraffic()
  }

  /** Time since the last traffic; undefined while a request is in progress. */
  get idleMs(): number | undefined {
    return this.#requests.size > 0 ? undefined : this.#options.time.monotonicMs() - this.#lastTrafficMs
  }

  /** Bytes of responses that the client has not read. */
  get responseBytes(): number {
    return this.#heldBytes + this.#options.connection.bufferedBytes
  }

  /** How long the client has been behind with reading its responses, or a finished response has waited for an earlier one. */
  get slowMs(): number {
    const sinceMs = this.#blockedMs ?? (this.#heldBytes > 0 ? this.#requests.peek()?.receivedMs : undefined)
    return sinceMs === undefined ? 0 : this.#options.time.monotonicMs() - sinceMs
  }

  /** The request memory that this client holds for too long while others wait for it; 0 if there is none. */
  get hoardedBytes(): number {
    const nowMs = this.#options.time.monotonicMs()
    const [claim, oldest] = [this.#claim, this.#requests.peek()]
    // A client that waits for its quota is not to blame. Nor is one whose oldest request is a Produce, which waits for the
    // server.
    if (this.#pause !== undefined) return 0
    const isStuck =
      nowMs - (this.#blockedMs ?? nowMs) >= holdMsMax ||
      (oldest !== undefined && !isProduce(oldest.bytes) && nowMs - oldest.receivedMs >= holdMsMax)
    const stuckBytes = isStuck && oldest?.claim.space.isWanted === true ? this.#requestBytes : 0
    if (claim?.grantedMs === undefined || !claim.space.isWanted) return stuckBytes
    const heldMs = nowMs - claim.grantedMs
    // A request must arrive fast enough to be complete within `holdMsMax`. The sender gets one more second to get going.
    const isSlow = this.#reader.receivedBytes < (claim.bytes * (heldMs - 1_000)) / holdMsMax
    return stuckBytes + (isStuck || (isSlow && !this.#isReadingPaused) ? claim.bytes : 0)
  }

  /** Closes at once because of a mistake of the client or a limit. */
  refuse(cause: string): void {
    if (this.#isClosed) return
    this.#options.onMistake(this.remote, cause)
    this.close()
  }

  close(): void {
    if (this.#isClosed) return
    this.#finish()
    this.#options.connection.destroy()
  }

  /** Reads no further request, and closes when all have their responses. */
  stop(): void {
    if (this.#isClosed) return
    this.#isStopping = true
    this.#pauseReading()
    this.#endPause()
    this.#hurry()
    this.#endIfDone()
  }

  /** Closes only the socket. The client gets no further response, but the requests that were read are still served. */
  #disconnect(): void {
    this.#hasLeft = true
    this.#hasSocket = false
    this.#options.connection.destroy()
  }

  #socketClosed(): void {
    if (this.#isClosed) return
    this.#hasLeft = true
    this.#hasSocket = false
    this.#hurry()
    this.#drained()
  }

  #finish(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#timer?.cancel()
    this.#pause?.timer.cancel()
    const claim = this.#claim
    this.#claim = undefined
    if (claim?.grantedMs === undefined) claim?.space.cancel(this)
    else claim.space.give(claim.bytes)
    for (let request = this.#waiting.shift(); request !== undefined; request = this.#waiting.shift())
      this.#release(request)
    this.#options.onClosed()
    this.#hurry()
  }

  #hurry(): void {
    this.#want()
    for (const listener of [...this.#hurryListeners]) listener()
    this.#beginTurn()
  }

  /** Ends the long polls. */
  #want(): void {
    for (const listener of [...this.#wantedListeners]) listener()
  }

  #endIfDone(): void {
    if (this.#isClosed) return
    if (this.#isStopping) {
      if (this.#requests.size > 0) return
      this.#finish()
      this.#options.connection.end()
    } else if (!this.#hasSocket && this.#waiting.size === 0) this.#endIfAllRead()
  }

  #endIfAllRead(): void {
    const { unfinished, mayHaveRequest } = this.#reader
    if (mayHaveRequest) return
    if (unfinished !== undefined) this.#options.onMistake(this.remote, `the client closed it ${unfinished}`)
    this.#finish()
  }

  /** Whether no request should wait any longer, because the server stops or the client is gone. */
  get #isInHurry(): boolean {
    return this.#isStopping || this.#isClosed || !this.#hasSocket
  }

  // ---- requests ---------------------------------------------------------------------------------------------

  #received(bytes: Uint8Array): void {
    if (this.#isClosed || !this.#hasSocket) return
    this.#options.counts.bytesReceived += bytes.length
    this.#lastTrafficMs = this.#options.time.monotonicMs()
    if (this.#requests.size === 0) this.#sliceStartMs = this.#lastTrafficMs
    const isIdle = this.#current === undefined && this.#waiting.size === 0 && this.#claim === undefined
    this.#guard.heard(this.#lastTrafficMs, isIdle)
    if (this.#isFirstData) {
      this.#isFirstData = false
      const foreign = foreignProtocol(bytes)
      if (foreign !== undefined) {
        this.#endForeign(foreign)
        return
      }
    }
    this.#reader.receive(bytes, () => this.#read())
  }

  #endForeign(foreign: { cause: string; response: Uint8Array | undefined }): void {
    const { connection, onMistake } = this.#options
    onMistake(this.remote, foreign.cause)
    this.#finish()
    if (foreign.response !== undefined) connection.write(foreign.response)
    connection.end()
  }

  /** Takes over complete requests until a limit is reached or bytes are missing. */
  #read(): void {
    try {
      while (!this.#isClosed && !this.#isStopping) {
        if (this.#blockedMs !== undefined || this.#pause !== undefined || this.#requests.isFull) {
          this.#pauseReading()
          return
        }
        // Messages of a login can be shorter than any request.
        this.#reader.isRaw = this.#options.session.isRaw
        const { size } = this.#reader
        if (size === undefined) break
        this.#claim ??= this.#claimMemory(size)
        const claim = this.#claim
        if (claim?.grantedMs === undefined) {
          this.#pauseReading()
          return
        }
        const bytes = this.#reader.read()
        if (bytes === undefined) break
        this.#claim = undefined
        this.#add(bytes, claim)
      }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.refuse(error.message)
    }
    if (!this.#isReadingPaused || this.#isClosed || this.#isStopping) return
    this.#isReadingPaused = false
    this.#options.connection.resumeReading()
  }

  /** Claims the memory for the next request. Undefined if earlier requests must finish first. Error: `frame-too-large`. */
  #claimMemory(bytes: number): Claim | undefined {
    const { requestMemory, limits, time, isUnauthenticated } = this.#options
    const isUnknown = isUnauthenticated()
    if (isUnknown && bytes > limits.unauthenticatedRequestBytesMax) {
      // The earlier requests must finish first, because one of them may be the client's login.
      if (this.#requests.size > 0) return undefined
      const limit = `the limit of ${limits.unauthenticatedRequestBytesMax} bytes before a login`
      throw new QuorateError('frame-too-large', `a request of ${bytes} bytes is larger than ${limit}`)
    }
    const space = requestMemory.spaceFor(bytes, isUnknown)
    if (space.isShareUsed(this.#requestBytes)) return undefined
    const claim: Claim = { space, bytes, grantedMs: undefined }
    const granted = (): void => {
      claim.grantedMs = time.monotonicMs()
      this.#lastTrafficMs = claim.grantedMs
      this.#goOn()
    }
    if (space.take(this, bytes, granted)) claim.grantedMs = time.monotonicMs()
    return claim
  }

  #release({ claim }: Request): void {
    this.#requestBytes -= claim.bytes
    claim.space.give(claim.bytes)
  }

  #pauseReading(): void {
    if (this.#isReadingPaused) return
    this.#isReadingPaused = true
    this.#options.connection.pauseReading()
  }

  #pauseFor(ms: number): () => void {
    const { time } = this.#options
    const untilMs = time.monotonicMs() + ms
    if (ms <= 0 || this.#isClosed || this.#isStopping || untilMs <= (this.#pause?.untilMs ?? 0))
      return () => undefined
    if (this.#pause === undefined) this.#paused.fromMs = time.monotonicMs()
    this.#pause?.timer.cancel()
    const pause = { untilMs, timer: time.startTimer(ms, () => this.#endPause()) }
    this.#pause = pause
    this.#pauseReading()
    return () => {
      if (this.#pause === pause) this.#endPause()
    }
  }

  #endPause(): void {
    if (this.#pause === undefined) return
    this.#pause.timer.cancel()
    this.#pause = undefined
    // The pause does not count as silence of the client.
    this.#lastTrafficMs = this.#options.time.monotonicMs()
    if (this.#claim?.grantedMs !== undefined) this.#claim.grantedMs = this.#lastTrafficMs
    this.#paused.untilMs = this.#lastTrafficMs
    this.#goOn()
  }

  #add(bytes: Uint8Array, claim: Claim): void {
    const nowMs = this.#options.time.monotonicMs()
    this.#share.noteRequest(nowMs)
    const isLate = nowMs - this.#paused.untilMs < lateMs
    const request: Request = {
      bytes,
      claim,
      response: undefined,
      unused: [],
      remote: this.remote,
      session: this.#options.session,
      guard: this.#guard,
      receivedMs: isLate ? this.#paused.fromMs : nowMs,
      passOn: () => this.#passOn(request),
      onHurry: (listener) => this.#listen(this.#hurryListeners, listener),
      onWanted: (listener) => this.#listen(this.#wantedListeners, listener),
      awaitTurn: () => this.#awaitTurn(request),
      hasTurn: () => this.#requests.peek() === request,
      pause: (ms) => this.#pauseFor(ms),
      freeAfterResponse: (memory) => request.unused.push(memory),
      endConnection: (cause) => this.refuse(cause),
      disconnect: (cause) => {
        if (!this.#hasSocket || this.#isClosed) return
        this.#options.onMistake(this.remote, cause)
        this.#disconnect()
      },
      endAfterResponse: (cause) => {
        this.#options.onMistake(this.remote, cause)
        this.stop()
      },
    }
    this.#requestBytes += bytes.length
    this.#requests.push(request)
    this.#waiting.push(request)
    this.#start()
  }

  #passOn(request: Request): void {
    if (this.#current !== request) return
    this.#current = undefined
    this.#start()
  }

  #awaitTurn(request: Request): Promise<void> {
    assert(this.#current === request, 'a request that awaits its turn has not passed on')
    if (this.#requests.peek() === request || this.#isInHurry) return Promise.resolve()
    this.#want()
    return new Promise((resolve) => {
      this.#onTurn = resolve
    })
  }

  #beginTurn(): void {
    this.#onTurn?.()
    this.#onTurn = undefined
  }

  #listen(listeners: Set<() => void>, listener: () => void): () => void {
    if (this.#isInHurry) this.#options.time.startTimer(0, listener)
    listeners.add(listener)
    return () => listeners.delete(listener)
  }

  /** Whether a request may start: the connection is not paused, and the client is not behind with reading its responses. */
  #mayStart(): boolean {
    const isBehind = this.#blockedMs !== undefined || this.#heldBytes > this.#options.limits.responseBytesMax
    return this.#pause === undefined && !isBehind
  }

  /**
   * Starts the waiting requests. With `hasWaited`, the scheduler has just chosen this connection, so its next request is not held
   * back.
   */
  #start(hasWaited = false): void {
    // A handler may call `passOn` while it is started here, which calls this method again.
    if (this.#isStarting) return
    this.#isStarting = true
    const { time } = this.#options
    for (let isDue = hasWaited; this.#current === undefined && this.#mayStart(); isDue = false) {
      const request = this.#waiting.peek()
      if (request === undefined || this.#isYielding) break
      const nowMs = time.monotonicMs()
      if (!isDue && this.#mustYield(nowMs)) this.#yield()
      else if (this.#isWanted(request, nowMs)) {
        this.#waiting.shift()
        this.#serve(request)
        if (this.#share.isContended) this.#share.spend(time.monotonicMs() - nowMs)
      }
    }
    this.#isStarting = false
  }

  /**
   * Returns whether the client still wants its next request; if not, the request is dropped. While that is not known, it returns
   * false, and the request is tried again later.
   */
  #isWanted(request: Request, nowMs: number): boolean {
    if (!this.#guard.isDelayed(nowMs) || hasNoResponse(request.bytes)) return true
    const verdict = this.#guard.check(nowMs)
    if (verdict === 'wait') {
      this.#isYielding = true
      void this.#guard.inputRead().then(() => this.#resume())
    } else if (verdict !== 'start') {
      this.#disconnect()
      this.#waiting.shift()
      this.#release(request)
      this.#responded(request, undefined)
    }
    return verdict === 'start'
  }

  #serve(request: Request): void {
    const { serve, requestBuffers } = this.#options
    this.#current = request
    serve(request.bytes, request).then(
      (response) => {
        this.#release(request)
        if (isProduce(request.bytes)) requestBuffers.give(request.bytes)
        this.#responded(request, response)
      },
      (error: unknown) => {
        this.#release(request)
        if (!isQuorateError(error)) throw error
        this.refuse(error.message)
      },
    )
  }

  /**
   * Whether the connection has used up its turn. Requests that need no waiting follow each other as promise jobs, so a pipeline
   * would otherwise never let the event loop turn.
   */
  #mustYield(nowMs: number): boolean {
    return this.#share.isHoldingBack || nowMs - this.#sliceStartMs >= this.#share.sliceMs
  }

  #yield(): void {
    this.#isYielding = true
    this.#share.wait(() => this.#resume())
  }

  #resume(): void {
    this.#isYielding = false
    this.#sliceStartMs = this.#options.time.monotonicMs()
    this.#start(true)
    if (!this.#hasSocket) this.#endIfDone()
  }

  #goOn(): void {
    this.#start()
    this.#read()
    this.#endIfDone()
  }

  // ---- responses --------------------------------------------------------------------------------------------

  #responded(request: Request, response: ResponseBytes): void {
    if (this.#isClosed) return
    assert(request.response === undefined, 'a request is answered once')
    request.response = (this.#hasSocket ? response : undefined) ?? []
    const size = sizeOf(request.response)
    this.#heldBytes += size
    this.#newResponseBytes += size
    if (this.#current === request) this.#current = undefined
    if (this.#isSendDue) return
    this.#isSendDue = true
    // One durable write completes several requests. Sending is deferred so that the others respond first, and all leave in one
    // packet.
    void Promise.resolve().then(() => this.#sendDue())
  }

  #sendDue(): void {
    this.#isSendDue = false
    if (this.#isClosed) return
    this.#send()
    // The responses may have ended the connection.
    if (this.#isClosed) return
    // This is needed even if the current request has not ended: the responses that were sent no longer hold back new requests.
    this.#goOn()
  }

  /** Sends all responses that no earlier one holds back. */
  #send(): void {
    const { connection, counts, onResponsesHeld, time } = this.#options
    const parts: Uint8Array[] = []
    const unused: Uint8Array[] = []
    for (let next = this.#requests.peek(); next?.response !== undefined; next = this.#requests.peek()) {
      this.#requests.shift()
      const size = sizeOf(next.response)
      this.#heldBytes -= size
      counts.bytesSent += size
      for (const part of next.response) parts.push(part)
      for (const memory of next.unused) unused.push(memory)
      this.#lastTrafficMs = time.monotonicMs()
    }
    const joined = this.#hasSocket ? joinSmall(parts, unused) : []
    for (const [i, part] of joined.entries()) {
      const isLast = i === joined.length - 1 && unused.length > 0
      if (!connection.write(part, isLast ? unused : undefined)) this.#blockedMs ??= time.monotonicMs()
    }
    const newBytes = this.#newResponseBytes
    this.#newResponseBytes = 0
    onResponsesHeld(newBytes)
    if (this.#requests.peek() === this.#current) this.#beginTurn()
  }

  #drained(): void {
    if (this.#isClosed) return
    this.#lastTrafficMs = this.#options.time.monotonicMs()
    this.#blockedMs = undefined
    this.#goOn()
  }

  // ---- silence ----------------------------------------------------------------------------------------------

  /** Closes the connection of a client that is gone, that stopped inside a request, or that does not read. */
  #watchTraffic(): void {
    const { time, limits, connection } = this.#options
    this.#timer = time.startTimer(Math.min(limits.stalledRequestMs, limits.idleMs), () => {
      const { bufferedBytes } = connection
      if (bufferedBytes !== this.#lastBufferedBytes) this.#lastTrafficMs = time.monotonicMs()
      this.#lastBufferedBytes = bufferedBytes
      const silentMs = time.monotonicMs() - this.#lastTrafficMs
      const { unfinished } = this.#reader
      if (unfinished !== undefined && !this.#isReadingPaused && silentMs >= limits.stalledRequestMs)
        this.refuse(`no further byte arrived for ${limits.stalledRequestMs} ms ${unfinished}`)
      else if (silentMs < limits.idleMs || (this.#requests.size > 0 && bufferedBytes === 0))
        this.#watchTraffic()
      else if (bufferedBytes > 0) this.refuse(`the client read no answer for ${limits.idleMs} ms`)
      else this.close()
    })
  }
}
