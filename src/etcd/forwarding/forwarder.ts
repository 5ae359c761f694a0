import type { Time } from '../../base/io/index.ts'
import { emptyBytes, QuorateError } from '../../base/util/index.ts'
import {
  type GrpcCall,
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStream,
  type GrpcUnaryCall,
  grpcStatus,
} from '../../net/grpc/index.ts'
import { toGrpcError } from '../server/index.ts'
import { bufferBytesMax, type StepResponse, stepWaitMs } from './messages.ts'
import { RemoteCall, type RemoteCallOptions } from './remote-call.ts'

/** Unary methods that may run twice. */
const readPaths =
  /\/(?:Range|MemberList|Status|LeaseTimeToLive|LeaseLeases|Authenticate|View|Leader|Get|List|Inspect|Children|Describe)$/
/** Limit for open forwarded calls. Each has up to two RPCs pending, and the node needs some RPCs for itself. */
const callsMax = 4_096

/** Returns services with the methods of `services`, which pass every call to a voter. */
export function forwardedServices(services: GrpcServices, options: RemoteCallOptions): GrpcServices {
  let count = 0
  const counted = async <Result>(remote: RemoteCall, work: () => Promise<Result>): Promise<Result> => {
    if (count >= callsMax)
      throw new QuorateError('overloaded', `this data node forwards ${callsMax} calls already`)
    count++
    try {
      return await Promise.race([work(), remote.abandoned])
    } finally {
      count--
      // After an error, the call may still be open at the voter, and must not go on for a client that will ask again.
      remote.cancel()
    }
  }
  const forwarded = (method: GrpcMethod): GrpcMethod => {
    if (method.kind === 'unary') {
      const handle = (request: Uint8Array, call: GrpcUnaryCall): Promise<Uint8Array> => {
        const remote = new RemoteCall(call, options)
        return counted(remote, () => forwardUnary(remote, request, call)).catch((error: unknown) => {
          throw toGrpcError(error, readPaths.test(call.path) ? 'read' : 'write')
        })
      }
      return { ...method, handle }
    }
    const handle = (stream: GrpcStream): void => {
      const remote = new RemoteCall(stream, options)
      const relay = new StreamRelay(remote, stream, options.time)
      counted(remote, () => relay.run()).catch((error: unknown) => stream.fail(toGrpcError(error, 'read')))
    }
    return { ...method, handle }
  }
  return new Map([...services].map(([path, method]) => [path, forwarded(method)]))
}

async function forwardUnary(
  remote: RemoteCall,
  request: Uint8Array,
  call: GrpcUnaryCall,
): Promise<Uint8Array> {
  call.onCancel(() => remote.cancel())
  if (!call.hasSendCapacity) await new Promise<void>((resolve) => call.onSendCapacity(resolve))
  let parcel = await remote.open([request], readPaths.test(call.path))
  let [response] = parcel.messages
  while (parcel.head.ending === undefined) {
    parcel = await remote.step({ kind: 'read' })
    response ??= parcel.messages[0]
  }
  throwUnlessOk(parcel.head.ending, call)
  return response ?? emptyBytes
}

function throwUnlessOk(
  { status, text, trailers }: NonNullable<StepResponse['ending']>,
  call: GrpcCall,
): void {
  if (status !== grpcStatus.ok) throw new GrpcError(status, text, new Map(trailers))
  for (const [name, value] of trailers) call.setTrailer(name, value)
}

/** Passes the messages of a stream in both directions. */
class StreamRelay {
  readonly #remote: RemoteCall
  readonly #stream: GrpcStream
  readonly #time: Time
  #requests: Uint8Array[] = []
  #requestBytes = 0
  #isHalfCloseDue = false
  /** True while requests are being sent, and until the call is open. */
  #isSending = true
  #isClosed = false
  #drained: (() => void) | undefined

  constructor(remote: RemoteCall, stream: GrpcStream, time: Time) {
    this.#remote = remote
    this.#stream = stream
    this.#time = time
    stream.setHandlers({
      onMessage: (message) => {
        this.#requests.push(message)
        this.#requestBytes += message.length + 64
        if (this.#requestBytes >= bufferBytesMax) stream.pauseReading()
        this.#sendRequests()
      },
      onHalfClose: () => {
        this.#isHalfCloseDue = true
        this.#sendRequests()
      },
      onDrain: () => this.#drained?.(),
      onClose: () => {
        this.#isClosed = true
        this.#drained?.()
        remote.cancel()
      },
    })
  }

  /** Resolves when the stream has ended. Errors: those of `RemoteCall`, and the GrpcError of the service. */
  async run(): Promise<void> {
    const stream = this.#stream
    await this.#remote.open([], true)
    this.#isSending = false
    this.#sendRequests()
    while (!this.#isClosed) {
      const { head, messages } = await this.#remote.step({ kind: 'read' })
      if (this.#isClosed) return
      let hasSpace = true
      for (const message of messages) hasSpace = stream.send(message)
      if (head.ending !== undefined) {
        throwUnlessOk(head.ending, stream)
        return stream.end()
      }
      while (!hasSpace && !this.#isClosed) hasSpace = await this.#awaitDrain()
    }
  }

  /**
   * Resolves with whether the client's send buffer has drained. If it has not after `stepWaitMs`, an empty step first tells the
   * voter that the call is still wanted.
   */
  async #awaitDrain(): Promise<boolean> {
    const drained = Promise.withResolvers<boolean>()
    let isDrained = false
    this.#drained = () => {
      isDrained = true
      drained.resolve(true)
    }
    const timer = this.#time.startTimer(stepWaitMs, () => drained.resolve(false))
    if (await drained.promise) timer.cancel()
    else await this.#remote.step({ kind: 'send', isLast: false })
    return isDrained
  }

  #sendRequests(): void {
    if (this.#isSending) return
    this.#isSending = true
    this.#sendAll().catch((error: unknown) => {
      // A call that has ended at the voter takes no more requests, but its last responses are on their way.
      if (this.#remote.isOpen) this.#stream.fail(toGrpcError(error, 'read'))
    })
  }

  async #sendAll(): Promise<void> {
    while (!this.#isClosed && (this.#requests.length > 0 || this.#isHalfCloseDue)) {
      const [messages, isLast] = [this.#requests, this.#isHalfCloseDue]
      const wasPaused = this.#requestBytes >= bufferBytesMax
      this.#requests = []
      this.#requestBytes = 0
      this.#isHalfCloseDue = false
      let { head } = await this.#remote.step({ kind: 'send', isLast }, messages)
      while (head.isPaused === true) ({ head } = await this.#remote.step({ kind: 'send', isLast: false }))
      if (wasPaused) this.#stream.resumeReading()
    }
    this.#isSending = false
  }
}
