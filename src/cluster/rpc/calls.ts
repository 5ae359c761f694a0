import { backoffMs, sleep, type Time } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { RpcOptions } from '../../replication/groups/index.ts'
import { encodeEnvelope } from './envelope.ts'
import { idempotencyOf, isRepeatable, type Method, type Target, transportOptions } from './method.ts'
import type { NodeRpc } from './node-rpc.ts'
import { isOutcomeUnknown, isRefusal, mayRetry } from './retry-rules.ts'

/** Sends a request to one node, and resolves with the response. */
export type Send = (request: Uint8Array, options: RpcOptions) => Promise<Uint8Array>

/** The way to a target whose node can change during a call. */
export interface Route<To extends Target> {
  readonly target: To
  /** The target, as errors name it. */
  readonly name: string
  /** The number of the group, for the target `leader`. */
  readonly group?: number
  readonly time: Time
  /** The pause between two attempts. */
  readonly retryMs: number
  /** The timeout of an attempt that may be repeated. It doubles after each timeout. Default: all the time that is left. */
  readonly attemptMs?: number
  /**
   * Makes one attempt at the node that is the target now. Error `no-leader`: there is none. Unless all its methods are `safe`, it
   * sets `isSentOnce`, because the refusal of a duplicate would hide that the original has run.
   */
  readonly send: Send
  isStopped(): boolean
}

export interface RetryOptions {
  readonly timeoutMs: number
  /** The guard of a client's write, which is asked before each attempt. */
  readonly guard?: WriteGuard | undefined
}

/** Calls the node `to`, which may be this one. Errors: those of `NodeRpc.call`; after `timeout`, the handler may have run. */
export function callNode<Request, Response>(
  rpc: Pick<NodeRpc, 'call'>,
  to: NodeId,
  method: Method<'node', Request, Response>,
  request: NoInfer<Request>,
  timeoutMs: number,
): Promise<Response> {
  return callOnce((bytes, options) => rpc.call(to, bytes, options), method, request, timeoutMs)
}

/** Makes one attempt, and passes its errors on. The transport may send the request again only if the method allows that. */
export async function callOnce<Request, Response>(
  send: Send,
  method: Method<Exclude<Target, 'leader'>, Request, Response>,
  request: NoInfer<Request>,
  timeoutMs: number,
): Promise<Response> {
  const bytes = encodeEnvelope(method, { group: 0, timeoutMs }, method.request.encode(request))
  return method.response.decode(
    await send(bytes, transportOptions(idempotencyOf(method, request), timeoutMs)),
  )
}

/**
 * Calls the target of a route, and retries as `retry-rules.ts` allows. Errors, besides those of the handler:
 * - For a `safe` method, `timeout` and `stopped`, which do not say whether it ran.
 * - For any other, `outcome-unknown` if an attempt may have run. After `leader-wait-timeout` and `stopped`, none has.
 */
export async function callWithRetries<To extends Target, Request, Response>(
  route: Route<To>,
  method: Method<NoInfer<To>, Request, Response>,
  request: NoInfer<Request>,
  { timeoutMs, guard }: RetryOptions,
): Promise<Response> {
  const { time, name, group = 0 } = route
  const idempotency = idempotencyOf(method, request)
  const isSafe = idempotency === 'safe'
  const firstMs = (isRepeatable(idempotency) ? route.attemptMs : undefined) ?? Number.POSITIVE_INFINITY
  const body = method.request.encode(request)
  // A safe call gets an attempt even if its time is up, because that cannot leave its caller in doubt.
  let leftMs = isSafe ? Math.max(1, timeoutMs) : timeoutMs
  const endMs = time.monotonicMs() + leftMs
  let timeoutCount = 0
  let cause = 'no time was left'
  /** The error of the call from the moment at which an attempt may have run. */
  let unknown: QuorateError | undefined
  for (; leftMs > 0 && !route.isStopped(); leftMs = endMs - time.monotonicMs()) {
    if (guard !== undefined) await guard.admit().catch((error: unknown) => Promise.reject(unknown ?? error))
    const limitMs = backoffMs({ firstMs, maxMs: Math.max(1, endMs - time.monotonicMs()) }, timeoutCount)
    const bytes = encodeEnvelope(method, { group, timeoutMs: limitMs }, body)
    try {
      return method.response.decode(await route.send(bytes, transportOptions(idempotency, limitMs)))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      guard?.delay()
      cause = error.message
      if (error.code === 'timeout') timeoutCount++
      if (!isSafe && isOutcomeUnknown(error))
        unknown = new QuorateError('outcome-unknown', `${name} did not respond: ${cause}`)
      if (!mayRetry(error, route.target, idempotency))
        throw isOutcomeUnknown(error) || isRefusal(error) ? (unknown ?? error) : error
    }
    const pauseMs = Math.min(route.retryMs, Math.ceil(endMs - time.monotonicMs()))
    if (pauseMs > 0 && !route.isStopped()) await sleep(time, pauseMs)
  }
  if (unknown !== undefined) throw unknown
  if (route.isStopped()) throw new QuorateError('stopped', 'this node is shutting down')
  throw new QuorateError(isSafe ? 'timeout' : 'leader-wait-timeout', `${name} is not available: ${cause}`)
}
