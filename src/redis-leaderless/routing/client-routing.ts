import { sleep, type Time } from '../../base/io/index.ts'
import { type NodeId, StringMap, StringSet } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { parseIndex } from '../../redis/commands/index.ts'
import { type Replies, type RoutedClient, type Routing, waitMsOf } from '../../redis/server/index.ts'
import { isError, listOf, runOnAllKeys } from './all-keys.ts'
import { askAllSubscribers, isAboutSubscribers } from './all-subscribers.ts'
import type { ForwardedBatch, WatchedKey } from './forwarded-batch.ts'
import { type Forwarder, problems } from './forwarder.ts'
import { type Arguments, mayWrite, type Plan, planKeys, planRequest, planTransaction } from './plan.ts'

export interface ClientRoutingOptions {
  readonly forwarder: Forwarder
  readonly client: RoutedClient
  readonly time: Time
  /** A number in [0, 1). */
  readonly random: () => number
}

/** So many parts of one request are on their way at once. */
const partsAtOnce = 64
/** A client that waits for a key asks again and again: at first soon, then less often. */
const lookMsMin = 10
const lookMsMax = 250
/** As long as a keeper lets `WAIT` wait. */
const waitMsMax = 3_600_000
/** What a watched key takes besides its name. */
const watchedKeyBytes = 100
const changed: Reply = { noList: true }
const partlyDone: Reply = {
  error: 'OUTCOMEUNKNOWN The request was done for some of its keys, or none: others have failed.',
}

/** Brings the requests of one client to the members that keep their keys. */
export class ClientRouting implements Routing {
  heldBytes = 0
  readonly #options: ClientRoutingOptions
  /** With their digests. All are in one slot. */
  #watched = new StringMap<number>()
  /** A key could not be watched. */
  #isBlind = false
  /** Other members that have written for this client. */
  readonly #writers = new Set<NodeId>()

  constructor(options: ClientRoutingOptions) {
    this.#options = options
  }

  #isSharded(): boolean {
    return this.#options.forwarder.isSharded
  }

  run(args: Arguments): Replies | undefined {
    if (isAboutSubscribers(args)) {
      return askAllSubscribers(this.#options.forwarder, args, this.#options.client.user).then((reply) => [
        reply,
      ])
    }
    if (!this.#isSharded()) return undefined
    const reply = this.#replyTo(args)
    return reply instanceof Promise
      ? reply.then((ready) => [ready])
      : reply === undefined
        ? undefined
        : [reply]
  }

  execute(requests: readonly Arguments[], isWatchedHere: boolean): Replies | undefined {
    const watched = [...this.#watched].map(([key, digest]) => ({ key, digest }))
    // When the placement has changed since WATCH, nobody can tell whether the keys have.
    if (this.#isBlind || (this.#isSharded() ? isWatchedHere : watched.length > 0)) return [changed]
    if (!this.#isSharded()) return undefined
    const plan = planTransaction(
      requests,
      watched.map(({ key }) => key),
    )
    if (plan.kind === 'refused') return [plan.reply]
    if (plan.kind !== 'slot' || (watched.length === 0 && this.#isServed(plan.slot))) return undefined
    return this.#send(plan.slot, requests, { watched }).then((reply) => [reply])
  }

  unwatch(): void {
    if (this.#watched.size > 0) this.#watched = new StringMap()
    this.heldBytes = 0
    this.#isBlind = false
  }

  /** Undefined: the session runs the request itself. */
  #replyTo(args: Arguments): Reply | Promise<Reply> | undefined {
    const { forwarder, client, random } = this.#options
    const [name = ''] = args
    if (/^watch$/i.test(name) && args.length > 1) return this.#watch(args.slice(1))
    if (/^wait$/i.test(name) && this.#writers.size > 0) return this.#waitForCopies(args)
    const plan = planRequest(args)
    switch (plan.kind) {
      case 'here':
        return undefined
      case 'refused':
        return plan.reply
      case 'allKeys':
        return runOnAllKeys(forwarder, args, client.user, random)
      case 'parts':
        return this.#runParts(plan, mayWrite(args))
    }
    const waitMs = waitMsOf(args)
    // Also if this member serves the slot: it may not any more when the key comes.
    if (waitMs !== undefined) return this.#waitForKey(plan.slot, args, waitMs)
    return this.#isServed(plan.slot) ? undefined : this.#send(plan.slot, [args])
  }

  #isServed(slot: number): boolean {
    const { replicas, self } = this.#options.forwarder
    return replicas.serves(self, slot)
  }

  /** With `transaction`, the requests run as one, and the reply is a list. */
  async #send(
    slot: number,
    requests: readonly Arguments[],
    transaction?: { readonly watched: readonly WatchedKey[] },
  ): Promise<Reply> {
    const { forwarder, client } = this.#options
    const { reply, member } = await forwarder.toReplica(slot, {
      kind: 'run',
      requests: requests.map((args) => client.withSource(args)),
      isTransaction: transaction !== undefined,
      user: client.user,
      watched: transaction?.watched ?? [],
    })
    if (member !== forwarder.self && requests.some(mayWrite)) this.#writers.add(member)
    return reply
  }

  async #runParts({ parts, join }: Extract<Plan, { kind: 'parts' }>, isWrite: boolean): Promise<Reply> {
    const { time } = this.#options
    const replies: Reply[] = []
    for (let first = 0; first < parts.length; first += partsAtOnce) {
      // Parts that run here need no time, and there can be thousands.
      if (first > 0) await time.yieldTurn()
      const some = parts.slice(first, first + partsAtOnce)
      replies.push(...(await Promise.all(some.map(({ slot, args }) => this.#send(slot, [args])))))
      const error = replies.slice(first).find(isError)
      if (error !== undefined)
        return isWrite && !replies.every((reply) => isError(reply) && reply.error === error.error)
          ? partlyDone
          : error
    }
    return join(replies)
  }

  async #watch(keys: readonly string[]): Promise<Reply> {
    const fresh = [...new StringSet(keys)].filter((key) => !this.#watched.has(key))
    const [earlier] = this.#watched.keys()
    const plan = planKeys(earlier === undefined ? keys : [earlier, ...keys])
    const { reply } =
      plan.kind === 'slot'
        ? await this.#options.forwarder.toReplica(plan.slot, { kind: 'digests', keys: fresh })
        : { reply: plan.kind === 'refused' ? plan.reply : problems.replica }
    // Many clients send the transaction without looking at this reply.
    this.#isBlind ||= isError(reply)
    if (isError(reply)) return reply
    for (const [at, key] of fresh.entries()) {
      this.#watched.set(key, Number(listOf(reply)[at]))
      this.heldBytes += watchedKeyBytes + key.length
    }
    return { status: 'OK' }
  }

  /** In a transaction, the command takes what is there and does not wait. `waitMs` 0 is for ever. */
  async #waitForKey(slot: number, args: Arguments, waitMs: number): Promise<Reply> {
    const { client, time } = this.#options
    const endMs = time.monotonicMs() + (waitMs || Number.POSITIVE_INFINITY)
    for (let lookMs = lookMsMin; ; lookMs = Math.min(2 * lookMs, lookMsMax)) {
      const all = await this.#send(slot, [args], { watched: [] })
      const reply = isError(all) ? all : (listOf(all)[0] ?? null)
      const isNothing = reply === null || (typeof reply === 'object' && 'noList' in reply)
      const leftMs = endMs - time.monotonicMs()
      if (!isNothing || leftMs <= 0) return reply
      await sleep(time, Math.min(lookMs, leftMs))
      if (client.isGone) return reply
    }
  }

  /** Each member that has written knows how many others have its writes. The fewest count. */
  async #waitForCopies(args: Arguments): Promise<Reply> {
    const { forwarder, client } = this.#options
    const forwarded: ForwardedBatch = {
      kind: 'run',
      requests: [args],
      isTransaction: false,
      user: client.user,
      watched: [],
    }
    const waitMs = Math.min(Math.max(parseIndex(args[2] ?? '') ?? 0, 0) || waitMsMax, waitMsMax)
    for (const member of this.#writers) if (!forwarder.isMember(member)) this.#writers.delete(member)
    const replies = await Promise.all(
      [forwarder.self, ...this.#writers].map(
        async (member) => (await forwarder.toMember(member, forwarded, waitMs)) ?? 0,
      ),
    )
    return replies.find(isError) ?? Math.min(...replies.map(Number))
  }
}
