import type { Address, Connection, Network, Time, Timer } from '../../base/io/index.ts'
import { assert, concatBytes, emptyBytes, messageOf, QuorateError } from '../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  KafkaReader,
  KafkaWriter,
  type RequestHeader,
  readApiVersionsResponse,
  readResponseHeader,
  writeApiVersionsRequest,
  writeRequestHeader,
} from '../codec/index.ts'
import { calls, type KafkaCall } from './calls.ts'
import type { ClientLogin } from './login.ts'
import { check } from './refusals.ts'

export interface ConnectionOptions {
  readonly network: Network
  readonly time: Time
  readonly clientId: string
  /** Returns the login for a new connection, or undefined if the client does not authenticate. */
  login?(): ClientLogin | undefined
}

/**
 * The largest response. A Fetch response may exceed what was asked for by one batch, and a batch has at most 100 MiB in any
 * configuration seen.
 */
const responseBytesMax = 256 * 1024 * 1024
const sizeBytes = 4
/** A login is renewed after this share of its lifetime. */
const renewalShare = 0.5

/** Every server understands this version, so the client can learn which others there are. */
const versionsCall: KafkaCall<undefined, ReadonlyMap<number, VersionRange>> = {
  key: apiKeys.apiVersions,
  name: 'ApiVersions',
  versionMin: 0,
  versionMax: 0,
  write: (writer) =>
    writeApiVersionsRequest(writer, { clientSoftwareName: '', clientSoftwareVersion: '' }, 0),
  read(reader) {
    const { errorCode, apiKeys: served } = readApiVersionsResponse(reader, 0)
    if (errorCode !== errorCodes.none) throw new QuorateError('unimplemented', 'the server is too old')
    return new Map(served.map(({ apiKey, minVersion, maxVersion }) => [apiKey, { minVersion, maxVersion }]))
  },
}

interface VersionRange {
  readonly minVersion: number
  readonly maxVersion: number
}

interface Renewal {
  readonly login: ClientLogin
  readonly dueMs: number
  /** The new login while it is under way. It resolves with the following renewal. */
  running?: Promise<Renewal | undefined>
}

interface Waiting {
  onResponse(reader: KafkaReader): void
  fail(error: QuorateError): void
  readonly timer: Timer
}

/**
 * A connection to one server. Requests are sent at once, and responses arrive in the same order. After any error on the wire the
 * connection is closed, and all requests that wait get that error.
 */
export class BrokerConnection {
  readonly #options: ConnectionOptions
  readonly #address: string
  readonly #connection: Connection
  readonly #writer = new KafkaWriter()
  readonly #waiting = new Map<number, Waiting>()
  #versions: ReadonlyMap<number, VersionRange> | undefined
  #requests = 0
  #chunks: Uint8Array[] = []
  #receivedBytes = 0
  /** Received bytes that complete what is read next: the size of a response, or the response with its size. */
  #wantedBytes = sizeBytes
  #closed: QuorateError | undefined
  #renewal: Renewal | undefined

  /**
   * Connects, learns the versions of the server, and logs in. Errors: `connect-failed`, `auth-failed`, `frame-malformed` if it is
   * no Kafka server.
   */
  static async open(
    options: ConnectionOptions,
    address: Address,
    timeoutMs: number,
  ): Promise<BrokerConnection> {
    const connection = await options.network.connect(address, timeoutMs)
    const opened = new BrokerConnection(options, `${address.host}:${address.port}`, connection)
    try {
      opened.#versions = await opened.#send(versionsCall, 0, undefined, timeoutMs)
      const login = options.login?.()
      if (login !== undefined) opened.#renewal = await opened.#logIn(login, timeoutMs)
    } catch (error) {
      opened.close()
      throw error
    }
    return opened
  }

  private constructor(options: ConnectionOptions, address: string, connection: Connection) {
    this.#options = options
    this.#address = address
    this.#connection = connection
    connection.setHandlers({
      onData: (bytes) => this.#receive(bytes),
      onDrain: () => undefined,
      onClose: (reason) => this.#fail(new QuorateError('connection-lost', `${address}: ${reason}`)),
    })
  }

  get isOpen(): boolean {
    return this.#closed === undefined
  }

  /**
   * Sends a request, and resolves with its response. Errors: `unimplemented` if the server does not know the request, `timeout`,
   * `connection-lost`, `frame-malformed`.
   */
  async call<Request, Response>(
    call: KafkaCall<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Response> {
    const renewal = this.#renewal
    if (renewal !== undefined && renewal.dueMs <= this.#options.time.monotonicMs()) {
      renewal.running ??= this.#renew(renewal.login, timeoutMs)
      // `#renewal` is replaced only after the wait, by the waiting calls themselves, so that no later call overtakes them.
      this.#renewal = await renewal.running
    }
    return await this.#send(call, this.#versionOf(call), request, timeoutMs)
  }

  close(): void {
    this.#fail(new QuorateError('stopped', `the connection to ${this.#address} was closed`))
  }

  #versionOf<Request, Response>(call: KafkaCall<Request, Response>): number {
    const served = this.#versions?.get(call.key)
    const version = Math.min(call.versionMax, served?.maxVersion ?? -1)
    if (served === undefined || version < Math.max(call.versionMin, served.minVersion))
      throw new QuorateError(
        'unimplemented',
        `${this.#address} does not serve ${call.name} in a known version`,
      )
    return version
  }

  /** Logs in, and returns when to do it again; undefined if never. Errors: `auth-failed`, those of `call`. */
  async #logIn(login: ClientLogin, timeoutMs: number): Promise<Renewal | undefined> {
    const send: BrokerConnection['call'] = async (call, request) =>
      await this.#send(call, this.#versionOf(call), request, timeoutMs)
    const lifeMs = await logIn({ call: send }, login, timeoutMs)
    const dueMs = this.#options.time.monotonicMs() + renewalShare * lifeMs
    return login.isRenewed === true && lifeMs > 0 ? { login, dueMs } : undefined
  }

  /** Logs in again. A failure closes the connection. If its cause remains, the login of the next connection reports it. */
  async #renew(login: ClientLogin, timeoutMs: number): Promise<Renewal | undefined> {
    try {
      return await this.#logIn(login, timeoutMs)
    } catch (cause) {
      this.#fail(new QuorateError('connection-lost', `${this.#address}: ${messageOf(cause)}`, { cause }))
      return undefined
    }
  }

  #send<Request, Response>(
    call: KafkaCall<Request, Response>,
    apiVersion: number,
    request: Request,
    timeoutMs: number,
  ): Promise<Response> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed)
    const correlationId = this.#requests
    this.#requests = (this.#requests + 1) % 0x7fff_ffff
    const header: RequestHeader = {
      apiKey: call.key,
      apiVersion,
      correlationId,
      clientId: this.#options.clientId,
    }
    this.#writer.begin()
    writeRequestHeader(this.#writer, header)
    call.write(this.#writer, request, apiVersion)
    return new Promise((resolve, reject) => {
      this.#waiting.set(correlationId, {
        // Later responses would wait for the late one, so the connection is of no more use.
        timer: this.#options.time.startTimer(timeoutMs, () =>
          this.#fail(new QuorateError('timeout', `${this.#address} did not answer within ${timeoutMs} ms`)),
        ),
        fail: reject,
        onResponse(reader) {
          readResponseHeader(reader, header)
          resolve(call.read(reader, apiVersion))
        },
      })
      for (const part of this.#writer.finish().parts) this.#connection.write(part)
    })
  }

  #receive(bytes: Uint8Array): void {
    this.#chunks.push(bytes)
    this.#receivedBytes += bytes.length
    while (this.#receivedBytes >= this.#wantedBytes && this.isOpen) {
      const received = concatBytes(this.#chunks)
      const size = new DataView(received.buffer, received.byteOffset).getInt32(0)
      if (size < sizeBytes || size > responseBytesMax) {
        const text = `${this.#address} does not answer like a Kafka server`
        this.#fail(new QuorateError('frame-malformed', text))
        return
      }
      const end = sizeBytes + size
      const isComplete = received.length >= end
      this.#wantedBytes = isComplete ? sizeBytes : end
      const rest = isComplete ? received.subarray(end) : received
      this.#chunks = rest.length === 0 ? [] : [rest]
      this.#receivedBytes = rest.length
      if (isComplete) this.#onResponse(received.subarray(sizeBytes, end))
    }
  }

  /** Passes a response to its request, which its first field, the correlation id, names. */
  #onResponse(response: Uint8Array): void {
    const correlationId = new DataView(response.buffer, response.byteOffset).getInt32(0)
    const waiting = this.#waiting.get(correlationId)
    if (waiting === undefined) {
      this.#fail(new QuorateError('frame-malformed', `${this.#address} sent a response without a request`))
      return
    }
    try {
      waiting.onResponse(new KafkaReader(response))
      waiting.timer.cancel()
      this.#waiting.delete(correlationId)
    } catch (error) {
      assert(error instanceof QuorateError, 'a reader fails only with an error code')
      this.#fail(error)
    }
  }

  #fail(error: QuorateError): void {
    if (this.#closed !== undefined) return
    this.#closed = error
    this.#chunks = [emptyBytes]
    this.#connection.destroy()
    for (const { fail, timer } of this.#waiting.values()) {
      timer.cancel()
      fail(error)
    }
    this.#waiting.clear()
  }
}

/** Returns the lifetime of the login, or 0 if it has no end. */
async function logIn(
  connection: Pick<BrokerConnection, 'call'>,
  login: ClientLogin,
  timeoutMs: number,
): Promise<number> {
  const { mechanism } = login
  const { errorCode, mechanisms } = await connection.call(calls.saslHandshake, { mechanism }, timeoutMs)
  check(
    errorCode,
    'login',
    `the server has no ${mechanism}, but ${mechanisms.join(', ') || 'no other mechanism'}`,
  )
  const next = login.begin()
  let lifeMs = 0
  for (let message = await next(emptyBytes); message !== undefined;) {
    const response = await connection.call(calls.saslAuthenticate, { authBytes: message }, timeoutMs)
    check(response.errorCode, 'login', response.errorMessage)
    lifeMs = response.sessionLifetimeMs
    message = await next(response.authBytes)
  }
  return lifeMs
}
