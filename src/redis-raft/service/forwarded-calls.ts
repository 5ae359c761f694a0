import type { Time } from '../../base/io/index.ts'
import { afterSteps, isSteps, type NodeId, type Steps } from '../../base/util/index.ts'
import type { RedisServer } from '../../redis/server/index.ts'
import { BlockedCall } from './blocked-call.ts'
import { isAbandonable, type Outcome } from './call.ts'
import type { Leadership } from './leadership.ts'
import {
  type NumberedCall,
  type ReceivedCall,
  type ReceivedMessage,
  writeResponses,
  writeStatus,
} from './messages.ts'
import { callOf, ProxyClients } from './proxy-clients.ts'

export interface ForwardedCallsOptions {
  readonly leadership: Leadership
  readonly server: Pick<RedisServer, 'loginOf' | 'proxyClient' | 'state'>
  readonly time: Time
  /**
   * For each forwarding process (run), the sequence up to which no attempt may begin any more. The map outlasts the leadership.
   */
  readonly fences: Map<number, number>
  isReachable(node: NodeId): boolean
}

/** The process of a node that forwards calls. */
interface Origin {
  readonly node: NodeId
  readonly run: number
  /** The attempts of this process, by sequence. */
  readonly attempts: Map<number, Attempt>
  readonly proxies: ProxyClients
}

/** Gives a waiting RPC the response to one call, once. Returns false if the RPC had no room for it, and got `pending` instead. */
type Respond = (response: Uint8Array) => boolean
type Reject = (error: unknown) => void

interface Attempt {
  /** Tells the running call that its client has left. Undefined until the call is decoded, and if it cannot be abandoned. */
  blocked: BlockedCall | undefined
  hasLeft: boolean
  /** Responds to the RPC that waits for this attempt. Undefined while none waits. */
  respond: Respond | undefined
  /** The response of an attempt that has ended. It is kept until an RPC takes it. */
  response: Uint8Array | undefined
  /** When `respond` last changed. */
  sinceMs: number
}

/** An RPC gets `pending` after this time, so the origin can tell a blocked call from a lost one. */
export const pollMs = 1_000
/** Without a poll for this long, the origin counts as gone, and its blocked client pops nothing. */
export const leaseMs = 2_000
/** The limit for the response to a bundle. Polls fetch the replies that do not fit. */
const bundledBytesMax = 1024 * 1024

/** The leader's end of forwarding, for one term. */
export class ForwardedCalls {
  readonly #options: ForwardedCallsOptions
  /** The forwarding processes, by their random id (run). */
  readonly #origins = new Map<number, Origin>()

  constructor(options: ForwardedCallsOptions) {
    this.#options = options
  }

  handle({ type, node, run, number, ageMs, call, calls }: ReceivedMessage): Uint8Array | Promise<Uint8Array> {
    const origin = this.#origins.get(run) ?? this.#addOrigin(node, run)
    if (calls !== undefined) return this.#receiveAll(origin, calls)
    if (call !== undefined) {
      const dated = ageMs === undefined ? call : lateSince(call, this.#options.time.monotonicMs() - ageMs)
      return new Promise((resolve, reject) => this.#receive(origin, number, dated, whole(resolve), reject))
    }
    if (type === 'unwatch') {
      origin.proxies.unwatch(number)
      return writeStatus('retry')
    }
    const attempt = origin.attempts.get(number)
    if (attempt === undefined) return this.#fence(run, number)
    if (type !== 'cancel')
      return new Promise((resolve) => this.#wait(origin, number, attempt, whole(resolve)))
    leave(attempt)
    return writeStatus('pending')
  }

  tick(): void {
    const nowMs = this.#options.time.monotonicMs()
    for (const origin of this.#origins.values()) {
      if (!this.#options.isReachable(origin.node)) origin.proxies.clear()
      for (const [sequence, attempt] of origin.attempts) {
        const ageMs = nowMs - attempt.sinceMs
        if (attempt.respond !== undefined) {
          if (ageMs >= pollMs) this.#dismiss(attempt)
        } else if (ageMs >= leaseMs) {
          if (attempt.response === undefined) leave(attempt)
          else origin.attempts.delete(sequence)
        }
      }
    }
  }

  /** Drops all proxy clients. Call it when the term has ended. */
  end(): void {
    for (const origin of this.#origins.values()) origin.proxies.clear()
  }

  /** Registers a new process of a node. The clients of the node's earlier processes have gone, so their state is dropped. */
  #addOrigin(node: NodeId, run: number): Origin {
    for (const earlier of this.#origins.values()) {
      if (earlier.node !== node) continue
      earlier.proxies.clear()
      for (const attempt of earlier.attempts.values()) leave(attempt)
    }
    const proxies = new ProxyClients(this.#options.server)
    const origin = { node, run, attempts: new Map(), proxies }
    this.#origins.set(run, origin)
    return origin
  }

  /**
   * Answers a poll for an unknown attempt: either the attempt or its response was lost. The fence keeps the attempt from running
   * if it arrives late. After that, the log tells the origin whether it has run.
   */
  async #fence(run: number, sequence: number): Promise<Uint8Array> {
    const { fences, leadership } = this.#options
    fences.set(run, Math.max(fences.get(run) ?? 0, sequence))
    return writeStatus((await leadership.barrier()) ? 'fenced' : 'elsewhere')
  }

  #receiveAll(origin: Origin, calls: readonly NumberedCall<ReceivedCall>[]): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
    const responses = new Array<Uint8Array>(calls.length)
    let [missingCount, freeBytes] = [calls.length, bundledBytesMax]
    if (missingCount === 0) resolve(writeResponses(responses))
    for (const [at, { sequence, call }] of calls.entries()) {
      const respond: Respond = (response) => {
        const fits = response.length <= freeBytes
        if (fits) freeBytes -= response.length
        responses[at] = fits ? response : writeStatus('pending')
        if (--missingCount === 0) resolve(writeResponses(responses))
        return fits
      }
      this.#receive(origin, sequence, call, respond, reject)
    }
    return promise
  }

  #receive(
    origin: Origin,
    sequence: number,
    call: ReceivedCall | Steps<ReceivedCall>,
    respond: Respond,
    reject: Reject,
  ): void {
    const known = origin.attempts.get(sequence)
    if (known !== undefined) {
      this.#wait(origin, sequence, known, respond)
      return
    }
    const sinceMs = this.#options.time.monotonicMs()
    const attempt: Attempt = { blocked: undefined, hasLeft: false, respond, response: undefined, sinceMs }
    origin.attempts.set(sequence, attempt)
    const begin = (decoded: ReceivedCall): void =>
      this.#begin(origin, { sequence, call: decoded }, attempt, reject)
    if (!isSteps(call)) begin(call)
    else
      this.#decodeAndBegin(call, begin).catch((error: unknown) => {
        origin.attempts.delete(sequence)
        reject(error)
      })
  }

  /** Queues the decoding and the start of a large call together, so that a later write cannot overtake the call between them. */
  async #decodeAndBegin(steps: Steps<ReceivedCall>, begin: (call: ReceivedCall) => void): Promise<void> {
    const { turns } = this.#options.server.state
    let call: ReceivedCall | undefined
    function* decode(): Steps<void> {
      call = yield* steps
    }
    await Promise.all([turns.run(decode), turns.run(() => call !== undefined && begin(call))])
  }

  #mayBegin({ run }: Origin, { sequence, call }: NumberedCall<ReceivedCall>): boolean {
    // The origin may know before this node that database 0 was converted to a consistent one. Until this node knows it too, it
    // would refuse a SELECT, and FLUSHALL would spare database 0.
    const isEarly = call.hasDatabaseZero && this.#options.server.state.firstConsistent > 0
    // The leader checks the commands of transactions and scripts, so its permissions must not be older than the origin's.
    const isAhead = call.accessCount > this.#options.server.loginOf(undefined).accessCount
    return !isEarly && !isAhead && sequence > (this.#options.fences.get(run) ?? 0)
  }

  #begin(origin: Origin, numbered: NumberedCall<ReceivedCall>, attempt: Attempt, reject: Reject): void {
    const { sequence } = numbered
    const respond = (outcome: Outcome<Uint8Array>): void => {
      attempt.response =
        typeof outcome === 'string' ? writeStatus(outcome === 'retry' ? 'retry' : 'elsewhere') : outcome
      this.#deliver(origin, sequence, attempt)
    }
    if (attempt.hasLeft || !this.#mayBegin(origin, numbered)) {
      respond('retry')
      return
    }
    const { leadership, isReachable } = this.#options
    const proxy = origin.proxies.take(numbered.call)
    const call = callOf(proxy, numbered.call)
    const blocked = isAbandonable(call)
      ? new BlockedCall(origin.node, () => !isReachable(origin.node))
      : undefined
    attempt.blocked = blocked
    const ended = (outcome: Outcome<Uint8Array>): void => {
      origin.proxies.release(proxy)
      respond(outcome)
    }
    const id = { run: origin.run, sequence }
    leadership.executeForwarded({ call, watched: proxy.watched, blocked }, id, (outcome) => {
      if (outcome instanceof Promise) outcome.then(ended, reject)
      else ended(outcome)
    })
  }

  /** Makes an RPC wait for the attempt. An earlier RPC that still waits gets `pending`. */
  #wait(origin: Origin, sequence: number, attempt: Attempt, respond: Respond): void {
    this.#dismiss(attempt)
    attempt.respond = respond
    this.#deliver(origin, sequence, attempt)
  }

  #deliver({ attempts }: Origin, sequence: number, attempt: Attempt): void {
    const { respond, response } = attempt
    if (respond === undefined || response === undefined) return
    attempt.respond = undefined
    if (respond(response)) attempts.delete(sequence)
    else attempt.sinceMs = this.#options.time.monotonicMs()
  }

  /** Ends the RPC that waits, if there is one. */
  #dismiss(attempt: Attempt): void {
    attempt.respond?.(writeStatus('pending'))
    attempt.respond = undefined
    attempt.sinceMs = this.#options.time.monotonicMs()
  }
}

function lateSince(
  call: ReceivedCall | Steps<ReceivedCall>,
  lateSinceMs: number,
): ReceivedCall | Steps<ReceivedCall> {
  return afterSteps<ReceivedCall, ReceivedCall>(call, (decoded) => ({ ...decoded, lateSinceMs }))
}

function leave(attempt: Attempt): void {
  attempt.hasLeft = true
  attempt.blocked?.leave()
}

/** Returns the `Respond` of an RPC about a single call, which has room for any response. */
function whole(resolve: (response: Uint8Array) => void): Respond {
  return (response) => {
    resolve(response)
    return true
  }
}
