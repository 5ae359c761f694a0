import { backoffMs, type Time, type Timer } from '../../../base/io/index.ts'
import { emptyBytes, isQuorateError, type NodeId, noNode, QuorateError } from '../../../base/util/index.ts'
import {
  type GroupLimits,
  type RpcHandler,
  type RpcOptions,
  refusalText,
  stoppedError,
} from '../contract/index.ts'
import type { Audience, NodeMessage } from '../wire/index.ts'
import { WaitingList } from './waiting-list.ts'

type Request = Extract<NodeMessage, { kind: 'rpcRequest' }>
type Response = Extract<NodeMessage, { kind: 'rpcResponse' }>

export interface RpcEndpointOptions {
  readonly time: Time
  readonly limits: Pick<GroupLimits, 'tickMs' | 'electionTicks' | 'pendingRpcsMax'>
  /** A u32 that differs in each run of the process, so that a late response to an earlier run matches no call. */
  readonly seed: number
  /** Returns false if the message was dropped. */
  send(to: NodeId, message: Request | Response): boolean
  /** Called when a handler throws something other than a QuorateError. */
  failed(error: unknown): void
}

interface Sent {
  readonly to: NodeId
  readonly request: Request
  retryCount: number
  /** When the request is sent again, on the monotonic clock. Infinite if it is sent only once. */
  retryMs: number
}

/**
 * Both ends of the RPCs that travel in the frames of one group number. They need no log entry.
 *
 * Request and response use different connections, and either may be lost. So a pending request is retried with exponential
 * backoff, and a handler may see it more than once. A call ends with its response or its deadline, and a call to the leader also
 * with a change of the leader.
 */
export class RpcEndpoint {
  readonly #options: RpcEndpointOptions
  readonly #waiting: WaitingList<Uint8Array>
  readonly #sent = new Map<number, Sent>()
  readonly #handlers = new Map<Audience, RpcHandler>()
  #lastId: number
  /** Runs while calls are pending. */
  #ticker: Timer | undefined
  #isStopped = false

  constructor(options: RpcEndpointOptions) {
    this.#options = options
    this.#waiting = new WaitingList(options.limits.pendingRpcsMax)
    this.#lastId = options.seed >>> 2
  }

  get pendingCount(): number {
    return this.#waiting.size
  }

  handle(audience: Audience, handler: RpcHandler): void {
    this.#handlers.set(audience, handler)
  }

  /** Errors: those of the handler, `no-leader` if `to` cannot be reached, `overloaded`, `stopped`, `timeout`. */
  call(to: NodeId, audience: Audience, bytes: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    const { time, limits, send } = this.#options
    if (this.#isStopped) return Promise.reject(stoppedError())
    if (to === noNode) return Promise.reject(new QuorateError('no-leader', refusalText('no-leader')))
    if (this.#waiting.isFull)
      return Promise.reject(new QuorateError('overloaded', 'too many RPCs are pending'))
    const plain = { kind: 'rpcRequest', id: ++this.#lastId, audience, bytes } as const
    const request: Request = options.isPerishable === true ? { ...plain, isPerishable: true } : plain
    if (!send(to, request)) {
      const target = audience === 'replica' ? 'the member' : 'the leader'
      return Promise.reject(new QuorateError('no-leader', `${target} cannot be reached`))
    }
    const nowMs = time.monotonicMs()
    const retryMs = options.isSentOnce === true ? Number.POSITIVE_INFINITY : nowMs + this.#retryDelayMs(0)
    this.#sent.set(request.id, { to, request, retryCount: 0, retryMs })
    this.#ticker ??= time.startTimer(limits.tickMs, () => this.#tick())
    return this.#waiting.add(request.id, nowMs + options.timeoutMs)
  }

  /** Runs the handler of this node. */
  async callLocal(audience: Audience, bytes: Uint8Array): Promise<Uint8Array> {
    if (this.#isStopped) throw stoppedError()
    const handler = this.#handlers.get(audience)
    if (handler === undefined) throw new QuorateError('unimplemented', 'this node has no handler for RPCs')
    return handler(bytes)
  }

  receive(from: NodeId, message: Request | Response): void {
    if (this.#isStopped) return
    if (message.kind === 'rpcRequest') {
      this.#serve(from, message)
      return
    }
    const { id, code, text, bytes } = message
    this.#sent.delete(id)
    if (code === undefined) this.#waiting.resolve(id, bytes)
    else this.#waiting.reject(id, new QuorateError(code, text))
  }

  /** Rejects the pending calls to the leader, because the former leader may never respond. */
  leaderChanged(): void {
    const isForLeader = (id: number): boolean => this.#sent.get(id)?.request.audience !== 'replica'
    this.#waiting.rejectAll('leader-changed', 'the leader changed before it answered', isForLeader)
  }

  stop(text: string): void {
    this.#isStopped = true
    this.#ticker?.cancel()
    this.#sent.clear()
    this.#waiting.rejectAll('stopped', text)
  }

  #serve(from: NodeId, { id, audience, bytes }: Request): void {
    const { send, failed } = this.#options
    this.callLocal(audience, bytes).then(
      (response) => send(from, { kind: 'rpcResponse', id, code: undefined, text: '', bytes: response }),
      (error: unknown) => {
        if (!isQuorateError(error)) failed(error)
        else send(from, { kind: 'rpcResponse', id, code: error.code, text: error.message, bytes: emptyBytes })
      },
    )
  }

  #retryDelayMs(retryCount: number): number {
    const { tickMs, electionTicks } = this.#options.limits
    return backoffMs({ firstMs: (tickMs * electionTicks) / 2, maxMs: Number.POSITIVE_INFINITY }, retryCount)
  }

  #tick(): void {
    const { time, limits, send } = this.#options
    const nowMs = time.monotonicMs()
    this.#waiting.expire(nowMs, 'timeout', 'the leader did not answer in time')
    for (const [id, sent] of this.#sent) {
      if (!this.#waiting.has(id)) this.#sent.delete(id)
      // A retry that cannot be sent stays due: the connection may be back at the next tick.
      else if (sent.retryMs <= nowMs && send(sent.to, sent.request)) {
        sent.retryCount++
        sent.retryMs = nowMs + this.#retryDelayMs(sent.retryCount)
      }
    }
    this.#ticker = this.#sent.size > 0 ? time.startTimer(limits.tickMs, () => this.#tick()) : undefined
  }
}
