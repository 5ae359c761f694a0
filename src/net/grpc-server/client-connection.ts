import type { Socket } from 'node:net'
import type { Logger, Time } from '../../base/io/index.ts'
import { noteAccepted } from '../../base/platform/index.ts'
import { clientPreface } from '../http2/index.ts'
import type { AddressPenalties } from './address-penalties.ts'
import type { GrpcLimits } from './limits.ts'
import { peerOf, type Session } from './session.ts'

const ignore = (): void => undefined

export interface ConnectionContext {
  readonly limits: GrpcLimits
  readonly time: Time
  readonly logger: Logger
  readonly penalties: AddressPenalties
  /** Makes a TLS handshake on a socket with unread bytes. Undefined: this listener serves clients without TLS. */
  readonly startTls: ((socket: Socket, onSecure: (secure: Socket) => void) => void) | undefined
  /** With `startTls`: clients without TLS are served, too. */
  readonly isTlsOptional: boolean
  /** Starts an HTTP/2 session on a paused socket. `received` was already read from it. */
  readonly startSession: (socket: Socket, received: Buffer, onBuffered: () => void) => Session
  /** If set, a client of HTTP/2 gets no session: this function is called, and the connection is closed. */
  readonly refuseHttp2?: () => void
  /** Handles a connection of another protocol. The bytes read so far are back in the socket. */
  readonly onOtherProtocol: (socket: Socket) => void
  /** The client has ended the connection. Call `endAfterClient`, but not for many connections in one turn. */
  readonly onEnd: (connection: ClientConnection) => void
  /** The connection's `bufferedBytes` may have grown. */
  readonly onBuffered: (connection: ClientConnection) => void
}

/** Smaller buffers do not count against the memory budget, so ordinary calls never cause a check. */
const countedBytesMin = 64 * 1024
/** The first byte of a TLS connection: the type of a handshake record (RFC 8446, section 5.1). */
const tlsHandshakeType = 22
/**
 * The response to a client without TLS on a port that needs it. gRPC clients do not understand it, but some quote it in errors.
 */
const responseWithoutTls = [
  'HTTP/1.1 400 Bad Request',
  'connection: close',
  'content-type: text/plain',
  '',
  'This port needs TLS: the URL begins with https.\n',
].join('\r\n')

/**
 * One client connection. It reads the first bytes to choose the protocol, and enforces the time limits in `check`, which the
 * server calls regularly. So a connection needs no timer.
 */
export class ClientConnection {
  /** With TLS, a second socket that decrypts replaces the accepted one after the handshake. They close together. */
  #socket: Socket
  readonly #context: ConnectionContext
  #protocol: 'undecided' | 'http2' | 'other' = 'undecided'
  #session: Session | undefined
  #received: Buffer | undefined
  #bytesRead = 0
  readonly #startMs: number
  /** When `check` last saw new received bytes. */
  #lastReceivedMs: number
  /** When `check` last saw an open call. */
  #lastCallMs: number
  /** When a PING was sent, while nothing has been received since. */
  #pingMs: number | undefined

  constructor(socket: Socket, context: ConnectionContext) {
    const nowMs = context.time.monotonicMs()
    this.#socket = socket
    this.#context = context
    this.#startMs = nowMs
    this.#lastReceivedMs = nowMs
    this.#lastCallMs = nowMs
    // This comes first, because an error without a listener would end the process.
    socket.on('error', ignore)
    socket.on('end', this.#onEnd)
    const delayMs = context.penalties.readDelayMs(socket)
    if (delayMs === 0) this.#read()
    else {
      const begin = context.time.startTimer(delayMs, () => this.#read())
      socket.on('close', () => begin.cancel())
    }
  }

  #read(): void {
    this.#socket.on('data', this.#context.startTls === undefined ? this.#onFirstBytes : this.#onHandshake)
  }

  /** Whether this connection may be closed to make room for a new one. */
  get isReplaceable(): boolean {
    if (this.#protocol === 'undecided') return true
    return this.#session?.isReplaceable === true
  }

  get bufferedBytes(): number {
    const bytes = this.#session?.bufferedBytes ?? 0
    return bytes < countedBytesMin ? 0 : bytes
  }

  /** Closes the connection at once, because it holds more memory than any other. */
  evict(): void {
    const fields = { peer: peerOf(this.#socket), reason: 'holds-most', waitingBytes: this.bufferedBytes }
    this.#context.logger.log('warn', 'grpc-connection-dropped', fields)
    this.destroy()
  }

  /** Closes the connection if one of its time limits has passed. */
  check(nowMs: number): void {
    const { limits } = this.#context
    if (this.#protocol === 'other') return
    const session = this.#session
    if (session === undefined || !session.isEstablished) {
      if (nowMs - this.#startMs > limits.handshakeMs) this.#drop('handshake-timeout')
      return
    }
    if (session.openCallCount > 0) this.#lastCallMs = nowMs
    if (this.#socket.bytesRead !== this.#bytesRead) {
      this.#bytesRead = this.#socket.bytesRead
      this.#lastReceivedMs = nowMs
      this.#pingMs = undefined
    }
    if (this.#pingMs !== undefined && nowMs - this.#pingMs > limits.pingTimeoutMs) {
      this.#drop('ping-timeout')
    } else if (nowMs - this.#lastCallMs > limits.idleMs) {
      this.close()
    } else if (this.#pingMs === undefined && nowMs - this.#lastReceivedMs > limits.pingAfterMs) {
      this.#pingMs = nowMs
      session.ping()
    }
  }

  /** Sends GOAWAY. The connection closes when its open calls have ended. */
  close(): void {
    if (this.#session !== undefined) this.#session.close()
    else if (this.#protocol === 'undecided') this.#socket.destroy()
  }

  destroy(): void {
    this.#session?.destroy()
    this.#socket.destroy()
  }

  /** Closes the socket after the client has ended the connection. Written bytes are still sent. */
  endAfterClient(): void {
    this.#socket.destroySoon()
  }

  /**
   * The listener allows half-open sockets for HTTP/1, where a client may end its side and still read the response. In HTTP/2
   * the end of the input is the end of the connection.
   */
  readonly #onEnd = (): void => this.#context.onEnd(this)

  readonly #onBuffered = (): void => {
    if (this.bufferedBytes > 0) this.#context.onBuffered(this)
  }

  readonly #onHandshake = (chunk: Buffer): void => {
    const socket = this.#socket
    socket.off('data', this.#onHandshake)
    if (chunk[0] !== tlsHandshakeType && this.#context.isTlsOptional) {
      socket.on('data', this.#onFirstBytes)
      this.#onFirstBytes(chunk)
      return
    }
    socket.pause()
    if (chunk[0] !== tlsHandshakeType) {
      this.#log('no-tls')
      socket.end(responseWithoutTls)
      socket.resume()
      return
    }
    socket.unshift(chunk)
    this.#context.startTls?.(socket, (secure) => {
      this.#socket = secure
      secure.on('end', this.#onEnd)
      secure.on('data', this.#onFirstBytes)
    })
  }

  readonly #onFirstBytes = (chunk: Buffer): void => {
    const received = this.#received === undefined ? chunk : Buffer.concat([this.#received, chunk])
    const count = Math.min(received.length, clientPreface.length)
    // A TLS handshake on a port without TLS. It goes on to the HTTP/1 server, which refuses it.
    if (received[0] === tlsHandshakeType) this.#log('unexpected-tls')
    const isHttp2 = received.subarray(0, count).equals(clientPreface.subarray(0, count))
    if (isHttp2 && count < clientPreface.length) {
      this.#received = received
      return
    }
    this.#received = undefined
    this.#socket.off('data', this.#onFirstBytes)
    this.#socket.pause()
    noteAccepted(this.#socket, this.#startMs)
    if (isHttp2 && this.#context.refuseHttp2 !== undefined) {
      this.#context.refuseHttp2()
      this.destroy()
    } else if (isHttp2) {
      this.#protocol = 'http2'
      this.#session = this.#context.startSession(this.#socket, received, this.#onBuffered)
      this.#onBuffered()
    } else {
      this.#protocol = 'other'
      this.#socket.unshift(received)
      this.#socket.off('end', this.#onEnd)
      this.#context.onOtherProtocol(this.#socket)
    }
  }

  #drop(reason: string): void {
    this.#log(reason)
    this.destroy()
  }

  #log(reason: string): void {
    this.#context.logger.log('info', 'grpc-connection-dropped', { peer: peerOf(this.#socket), reason })
  }
}
