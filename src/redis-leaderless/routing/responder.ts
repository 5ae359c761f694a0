import type { Logger, Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { type Reply, sizeOfReply } from '../../redis/codec/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { ForwardedRequests, Request } from '../../redis/server/index.ts'
import type { AntiEntropy, Members } from '../anti-entropy/index.ts'
import type { LocalStore } from '../store/index.ts'
import { type ForwardedBatch, readForwardedBatch, writeResponse } from './forwarded-batch.ts'
import { KeyWaits } from './key-waits.ts'
import { problems } from './problems.ts'

export interface ResponderOptions {
  readonly members: Members
  readonly time: Time
  readonly store: Pick<LocalStore, 'data' | 'followers' | 'durable' | 'isDiskBehind' | 'isDiskFull'>
  /** Resolves when a reply that is computed by now may leave this node. */
  readonly settled: () => Promise<void>
  readonly antiEntropy: Pick<AntiEntropy, 'replicas' | 'epoch' | 'isSharded' | 'waitForHandoff' | 'deliverTo'>
  readonly logger: Logger
  /** Runs a batch on the local replica. */
  readonly run: (requests: ForwardedRequests) => Promise<Reply>
}

/** Nodes learn a new placement within about a second. */
export const placementMsMax = 3_000
/** A peer message above 64 MiB closes the connection, which Raft shares. */
export const messageBytesMax: number = 32 * 1024 * 1024
/**
 * A replica leaves the rest of a pipeline to the next message after `pipelineMsMax`, or when its replies reach
 * `pipelineBytesMax`.
 */
const pipelineMsMax = 100
const pipelineBytesMax = 1024 * 1024

/** Runs forwarded batches on the replica of this node. */
export class Responder {
  readonly waits: KeyWaits
  readonly #options: ResponderOptions

  constructor(options: ResponderOptions) {
    this.#options = options
    this.waits = new KeyWaits(options.store, options.time)
  }

  /** Whether this node is a replica of the slot that has its data. */
  serves(slot: number): boolean {
    return this.#options.antiEntropy.replicas.serves(this.#options.members.self, slot)
  }

  /** Handles the RPC of another node. Errors: `disk-full`, `frame-malformed`, `format-unsupported`. */
  async handle(bytes: Uint8Array): Promise<Uint8Array> {
    const { store, antiEntropy } = this.#options
    const { condition, forwarded } = readForwardedBatch(bytes)
    // The response would wait for the disk, and the sender can try another replica.
    if (store.isDiskFull) throw new QuorateError('disk-full', 'the disk of this member is full')
    if (store.isDiskBehind) await store.durable()
    if (condition !== 'none') {
      const isMet = 'slot' in condition ? this.serves(condition.slot) : antiEntropy.epoch === condition.epoch
      if (!isMet) return writeResponse(undefined)
    }
    const response = await this.replyTo(forwarded)
      .then((reply) => responseWith(reply, forwarded))
      .catch((error: unknown) => {
        // An exception of a local client's request closes only its connection, so that of a forwarded one must not stop the node
        // either.
        this.#options.logger.log('error', 'errand-failed', { cause: String(error) })
        return writeResponse(problems.failure)
      })
    // The response waits, because the reply may show changes of any client of this node that are not durable yet.
    await this.#options.settled()
    return response
  }

  async replyTo(forwarded: ForwardedBatch): Promise<Reply> {
    const { store, antiEntropy, time, run } = this.#options
    const { data } = store
    if (forwarded.kind === 'handoff')
      return antiEntropy.deliverTo([forwarded.receiver], placementMsMax).then(Number)
    if (forwarded.kind === 'digests') return forwarded.keys.map((key) => data.digestOfKey(key))
    if (forwarded.kind === 'wait') return this.waits.wait(forwarded.keys, forwarded.waitMs).then(Number)
    if (forwarded.kind === 'pipeline') return this.#runPipeline(forwarded.requests, forwarded.user)
    if (forwarded.kind === 'run') {
      const isWatchBroken = (): boolean =>
        forwarded.watched.some(({ key, digest }) => data.digestOfKey(key) !== digest)
      return await run({ ...forwarded, watchedKeys: forwarded.watched.map(({ key }) => key), isWatchBroken })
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
      if (typeof request.slot !== 'number' || !this.serves(request.slot)) break
      const reply = await run({ requests: [request], isTransaction: false, user })
      replies.push(reply)
      bytes += sizeOfReply(reply, pipelineBytesMax)
      if (bytes >= pipelineBytesMax || time.monotonicMs() >= endMs) break
    }
    return replies
  }
}

/** Encodes the response, with an error in place of a reply that is too large. In a pipeline, only the last reply can be. */
function responseWith(reply: Reply, { kind }: ForwardedBatch): Uint8Array {
  const response = writeResponse(reply)
  if (kind !== 'pipeline') return response.length > messageBytesMax ? writeResponse(problems.reply) : response
  if (response.length <= messageBytesMax + pipelineBytesMax) return response
  return writeResponse((reply as readonly Reply[]).with(-1, problems.reply))
}
