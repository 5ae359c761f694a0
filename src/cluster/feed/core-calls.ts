import { backoffMs, sleep, type Time, type Timer } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { type ErrorCode, isQuorateError, type NodeId, noNode, QuorateError } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { type NodeRpc, requestOf, rpcKinds } from '../rpc/index.ts'
import { encodeRequest } from './messages.ts'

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
/** After these, the call had no effect, and another core node may serve it. */
const notDoneCodes: readonly ErrorCode[] = [
  'no-leader',
  'leader-wait-timeout',
  'stopped',
  'unimplemented',
  'disk-full',
]
const lostCodes: readonly ErrorCode[] = ['timeout', 'connection-lost']

/** Calls from a node outside the core to any core node. They go to the same one until that fails. */
export class CoreCalls {
  readonly #options: CoreCallsOptions
  readonly #pending = new Set<{ readonly to: NodeId; reject(error: QuorateError): void }>()
  #watcher: Timer | undefined
  #turn: number
  #last: NodeId = noNode
  #respondedMs: number
  #isStopped = false

  constructor(options: CoreCallsOptions) {
    this.#options = options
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

  /**
   * One attempt at the current core node. After a failure, the next attempt goes to another one.
   * Errors: those of the handler; `no-leader` and `stopped` if nothing was sent; `timeout`, `connection-lost`.
   */
  async once(request: Uint8Array, timeoutMs: number, isPerishable = false): Promise<Uint8Array> {
    const to = this.current()
    this.#last = to
    try {
      const response = await this.at(to, request, timeoutMs, isPerishable)
      this.#respondedMs = this.#options.time.monotonicMs()
      return response
    } catch (error) {
      if (isQuorateError(error, ...notDoneCodes, ...lostCodes)) this.skip(to)
      throw error
    }
  }

  /** A call that is sent once, and fails with `connection-lost` when its response can no longer be expected. */
  at(to: NodeId, request: Uint8Array, timeoutMs: number, isPerishable = false): Promise<Uint8Array> {
    const { rpc, time } = this.#options
    return new Promise((resolve, reject) => {
      const pending = { to, reject }
      this.#pending.add(pending)
      this.#watcher ??= time.startTimer(watchMs, () => this.#watch())
      rpc
        .call(to, request, { timeoutMs, isSentOnce: true, isPerishable })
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

  /** Tries the core nodes in turn with a request that may run twice. Errors: those of the handler, `timeout`, `stopped`. */
  async read(requestFor: (timeoutMs: number) => Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    let timeoutCount = 0
    const attempt = (leftMs: number): Promise<Uint8Array> => {
      const limitMs = backoffMs({ firstMs: firstReadMsMax, maxMs: leftMs }, timeoutCount)
      return this.once(requestFor(limitMs), limitMs).catch((error: unknown) => {
        if (isQuorateError(error, 'timeout')) timeoutCount++
        throw error
      })
    }
    return await this.#retry(
      attempt,
      timeoutMs,
      [...notDoneCodes, ...lostCodes, 'outcome-unknown', 'overloaded'],
      'timeout',
    )
  }

  /**
   * Like `read`, for a request that must not run twice.
   * Errors: those of the handler; `leader-wait-timeout` and `stopped` if it did not run; `outcome-unknown`.
   */
  async write(
    requestFor: (timeoutMs: number) => Uint8Array,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Uint8Array> {
    const attempt = async (leftMs: number): Promise<Uint8Array> => {
      try {
        return await this.once(requestFor(leftMs), leftMs, true)
      } catch (error) {
        guard?.delay()
        if (!isQuorateError(error, ...lostCodes) && !(this.#isStopped && isQuorateError(error, 'stopped')))
          throw error
        throw new QuorateError('outcome-unknown', `the core of the cluster did not respond: ${error.message}`)
      }
    }
    return await this.#retry(attempt, timeoutMs, notDoneCodes, 'leader-wait-timeout', guard)
  }

  async #retry(
    attempt: (leftMs: number) => Promise<Uint8Array>,
    timeoutMs: number,
    retried: readonly ErrorCode[],
    timeoutCode: ErrorCode,
    guard?: WriteGuard,
  ): Promise<Uint8Array> {
    const { time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    while (!this.#isStopped) {
      if (guard !== undefined) await guard.admit()
      try {
        return await attempt(Math.max(1, endMs - time.monotonicMs()))
      } catch (error) {
        if (!isQuorateError(error, ...retried)) throw error
        if (time.monotonicMs() + retryMs >= endMs)
          throw new QuorateError(timeoutCode, `the core of the cluster is not available: ${error.message}`)
      }
      await sleep(time, retryMs)
    }
    throw new QuorateError('stopped', 'this node has stopped')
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

  /** Resolves when this core node has completed a linearizable read. Errors: those of `at`. */
  async confirmAt(id: NodeId, timeoutMs: number): Promise<void> {
    await this.at(id, requestOf(rpcKinds.feed, encodeRequest({ kind: 'confirm', timeoutMs })), timeoutMs)
  }

  /** Whether one of these core nodes completes a linearizable read in time. */
  isCurrent(ids: readonly NodeId[], timeoutMs: number): Promise<boolean> {
    return Promise.any(ids.map((id) => this.confirmAt(id, timeoutMs))).then(
      () => true,
      () => false,
    )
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
