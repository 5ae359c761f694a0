import { sleep, type Time, type Timer } from '../../base/io/index.ts'
import { type ErrorCode, isQuorateError, type NodeId, noNode, QuorateError } from '../../base/util/index.ts'
import type { QuorateNode, RpcOptions } from '../../replication/groups/index.ts'
import {
  callOnce,
  callWithRetries,
  type Method,
  type NodeRpc,
  type RetryOptions,
  type Route,
} from '../rpc/index.ts'

interface CoreCallsOptions {
  readonly time: Time
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly node: Pick<QuorateNode<unknown>, 'peers' | 'unreachableMs'>
  /** A u32 that differs among the nodes, so that they prefer different core nodes. */
  readonly seed: number
}

const retryMs = 100
const watchMs = 100
/** The first timeout of a call that another core node could serve too. It doubles, because all of them may be slow. */
const firstReadMsMax = 1_500
/** After this time without a response, all known members of group 0 may have been replaced. */
const lostMs = 5_000
const seekMs = 1_000
/** After these errors, the next attempt goes to another core node. */
const skipCodes: readonly ErrorCode[] = [
  'no-leader',
  'leader-wait-timeout',
  'stopped',
  'unimplemented',
  'disk-full',
  'timeout',
  'connection-lost',
]

/** Calls from a node outside the core to any core node. They go to the same one until that fails. */
export class CoreCalls {
  readonly #options: CoreCallsOptions
  readonly #pending = new Set<{ readonly to: NodeId; reject(error: QuorateError): void }>()
  readonly #route: Route<'voter'>
  #watcher: Timer | undefined
  #turn: number
  #last: NodeId = noNode
  #respondedMs: number
  #isStopped = false

  constructor(options: CoreCallsOptions) {
    this.#options = options
    this.#route = {
      target: 'voter',
      name: 'the core of the cluster',
      time: options.time,
      retryMs,
      attemptMs: firstReadMsMax,
      send: (request, sendOptions) =>
        this.#sendToCurrent(request, sendOptions).catch((error: unknown) => {
          // While this node runs, `stopped` is the refusal of a core node that is shutting down.
          if (this.#isStopped || !isQuorateError(error, 'stopped')) throw error
          throw new QuorateError('no-leader', error.message)
        }),
      isStopped: () => this.#isStopped,
    }
    this.#turn = options.seed
    this.#respondedMs = options.time.monotonicMs()
    void this.#seekWhileLost()
  }

  /** No core node has responded for some seconds. */
  get isLost(): boolean {
    return this.#options.time.monotonicMs() - this.#respondedMs >= lostMs
  }

  /** Sends the next calls to the core node that follows `id`. */
  skip(id: NodeId = this.#last): void {
    this.#turn = this.#known().indexOf(id) + 1
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Tries the core nodes in turn. Errors: those of `callWithRetries`. */
  call<Request, Response>(
    method: Method<'voter', Request, Response>,
    request: NoInfer<Request>,
    options: RetryOptions,
  ): Promise<Response> {
    return callWithRetries(this.#route, method, request, options)
  }

  /** Makes one attempt at the current core node. After a failure, the next one goes to another. Errors: those of `at`. */
  once<Request, Response>(
    method: Method<'voter', Request, Response>,
    request: NoInfer<Request>,
    timeoutMs: number,
  ): Promise<Response> {
    return callOnce((bytes, options) => this.#sendToCurrent(bytes, options), method, request, timeoutMs)
  }

  /** Makes one attempt at the core node `to`. Errors: those of `callNode`, `connection-lost`. */
  at<Request, Response>(
    to: NodeId,
    method: Method<'voter', Request, Response>,
    request: NoInfer<Request>,
    timeoutMs: number,
  ): Promise<Response> {
    return callOnce((bytes, options) => this.#send(to, bytes, options), method, request, timeoutMs)
  }

  async #sendToCurrent(request: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    const to = this.current()
    this.#last = to
    try {
      const response = await this.#send(to, request, options)
      this.#respondedMs = this.#options.time.monotonicMs()
      return response
    } catch (error) {
      if (isQuorateError(error, ...skipCodes)) this.skip(to)
      throw error
    }
  }

  /** Sends a request once, and fails with `connection-lost` when its response can no longer be expected. */
  #send(to: NodeId, request: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    const { rpc, time } = this.#options
    return new Promise((resolve, reject) => {
      const pending = { to, reject }
      this.#pending.add(pending)
      this.#watcher ??= time.startTimer(watchMs, () => this.#watch())
      rpc
        .call(to, request, { ...options, isSentOnce: true })
        .then(resolve, reject)
        .finally(() => this.#pending.delete(pending))
    })
  }

  #watch(): void {
    const { node, time } = this.#options
    for (const pending of this.#pending) {
      if (node.unreachableMs(pending.to) === 0) continue
      this.#pending.delete(pending)
      pending.reject(
        new QuorateError('connection-lost', 'the connection to the core of the cluster was lost'),
      )
    }
    this.#watcher = this.#pending.size === 0 ? undefined : time.startTimer(watchMs, () => this.#watch())
  }

  /** The core node that gets the next call. Error `no-leader`: none is connected. */
  current(): NodeId {
    const known = this.#known()
    const first = this.#turn % known.length
    const current = [...known.slice(first), ...known].find((id) => this.#options.node.unreachableMs(id) === 0)
    if (current === undefined) throw new QuorateError('no-leader', 'no member with a vote can be reached')
    return current
  }

  /** The core nodes that are connected. */
  reachable(): readonly NodeId[] {
    return this.#members().filter((id) => this.#options.node.unreachableMs(id) === 0)
  }

  #members(): readonly NodeId[] {
    return this.#options.node.peers.outside.members.filter(({ isInCore }) => isInCore).map(({ id }) => id)
  }

  #known(): readonly NodeId[] {
    const { peers } = this.#options.node
    const core = this.#members()
    // While the core is lost, the reported peers are tried too. Those that are not in the core refuse the request.
    return this.isLost ? [...core, ...peers.reportedPeers] : core
  }

  /**
   * Looks for the core at the join addresses while it is lost. This runs beside the calls, so that a dead address does not delay
   * those to known nodes.
   */
  async #seekWhileLost(): Promise<void> {
    const { node, time } = this.#options
    while (!this.#isStopped) {
      if (this.isLost) await node.peers.seekMembers()
      await sleep(time, seekMs)
    }
  }
}
