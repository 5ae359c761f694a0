import type { Address, Connection, Network } from '../../../base/io/index.ts'
import { concatBytes, QuorateError } from '../../../base/util/index.ts'
import {
  KafkaReader,
  KafkaWriter,
  type RequestHeader,
  readResponseHeader,
  writeRequestHeader,
} from '../../../kafka/codec/index.ts'
import type { ClientTime } from '../environment/index.ts'

/** A kind of request in the version that the load uses. */
export interface KafkaCall<Request, Response> {
  readonly apiKey: number
  readonly apiVersion: number
  write(writer: KafkaWriter, request: Request, version: number): void
  read(reader: KafkaReader, version: number): Response
}

interface Waiting {
  readonly header: RequestHeader
  take(reader: KafkaReader): void
  reject(error: QuorateError): void
}

const connectTimeoutMs = 1_000
const prefixBytes = 4

/** A client's connection to one server, through the simulated network. It can have several requests under way. */
export class KafkaConnection {
  /** A name that is unique among the connections of one client. */
  readonly name: string
  readonly #scheduler: ClientTime
  readonly #connection: Connection
  readonly #clientId: string
  readonly #writer = new KafkaWriter()
  /** Requests without a response, oldest first. Responses have the same order. */
  #waiting: Waiting[] = []
  #received: Uint8Array = new Uint8Array(0)
  #correlationId = 0
  #isClosed = false

  private constructor(scheduler: ClientTime, connection: Connection, clientId: string) {
    this.name = `the connection to ${connection.remote} of ${scheduler.now.toFixed(3)}`
    this.#scheduler = scheduler
    this.#connection = connection
    this.#clientId = clientId
    connection.setHandlers({
      onData: (bytes) => this.#receive(bytes),
      onDrain: () => undefined,
      onClose: (reason) => this.#end(reason),
    })
  }

  /** Error `connect-failed`. */
  static async open(
    { scheduler, network, clientId }: { scheduler: ClientTime; network: Network; clientId: string },
    address: Address,
  ): Promise<KafkaConnection> {
    return new KafkaConnection(scheduler, await network.connect(address, connectTimeoutMs), clientId)
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Sends a request. After `connection-lost` its outcome is unknown. A timeout closes the connection, as in real clients. */
  call<Request, Response>(
    call: KafkaCall<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Response> {
    const { apiKey, apiVersion, read } = call
    if (this.#isClosed) return Promise.reject(new QuorateError('connect-failed', 'the connection is closed'))
    const header = { apiKey, apiVersion, correlationId: ++this.#correlationId, clientId: this.#clientId }
    const bytes = encodeRequest(call, request, header, this.#writer)
    return new Promise((resolve, reject) => {
      const timeout = this.#scheduler.after(timeoutMs, () => this.close(`no answer within ${timeoutMs} ms`))
      this.#waiting.push({
        header,
        take: (reader) => {
          this.#scheduler.cancel(timeout)
          resolve(read(reader, apiVersion))
        },
        reject: (error) => {
          this.#scheduler.cancel(timeout)
          reject(error)
        },
      })
      this.#connection.write(bytes)
    })
  }

  close(reason: string): void {
    if (this.#isClosed) return
    this.#end(reason)
    this.#connection.destroy()
  }

  #end(reason: string): void {
    this.#isClosed = true
    const waiting = this.#waiting
    this.#waiting = []
    for (const { reject } of waiting) reject(new QuorateError('connection-lost', reason))
  }

  #receive(bytes: Uint8Array): void {
    this.#received = concatBytes([this.#received, bytes])
    while (this.#received.length >= prefixBytes) {
      const view = new DataView(this.#received.buffer, this.#received.byteOffset)
      const end = prefixBytes + view.getInt32(0)
      if (this.#received.length < end) return
      const frame = this.#received.subarray(prefixBytes, end)
      this.#received = this.#received.subarray(end)
      const next = this.#waiting.shift()
      if (next === undefined) return
      const reader = new KafkaReader(frame)
      const correlationId = readResponseHeader(reader, next.header)
      if (correlationId !== next.header.correlationId)
        throw new RangeError(`answer ${correlationId} came for request ${next.header.correlationId}`)
      next.take(reader)
    }
  }
}

/** The bytes of a request, with its size. */
export function encodeRequest<Request>(
  { apiKey, apiVersion, write }: KafkaCall<Request, unknown>,
  request: Request,
  { clientId, correlationId = 0 }: { readonly clientId: string; readonly correlationId?: number },
  writer: KafkaWriter = new KafkaWriter(),
): Uint8Array {
  writer.begin()
  writeRequestHeader(writer, { apiKey, apiVersion, correlationId, clientId })
  write(writer, request, apiVersion)
  return concatBytes(writer.finish().parts)
}
