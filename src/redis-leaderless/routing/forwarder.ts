import { sleep } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Liveness } from '../../cluster/liveness/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Request } from '../../redis/server/index.ts'
import type { Replicas } from '../ring/index.ts'
import { type Condition, type ForwardedBatch, readResponse, writeForwardedBatch } from './forwarded-batch.ts'
import { ForwardedWrites } from './forwarded-writes.ts'
import { keyWaitMsMax } from './key-waits.ts'
import { mayWrite, needsNoReplica } from './plan.ts'
import { problems } from './problems.ts'
import { messageBytesMax, placementMsMax, Responder, type ResponderOptions } from './responder.ts'

export interface ForwarderOptions extends ResponderOptions {
  readonly liveness: Pick<Liveness, 'isReachable' | 'whileReachable' | 'suspect'>
  readonly failed: (error: unknown) => void
}

/** A reply, and the node that gave it. */
export interface Delivered {
  readonly reply: Reply
  readonly member: NodeId
}

/** `unmet`: the precondition failed. `unsent`: the batch has not run. `lost`: it may have. */
type Failure = 'unmet' | 'unsent' | 'lost'

/** This timeout is longer than a replica waits for Paxos and then for a write quorum. */
const responseMsMax = 12_000
/** A request waits up to this long for the handoff of hinted writes to its replica. */
const handoffMsMax = 1_500
const retryMs = 100
/**
 * The most waits at other nodes: each is a pending RPC, and Raft needs RPCs too. Further clients poll instead, as do those with
 * more than `waitKeyCountMax` keys.
 */
const remoteWaitCountMax = 1_024
const waitKeyCountMax = 64

/** Sends batches to other nodes, or runs them on this one. */
export class Forwarder {
  readonly #options: ForwarderOptions
  readonly #writes: ForwardedWrites
  readonly #responder: Responder
  #remoteWaitCount = 0

  constructor(options: ForwarderOptions) {
    this.#options = options
    this.#responder = new Responder(options)
    this.#writes = new ForwardedWrites({
      time: options.time,
      failed: options.failed,
      handOff: async (writer, receiver) => {
        const result = await this.#send(writer, 'none', { kind: 'handoff', receiver })
        return typeof result === 'string' ? undefined : result.reply === 1
      },
    })
  }

  get self(): NodeId {
    return this.#options.members.self
  }

  get replicas(): Replicas {
    return this.#options.antiEntropy.replicas
  }

  /** Whether this node holds only some of the slots. */
  get isSharded(): boolean {
    return this.#options.antiEntropy.isSharded
  }

  /** Whether a request of a local client can run on this node at once. */
  runsHere(slot: number): boolean {
    return this.#responder.serves(slot) && !this.#writes.isBehind(this.self, slot)
  }

  isMember(member: NodeId): boolean {
    return this.#options.members.list().ids.includes(member)
  }

  /** Runs a batch on a replica of the slot. If none responds and the batch needs no data, this node runs it as a hinted write. */
  async toReplica(slot: number, forwarded: ForwardedBatch): Promise<Delivered> {
    const { store, liveness, time } = this.#options
    const endMs = time.monotonicMs() + placementMsMax
    const isWrite = forwarded.kind === 'run' && forwarded.requests.some(mayWrite)
    for (let isUnmet = true; isUnmet;) {
      if (this.#responder.serves(slot) && !this.runsHere(slot)) await this.#catchUp(this.self, slot)
      if (this.#responder.serves(slot)) return this.#runHere(forwarded)
      isUnmet = false
      for (const member of this.#writes.ordered(this.replicas.of(slot).serving, slot)) {
        if (this.#writes.isBehind(member, slot)) {
          if (!(await liveness.isReachable(member))) continue
          await this.#catchUp(member, slot)
        }
        const result = await this.#send(member, { slot }, forwarded)
        if (typeof result !== 'string') {
          if (isWrite) this.#writes.add(member, slot)
          return result
        }
        if (result === 'lost' && isWrite) return { reply: problems.unknown, member: this.self }
        isUnmet ||= result === 'unmet' && time.monotonicMs() < endMs
      }
      if (isUnmet) await sleep(time, retryMs)
    }
    const hasString = (key: string): boolean =>
      (store.data.key(key)?.register('string', '').values.length ?? 0) > 0
    const isBlind =
      forwarded.kind === 'run' &&
      forwarded.watched.length === 0 &&
      forwarded.requests.every((request) => needsNoReplica(request, hasString))
    return isBlind ? this.#runHere(forwarded) : { reply: problems.replica, member: this.self }
  }

  /**
   * Returns the other node to which `toReplica` would send a batch at once. Undefined if this node serves the slot, no replica is
   * reachable, or a handoff must come first.
   */
  remoteReplicaOf(slot: number): NodeId | undefined {
    const { liveness } = this.#options
    if (this.#responder.serves(slot)) return undefined
    const replicas = this.#writes.ordered(this.replicas.of(slot).serving, slot)
    const member = replicas.find((id) => liveness.isReachable(id) !== false)
    return member === undefined || this.#writes.isBehind(member, slot) ? undefined : member
  }

  /**
   * Sends requests whose `remoteReplicaOf` is `member`, and returns the replies to the first ones, perhaps none. The requests
   * without a reply may be sent again.
   */
  async sendPipeline(
    member: NodeId,
    requests: readonly Request[],
    user: string | undefined,
  ): Promise<readonly Reply[]> {
    const result = await this.#send(member, 'none', { kind: 'pipeline', user, requests })
    if (result === 'lost')
      return requests.slice(0, requests.findLastIndex(mayWrite) + 1).map(() => problems.unknown)
    // A result from this node is the error of `#send` for a message that it could not send, so nothing has run.
    if (typeof result === 'string' || result.member === this.self) return []
    const { reply } = result
    const replies: readonly Reply[] = Array.isArray(reply) ? reply : requests.map(() => problems.failure)
    for (const request of requests.slice(0, replies.length))
      if (mayWrite(request)) this.#writes.add(member, request.slot as number)
    return replies
  }

  /**
   * Resolves with whether one of the sorted sets has got an element within `leftMs`, but at most `keyWaitMsMax`. Resolves with
   * undefined if this wait is not possible, and the caller must poll.
   */
  async awaitElement(slot: number, keys: readonly string[], leftMs: number): Promise<boolean | undefined> {
    if (keys.length > waitKeyCountMax) return undefined
    if (this.#responder.serves(slot)) return await this.#responder.waits.wait(keys, leftMs)
    const member = this.remoteReplicaOf(slot)
    if (member === undefined || this.#remoteWaitCount >= remoteWaitCountMax) return undefined
    this.#remoteWaitCount++
    try {
      const waitMs = Math.ceil(Math.min(leftMs, keyWaitMsMax))
      const result = await this.#send(member, { slot }, { kind: 'wait', keys, waitMs })
      return typeof result === 'string' || typeof result.reply !== 'number' ? undefined : result.reply === 1
    } finally {
      this.#remoteWaitCount--
    }
  }

  #catchUp(replica: NodeId, slot: number): Promise<void> {
    this.#writes.keepOnly(this.#options.members.list().ids)
    return this.#writes.catchUp(replica, slot)
  }

  /** Runs a batch on every reachable node. `replicas` is the placement that all of them knew then. */
  async toAll(
    forwarded: ForwardedBatch,
  ): Promise<{ readonly replicas: Replicas; readonly replies: ReadonlyMap<NodeId, Reply> }> {
    const { antiEntropy, members, time } = this.#options
    const endMs = time.monotonicMs() + placementMsMax
    while (true) {
      const { epoch, replicas } = antiEntropy
      const results = await Promise.all(
        members
          .list()
          .ids.map((id) =>
            id === this.self ? this.#runHere(forwarded) : this.#send(id, { epoch }, forwarded),
          ),
      )
      if (!results.includes('unmet') || time.monotonicMs() >= endMs) {
        const delivered = results.filter((result) => typeof result !== 'string')
        return { replicas, replies: new Map(delivered.map(({ member, reply }) => [member, reply])) }
      }
      await sleep(time, retryMs)
    }
  }

  /**
   * Runs a batch on one node. It retries for `waitMs`, and the batch itself may take as long. Undefined if the node does not
   * respond.
   */
  async toMember(member: NodeId, forwarded: ForwardedBatch, waitMs: number): Promise<Reply | undefined> {
    const { time } = this.#options
    const endMs = time.monotonicMs() + waitMs
    while (true) {
      const result = await (member === this.self
        ? this.#runHere(forwarded)
        : this.#send(member, 'none', forwarded, waitMs))
      if (typeof result !== 'string') return result.reply
      if (time.monotonicMs() >= endMs || !this.isMember(member)) return undefined
      await sleep(time, retryMs)
    }
  }

  /** See `Responder.handle`. */
  handle(bytes: Uint8Array): Promise<Uint8Array> {
    return this.#responder.handle(bytes)
  }

  async #runHere(forwarded: ForwardedBatch): Promise<Delivered> {
    return { reply: await this.#responder.replyTo(forwarded), member: this.self }
  }

  async #send(
    member: NodeId,
    condition: Condition,
    forwarded: ForwardedBatch,
    extraMs = 0,
  ): Promise<Delivered | Failure> {
    const { store, antiEntropy, members, liveness } = this.#options
    const bytes = writeForwardedBatch(condition, forwarded)
    if (bytes.length > messageBytesMax) return { reply: problems.request, member: this.self }
    if (!(await liveness.isReachable(member))) return 'unsent'
    // Read-your-writes: hinted writes must reach the replica first.
    const keys = 'requests' in forwarded ? forwarded.requests.flatMap((request) => request.routingKeys) : []
    if (keys.some((key) => store.data.key(key) !== undefined))
      await antiEntropy.waitForHandoff(member, handoffMsMax)
    try {
      const pending = members.ask(member, bytes, { timeoutMs: responseMsMax + extraMs, isSentOnce: true })
      const response = await liveness.whileReachable(member, pending)
      if (response === undefined) return 'lost'
      const reply = readResponse(response)
      return reply === undefined ? 'unmet' : { reply, member }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      if (error.code === 'overloaded') return { reply: problems.overload, member: this.self }
      if (error.code === 'disk-full') return 'unsent'
      if (error.code !== 'no-leader' && error.code !== 'unimplemented') return 'lost'
      // There is no connection, or the node has only just started.
      liveness.suspect(member)
      return 'unsent'
    }
  }
}
