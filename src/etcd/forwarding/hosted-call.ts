import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  type GrpcError,
  type GrpcStatus,
  type GrpcStream,
  type GrpcStreamHandlers,
  type GrpcUnaryCall,
  grpcStatus,
  type Metadata,
  type UnaryResponse,
  wholeResponse,
} from '../../net/grpc/index.ts'
import { toGrpcError } from '../server/index.ts'
import {
  bufferBytesMax,
  type Opening,
  type Parcel,
  parcelBytesMax,
  type StepResponse,
  stepWaitMs,
} from './messages.ts'

/** A forwarded call, as the services of a voter see it. */
export class HostedCall implements GrpcStream, GrpcUnaryCall {
  readonly path: string
  readonly metadata: Metadata
  readonly peer: string
  readonly clientName: string | undefined
  readonly timeoutMs: number | undefined
  /** Always true, because the data node holds back the requests of a client that does not read. */
  readonly hasSendCapacity = true
  isCancelled = false
  bufferedBytes = 0
  readonly #time: Time
  readonly #openedMs: number
  readonly #parcelBytesMax: number
  readonly #trailers = new Map<string, string>()
  readonly #cancelCallbacks: (() => void)[] = []
  readonly #waiters = new Set<() => void>()
  #handlers: GrpcStreamHandlers | undefined
  /** Requests that the service has not taken yet. `undefined` stands for the half-close. */
  readonly #requests: (Uint8Array | undefined)[] = []
  readonly #responses: Uint8Array[] = []
  #ending: StepResponse['ending']
  #isPaused = false
  #isDelivering = false

  constructor({ path, metadata, peer, clientName, timeoutMs, acceptsParts }: Opening, time: Time) {
    this.path = path
    this.metadata = new Map(metadata)
    this.peer = peer
    this.clientName = clientName
    this.timeoutMs = timeoutMs
    this.#time = time
    this.#openedMs = time.monotonicMs()
    this.#parcelBytesMax = acceptsParts === true ? parcelBytesMax : Number.POSITIVE_INFINITY
  }

  // ---- for the data node ------------------------------------------------------------------------------------------

  /** Resolves when the service has taken the messages, or after some seconds. */
  async write(messages: readonly Uint8Array[], isLast: boolean): Promise<StepResponse> {
    if (this.#requests.length > 0 && messages.length > 0)
      throw new QuorateError('overloaded', 'the service has not read the earlier requests')
    for (const message of messages) this.#requests.push(message)
    if (isLast) this.#requests.push(undefined)
    this.#deliver()
    await this.#until(() => this.#requests.length === 0)
    return { isPaused: this.#requests.length > 0 }
  }

  /** Resolves with the responses that wait, as soon as there are some, or after some seconds. */
  async read(): Promise<Parcel<StepResponse>> {
    await this.#until(() => this.#responses.length > 0)
    const wasFull = this.bufferedBytes >= bufferBytesMax
    const parcel = this.#takeParcel()
    if (wasFull && this.bufferedBytes < bufferBytesMax) this.#handlers?.onDrain()
    return parcel
  }

  #takeParcel(): Parcel<StepResponse> {
    const responses = this.#responses
    let spaceBytes = this.#parcelBytesMax
    for (const [index, response] of responses.entries()) {
      if (response.length > spaceBytes) {
        const messages = [...responses.splice(0, index), response.subarray(0, spaceBytes)]
        responses[0] = response.subarray(spaceBytes)
        this.bufferedBytes -= this.#parcelBytesMax + index
        return { head: { restBytes: response.length - spaceBytes }, messages }
      }
      spaceBytes -= response.length
    }
    this.bufferedBytes = 0
    return { head: { ending: this.#ending }, messages: responses.splice(0) }
  }

  cancel(): void {
    if (this.#ending !== undefined) return
    this.isCancelled = true
    for (const callback of this.#cancelCallbacks.splice(0)) callback()
    // A write may still be applied, so the error has the outcome `unknown`.
    const { message, trailers } = toGrpcError(
      new QuorateError('connection-lost', 'the voter has ended the call'),
      'write',
    )
    for (const [name, value] of trailers) this.setTrailer(name, value)
    this.#close(undefined, message)
  }

  // ---- for the service --------------------------------------------------------------------------------------------

  get ageMs(): number {
    return this.#time.monotonicMs() - this.#openedMs
  }

  onCancel(callback: () => void): void {
    if (this.isCancelled) callback()
    else this.#cancelCallbacks.push(callback)
  }

  setTrailer(name: string, value: string): void {
    this.#trailers.set(name, value)
  }

  onSendCapacity(callback: () => void): void {
    callback()
  }

  setHandlers(handlers: GrpcStreamHandlers): void {
    // The service may have refused the call before it sets its handlers.
    if (this.#ending === undefined) this.#handlers = handlers
    else handlers.onClose(this.#ending.status)
  }

  send(message: UnaryResponse): boolean {
    if (this.#ending !== undefined) return false
    const whole = wholeResponse(message)
    this.#responses.push(whole)
    this.bufferedBytes += whole.length + 1
    this.#wake()
    return this.bufferedBytes < bufferBytesMax
  }

  end(): void {
    this.#close(grpcStatus.ok, '')
  }

  fail({ status, message, trailers }: GrpcError): void {
    for (const [name, value] of trailers) this.setTrailer(name, value)
    this.#close(status, message)
  }

  pauseReading(): void {
    this.#isPaused = true
  }

  resumeReading(): void {
    this.#isPaused = false
    this.#deliver()
  }

  #deliver(): void {
    if (this.#isDelivering) return
    this.#isDelivering = true
    while (!this.#isPaused && this.#requests.length > 0) {
      const message = this.#requests.shift()
      if (message === undefined) this.#handlers?.onHalfClose()
      else this.#handlers?.onMessage(message)
    }
    this.#isDelivering = false
    this.#wake()
  }

  /** Ends the call. `status` is undefined for a cancelled call, whose client gets Unavailable only if this node is stopping. */
  #close(status: GrpcStatus | undefined, text: string): void {
    if (this.#ending !== undefined) return
    this.#ending = { status: status ?? grpcStatus.unavailable, text, trailers: [...this.#trailers] }
    const handlers = this.#handlers
    this.#handlers = undefined
    this.#requests.length = 0
    handlers?.onClose(status)
    this.#wake()
  }

  #wake(): void {
    for (const check of this.#waiters) check()
  }

  #until(holds: () => boolean): Promise<void> | undefined {
    const isOver = (): boolean => this.#ending !== undefined || holds()
    if (isOver()) return undefined
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel()
        this.#waiters.delete(check)
        resolve()
      }
      const check = (): void => (isOver() ? end() : undefined)
      const timer = this.#time.startTimer(stepWaitMs, end)
      this.#waiters.add(check)
    })
  }
}
