import { type Logger, sleep } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { ForwardedRequests } from '../../redis/server/index.ts'
import type { AntiEntropy } from '../anti-entropy/index.ts'
import type { Replicas } from '../ring/index.ts'
import type { LocalStore } from '../store/index.ts'
import {
  type Condition,
  type ForwardedBatch,
  readAnswer,
  readForwardedBatch,
  writeAnswer,
  writeForwardedBatch,
} from './forwarded-batch.ts'
import { keysOf, mayWrite, needsNoReplica } from './plan.ts'
import { Presence, type PresenceOptions } from './presence.ts'

export interface ForwarderOptions extends PresenceOptions {
  readonly store: Pick<LocalStore, 'data' | 'durable' | 'isDiskBehind' | 'isDiskFull'>
  readonly antiEntropy: Pick<AntiEntropy, 'replicas' | 'epoch' | 'isSharded' | 'hasGiven'>
  readonly logger: Logger
  /** Runs requests on the data of this member. */
  readonly run: (requests: ForwardedRequests) => Promise<Reply>
}

/** A reply, and the member that gave it. */
export interface Delivered {
  readonly reply: Reply
  readonly member: NodeId
}

/** `unmet`: the condition does not hold there. `unsent`: the errand has not run. `lost`: it may have. */
type Failure = 'unmet' | 'unsent' | 'lost'

/** Longer than a keeper waits for a majority, and then for copies. */
const answerMsMax = 12_000
/** A request waits so long until a keeper has what this member has written in its place. */
const givenMsMax = 1_500
/** Members learn a new placement within about a second. */
const placementMsMax = 3_000
const retryMs = 100
/** A message between members that is larger than 64 MiB ends their connection, and raft needs that, too. */
const messageBytesMax = 32 * 1024 * 1024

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

/** Brings errands to the members that keep their keys, and runs those of other members. */
export class Forwarder {
  readonly #options: ForwarderOptions
  readonly #presence: Presence

  constructor(options: ForwarderOptions) {
    this.#options = options
    this.#presence = new Presence(options)
  }

  stop(): void {
    this.#presence.stop()
  }

  get self(): NodeId {
    return this.#options.members.self
  }

  get replicas(): Replicas {
    return this.#options.antiEntropy.replicas
  }

  /** Other members may have keys that this one has not. */
  get isSharded(): boolean {
    return this.#options.antiEntropy.isSharded
  }

  isMember(member: NodeId): boolean {
    return this.#options.members.list().ids.includes(member)
  }

  /** Runs an errand at a member that serves the slot. If none answers, this one runs it, provided that it needs no data. */
  async toReplica(slot: number, forwarded: ForwardedBatch): Promise<Delivered> {
    const { store, time } = this.#options
    const endMs = time.monotonicMs() + placementMsMax
    const isWrite = forwarded.kind === 'run' && forwarded.requests.some(mayWrite)
    for (let isUnmet = true; isUnmet; ) {
      if (this.replicas.serves(this.self, slot)) return this.#runHere(forwarded)
      isUnmet = false
      for (const member of this.replicas.of(slot).serving) {
        const result = await this.#send(member, { slot }, forwarded)
        if (typeof result !== 'string') return result
        if (result === 'lost' && isWrite) return { reply: problems.unknown, member: this.self }
        isUnmet ||= result === 'unmet' && time.monotonicMs() < endMs
      }
      if (isUnmet) await sleep(time, retryMs)
    }
    const hasText = (key: string): boolean =>
      (store.data.key(key)?.register('text', '').values.length ?? 0) > 0
    const isBlind =
      forwarded.kind === 'run' &&
      forwarded.watched.length === 0 &&
      forwarded.requests.every((args) => needsNoReplica(args, hasText))
    return isBlind ? this.#runHere(forwarded) : { reply: problems.replica, member: this.self }
  }

  /** Runs an errand at each member that answers. `replicas` are those that all of them knew then. */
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

  /** Tries for `waitMs`, and the errand itself may take as long. Undefined if the member does not answer. */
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

  /** Runs the errand of another member. Errors: `disk-full`, `frame-malformed`, `format-unsupported`. */
  async answer(bytes: Uint8Array): Promise<Uint8Array> {
    const { store, antiEntropy } = this.#options
    const { condition, forwarded } = readForwardedBatch(bytes)
    // Its answer would wait for the disk, and another keeper can give one.
    if (store.isDiskFull) throw new QuorateError('disk-full', 'the disk of this member is full')
    if (store.isDiskBehind) await store.durable()
    if (condition !== 'none') {
      const isMet =
        'slot' in condition
          ? this.replicas.serves(this.self, condition.slot)
          : antiEntropy.epoch === condition.epoch
      if (!isMet) return writeAnswer(undefined)
    }
    const answer = await this.#runHere(forwarded)
      .then(({ reply }) => writeAnswer(reply))
      .catch((error: unknown) => {
        // A request that fails ends the connection of a client, and must not end this member.
        this.#options.logger.log('error', 'errand-failed', { cause: String(error) })
        return writeAnswer(problems.failure)
      })
    // It may show changes of any client here.
    await store.durable()
    return answer.length > messageBytesMax ? writeAnswer(problems.reply) : answer
  }

  async #runHere(forwarded: ForwardedBatch): Promise<Delivered> {
    return { reply: await this.#replyTo(forwarded), member: this.self }
  }

  #replyTo(forwarded: ForwardedBatch): Reply | Promise<Reply> {
    const { store, time, run } = this.#options
    const { data } = store
    if (forwarded.kind === 'digests') return forwarded.keys.map((key) => data.digestOfKey(key))
    if (forwarded.kind === 'run') {
      const isWatchBroken = (): boolean =>
        forwarded.watched.some(({ key, digest }) => data.digestOfKey(key) !== digest)
      return run({ ...forwarded, isWatchBroken })
    }
    const nowMs = time.wallMs()
    return Array.from({ length: slotCount }, (_, slot) => data.liveCountOf(slot, nowMs))
  }

  async #send(
    member: NodeId,
    condition: Condition,
    forwarded: ForwardedBatch,
    extraMs = 0,
  ): Promise<Delivered | Failure> {
    const { store, antiEntropy, members } = this.#options
    const question = writeForwardedBatch(condition, forwarded)
    if (question.length > messageBytesMax) return { reply: problems.request, member: this.self }
    if (!(await this.#presence.isThere(member))) return 'unsent'
    // A client must find what it has written here while no keeper answered.
    const keys = forwarded.kind === 'run' ? forwarded.requests.flatMap(keysOf) : []
    if (keys.some((key) => store.data.key(key) !== undefined)) await antiEntropy.hasGiven(member, givenMsMax)
    try {
      const asked = members.ask(member, question, { timeoutMs: answerMsMax + extraMs, isSentOnce: true })
      const answer = await this.#presence.whileThere(member, asked)
      if (answer === undefined) return 'lost'
      const reply = readAnswer(answer)
      return reply === undefined ? 'unmet' : { reply, member }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      if (error.code === 'overloaded') return { reply: problems.overload, member: this.self }
      if (error.code === 'disk-full') return 'unsent'
      if (error.code !== 'no-leader' && error.code !== 'unimplemented') return 'lost'
      // There is no connection, or the member has only just started.
      this.#presence.silence(member)
      return 'unsent'
    }
  }
}
