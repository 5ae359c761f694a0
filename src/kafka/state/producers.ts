import { errorCodes } from '../codec/index.ts'

/**
 * Recognises duplicate and missing batches of idempotent producers, within one partition. A producer numbers its records. It
 * sends a batch again if it got no response, with up to five batches under way.
 *
 * 1. A batch is accepted only if it continues the last accepted one, so no record is stored twice, missing or out of order.
 * 2. The state changes only together with the partition: `check` changes nothing, and `accepted` follows the append.
 * 3. A producer begins with 0. If its second batch arrives first, that one is refused, so the first one can still be stored. The
 *    caller allows another number when the topic was deleted and created again.
 * 4. A producer expires after a day without a batch. Its next batch is then accepted with any number, and so is the first one of
 *    every producer with a smaller id.
 * 5. A partition with many producers forgets them earlier, but none that is _active_: that one may still retry its last batches.
 *    A partition with too many active producers refuses further ones. Only appends in old logs forget active ones.
 *    The leader looks for the retry of a forgotten producer among the stored batches: see `traceOf`.
 */
const batchesKept = 5
const expiryMs = 24 * 60 * 60 * 1_000
/**
 * A producer is active for this long after its last batch. Clients give up a batch after two or five minutes by default, and a
 * wall clock that jumps can take ten minutes off this time.
 */
const activeMs = 20 * 60 * 1_000
/** The approximate limit of producers for all partitions together. A producer needs up to 700 bytes. */
const producersMax = 1_000_000
const perPartition = { min: 100, max: 10_000 } as const
/** The active producers of a partition are limited because a snapshot encodes them in one turn of the event loop. */
const activePerPartitionMax = 50_000
/** Sequence numbers continue with 0 after 2^31 - 1. */
const sequenceCount = 2 ** 31

export interface Producer {
  readonly epoch: number
  /** The last accepted batches, oldest first. There is at least one. */
  readonly batches: readonly ProducerBatch[]
  /** Group clock when the last batch was accepted. */
  readonly usedMs: number
}

export interface ProducerBatch {
  readonly baseSequence: number
  readonly lastSequence: number
  readonly baseOffset: number
}

export interface SequencedBatch {
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly recordCount: number
}

export type SequenceCheck =
  | { readonly kind: 'next' }
  | { readonly kind: 'duplicate'; readonly baseOffset: number }
  | { readonly kind: 'refused'; readonly errorCode: number }

/**
 * What is known about an earlier attempt to send a batch: it is stored at `baseOffset`, or it may be stored before the offset
 * `end`, by a producer that was forgotten.
 */
export type BatchTrace =
  Extract<SequenceCheck, { kind: 'duplicate' }> | { readonly kind: 'forgotten'; readonly end: number }

const next: SequenceCheck = { kind: 'next' }
const outOfOrder: SequenceCheck = { kind: 'refused', errorCode: errorCodes.outOfOrderSequenceNumber }
const unknown: SequenceCheck = { kind: 'refused', errorCode: errorCodes.unknownProducerId }
const oldEpoch: SequenceCheck = { kind: 'refused', errorCode: errorCodes.invalidProducerEpoch }

/** How many producers a partition remembers. It depends only on the state, so all replicas expire the same ones. */
export function producersPerPartition(partitions: number): number {
  return Math.min(Math.max(Math.floor(producersMax / partitions), perPartition.min), perPartition.max)
}

/**
 * Returns the `producersMax` for an append in a group with `total` producers. With 0, a partition may still have
 * `producersPerPartition`.
 */
export function producersMaxAt(total: number): number {
  return total < producersMax ? activePerPartitionMax : 0
}

export class Producers {
  /** The producers by id, in the order of their last batches. */
  readonly #byId = new Map<number, Producer>()
  /** The largest id of the producers that were forgotten, or -1. An unknown producer with a larger id never had a batch here. */
  #forgotten = -1

  get forgotten(): number {
    return this.#forgotten
  }

  get size(): number {
    return this.#byId.size
  }

  entries(): Iterable<[number, Producer]> {
    return this.#byId
  }

  check(batch: SequencedBatch, clockMs: number): SequenceCheck {
    const producer = this.#byId.get(batch.producerId)
    if (producer === undefined || isExpired(producer, clockMs))
      return batch.baseSequence === 0 || batch.producerId <= this.#forgottenAt(clockMs) ? next : unknown
    if (batch.producerEpoch < producer.epoch) return oldEpoch
    if (batch.producerEpoch > producer.epoch) return batch.baseSequence === 0 ? next : outOfOrder
    const last = producer.batches.at(-1)
    if (last === undefined || batch.baseSequence === (last.lastSequence + 1) % sequenceCount) return next
    const lastSequence = lastSequenceOf(batch)
    const same = producer.batches.find(
      (kept) => kept.baseSequence === batch.baseSequence && kept.lastSequence === lastSequence,
    )
    return same === undefined ? outOfOrder : { kind: 'duplicate', baseOffset: same.baseOffset }
  }

  /**
   * Returns what is known about an earlier attempt of a batch that is not proposed yet. Undefined if the leader need not look for
   * one: should the batch be a retry, `check` will recognise it.
   */
  traceOf(batch: SequencedBatch, clockMs: number, countMax: number): BatchTrace | undefined {
    // A producer is evicted before it expires only if the partition has at least this many newer ones.
    if (this.#byId.size < perPartition.min) return undefined
    const check = this.check(batch, clockMs)
    // In a full partition, the producer may be evicted before the batch is applied, and `check` would then miss the duplicate.
    if (check.kind === 'duplicate') return this.#byId.size >= countMax ? check : undefined
    // A forgotten producer that has returned is known without its earlier batches.
    const isDoubtful = check === outOfOrder || !this.#byId.has(batch.producerId)
    if (!isDoubtful || batch.producerId > this.#forgotten) return undefined
    const [oldest] = this.#byId.values()
    return { kind: 'forgotten', end: oldest?.batches.at(-1)?.baseOffset ?? 0 }
  }

  /** Returns true if the producer is known, or fewer than `activeMax` are active. */
  hasRoomFor(producerId: number, clockMs: number, activeMax: number): boolean {
    const known = this.#byId.get(producerId)
    if (known !== undefined && !isExpired(known, clockMs)) return true
    let active = this.#byId.size
    for (const producer of this.#byId.values()) {
      if (active < activeMax || isActive(producer, clockMs)) break
      active--
    }
    return active < activeMax
  }

  /**
   * Notes that the batch was appended at `baseOffset`. At most `countMax` producers are kept, but with `keepsActive` no active
   * one is evicted.
   */
  accepted(
    batch: SequencedBatch,
    baseOffset: number,
    limits: { clockMs: number; countMax: number; keepsActive: boolean },
  ): void {
    const { clockMs, countMax, keepsActive } = limits
    const { producerId, producerEpoch: epoch, baseSequence } = batch
    const before = this.#byId.get(producerId)
    const isContinued = before !== undefined && before.epoch === epoch && !isExpired(before, clockMs)
    const last = { baseSequence, lastSequence: lastSequenceOf(batch), baseOffset }
    // Unlike `push`, this allocates no memory for further elements. There can be 100,000 producers.
    const batches = isContinued ? before.batches.slice(1 - batchesKept).concat(last) : [last]
    this.#byId.delete(producerId)
    this.#byId.set(producerId, { epoch, batches, usedMs: clockMs })
    this.expire(clockMs)
    for (const [id, oldest] of this.#byId) {
      if (this.#byId.size <= countMax || (keepsActive && isActive(oldest, clockMs))) return
      this.#forget(id)
    }
  }

  /** Frees the memory of expired producers. It changes no response of `check`, so replicas may call it at different times. */
  expire(clockMs: number): void {
    for (const [id, producer] of this.#byId) {
      if (!isExpired(producer, clockMs)) return
      this.#forget(id)
    }
  }

  /** The largest id of the expired producers, also if their memory is not free yet. */
  #forgottenAt(clockMs: number): number {
    let forgotten = this.#forgotten
    for (const [id, producer] of this.#byId) {
      if (!isExpired(producer, clockMs)) break
      forgotten = Math.max(forgotten, id)
    }
    return forgotten
  }

  #forget(id: number): void {
    this.#byId.delete(id)
    this.#forgotten = Math.max(this.#forgotten, id)
  }

  /** Continues with the producers of a snapshot, which has them in the order of their last batch. */
  restore(producers: Iterable<readonly [number, Producer]>, forgotten: number): void {
    for (const [id, producer] of producers) this.#byId.set(id, producer)
    this.#forgotten = forgotten
  }
}

function isActive({ usedMs }: Producer, clockMs: number): boolean {
  return clockMs - usedMs < activeMs
}

function isExpired({ usedMs }: Producer, clockMs: number): boolean {
  return clockMs - usedMs >= expiryMs
}

function lastSequenceOf({ baseSequence, recordCount }: SequencedBatch): number {
  return (baseSequence + recordCount - 1) % sequenceCount
}
