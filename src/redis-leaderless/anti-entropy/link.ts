import { sleep, type Time, type Timer } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import {
  digestOfRegister,
  type RegisterName,
  slotCount,
  slotOf,
  type Update,
} from '../../redis/crdt/index.ts'
import type { LocalReplica, Members } from './contract.ts'
import { digestsOf, LongTask, registersPerCheck, type SlotRanges } from './digests.ts'
import {
  type Header,
  type Published,
  type Request,
  RequestWriter,
  type Response,
  readResponse,
} from './messages.ts'
import { PendingRegisters } from './pending-registers.ts'

export interface LinkOptions {
  readonly member: NodeId
  readonly own: LocalReplica
  readonly members: Pick<Members, 'ask'>
  readonly time: Time
  /** A number in [0, 1). */
  readonly random: () => number
  /** What this member says about itself now. */
  readonly header: () => Header
  /** The other member has said something about itself. */
  readonly heard: (header: Header) => void
  /** The other member has more of the own writes than before. */
  readonly acked: () => void
  /** Whether the other member keeps a slot. */
  readonly stores: (slot: number) => boolean
}

const responseMsMax = 5_000
const retryMs = 500
/** Without changes, members still tell each other how far they are. */
const silenceMsMax = 5_000
const batchBytesMax = 256 * 1024
/** The other member merges a batch in one turn. */
const batchCountMax = 2_000
/** Messages of channels that wait for the next batch. They are sent in one question. */
const publishedCountMax = 10_000
const publishedBytesMax = 8 * 1024 * 1024
/** Time between two comparisons that nobody has asked for. They find what no rule foresees, and what arrived by other members. */
const comparisonMs = 30_000
/** They are compared together: first all ranges, then the slots of those that differ. */
const rangeSlots = 256
/** After a refusal, the question is written anew with what its answer has told. */
const refusalsMax = 5
/** So many places are sent before the next ones are looked for. */
const missingCountMax = 10_000

/** Keeps one other member up to date: sends what has changed, and compares when it cannot know what that member lacks. */
export class Link {
  /** The clock here is too far ahead for the other member. */
  isRefused = false
  /** When the other member last had everything, on the monotonic clock. */
  upToDateMs: number
  readonly #options: LinkOptions
  readonly #waiting = new PendingRegisters()
  #published: Published[] = []
  #publishedBytes = 0
  /** The process that the other member is now. */
  #receiver = 0
  #lastNumber = 0
  #epoch = 0
  /** All own writes up to here are durable on the other member. */
  #acked: Timestamp = 0
  /** What is left to compare: the first slots of ranges. Undefined before a comparison. */
  #ranges: number[] | undefined
  /** Grows when a comparison must begin anew. */
  #comparison = 0
  /** `#waiting` has everything that the other member may lack of the own writes. */
  #isPendingComplete = false
  #nextComparisonMs = 0
  /** A comparison under way goes on then. */
  #continueMs = 0
  /** Somebody waits to learn how much the other member has. */
  #isAckWanted = false
  #isStopped = false
  #pause: { readonly timer: Timer; readonly end: () => void } | undefined

  constructor(options: LinkOptions) {
    this.#options = options
    this.upToDateMs = options.time.monotonicMs()
  }

  /**
   * All own writes up to here are durable on the other member, and so is what this one has of removed members. 0 if that is
   * unknown.
   */
  ackedIn(epoch: number): Timestamp {
    return this.#epoch === epoch ? this.#acked : 0
  }

  changed(register: RegisterName): void {
    if (!this.#waiting.add(register)) this.#compareAgain()
    this.#pause?.end()
  }

  /** Finds out now whether the other member has everything that is here, also what has come from others. */
  compareNow(): void {
    this.#compareAgain()
    this.#pause?.end()
  }

  /** Brings `ackedIn` up to date soon, also if nothing has changed. */
  confirmNow(): void {
    this.#isAckWanted = true
    this.#pause?.end()
  }

  /** Messages are dropped if too many wait. */
  publish(message: Published): void {
    const bytes = this.#publishedBytes + message.channel.length + message.text.length
    if (this.#published.length < publishedCountMax && bytes <= publishedBytesMax) {
      this.#published.push(message)
      this.#publishedBytes = bytes
    }
    this.#pause?.end()
  }

  stop(): void {
    this.#isStopped = true
    this.#pause?.end()
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      const wasComparing = this.#isComparing
      const isDone = (await this.#sendChanges()) && (await this.#compare())
      if (!isDone) await sleep(this.#options.time, retryMs)
      else if (this.#hasWaiting) continue
      else if (this.#isComparing) await this.#rest(this.#leftMs)
      else if (!wasComparing) await this.#rest(silenceMsMax)
    }
  }

  /** Until the comparison may go on. */
  get #leftMs(): number {
    return Math.max(0, this.#continueMs - this.#options.time.monotonicMs())
  }

  get #isComparing(): boolean {
    return this.#ranges?.length !== 0
  }

  get #hasWaiting(): boolean {
    return this.#waiting.size > 0 || this.#published.length > 0 || this.#isAckWanted
  }

  /** Everything is compared from the start. */
  #compareAgain(): void {
    this.#comparison++
    this.#ranges = undefined
    this.#isPendingComplete = false
  }

  /** Ends early when there is something to send. */
  async #rest(limitMs: number): Promise<void> {
    if (limitMs === 0) return
    const { time } = this.#options
    await new Promise<void>((resolve) => {
      this.#pause = { timer: time.startTimer(limitMs, resolve), end: resolve }
    })
    this.#pause?.timer.cancel()
    this.#pause = undefined
    // Other requests of this turn may join.
    await time.yieldTurn()
  }

  /** Sends everything that waits now. Returns false if the other member does not take it. */
  async #sendChanges(): Promise<boolean> {
    const { own, header, acked, time } = this.#options
    // The changes of a transaction travel together.
    while (own.isHeld) await own.released()
    const { epoch } = header()
    if (epoch !== this.#epoch) {
      // The other member may lack what a removed one has told only this one.
      this.#epoch = epoch
      this.#acked = 0
      this.#compareAgain()
    }
    if (this.#isComparing && !this.#hasWaiting) return true
    const isPendingComplete = this.#isPendingComplete
    const mark = own.mark()
    this.#isAckWanted = false
    const registers = this.#waiting.take()
    const published = this.#published
    this.#published = []
    this.#publishedBytes = 0
    const theirEpoch = await this.#send(registers, published)
    if (theirEpoch === undefined) return false
    if (isPendingComplete && theirEpoch === epoch && header().epoch === epoch) {
      this.#acked = mark
      this.upToDateMs = time.monotonicMs()
      acked()
    }
    return true
  }

  /**
   * Sends places as they are now, and messages at most once. Returns the epoch of the other member when it has all of them. What
   * it has not taken waits again.
   */
  async #send(
    registers: readonly RegisterName[],
    published: readonly Published[],
  ): Promise<number | undefined> {
    const { own, header, stores } = this.#options
    let [next, messages] = [0, published]
    for (let refusals = 0; refusals < refusalsMax; refusals++) {
      const request = new RequestWriter(header(), {
        kind: 'changes',
        receiver: this.#receiver,
        number: ++this.#lastNumber,
        published: messages,
        updates: [],
      })
      let end = next
      const endMax = Math.min(registers.length, next + batchCountMax)
      for (; end < endMax && request.size < batchBytesMax; end++) {
        const register = registers[end] as RegisterName
        const update = stores(slotOf(register.key)) ? updateOf(own, register) : undefined
        if (update !== undefined) request.add(update)
      }
      await own.durable()
      const response = await this.#ask(request)
      if (response?.refusal === 'none') {
        next = end
        messages = []
        refusals = 0
        if (next === registers.length) return response.header.epoch
      } else if (response?.refusal !== 'watermark' && response?.refusal !== 'run') break
    }
    for (const register of registers.slice(next)) this.changed(register)
    return undefined
  }

  /** Compares some slots if it is time, and sends what the other member lacks. Returns false if it does not answer. */
  async #compare(): Promise<boolean> {
    const { time, random } = this.#options
    if (!this.#isComparing) {
      if (time.monotonicMs() < this.#nextComparisonMs) return true
      this.#ranges = undefined
    }
    if (this.#leftMs > 0) return true
    const comparison = this.#comparison
    const [firstSlot, ...others] = this.#ranges ?? []
    if (firstSlot === undefined) {
      const all = { firstSlot: 0, count: slotCount / rangeSlots, size: rangeSlots }
      const ranges = await this.#differing(all)
      if (ranges === undefined) return false
      if (comparison === this.#comparison) this.#ranges = ranges.map(({ slot }) => slot)
    } else {
      if (!(await this.#compareRange(firstSlot))) return false
      if (comparison === this.#comparison) this.#ranges = others
    }
    if (!this.#isComparing) {
      this.#isPendingComplete = true
      this.#nextComparisonMs = time.monotonicMs() + comparisonMs * (0.5 + random())
    }
    return true
  }

  /** Returns false if the other member does not take everything. */
  async #compareRange(firstSlot: number): Promise<boolean> {
    const { own, time } = this.#options
    const beganMs = time.monotonicMs()
    const slots = await this.#differing({ firstSlot, count: rangeSlots, size: 1 })
    if (slots === undefined) return false
    const filled = slots.filter(({ isEmpty }) => !isEmpty).map(({ slot }) => slot)
    const registers = filled.length === 0 ? [] : await this.#numbers({ kind: 'registers', slots: filled })
    if (registers === undefined) return false
    const known = new Set(registers)
    const task = new LongTask(time)
    let [missing, count]: [RegisterName[], number] = [[], 0]
    for (const { slot } of slots) {
      for (const update of own.data.updatesOf(slot)) {
        if (++count % registersPerCheck === 0) await task.yieldIfDue()
        if (known.has(digestOfRegister(update)) || missing.push(update) < missingCountMax) continue
        if ((await this.#send(missing, [])) === undefined) return false
        missing = []
      }
    }
    if (missing.length > 0 && (await this.#send(missing, [])) === undefined) return false
    // Half of the time is for other work.
    const nowMs = time.monotonicMs()
    this.#continueMs = nowMs + (nowMs - beganMs)
    return true
  }

  /** The first slots of the ranges in which this member has something else than the other one. `isEmpty`: that has nothing. */
  async #differing(
    ranges: SlotRanges,
  ): Promise<readonly { readonly slot: number; readonly isEmpty: boolean }[] | undefined> {
    const { own, time, stores } = this.#options
    const theirs = await this.#numbers({ kind: 'digests', ...ranges })
    if (theirs === undefined) return undefined
    // What only the other member keeps differs as well, if this one has some of it.
    const digests = await digestsOf(own.data, ranges, time, stores)
    return digests.flatMap((digest, i) =>
      digest === 0 || digest === theirs[i]
        ? []
        : [{ slot: ranges.firstSlot + i * ranges.size, isEmpty: theirs[i] === 0 }],
    )
  }

  async #numbers(request: Request): Promise<readonly number[] | undefined> {
    const response = await this.#ask(new RequestWriter(this.#options.header(), request))
    return response?.refusal === 'none' ? response.numbers : undefined
  }

  async #ask(request: RequestWriter): Promise<Response | undefined> {
    const { members, member, heard } = this.#options
    const response = await callMember(members, member, request.bytes(), responseMsMax)
    if (response === undefined) return undefined
    this.#receiver = response.header.run
    this.isRefused = response.refusal === 'clock'
    heard(response.header)
    return response
  }
}

/** Undefined if there is no answer in time. */
export async function callMember(
  members: Pick<Members, 'ask'>,
  member: NodeId,
  request: Uint8Array,
  timeoutMs: number,
): Promise<Response | undefined> {
  try {
    return readResponse(await members.ask(member, request, { timeoutMs }))
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}

/** Undefined if the place was forgotten: then the other member has the removal. */
function updateOf({ data }: LocalReplica, { key, part, field }: RegisterName): Update | undefined {
  const register = data.key(key)?.register(part, field)
  return register === undefined || register.seen.length === 0
    ? undefined
    : ({ key, part, field, register } as Update)
}
