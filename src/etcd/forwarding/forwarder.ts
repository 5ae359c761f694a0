import { type Entropy, randomU64, sleep, type Time } from '../../base/io/index.ts'
import { emptyBytes, formatId, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { CoreCalls } from '../../cluster/feed/index.ts'
import { requestOf, rpcKinds } from '../../cluster/rpc/index.ts'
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
import {
  bufferBytesMax,
  decodeParcel,
  encodeParcel,
  type Parcel,
  type Step,
  type StepResponse,
  stepWaitMs,
} from './messages.ts'

interface ForwarderOptions {
  readonly core: Pick<CoreCalls, 'current' | 'at' | 'skip'>
  readonly time: Time
  readonly entropy: Entropy
}

/** All that the services read. */
const metadataNames = [
  ...['token', 'authorization', 'hasleader'],
  ...['quorate-session', 'quorate-request', 'quorate-answered-below', 'quorate-min-revision'],
]
/** Unary methods that may run twice. */
const readPaths = /\/(?:Range|MemberList|Status|LeaseTimeToLive|LeaseLeases|Authenticate|View|Leader)$/
/** Each has up to two RPCs pending, and the node needs some for itself. */
const callsMax = 4_096
const stepTimeoutMs = stepWaitMs + 3_000
/** A call without a deadline looks for a voter this long. */
const searchMsMax = 7_000
/** After this time, a voter without a leader is good enough: it serves serializable reads and watches. */
const leaderSearchMs = 300
const retryMs = 50

/** Returns services with the methods of `services`, which pass every call to a voter. */
export function forwardedServices(services: GrpcServices, options: ForwarderOptions): GrpcServices {
  let count = 0
  const counted = async <Result>(work: () => Promise<Result>): Promise<Result> => {
    if (count >= callsMax)
      throw new QuorateError('overloaded', `this data node forwards ${callsMax} calls already`)
    count++
    return await work().finally(() => count--)
  }
  const forwarded = (method: GrpcMethod): GrpcMethod => {
    if (method.kind === 'unary') {
      const handle = (request: Uint8Array, call: GrpcUnaryCall): Promise<Uint8Array> =>
        counted(() => forwardUnary(new RemoteCall(call, options), request, call)).catch((error: unknown) => {
          throw toGrpcError(error, readPaths.test(call.path) ? 'read' : 'write')
        })
      return { ...method, handle }
    }
    const handle = (stream: GrpcStream): void => {
      const relay = new StreamRelay(new RemoteCall(stream, options), stream, options.time)
      counted(() => relay.run()).catch((error: unknown) => stream.fail(toGrpcError(error, 'read')))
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

/** One call at a voter. */
class RemoteCall {
  readonly #call: GrpcCall
  readonly #options: ForwarderOptions
  /** Undefined unless the call may be open there. */
  #at: { readonly voter: NodeId; readonly id: string } | undefined
  #isCancelled = false

  constructor(call: GrpcCall, options: ForwarderOptions) {
    this.#call = call
    this.#options = options
  }

  get isOpen(): boolean {
    return this.#at !== undefined
  }

  /** Tries the voters in turn. Errors: `no-leader`, `overloaded` and `cancelled` if the call has not run; `outcome-unknown`. */
  async open(messages: readonly Uint8Array[], mayRunTwice: boolean): Promise<Parcel<StepResponse>> {
    const { core, time, entropy } = this.#options
    const { path, peer, clientName, timeoutMs } = this.#call
    const metadata = metadataNames.flatMap((name) => {
      const value = this.#call.metadata.get(name)
      return value === undefined ? [] : [[name, value] as const]
    })
    const startMs = time.monotonicMs()
    while (!this.#isCancelled) {
      const elapsedMs = time.monotonicMs() - startMs
      const leftMs = timeoutMs && Math.max(1, timeoutMs - elapsedMs)
      const opening = {
        path,
        peer,
        clientName,
        metadata,
        timeoutMs: leftMs,
        prefersLeader: elapsedMs < leaderSearchMs,
      }
      let voter: NodeId | undefined
      try {
        voter = core.current()
        this.#at = { voter, id: formatId(randomU64(entropy)) }
        return await this.#send(voter, { kind: 'open', id: this.#at.id, ...opening }, messages)
      } catch (error) {
        if (!isQuorateError(error) || error.code === 'overloaded') throw error
        if (voter !== undefined) core.skip(voter)
        const hasNotRun = isQuorateError(error, 'no-leader', 'unimplemented')
        if (!hasNotRun && !(mayRunTwice && isQuorateError(error, 'timeout', 'connection-lost')))
          throw lostError(error)
        if (
          elapsedMs >= searchMsMax ||
          (this.#call.metadata.get('hasleader') === 'true' && elapsedMs >= leaderSearchMs)
        )
          throw new QuorateError('no-leader', `this data node reaches no voter: ${error.message}`)
      }
      this.#at = undefined
      await sleep(time, retryMs)
    }
    throw new QuorateError('cancelled', '')
  }

  /** Error `outcome-unknown`. */
  async step(
    step: { readonly kind: 'read' } | { readonly kind: 'send'; readonly isLast: boolean },
    messages: readonly Uint8Array[] = [],
  ): Promise<Parcel<StepResponse>> {
    try {
      if (this.#at === undefined) throw new QuorateError('cancelled', 'the call has ended')
      return await this.#send(this.#at.voter, { ...step, id: this.#at.id }, messages)
    } catch (error) {
      throw isQuorateError(error) ? lostError(error) : error
    }
  }

  /** If this message is lost, the voter ends the call after some seconds. */
  cancel(): void {
    const at = this.#at
    this.#isCancelled = true
    this.#at = undefined
    if (at !== undefined) this.#send(at.voter, { kind: 'cancel', id: at.id }, []).catch(() => undefined)
  }

  async #send(voter: NodeId, step: Step, messages: readonly Uint8Array[]): Promise<Parcel<StepResponse>> {
    const request = requestOf(rpcKinds.etcdCall, encodeParcel(step, messages))
    const parcel = decodeParcel<StepResponse>(await this.#options.core.at(voter, request, stepTimeoutMs))
    if (parcel.head.ending !== undefined) this.#at = undefined
    return parcel
  }
}

function lostError(cause: QuorateError): QuorateError {
  return new QuorateError('outcome-unknown', `this data node lost the call to a voter: ${cause.message}`)
}

/** Passes the messages of a stream in both directions. */
class StreamRelay {
  readonly #remote: RemoteCall
  readonly #stream: GrpcStream
  readonly #time: Time
  #requests: Uint8Array[] = []
  #requestBytes = 0
  #isHalfCloseDue = false
  /** Also before the call is open. */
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
      let hasSpace = true
      for (const message of messages) hasSpace = stream.send(message)
      if (head.ending !== undefined) {
        throwUnlessOk(head.ending, stream)
        return stream.end()
      }
      while (!hasSpace && !this.#isClosed) hasSpace = await this.#awaitDrain()
    }
  }

  /** False after some seconds without it. Then the voter has heard that the call is still wanted. */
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
