import type { Socket } from 'node:net'
import { type Logger, type Share, schedulerOf, type Time } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { callerOf, clientNameOf, flushSoon, holdingWrites } from '../../base/platform/index.ts'
import { stackOf } from '../../base/util/index.ts'
import type { CallContext, Calls } from '../grpc/index.ts'
import {
  type ConnectionListener,
  type HeaderList,
  type Http2ErrorCode,
  type Http2Limits,
  http2Error,
  opensStream,
  ServerConnection,
  type ServerStream,
} from '../http2/index.ts'
import type { AddressPenalties } from './address-penalties.ts'
import { peerOf, type Session } from './session.ts'
import type { TurnQueue } from './turn-queue.ts'

/** Encoded frames, such as PING replies, that may wait for a client that does not read. Above it, the server stops reading it. */
const outputBytesMax = 64 * 1024
/** Bytes of one socket read. While reads are this large, libuv repeats them up to 32 times: 2 MiB of one client per turn. */
const wholeReadBytes = 64 * 1024
/**
 * A read up to this size that opens no call is never held back for other protocols. It has room for a few lease renewals and
 * pings.
 */
const renewalBytesMax = 128
/**
 * The scheduler is charged this multiple of the time that starting a call takes. The proposal, the response and the store cost
 * more, but nothing measures them.
 */
const callCostFactor = 8
/** Frames of one connection that are handled before others have their turn. Most slices take an eighth of a millisecond. */
const framesPerSlice = 32
/** After writing this much, a connection has to queue before it writes more. */
const largeWriteBytes = 128 * 1024

const pingPayload = Uint8Array.of(0x71, 0x75, 0x6f, 0x72, 0x61, 0x74, 0x65, 0x21)

/** Shared by the sessions of a server. */
export interface OwnSessionContext {
  readonly calls: Calls
  readonly limits: Http2Limits
  /** Bytes that may wait for a client whose socket is blocked. Above it, the server stops reading from the client. */
  readonly unreadResponseBytesMax: number
  /** Sessions that have received more than one turn may handle. */
  readonly readQueue: TurnQueue<OwnSession>
  /** Sessions with more to write, whose clients read megabytes as fast as they are sent. */
  readonly writeQueue: TurnQueue<OwnSession>
  /** Sessions with a closed socket. Each may have a thousand calls to cancel. */
  readonly closeQueue: TurnQueue<OwnSession>
  readonly penalties: AddressPenalties
  readonly time: Time
  readonly logger: Logger
}

/**
 * `direct`: received bytes are handled as they arrive.
 * `queued`: more was received than one turn may handle. The rest waits for a turn in the read queue or in etcd's share.
 * `suspended`: the rest has left that queue, because the client is behind. It queues again when the client has read something.
 * `over`: the client broke the protocol, or the server has dropped it.
 */
type Reading = 'direct' | 'queued' | 'suspended' | 'over'

/**
 * The project's own HTTP/2 on one socket: passes bytes between the socket and `ServerConnection`, and requests to `Calls`.
 *
 * It reads the socket only in the state `direct`, and not while the client is behind with its responses (`#isClientBehind`).
 */
export class OwnSession implements Session, ConnectionListener {
  readonly #socket: Socket
  readonly #context: OwnSessionContext
  readonly #share: Share
  readonly #onBuffered: () => void
  readonly #http2: ServerConnection
  /** Created with the first call. */
  #callContext: CallContext | undefined
  /** Set when the HTTP/2 connection has ended. The socket closes after the next flush. */
  #endCode: Http2ErrorCode | undefined
  #isFlushDue = false
  /** The socket's write buffer is full. */
  #isBlocked = false
  /** The bytes written since the socket's write buffer was last empty. */
  #writtenBytes = 0
  #reading: Reading = 'direct'
  /** When the socket was last read. */
  #receivedMs = 0

  /** `received`: the bytes that were already read from the socket. `onBuffered`: `bufferedBytes` may have grown. */
  constructor(socket: Socket, received: Uint8Array, onBuffered: () => void, context: OwnSessionContext) {
    this.#socket = socket
    this.#context = context
    this.#share = schedulerOf(context.time).etcd
    this.#onBuffered = onBuffered
    const burstShare = context.penalties.burstShare(socket)
    this.#http2 = new ServerConnection(context.limits, this, burstShare)
    this.onOutput()
    socket.on(
      'data',
      holdingWrites((bytes: Buffer) => this.#receive(bytes)),
    )
    socket.on('drain', () => {
      if (this.#writtenBytes < largeWriteBytes) this.continueWriting()
      else context.writeQueue.add(this)
    })
    socket.on('end', () => {
      // The connection closes next. Handle its queued requests now, so that whether they run does not depend on whether they had
      // to wait.
      if (this.#reading === 'queued') this.continueReading()
    })
    socket.on('close', () => context.closeQueue.add(this))
    this.#receive(received)
    this.#resume()
  }

  get isEstablished(): boolean {
    return this.#http2.isEstablished
  }

  get openCallCount(): number {
    return this.#http2.openStreamCount
  }

  get isReplaceable(): boolean {
    return this.#reading === 'over' || this.#http2.lastStreamId === 0
  }

  ping(): void {
    this.#http2.ping(pingPayload)
  }

  close(): void {
    // After a protocol error there are no calls to wait for.
    if (this.#reading === 'over') {
      this.#socket.destroy()
      return
    }
    this.#http2.close()
    if (this.#callContext !== undefined) this.#context.calls.endStreams(this.#callContext)
  }

  destroy(): void {
    this.#reading = 'over'
    this.#socket.destroy()
  }

  /** Writes what HTTP/2 has to send, as far as the socket accepts it. */
  flush(): void {
    this.#isFlushDue = false
    if (this.#socket.destroyed) return
    while (this.#http2.outputBytes > 0) {
      this.#write(this.#http2.take())
      if (this.#isBlocked) {
        this.#http2.block()
        break
      }
      this.#http2.pump()
    }
    if (this.#endCode !== undefined) this.#end(this.#endCode)
    if (this.#isClientBehind) this.#socket.pause()
    this.#onBuffered()
  }

  get bufferedBytes(): number {
    if (this.#socket.destroyed) return 0
    const { pendingBytes, outputBytes, unreadBytes } = this.#http2
    const requestBytes = this.#callContext?.bufferedRequests.bytes ?? 0
    return pendingBytes + outputBytes + unreadBytes + requestBytes + this.#socket.writableLength
  }

  // ---- from http2 ---------------------------------------------------------------------------------------------

  onRequest(stream: ServerStream, headers: HeaderList): void {
    const { calls } = this.#context
    this.#callContext ??= calls.context(peerOf(this.#socket), clientNameOf(this.#socket), {
      ...callerOf(this.#socket),
      hasUnparsedInput: () => this.#reading === 'queued',
    })
    calls.start(stream, headers, this.#callContext)
  }

  /** Flushes once, so that all responses of a turn are written together. */
  onOutput(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    flushSoon(this)
  }

  onEnd(code: Http2ErrorCode, error: string): void {
    this.#endCode = code
    this.onOutput()
    if (code === http2Error.noError) return
    const { penalties, logger } = this.#context
    // An operator wants to know why a client lost its watches, but not about each connection of a flood.
    const isFirst = penalties.burstShare(this.#socket) === 1
    logger.log(isFirst ? 'info' : 'debug', 'grpc-session-failed', { peer: peerOf(this.#socket), error })
  }

  // ---- for the queues -----------------------------------------------------------------------------------------

  /** Handles the next slice of received frames. Returns false if the session has to queue again. */
  continueReading(): boolean {
    if (this.#socket.destroyed || this.#reading === 'over') return true
    if (this.#isClientBehind) {
      this.#reading = 'suspended'
      return true
    }
    if (this.#readSlice()) return false
    this.#reading = 'direct'
    this.#resume()
    return true
  }

  /** The socket has sent everything: write more, and read again if the client was behind. */
  continueWriting(): void {
    if (this.#socket.destroyed) return
    this.#isBlocked = false
    this.#writtenBytes = 0
    this.#http2.unblock()
    if (this.#reading === 'suspended') this.#queueRead()
    else this.#resume()
  }

  /**
   * The socket has closed. Starts the calls that were read, one slice at a time, and then cancels all calls. Returns false if the
   * session has to queue again.
   */
  lost(): boolean {
    const nowMs = this.#context.time.monotonicMs()
    // A call counts its age from its start, so its own guard would not know that its bytes have waited. Delayed calls are dropped
    // here.
    if (this.#reading === 'queued' && !this.#unstartedCalls(nowMs).isDelayed(nowMs) && this.#readSlice())
      return false
    this.#http2.lost()
    return true
  }

  #unstartedCalls(nowMs: number): WriteGuard {
    return WriteGuard.ofCall(this.#context.time, { hasLeft: () => true }, nowMs - this.#receivedMs)
  }

  /** Handles one slice of received frames. Returns whether more frames may wait. */
  #readSlice(): boolean {
    try {
      return this.#http2.receiveMore(this.#context.time.monotonicMs(), framesPerSlice)
    } catch (error) {
      this.#onInternalError(error)
      return false
    }
  }

  #write(pieces: readonly Uint8Array[]): void {
    const socket = this.#socket
    for (const piece of pieces) this.#writtenBytes += piece.length
    if (pieces.length === 1) {
      this.#isBlocked = !socket.write(pieces[0] as Uint8Array)
    } else {
      socket.cork()
      for (const piece of pieces) this.#isBlocked = !socket.write(piece)
      socket.uncork()
    }
    if (!this.#isBlocked) this.#writtenBytes = 0
    if (socket.writableLength === 0) this.#http2.sent()
  }

  /**
   * Closes the socket after sending what was written. After a protocol error, it does not wait for a slow client. The error
   * counts in any case, because a client can flood the server without reading.
   */
  #end(code: Http2ErrorCode): void {
    if (code === http2Error.noError) {
      this.#socket.end()
      return
    }
    if (this.#reading === 'over') return
    const lingerMs = this.#context.penalties.addError(this.#socket.remoteAddress)
    if (this.#isBlocked) this.#socket.destroy()
    else this.#linger(lingerMs)
  }

  /**
   * Keeps the socket open after a protocol error, without reading it. If it were closed with unread bytes, TCP would send a
   * reset and the client might never see the GOAWAY. It also delays the next connection of a client that floods the server.
   */
  #linger(lingerMs: number): void {
    this.#reading = 'over'
    this.#socket.pause()
    const end = this.#context.time.startTimer(lingerMs, () => this.#socket.destroy())
    this.#socket.once('close', () => end.cancel())
  }

  #receive(bytes: Uint8Array): void {
    if (this.#reading === 'over') return
    const nowMs = this.#context.time.monotonicMs()
    this.#receivedMs = nowMs
    const mustWait = this.#share.isHoldingBack && bytes.length < wholeReadBytes && !mayBeRenewal(bytes)
    let mayBeMore = false
    try {
      mayBeMore = this.#http2.receive(bytes, nowMs, mustWait ? 0 : framesPerSlice)
    } catch (error) {
      this.#onInternalError(error)
      return
    }
    this.#spendSince(nowMs)
    if (mustWait) this.#awaitShare()
    else if (mayBeMore || bytes.length >= wholeReadBytes) this.#queueRead()
    else if (this.#isClientBehind) this.#socket.pause()
    this.#onBuffered()
  }

  /** A bug of the server ends this connection and no other. */
  #onInternalError(error: unknown): void {
    this.#context.logger.log('error', 'grpc-dispatch-failed', {
      peer: peerOf(this.#socket),
      error: stackOf(error),
    })
    this.destroy()
  }

  /** The client reads its responses too slowly to be asked for further requests. */
  get #isClientBehind(): boolean {
    if (!this.#isBlocked) return false
    const { outputBytes } = this.#http2
    return outputBytes > outputBytesMax || this.bufferedBytes > this.#context.unreadResponseBytesMax
  }

  #queueRead(): void {
    this.#reading = 'queued'
    this.#socket.pause()
    this.#context.readQueue.add(this)
  }

  #awaitShare(): void {
    this.#reading = 'queued'
    this.#socket.pause()
    this.#share.wait(() => {
      const nowMs = this.#context.time.monotonicMs()
      if (!this.continueReading()) this.#awaitShare()
      this.#spendSince(nowMs)
    })
  }

  #spendSince(startMs: number): void {
    if (this.#share.isContended)
      this.#share.spend(callCostFactor * (this.#context.time.monotonicMs() - startMs))
  }

  #resume(): void {
    if (this.#reading === 'direct' && !this.#isClientBehind) this.#socket.resume()
  }
}

function mayBeRenewal(bytes: Uint8Array): boolean {
  return bytes.length <= renewalBytesMax && !opensStream(bytes)
}
