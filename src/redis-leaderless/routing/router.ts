import { type BackoffPolicy, backoffMs, sleep, type Time } from '../../base/io/index.ts'
import { readPendingInput } from '../../base/outages/index.ts'
import { type NodeId, StringMap, StringSet } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { parseIndex } from '../../redis/commands/index.ts'
import {
  type Batch,
  type Executor,
  isError,
  ok,
  type Replies,
  type Request,
  type Store,
  type Work,
  waitMsMax,
  watchBroken,
  withScriptSource,
} from '../../redis/server/index.ts'
import { listOf, runOnAllKeys } from './all-keys.ts'
import { isAboutSubscribers, queryAllSubscribers } from './all-subscribers.ts'
import { forwardedRequest, type WatchedKey } from './forwarded-batch.ts'
import type { Forwarder } from './forwarder.ts'
import { mayWrite, type Plan, planKeys, planRequest, planTransaction } from './plan.ts'
import { problems } from './problems.ts'

export interface RouterOptions {
  readonly forwarder: Forwarder
  /** Whether a majority must decide the batch, which it can only for one slot. */
  readonly needsMajority: (batch: Batch) => boolean
  readonly time: Time
  /** A number in [0, 1). */
  readonly random: () => number
}

/** At most this many parts of one request are in flight at once. */
const partsAtOnce = 64
/** A blocked client that cannot be woken polls the replica with exponential backoff. */
const polls: BackoffPolicy = { firstMs: 10, maxMs: 250 }
/** The memory of a watched key, besides its name. */
const watchedKeyBytes = 100
const partlyDone: Reply = {
  error: 'OUTCOMEUNKNOWN The request was done for some of its keys, or none: others have failed.',
}

/** Forwards the batches of one client to a replica of their slot. If this node is one, it passes them to the next store. */
export class Router implements Store {
  readonly #options: RouterOptions
  readonly #executor: Pick<Executor, 'client' | 'isWatching'>
  readonly #next: Store
  /** The keys that are watched while the data is sharded, with their digests. All are in one slot. */
  #watched = new StringMap<number>()
  #watchedBytes = 0
  #hasWatchFailed = false
  /** Other nodes that have written for this client. */
  readonly #writers = new Set<NodeId>()

  constructor(options: RouterOptions, executor: Executor, next: Store) {
    this.#options = options
    this.#executor = executor
    this.#next = next
  }

  execute(batch: Batch): Replies {
    const { requests, isTransaction } = batch
    const routed = isTransaction ? this.#routeTransaction(requests) : this.#route(requests[0] as Request)
    if (routed === undefined) return this.#next.execute(batch)
    return routed instanceof Promise ? routed.then((reply) => [reply]) : [routed]
  }

  destinationOf(request: Request): NodeId | undefined {
    const { forwarder } = this.#options
    if (!forwarder.isSharded || request.command.kind !== 'data') return undefined
    const plan = planRequest(request)
    return plan.kind === 'slot' ? forwarder.remoteReplicaOf(plan.slot) : undefined
  }

  async forward(member: NodeId, requests: readonly Request[]): Promise<readonly Reply[]> {
    const replies = await this.#options.forwarder.sendPipeline(member, requests, this.#user())
    if (replies.some((reply, at) => reply !== problems.unknown && mayWrite(requests[at] as Request)))
      this.#writers.add(member)
    return replies
  }

  watch(keys: readonly string[]): Work {
    if (!this.#options.forwarder.isSharded) return this.#next.watch(keys)
    return this.#watchDigests(keys).then((reply) => [reply])
  }

  unwatch(): void {
    this.#next.unwatch()
    if (this.#watched.size > 0) this.#watched = new StringMap()
    this.#watchedBytes = 0
    this.#hasWatchFailed = false
  }

  get heldBytes(): number {
    return this.#watchedBytes + this.#next.heldBytes
  }

  /** Returns the reply of a request that is forwarded or refused, or undefined if the request runs on this node. */
  #route(request: Request): Reply | Promise<Reply> | undefined {
    const { forwarder, random } = this.#options
    if (isAboutSubscribers(request)) return queryAllSubscribers(forwarder, request, this.#user())
    if (!forwarder.isSharded && !this.#mustSplit(request)) return undefined
    if (request.command.kind === 'wait' && this.#writers.size > 0) return this.#waitForReplicas(request)
    const plan = planRequest(request)
    switch (plan.kind) {
      case 'here':
        return undefined
      case 'refused':
        return plan.reply
      case 'allKeys':
        return runOnAllKeys(forwarder, request, this.#user(), random)
      case 'parts':
        return this.#runParts(plan, mayWrite(request))
    }
    const { blockMs } = request
    // A blocking request goes through `#block` even on a replica, because the slot may move while the client is blocked.
    if (blockMs !== undefined) return this.#block(plan.slot, request, blockMs)
    return forwarder.runsHere(plan.slot) ? undefined : this.#send(plan.slot, [request])
  }

  #mustSplit(request: Request): boolean {
    if (!request.command.flags.has('splittable') || request.args.length < 3) return false
    return this.#options.needsMajority(request)
  }

  /** Returns the reply of a transaction that is forwarded or refused, or undefined if the transaction runs on this node. */
  #routeTransaction(requests: readonly Request[]): Reply | Promise<Reply> | undefined {
    const { forwarder } = this.#options
    const watched = [...this.#watched].map(([key, digest]) => ({ key, digest }))
    // If sharding was turned on or off since WATCH, changes of the keys may have gone unnoticed.
    const isWatchStale = forwarder.isSharded ? this.#executor.isWatching : watched.length > 0
    if (this.#hasWatchFailed || isWatchStale) return watchBroken
    if (!forwarder.isSharded) return undefined
    const plan = planTransaction(requests, [...this.#watched.keys()])
    if (plan.kind === 'refused') return plan.reply
    if (plan.kind !== 'slot' || (watched.length === 0 && forwarder.runsHere(plan.slot))) return undefined
    return this.#send(plan.slot, requests, { watched })
  }

  #user(): string | undefined {
    return this.#executor.client.login.user
  }

  /** Runs requests on a replica of the slot. With `transaction`, they run as one, and the reply is an array. */
  async #send(
    slot: number,
    requests: readonly Request[],
    transaction?: { readonly watched: readonly WatchedKey[] },
  ): Promise<Reply> {
    const { forwarder } = this.#options
    const { server } = this.#executor.client
    const { reply, member } = await forwarder.toReplica(slot, {
      kind: 'run',
      requests: requests.map((request) => withScriptSource(server.scripts, request)),
      isTransaction: transaction !== undefined,
      user: this.#user(),
      watched: transaction?.watched ?? [],
    })
    if (member !== forwarder.self && requests.some(mayWrite)) this.#writers.add(member)
    return reply
  }

  async #runParts({ parts, join }: Extract<Plan, { kind: 'parts' }>, isWrite: boolean): Promise<Reply> {
    const { time } = this.#options
    const replies: Reply[] = []
    for (let first = 0; first < parts.length; first += partsAtOnce) {
      // Local parts never yield, and there can be thousands.
      if (first > 0) await time.yieldTurn()
      const some = parts.slice(first, first + partsAtOnce)
      replies.push(...(await Promise.all(some.map(({ slot, request }) => this.#send(slot, [request])))))
      const error = replies.slice(first).find(isError)
      if (error !== undefined)
        return isWrite && !replies.every((reply) => isError(reply) && reply.error === error.error)
          ? partlyDone
          : error
    }
    return join(replies)
  }

  async #watchDigests(keys: readonly string[]): Promise<Reply> {
    const fresh = [...new StringSet(keys)].filter((key) => !this.#watched.has(key))
    const [earlier] = this.#watched.keys()
    const plan = planKeys(earlier === undefined ? keys : [earlier, ...keys])
    const { reply } =
      plan.kind === 'slot'
        ? await this.#options.forwarder.toReplica(plan.slot, { kind: 'digests', keys: fresh })
        : { reply: plan.kind === 'refused' ? plan.reply : problems.replica }
    // A failed WATCH aborts the next transaction, because many clients send it without checking this reply.
    this.#hasWatchFailed ||= isError(reply)
    if (isError(reply)) return reply
    for (const [at, key] of fresh.entries()) {
      this.#watched.set(key, Number(listOf(reply)[at]))
      this.#watchedBytes += watchedKeyBytes + key.length
    }
    return ok
  }

  /**
   * Runs a blocking request by repeated attempts. Each is a transaction, in which the command does not block. A `waitMs` of 0
   * means no timeout.
   */
  async #block(slot: number, request: Request, waitMs: number): Promise<Reply> {
    const { forwarder, time } = this.#options
    const keys = request.blockingPop?.keys
    let wasWoken: boolean | undefined
    const endMs = time.monotonicMs() + (waitMs || Number.POSITIVE_INFINITY)
    for (let pollCount = 0; ; pollCount++) {
      const all = await this.#send(slot, [request], { watched: [] })
      const reply = isError(all) ? all : (listOf(all)[0] ?? null)
      const isEmpty = reply === null || (typeof reply === 'object' && 'noList' in reply)
      const leftMs = endMs - time.monotonicMs()
      if (!isEmpty || leftMs <= 0) return reply
      // After a wake-up in vain the next wait is a sleep: the replica may keep showing an element that a majority knows to be
      // taken.
      wasWoken = keys === undefined || wasWoken ? undefined : await forwarder.awaitElement(slot, keys, leftMs)
      if (wasWoken === undefined) await sleep(time, Math.min(backoffMs(polls, pollCount), leftMs))
      else pollCount = 0
      // After a stall, the timer fires before the node reads that the connection is closed.
      await readPendingInput(time)
      const { login, gone } = this.#executor.client
      // The permission may have been revoked while the client was blocked.
      const refusal = login.hasLease() ? undefined : await login.awaitLease()
      if (refusal !== undefined || gone.aborted) return refusal ?? reply
    }
  }

  /**
   * Implements WAIT and WAITAOF. Each node that has written for the client reports how many others have its writes, and the reply
   * is the minimum.
   */
  async #waitForReplicas(request: Request): Promise<Reply> {
    const { forwarder } = this.#options
    const forwarded = forwardedRequest(request, this.#user())
    const waitMs = Math.min(Math.max(parseIndex(request.args.at(-1) ?? '') ?? 0, 0) || waitMsMax, waitMsMax)
    for (const member of this.#writers) if (!forwarder.isMember(member)) this.#writers.delete(member)
    const replies = await Promise.all(
      [forwarder.self, ...this.#writers].map(
        async (member) => (await forwarder.toMember(member, forwarded, waitMs)) ?? 0,
      ),
    )
    const count = Math.min(...replies.map((reply) => Number(Array.isArray(reply) ? reply[1] : reply)))
    return replies.find(isError) ?? (request.command.name === 'WAIT' ? count : [1, count])
  }
}
