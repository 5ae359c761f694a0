import { assert } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import {
  type DeathCause,
  type Delivery,
  done,
  isSameDelivery,
  newShareCounts,
  type ShareCounts,
  type ShareLimits,
} from './delivery.ts'
import { OffsetRanges } from './offset-ranges.ts'
import { decodeSharePartition, encodeSharePartition } from './state-codec.ts'

/** A record batch: the offsets from `first` up to `end`, which is not included. */
export interface StoredBatch {
  readonly first: number
  readonly end: number
  /** It has no records for consumers: a marker, or records of an aborted transaction. */
  readonly isHidden: boolean
}

/** Records that a member got, all for the `count`-th time. */
export interface DeliveredRecords {
  readonly first: number
  readonly end: number
  readonly count: number
}

/**
 * An acknowledgement as in Kafka's messages. `lastOffset` is included. `acknowledgeTypes` has one type for all records, or one
 * for each.
 */
export interface Acknowledgement {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly acknowledgeTypes: readonly number[]
}

export interface DeadRecords extends DeliveredRecords {
  readonly cause: DeathCause
}

/** Kafka's numbers in an acknowledgement. `gap`: there was no record with this offset. */
const types = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const
const typeNames = ['gap', 'accept', 'release', 'reject', 'renew'] as const

/**
 * The records of one partition for one share group. All times are those of one monotonic clock.
 *
 * Before `startOffset`, everything is done. From there to `end`, each record has a state. All later ones were never delivered.
 */
export class SharePartition {
  /** The limits of the group. The owner may replace them, which affects later calls. */
  limits: ShareLimits
  /** The counters. The owner may give all partitions of a topic the same object. */
  counts: ShareCounts = newShareCounts()
  #startOffset: number
  readonly #deliveries: OffsetRanges<Delivery>
  /** The records before this offset were deleted from the partition, some of them perhaps while a member held them. */
  #deletedEnd = 0
  /** When `tick` has to be called next, or earlier. Infinity: not until another call. */
  dueMs: number = Infinity

  constructor(startOffset: number, limits: ShareLimits) {
    this.limits = limits
    this.#startOffset = startOffset
    this.#deliveries = new OffsetRanges(startOffset, isSameDelivery)
  }

  /**
   * Continues from a saved state. The holders of records are not saved, so held records are delivered again, after the usual
   * delay.
   */
  static restore(state: Uint8Array, limits: ShareLimits, nowMs: number): SharePartition {
    const { startOffset, deliveries } = decodeSharePartition(state)
    const partition = new SharePartition(startOffset, limits)
    for (const { end, delivery } of deliveries) {
      const isAvailable = delivery.kind === 'available'
      partition.#deliveries.append(
        end,
        isAvailable ? partition.#availableAgain(delivery.count, nowMs) : delivery,
      )
    }
    return partition
  }

  /** The state that must survive a restart. The same bytes mean that nothing has changed. */
  encode(): Uint8Array {
    return encodeSharePartition({ startOffset: this.#startOffset, deliveries: this.#deliveries })
  }

  get startOffset(): number {
    return this.#startOffset
  }

  /** Whether every record that was ever delivered is done. */
  get isDone(): boolean {
    return this.#deliveries.end === this.#startOffset
  }

  /** The number of records after `startOffset` that are done. */
  get doneCount(): number {
    return this.#countOf('done')
  }

  /** The number of records that members hold. */
  get heldCount(): number {
    return this.#countOf('held')
  }

  /** Returns how many records before `end`, the end of the partition, are not done. */
  lag(end: number): number {
    return Math.max(0, end - this.#startOffset - this.doneCount)
  }

  /** The records after `startOffset` that a member has got, in their order. */
  delivered(): { firstOffset: number; endOffset: number; isDone: boolean }[] {
    return Array.from(this.#deliveries)
      .filter(({ state }) => state.kind !== 'available' || state.count > 0)
      .map(({ first, end, state }) => ({ firstOffset: first, endOffset: end, isDone: state.kind === 'done' }))
  }

  /**
   * Returns the offset of the first record that a member can get now, which may not exist yet. Undefined if `openMax` is reached
   * and no record is available again.
   */
  nextOffset(nowMs: number): number | undefined {
    for (const { first, state } of this.#deliveries)
      if (state.kind === 'available' && state.fromMs <= nowMs) return first
    return this.#room() > 0 ? this.#deliveries.end : undefined
  }

  /**
   * Delivers records of `batches`, which were read from `nextOffset` on. There may be no other batches between them.
   * `isExact`: never more than `countMax`; otherwise the last batch is delivered as a whole, as far as the limits allow.
   */
  acquire(
    request: {
      readonly member: string
      readonly from: number
      readonly batches: readonly StoredBatch[]
      readonly countMax: number
      readonly isExact: boolean
    },
    nowMs: number,
  ): readonly DeliveredRecords[] {
    const { member, batches, countMax, isExact } = request
    const delivered: DeliveredRecords[] = []
    let left = countMax
    let position = request.from
    // The room is counted once, when the first new record is reached: a count for each batch would take quadratic time.
    const room: { left?: number } = {}
    for (const { first, end, isHidden } of batches) {
      if (left <= 0) break
      this.#skip(position, isHidden ? end : first)
      position = end
      if (isHidden) continue
      for (const records of this.#take(
        member,
        { first, end, countMax: isExact ? left : Infinity },
        room,
        nowMs,
      )) {
        const size = records.end - records.first
        this.counts.delivered += size
        left -= size
        const last = delivered.at(-1)
        const isJoined = last?.end === records.first && last.count === records.count
        if (isJoined) delivered[delivered.length - 1] = { ...last, end: records.end }
        else delivered.push(records)
      }
      // If the limits have cut this batch short, no later one is delivered: the rest of this one comes first.
      if (this.#deliveries.end < end) break
    }
    this.#advance()
    return delivered
  }

  /**
   * Applies all acknowledgements or none. Returns an error code: `invalidRecordState` if the member does not hold all of the
   * records.
   */
  acknowledge(member: string, batches: readonly Acknowledgement[], nowMs: number): number {
    this.tick(nowMs)
    let position = 0
    for (const batch of batches) {
      const { firstOffset, lastOffset, acknowledgeTypes } = batch
      const count = lastOffset - firstOffset + 1
      const isComplete = acknowledgeTypes.length === 1 || acknowledgeTypes.length === count
      if (firstOffset < position || count < 1 || !Number.isSafeInteger(lastOffset) || !isComplete)
        return errorCodes.invalidRequest
      if (acknowledgeTypes.some((type) => type < types.gap || type > types.renew))
        return errorCodes.invalidRequest
      const isRenewal = acknowledgeTypes.every((type) => type === types.renew)
      if (!this.#holds(member, firstOffset, lastOffset + 1, isRenewal)) return errorCodes.invalidRecordState
      position = lastOffset + 1
    }
    for (const batch of batches)
      for (const { first, end, type } of runsOf(batch)) {
        this.#update(first, end, (state) => this.#acknowledged(member, state, type, nowMs))
        this.counts.acknowledged[typeNames[type] ?? 'gap'] += end - first
      }
    this.#advance()
    return errorCodes.none
  }

  /** Releases the records of a member that has gone, so that others can get them. */
  release(member: string, nowMs: number): void {
    this.#changeAll(
      (state) => state.kind === 'held' && state.member === member,
      (state) => this.#returned(state, nowMs),
    )
  }

  /** Undoes the delivery of records that did not reach the member, so that it does not count. */
  takeBack(member: string, records: readonly DeliveredRecords[]): void {
    for (const { first, end } of records)
      this.#update(first, end, (state) =>
        state.kind === 'held' && state.member === member
          ? { kind: 'available', count: state.count - 1, fromMs: 0 }
          : state,
      )
  }

  /** Ends the locks whose time is over. */
  tick(nowMs: number): void {
    if (nowMs < this.dueMs) return
    this.dueMs = Infinity
    this.counts.expired += this.#changeAll(
      (state) => state.kind === 'held' && state.untilMs <= nowMs,
      (state) => this.#returned(state, nowMs),
    )
    for (const { state } of this.#deliveries) this.#plan(state, nowMs)
  }

  /** Forgets the records before `offset`, which were deleted from the partition. */
  deletedBefore(offset: number): void {
    if (offset <= this.#startOffset) return
    this.#deletedEnd = offset
    this.#startOffset = offset
    this.#deliveries.removeBefore(offset)
    this.#advance()
  }

  /** Records that have to be copied, each group of them with the same cause and count. */
  deadRecords(): readonly DeadRecords[] {
    return Array.from(this.#deliveries).flatMap(({ first, end, state }) =>
      state.kind === 'dead' ? [{ first, end, count: state.count, cause: state.cause }] : [],
    )
  }

  /** Marks the dead records from `first` up to `end` as done, after they were copied to the topic for dead letters. */
  markCopied(first: number, end: number): void {
    this.#update(first, end, (state) => (state.kind === 'dead' ? done : state))
    this.#advance()
  }

  // ---- steps --------------------------------------------------------------------------------------------------

  /** Changes the states of a range and checks invariants 1 and 2. Every change of a delivered record passes here. */
  #update(first: number, end: number, next: (state: Delivery) => Delivery): void {
    this.#deliveries.update(first, end, (state) => {
      const changed = next(state)
      assert(state.kind !== 'done' || changed.kind === 'done', 'a record that is done stays so')
      if (state.kind === 'held' && changed.kind === 'held')
        assert(changed.member === state.member, 'a record has one holder')
      return changed
    })
  }

  /** How many records can be delivered for the first time. */
  #room(): number {
    let open = 0
    for (const { first, end, state } of this.#deliveries) if (state.kind !== 'done') open += end - first
    return this.limits.openMax - open
  }

  /** Marks the offsets from `first` up to `end` as done, because they have no records for consumers. */
  #skip(first: number, end: number): void {
    if (first >= end) return
    this.#update(first, end, (state) => (state.kind === 'available' ? done : state))
    this.#deliveries.append(end, done)
  }

  #take(
    member: string,
    { first, end, countMax }: { readonly first: number; readonly end: number; readonly countMax: number },
    room: { left?: number },
    nowMs: number,
  ): DeliveredRecords[] {
    const taken: DeliveredRecords[] = []
    let left = countMax
    const untilMs = nowMs + this.limits.lockMs
    for (const range of this.#deliveries.within(first, end)) {
      const { state } = range
      if (state.kind !== 'available' || state.fromMs > nowMs || left <= 0) continue
      const records = {
        first: range.first,
        end: Math.min(range.end, range.first + left),
        count: state.count + 1,
      }
      this.#update(records.first, records.end, () => {
        return { kind: 'held', count: records.count, member, untilMs }
      })
      taken.push(records)
      left -= records.end - records.first
    }
    const { end: newFirst } = this.#deliveries
    if (end > newFirst) room.left ??= this.#room()
    const newEnd = Math.min(end, newFirst + Math.min(left, room.left ?? 0))
    if (newEnd > newFirst) {
      room.left = (room.left ?? 0) - (newEnd - newFirst)
      this.#deliveries.append(newEnd, { kind: 'held', count: 1, member, untilMs })
      taken.push({ first: newFirst, end: newEnd, count: 1 })
    }
    if (taken.length > 0) this.dueMs = Math.min(this.dueMs, untilMs)
    return taken
  }

  #holds(member: string, first: number, end: number, isRenewal: boolean): boolean {
    if (end <= this.#deletedEnd) return true
    if (Math.max(first, this.#deletedEnd) < this.#startOffset || end > this.#deliveries.end) return false
    return this.#deliveries
      .within(first, end)
      .every(({ state }) =>
        state.kind === 'available'
          ? isRenewal && state.count > 0 && this.limits.retryDelayMs > 0
          : state.kind === 'held' && state.member === member,
      )
  }

  #acknowledged(member: string, state: Delivery, type: number, nowMs: number): Delivery {
    if (state.kind !== 'held' && state.kind !== 'available') return state
    if (state.kind === 'held') assert(state.member === member, 'only its holder acknowledges a record')
    else assert(type === types.renew, 'a record without a holder can only be taken back')
    switch (type) {
      case types.release:
        return this.#returned(state, nowMs)
      case types.reject:
        return this.#givenUp(state.count, 'rejected')
      case types.renew:
        this.dueMs = Math.min(this.dueMs, nowMs + this.limits.lockMs)
        return { kind: 'held', count: state.count, member, untilMs: nowMs + this.limits.lockMs }
      default:
        return done
    }
  }

  /** Returns the state of a record that was delivered and not accepted: available again, or abandoned after its last delivery. */
  #returned(state: Delivery, nowMs: number): Delivery {
    if (state.kind !== 'held') return state
    if (state.count >= this.limits.deliveriesMax) return this.#givenUp(state.count, 'undeliverable')
    return this.#availableAgain(state.count, nowMs)
  }

  #availableAgain(count: number, nowMs: number): Delivery {
    const fromMs = count === 0 ? nowMs : nowMs + this.limits.retryDelayMs
    this.dueMs = Math.min(this.dueMs, fromMs)
    return { kind: 'available', count, fromMs }
  }

  #givenUp(count: number, cause: DeathCause): Delivery {
    return this.limits.hasDeadLetters ? { kind: 'dead', count, cause } : done
  }

  /** Returns for how many records `isMeant` is true. They get the state that `next` returns. */
  #changeAll(isMeant: (state: Delivery) => boolean, next: (state: Delivery) => Delivery): number {
    const meant = Array.from(this.#deliveries).filter(({ state }) => isMeant(state))
    let count = 0
    for (const { first, end } of meant) {
      this.#update(first, end, next)
      count += end - first
    }
    this.#advance()
    return count
  }

  #countOf(kind: Delivery['kind']): number {
    let count = 0
    for (const { first, end, state } of this.#deliveries) if (state.kind === kind) count += end - first
    return count
  }

  #plan(state: Delivery, nowMs: number): void {
    if (state.kind === 'held') this.dueMs = Math.min(this.dueMs, state.untilMs)
    if (state.kind === 'available' && state.fromMs > nowMs) this.dueMs = Math.min(this.dueMs, state.fromMs)
  }

  /** Moves the start to the first record that is not done. */
  #advance(): void {
    const [range] = this.#deliveries
    if (range?.state.kind !== 'done') return
    this.#startOffset = range.end
    this.#deliveries.removeBefore(range.end)
  }
}

/** Divides an acknowledgement into runs of records with the same type. */
function runsOf({
  firstOffset,
  lastOffset,
  acknowledgeTypes,
}: Acknowledgement): { first: number; end: number; type: number }[] {
  const [only = types.gap] = acknowledgeTypes
  if (acknowledgeTypes.length === 1) return [{ first: firstOffset, end: lastOffset + 1, type: only }]
  const runs: { first: number; end: number; type: number }[] = []
  for (const [i, type] of acknowledgeTypes.entries()) {
    const last = runs.at(-1)
    if (last?.type === type) last.end++
    else runs.push({ first: firstOffset + i, end: firstOffset + i + 1, type })
  }
  return runs
}
