import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { copyBytes, emptyBytes, noNode, QuorateError, stackOf } from '../../base/util/index.ts'
import { type NodeRpc, rpcHeaderBytes, rpcKinds } from '../../cluster/rpc/index.ts'
import { GrpcError, type GrpcMethod, type GrpcServices, grpcStatus } from '../../net/grpc/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { HostedCall } from './hosted-call.ts'
import { decodeParcel, encodeParcel, type Opening, type Step, stepWaitMs } from './messages.ts'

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
}

const callsMax = 65_536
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
    options.rpc.handle(rpcKinds.etcdCall, (request) => this.#respond(request.subarray(rpcHeaderBytes)))
  }

  stop(): void {
    this.#isStopped = true
    this.#sweeper?.cancel()
    for (const id of this.#calls.keys()) this.#forget(id)
  }

  async #respond(request: Uint8Array): Promise<Uint8Array> {
    const { head: step, messages: views } = decodeParcel<Step>(request)
    // A service may keep a message, which must not keep a whole read in memory.
    const messages = views.map((message) => copyBytes(message))
    if (step.kind === 'open' && this.#open(step, messages[0] ?? emptyBytes) === 'stream')
      return encodeParcel({})
    const open = this.#calls.get(step.id)
    if (open === undefined) throw new QuorateError('connection-lost', 'the voter has no such call')
    open.usedMs = this.#options.time.monotonicMs()
    if (step.kind === 'send') return encodeParcel(await open.call.write(messages, step.isLast))
    if (step.kind === 'cancel') this.#forget(step.id)
    const { head, messages: responses } = await open.call.read()
    if (head.ending !== undefined) this.#forget(step.id)
    return encodeParcel(head, responses)
  }

  /** After each of its errors, the call has not run. */
  #open(opening: Opening & { readonly id: string }, request: Uint8Array): GrpcMethod['kind'] {
    const { services, group, time } = this.#options
    const method = services.get(opening.path)
    if (method === undefined)
      throw new QuorateError('unimplemented', `the voter has no method ${opening.path}`)
    if (this.#isStopped || group.isLearner || (opening.prefersLeader && group.leader === noNode))
      throw new QuorateError('no-leader', 'this member cannot serve the call')
    if (this.#calls.size >= callsMax)
      throw new QuorateError('overloaded', 'too many forwarded calls are open')
    const call = new HostedCall(opening, time)
    this.#calls.set(opening.id, { call, usedMs: time.monotonicMs() })
    this.#sweeper ??= time.startTimer(stepWaitMs, () => this.#sweep())
    void this.#run(method, call, request)
    return method.kind
  }

  async #run(method: GrpcMethod, call: HostedCall, request: Uint8Array): Promise<void> {
    try {
      if (method.kind === 'stream') return method.handle(call)
      call.send(await method.handle(request, call))
      call.end()
    } catch (error) {
      if (error instanceof GrpcError) return call.fail(error)
      this.#options.logger.log('error', 'forwarded-call-failed', { path: call.path, cause: stackOf(error) })
      call.fail(new GrpcError(grpcStatus.internal, 'internal error'))
    }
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
