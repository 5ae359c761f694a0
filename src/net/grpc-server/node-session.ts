import type { ServerHttp2Session, ServerOptions } from 'node:http2'
import type { Socket } from 'node:net'
import type { Logger } from '../../base/io/index.ts'
import { callerOf, clientNameOf } from '../../base/platform/index.ts'
import { stackOf } from '../../base/util/index.ts'
import type { Calls } from '../grpc/index.ts'
import { headerList } from '../http2/index.ts'
import { NodeStream } from './node-stream.ts'
import { peerOf, type Session } from './session.ts'

export type PerformServerHandshake = typeof import('node:http2').performServerHandshake

export interface NodeSessionContext {
  readonly calls: Calls
  readonly logger: Logger
  /** The function of `node:http2`. It is passed in, because that module is loaded only when used. */
  readonly performServerHandshake: PerformServerHandshake
  readonly options: ServerOptions
  readonly connectionWindowBytes: number
}

/** Node's HTTP/2 on one socket. The bytes read so far must be back in the socket. */
export class NodeSession implements Session {
  readonly #session: ServerHttp2Session
  readonly #endStreams: () => void
  #isEstablished = false
  #openCallCount = 0
  #hasCalled = false

  constructor(socket: Socket, context: NodeSessionContext) {
    const peer = peerOf(socket)
    // In HTTP/2 the end of the input is the end of the connection.
    socket.allowHalfOpen = false
    const { calls, logger, performServerHandshake, options, connectionWindowBytes } = context
    const session = performServerHandshake(socket, options)
    this.#session = session
    session.setLocalWindowSize(connectionWindowBytes)
    session.on('error', (error) => {
      logger.log('debug', 'grpc-session-failed', { peer, error: error.message })
    })
    session.once('remoteSettings', () => {
      this.#isEstablished = true
    })
    const callContext = calls.context(peer, clientNameOf(socket), callerOf(socket))
    this.#endStreams = () => calls.endStreams(callContext)
    const onError = (error: unknown): void => {
      logger.log('error', 'grpc-dispatch-failed', { peer, error: stackOf(error) })
    }
    session.on('stream', (stream, _headers, _flags, rawHeaders) => {
      this.#openCallCount++
      this.#hasCalled = true
      stream.on('close', this.#onStreamClose)
      try {
        calls.start(new NodeStream(stream, onError), headerList(rawHeaders), callContext)
      } catch (error) {
        onError(error)
        stream.destroy()
      }
    })
  }

  get isEstablished(): boolean {
    return this.#isEstablished
  }

  get openCallCount(): number {
    return this.#openCallCount
  }

  get isReplaceable(): boolean {
    return !this.#hasCalled
  }

  ping(): void {
    // The reply counts as received bytes, so the callback does nothing.
    if (!this.#session.destroyed) this.#session.ping(() => undefined)
  }

  close(): void {
    this.#session.close()
    this.#endStreams()
  }

  destroy(): void {
    this.#session.destroy()
  }

  readonly #onStreamClose = (): void => {
    this.#openCallCount--
  }
}
