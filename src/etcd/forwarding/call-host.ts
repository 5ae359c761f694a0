import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { copyBytes, emptyBytes, noNode, QuorateError, stackOf } from '../../base/util/index.ts'
import { type NodeRpc, serve } from '../../cluster/rpc/index.ts'
import {
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  grpcStatus,
  wholeResponse,
} from '../../net/grpc/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { HostedCall } from './hosted-call.ts'
import {
  forwardStep,
  noMethodText,
  type Opening,
  type Parcel,
  parcelBytesMax,
  type Step,
  type StepResponse,
  stepWaitMs,
} from './messages.ts'

interface CallHostOptions {
  readonly services: GrpcServices
  readonly group: Pick<Group<unknown>, 'leader' | 'isLearner'>
  readonly rpc: Pick<NodeRpc, 'handle'>
  readonly time: Time
  readonly logger: Logger
}

interface OpenCall {
  readonly call: HostedCall
  usedMs: number
  /** Starts a unary call that waits for its first `read`. Undefined once the call has begun. */
  begin: (() => Promise<void>) | undefined
}

const emptyResponse: Parcel<StepResponse> = { head: {}, messages: [] }
const callsMax = 65_536
/** While this many bytes of responses wait for data nodes to fetch them, further large responses are refused. */
const heldBytesMax = 512 * 1024 * 1024
/** A data node sends a step at least every `stepWaitMs`, so it has gone if there is none for this long. */
const idleMsMax = 3 * stepWaitMs

/** On a core node: runs the calls that data nodes forward. */
export class CallHost {
  readonly #options: CallHostOptions
  readonly #calls = new Map<string, OpenCall>()
  #sweeper: Timer | undefined
  #isStopped = false

  constructor(options: CallHostOptions) {
    this.#options = options
    serve(options.rpc, forwardStep, (parcel) => this.#respond(parcel))
  }

  stop(): void {
    this.#isStopped = true
    this.#sweeper?.cancel()
    for (const id of this.#calls.keys()) this.#forget(id)
  }

  async #respond({ head: step, messages: views }: Parcel<Step>): Promise<Parcel<StepResponse>> {
    // The messages are copied, because a service may keep one, and a view would keep the whole received buffer in memory.
    const messages = views.map((message) => copyBytes(message))
    if (step.kind === 'open') {
      const kind = this.#open(step, messages[0] ?? emptyBytes)
      if (kind === 'stream' || step.isDeferred === true) return emptyResponse
    }
    const open = this.#calls.get(step.id)
    if (open === undefined) throw new QuorateError('connection-lost', 'the voter has no such call')
    open.usedMs = this.#options.time.monotonicMs()
    if (step.kind === 'send') return { head: await open.call.write(messages, step.isLast), messages: [] }
    if (step.kind === 'cancel') {
      this.#forget(step.id)
      return emptyResponse
    }
    void open.begin?.()
    open.begin = undefined
    const { head, messages: responses } = await open.call.read()
    if (head.ending !== undefined) this.#forget(step.id)
    return { head, messages: responses }
  }

  /** Registers a call, starts it if it is a stream, and returns its kind. If this throws, the call has not run. */
  #open(opening: Opening & { readonly id: string }, request: Uint8Array): GrpcMethod['kind'] {
    const { services, group, time } = this.#options
    const method = services.get(opening.path)
    if (method === undefined) throw new QuorateError('unimplemented', `${noMethodText} ${opening.path}`)
    if (this.#isStopped || group.isLearner || (opening.prefersLeader && group.leader === noNode))
      throw new QuorateError('no-leader', 'this member cannot serve the call')
    if (this.#calls.size >= callsMax)
      throw new QuorateError('overloaded', 'too many forwarded calls are open')
    const call = new HostedCall(opening, time)
    const run = (): Promise<void> => this.#run(method, call, request)
    const begin = method.kind === 'unary' ? run : undefined
    this.#calls.set(opening.id, { call, usedMs: time.monotonicMs(), begin })
    this.#sweeper ??= time.startTimer(stepWaitMs, () => this.#sweep())
    if (method.kind === 'stream') void run()
    return method.kind
  }

  async #run(method: GrpcMethod, call: HostedCall, request: Uint8Array): Promise<void> {
    try {
      if (method.kind === 'stream') return method.handle(call)
      const response = wholeResponse(await method.handle(request, call))
      if (response.length > parcelBytesMax && this.#heldBytes() >= heldBytesMax) throw tooMuchHeldError()
      call.send(response)
      call.end()
    } catch (error) {
      if (error instanceof GrpcError) return call.fail(error)
      this.#options.logger.log('error', 'forwarded-call-failed', { path: call.path, cause: stackOf(error) })
      call.fail(new GrpcError(grpcStatus.internal, 'internal error'))
    }
  }

  #heldBytes(): number {
    return [...this.#calls.values()].reduce((bytes, { call }) => bytes + call.bufferedBytes, 0)
  }

  #forget(id: string): void {
    this.#calls.get(id)?.call.cancel()
    this.#calls.delete(id)
  }

  #sweep(): void {
    const { time } = this.#options
    for (const [id, { usedMs }] of this.#calls) if (time.monotonicMs() - usedMs > idleMsMax) this.#forget(id)
    this.#sweeper = this.#calls.size === 0 ? undefined : time.startTimer(stepWaitMs, () => this.#sweep())
  }
}

/** The call has run, so the error must not say that a write had no effect. */
function tooMuchHeldError(): GrpcError {
  const text = 'quorate: too many large responses wait for data nodes'
  return new GrpcError(grpcStatus.resourceExhausted, text, new Map([['quorate-outcome', 'unknown']]))
}
