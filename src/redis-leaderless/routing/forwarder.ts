import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Liveness } from '../../cluster/liveness/index.ts'
import { type Reply, sizeOfReply } from '../../redis/codec/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { ForwardedRequests, Request } from '../../redis/server/index.ts'
import type { AntiEntropy, Members } from '../anti-entropy/index.ts'
import type { Replicas } from '../ring/index.ts'
import type { LocalStore } from '../store/index.ts'
import {
  type Condition,
  type ForwardedBatch,
  readForwardedBatch,
  readResponse,
  writeForwardedBatch,
  writeResponse,
} from './forwarded-batch.ts'
import { ForwardedWrites } from './forwarded-writes.ts'
import { KeyWaits, keyWaitMsMax } from './key-waits.ts'
import { mayWrite, needsNoReplica } from './plan.ts'

export interface ForwarderOptions {
  readonly members: Members
  readonly liveness: Pick<Liveness, 'isReachable' | 'whileReachable' | 'suspect'>
  readonly time: Time
  readonly store: Pick<LocalStore, 'data' | 'followers' | 'durable' | 'isDiskBehind' | 'isDiskFull'>
  /** Resolves when a reply that is computed by now may leave this node. */
  readonly settled: () => Promise<void>
  readonly antiEntropy: Pick<AntiEntropy, 'replicas' | 'epoch' | 'isSharded' | 'waitForHandoff' | 'deliverTo'>
  readonly logger: Logger
  readonly failed: (error: unknown) => void
  /** Runs a batch on the local replica. */
  readonly run: (requests: ForwardedRequests) => Promise<Reply>
}

/** A reply, and the node that gave it. */
export interface Delivered {
  readonly reply: Reply
  readonly member: NodeId
}

/** `unmet`: the precondition failed. `unsent`: the batch has not run. `lost`: it may have. */
type Failure = 'unmet' | 'unsent' | 'lost'

/** Longer than a replica waits for Paxos and then for a write quorum. */
const responseMsMax = 12_000
/** A request waits so long for the handoff of hinted writes to its replica. */
const handoffMsMax = 1_500
/** Nodes learn a new placement within about a second. */
const placementMsMax = 3_000
const retryMs = 100
/** A peer message above 64 MiB closes the connection, which Raft shares. */
const messageBytesMax = 32 * 1024 * 1024
/** A replica leaves the rest of a pipeline to the next message after this time, or with so many bytes of replies. */
const pipelineMsMax = 100
const pipelineBytesMax = 1024 * 1024
/** Each wait at another node is a pending RPC, and Raft needs those too. Further clients poll, as do those with more keys. */
const remoteWaitCountMax = 1_024
const waitKeyCountMax = 64
/** A node that knows neither pipelines nor waits gets none for so long. */
const olderMs = 60_000

export const problems = {
  replica: { error: 'NOREPLICAS No member that keeps these keys answers. Nothing was changed.' },
  unknown: {
    error: 'OUTCOMEUNKNOWN The request was done or not: the member that keeps its keys has not answered.',
  },
  failure: {
    error: 'OUTCOMEUNKNOWN The request has failed at the member that keeps its keys. Its log has the cause.',
  },
  overload: { error: 'OVERLOADED Too many requests wait for other members. Nothing was changed.' },
  request: { error: 'TOOLARGE The request is too large to be sent to another member. Nothing was changed.' },
  reply: { error: 'TOOLARGE The request was done, but its reply is too large to be sent between members.' },
} as const

/** Sends batches to other nodes, and runs the batches that they send. */
export class Forwarder {
  readonly #options: ForwarderOptions
  readonly #writes: ForwardedWrites
  readonly #waits: KeyWaits
  #remoteWaitCount = 0
  /** When each node of an older build last refused a message. */
  readonly #refusedMs = new Map<NodeId, number>()

  constructor(options: ForwarderOptions) {
    this.#options = options
    this.#waits = new KeyWaits(options.store, options.time)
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

  /** This node holds only some of the slots. */
  get isSharded(): boolean {
    return this.#options.antiEntropy.isSharded
  }

  /** Whether a request of a local client can run on this node at once. */
  runsHere(slot: number): boolean {
    return this.#serves(slot) && !this.#writes.isBehind(this.self, slot)
  }

  /** Whether this node is a replica of the slot that has its data. */
  #serves(slot: number): boolean {
    return this.replicas.serves(this.self, slot)
  }

  isMember(member: NodeId): boolean {
    return this.#options.members.list().ids.includes(member)
  }

  /** Runs a batch on a replica of the slot. If none responds, this node runs it as a hinted write, if it needs no data. */
  async toReplica(slot: number, forwarded: ForwardedBatch): Promise<Delivered> {
    const { store, liveness, time } = this.#options
    const endMs = time.monotonicMs() + placementMsMax
    const isWrite = forwarded.kind === 'run' && forwarded.requests.some(mayWrite)
    for (let isUnmet = true; isUnmet; ) {
      if (this.#serves(slot) && !this.runsHere(slot)) await this.#catchUp(this.self, slot)
      if (this.#serves(slot)) return this.#runHere(forwarded)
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

  /** The other node that `toReplica` would ask at once, if it knows pipelines and waits. */
  remoteReplicaOf(slot: number): NodeId | undefined {
    const { liveness, time } = this.#options
    if (this.#serves(slot)) return undefined
    const replicas = this.#writes.ordered(this.replicas.of(slot).serving, slot)
    const member = replicas.find((id) => liveness.isReachable(id) !== false)
    if (member === undefined || this.#writes.isBehind(member, slot)) return undefined
    const refusedMs = this.#refusedMs.get(member)
    return refusedMs !== undefined && time.monotonicMs() - refusedMs < olderMs ? undefined : member
  }

  /** The replies to the first requests, perhaps none. `member` is the `remoteReplicaOf` each, and the others may run again. */
  async sendPipeline(
    member: NodeId,
    requests: readonly Request[],
    user: string | undefined,
  ): Promise<readonly Reply[]> {
    const result = await this.#send(member, 'none', { kind: 'pipeline', user, requests })
    if (result === 'lost')
      return requests.slice(0, requests.findLastIndex(mayWrite) + 1).map(() => problems.unknown)
    // This node replies itself if it could not send the message.
    if (typeof result === 'string' || result.member === this.self) return []
    const { reply } = result
    const replies: readonly Reply[] = Array.isArray(reply) ? reply : requests.map(() => problems.failure)
    for (const request of requests.slice(0, replies.length))
      if (mayWrite(request)) this.#writes.add(member, request.slot as number)
    return replies
  }

  /** Whether one of the sorted sets has got an element within `leftMs`, or within a second. Undefined: the caller must poll. */
  async awaitElement(slot: number, keys: readonly string[], leftMs: number): Promise<boolean | undefined> {
    if (keys.length > waitKeyCountMax) return undefined
    if (this.#serves(slot)) return await this.#waits.wait(keys, leftMs)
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

  /** Retries for `waitMs`, and the batch itself may take as long. Undefined if the node does not respond. */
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

  /** Handles the RPC of another node. Errors: `disk-full`, `frame-malformed`, `format-unsupported`. */
  async handle(bytes: Uint8Array): Promise<Uint8Array> {
    const { store, antiEntropy } = this.#options
    const { condition, forwarded } = readForwardedBatch(bytes)
    // The response would wait for the disk, and the sender can try another replica.
    if (store.isDiskFull) throw new QuorateError('disk-full', 'the disk of this member is full')
    if (store.isDiskBehind) await store.durable()
    if (condition !== 'none') {
      const isMet = 'slot' in condition ? this.#serves(condition.slot) : antiEntropy.epoch === condition.epoch
      if (!isMet) return writeResponse(undefined)
    }
    const response = await this.#runHere(forwarded)
      .then(({ reply }) => responseWith(reply, forwarded))
      .catch((error: unknown) => {
        // An exception closes only the connection of a local client, so it must not stop this node either.
        this.#options.logger.log('error', 'errand-failed', { cause: String(error) })
        return writeResponse(problems.failure)
      })
    // The reply may show changes of any client of this node.
    await this.#options.settled()
    return response
  }

  async #runHere(forwarded: ForwardedBatch): Promise<Delivered> {
    return { reply: await this.#replyTo(forwarded), member: this.self }
  }

  #replyTo(forwarded: ForwardedBatch): Reply | Promise<Reply> {
    const { store, antiEntropy, time, run } = this.#options
    const { data } = store
    if (forwarded.kind === 'handoff')
      return antiEntropy.deliverTo([forwarded.receiver], placementMsMax).then(Number)
    if (forwarded.kind === 'digests') return forwarded.keys.map((key) => data.digestOfKey(key))
    if (forwarded.kind === 'wait') return this.#waits.wait(forwarded.keys, forwarded.waitMs).then(Number)
    if (forwarded.kind === 'pipeline') return this.#runPipeline(forwarded.requests, forwarded.user)
    if (forwarded.kind === 'run') {
      const isWatchBroken = (): boolean =>
        forwarded.watched.some(({ key, digest }) => data.digestOfKey(key) !== digest)
      return run({ ...forwarded, watchedKeys: forwarded.watched.map(({ key }) => key), isWatchBroken })
    }
    const nowMs = time.wallMs()
    return Array.from({ length: slotCount }, (_, slot) => data.liveCountOf(slot, nowMs))
  }

  async #runPipeline(requests: readonly Request[], user: string | undefined): Promise<readonly Reply[]> {
    const { time, run } = this.#options
    const endMs = time.monotonicMs() + pipelineMsMax
    const replies: Reply[] = []
    let bytes = 0
    for (const request of requests) {
      if (typeof request.slot !== 'number' || !this.#serves(request.slot)) break
      const reply = await run({ requests: [request], isTransaction: false, user })
      replies.push(reply)
      bytes += sizeOfReply(reply, pipelineBytesMax)
      if (bytes >= pipelineBytesMax || time.monotonicMs() >= endMs) break
    }
    return replies
  }

  async #send(
    member: NodeId,
    condition: Condition,
    forwarded: ForwardedBatch,
    extraMs = 0,
  ): Promise<Delivered | Failure> {
    const { store, antiEntropy, members, liveness, time } = this.#options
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
      if (error.code === 'format-unsupported') this.#refusedMs.set(member, time.monotonicMs())
      if (error.code === 'format-unsupported' || error.code === 'disk-full') return 'unsent'
      if (error.code !== 'no-leader' && error.code !== 'unimplemented') return 'lost'
      // There is no connection, or the node has only just started.
      liveness.suspect(member)
      return 'unsent'
    }
  }
}

/** In a pipeline, only the last reply can be too large. */
function responseWith(reply: Reply, { kind }: ForwardedBatch): Uint8Array {
  const response = writeResponse(reply)
  if (kind !== 'pipeline') return response.length > messageBytesMax ? writeResponse(problems.reply) : response
  if (response.length <= messageBytesMax + pipelineBytesMax) return response
  return writeResponse((reply as readonly Reply[]).with(-1, problems.reply))
}
