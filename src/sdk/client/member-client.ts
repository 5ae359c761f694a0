import { isIP, type Socket } from 'node:net'
import { type ErrorCode, messageOf, QuorateError } from '../../base/util/index.ts'
import { grpcStatus } from '../../net/grpc/index.ts'
import type { CallEnd } from './call-end.ts'
import { Connection } from './connection.ts'
import { Credentials, type Login } from './credentials.ts'
import { type ClientTlsOptions, dial } from './dial.ts'
import type { Endpoint } from './endpoints.ts'
import { methods } from './methods.ts'

/** Above this many unread bytes, a call stops extending the server's flow-control window. */
const unreadBytesMax = 4 * 1024 * 1024
/** etcd's error for a login without access control. Calls then go on without a token. */
const authOffText = 'etcdserver: authentication is not enabled'

export interface MemberClientOptions {
  readonly endpoint: Endpoint
  readonly tls: ClientTlsOptions | undefined
  readonly login: Login | undefined
  /** A call may take any time while the member acknowledges pings. It fails after this much silence, with `timeoutText`. */
  readonly timeoutMs: number
  readonly timeoutText: string
  /** Gets the warning that comes with a successful call. */
  readonly warn?: (text: string) => void
}

/**
 * Raw gRPC calls to one member, for the command line. Unlike `connect`, it never retries or fails over: a backup must come from
 * one member. It connects with the first call, and keeps the program alive until `close`.
 */
export class MemberClient {
  readonly #options: MemberClientOptions
  readonly #credentials: Credentials
  #socket: Socket | undefined
  #connection: Promise<Connection> | undefined

  constructor(options: MemberClientOptions) {
    this.#options = options
    const { path, encode, decode } = methods.authenticate
    this.#credentials = new Credentials(
      options.login,
      async (login) => decode(await this.call(path, encode(login))).token,
    )
  }

  /**
   * Sends one request, and yields the responses as they arrive. An endless call goes on until the caller stops reading. Errors:
   * `connection-lost`; `unimplemented`; `invalid-argument` with the server's text, if it refuses the request.
   */
  async *responses(
    path: string,
    message: Uint8Array,
    isEndless = false,
    metadata?: readonly string[],
  ): AsyncGenerator<Uint8Array, void, void> {
    const { endpoint, timeoutMs } = this.#options
    if (this.#credentials.token === undefined && path !== methods.authenticate.path)
      await this.#credentials.renew({ timeoutMs, signal: undefined })
    this.#connection ??= this.#connect()
    const unread: Uint8Array[] = []
    let unreadBytes = 0
    let end: CallEnd | undefined
    let wake = (): void => undefined
    const call = (await this.#connection).open(
      { headers: this.#credentials.headers(path, endpoint, false, 0, metadata), message, isEndless },
      {
        onMessage(response) {
          unread.push(response)
          unreadBytes += response.length
          if (unreadBytes > unreadBytesMax) call.setPaused(true)
          wake()
        },
        onEnd(callEnd) {
          end = callEnd
          wake()
        },
      },
    )
    try {
      while (end === undefined || unread.length > 0) {
        if (unread.length === 0)
          await new Promise<void>((resolve) => {
            wake = resolve
          })
        unreadBytes = 0
        call.setPaused(false)
        yield* unread.splice(0)
      }
    } finally {
      call.cancel()
    }
    if (end.kind === 'lost') throw this.#error('connection-lost', end.text)
    if (end.warning !== undefined) this.#options.warn?.(end.warning)
    if (end.status === grpcStatus.ok) return
    const text = end.detail === undefined ? end.text : `${end.text}: ${end.detail}`
    if (end.text === authOffText) throw this.#error('auth-not-enabled', text)
    throw this.#error(errorCodeOf(end.status), text || `status ${end.status}`)
  }

  /** Returns the only response. Errors: those of `responses`; `frame-malformed`. */
  async call(path: string, message: Uint8Array, metadata?: readonly string[]): Promise<Uint8Array> {
    let first: Uint8Array | undefined
    for await (const response of this.responses(path, message, false, metadata)) first ??= response
    if (first !== undefined) return first
    throw new QuorateError('frame-malformed', `${this.#options.endpoint.text} has sent no response`)
  }

  /** Makes the next call log in again. Running calls continue. */
  dropToken(): void {
    this.#credentials.drop(this.#credentials.token)
  }

  /** Pending calls fail with `connection-lost`. */
  close(): void {
    this.#socket?.destroy()
  }

  async #connect(): Promise<Connection> {
    const { endpoint, tls, timeoutMs, timeoutText } = this.#options
    // A proxy may choose the server by this name (SNI), which must not be an IP address.
    const serverName = 'host' in endpoint.at && isIP(endpoint.at.host) === 0 ? endpoint.at.host : undefined
    const opened = (socket: Socket): void => {
      this.#socket = socket.ref()
    }
    try {
      const socket = await dial(endpoint, { serverName, ...tls }, timeoutMs, opened, timeoutText)
      const pace = { tickMs: timeoutMs / 3, callTicks: 1, idleTicks: 1, pingDistanceTicks: 0, timeoutText }
      return new Connection(socket, () => undefined, pace)
    } catch (error) {
      throw this.#error('connection-lost', messageOf(error))
    }
  }

  #error(code: ErrorCode, text: string): QuorateError {
    return new QuorateError(code, `${this.#options.endpoint.text}: ${text}`)
  }
}

function errorCodeOf(status: number): ErrorCode {
  if (status === grpcStatus.unimplemented) return 'unimplemented'
  return status === grpcStatus.unavailable ? 'connection-lost' : 'invalid-argument'
}
