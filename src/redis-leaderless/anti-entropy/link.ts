import { sleep, type Time, type Timer } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, type QuorateError } from '../../base/util/index.ts'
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
import { isTombstone } from './memory-rules.ts'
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
  /** The current header of this node. */
  readonly header: () => Header
  /** Called with the header of each response. */
  readonly heard: (header: Header) => void
  /** Called when the peer has acknowledged more local writes, or `backlogBytes` has fallen for another reason. */
  readonly acked: () => void
  /** Whether the peer is a replica of a slot. */
  readonly stores: (slot: number) => boolean
}

const responseMsMax = 5_000
const retryMs = 500
/** An idle link still exchanges headers at this interval. */
const silenceMsMax = 5_000
const batchBytesMax = 256 * 1024
/** The most registers in a batch, which the peer merges in one turn. */
const batchCountMax = 2_000
/** The limits for the Pub/Sub messages that wait for the next batch. They are sent in one request. */
const publishedCountMax = 10_000
const publishedBytesMax = 8 * 1024 * 1024
/** The mean interval of periodic anti-entropy. It repairs unforeseen differences, and spreads data received from third nodes. */
const comparisonMs = 30_000
/** Slots per range. A comparison checks all ranges, then the slots of those that differ. */
const rangeSlots = 256
/** The most attempts of a refused request. Each retry is rebuilt with what the header of the response has told. */
const refusalsMax = 5
/** A comparison sends the missing registers in groups of this size. */
const missingCountMax = 10_000

/** Replicates to one peer: pushes changed registers, and runs anti-entropy when it cannot know what the peer lacks. */
export class Link {
  /** True while the peer refuses requests because it finds this node's clock too far ahead. */
  isRefused = false
  /** When the peer was last up to date, on the monotonic clock. */
  upToDateMs: number
  readonly #options: LinkOptions
  readonly #waiting = new PendingRegisters()
  #published: Published[] = []
  #publishedBytes = 0
  /** The id of the peer's current process (run). */
  #receiver = 0
  #lastNumber = 0
  #epoch = 0
  /** All local writes up to this timestamp are durable on the peer. */
  #acked: Timestamp = 0
  /** The size of the local changes that the peer has not accepted yet. */
  #unsentBytes = 0
  /** True while the peer has not accepted the last changes. */
  #isFailing = false
  /** True if the peer refused the last request for lack of memory. */
  #isPeerFull = false
  /** The first slots of the ranges that are left to compare. Undefined before a comparison. */
  #ranges: number[] | undefined
  /** Incremented when a comparison must restart. */
  #comparison = 0
  /** True if `#waiting` has all local writes that the peer may lack. */
  #isPendingComplete = false
  #nextComparisonMs = 0
  /** A paused comparison continues at this time. */
  #continueMs = 0
  /** True while a caller waits for a fresh acknowledgement. */
  #isAckWanted = false
  #isStopped = false
  #pause: { readonly timer: Timer; readonly end: () => void } | undefined

  constructor(options: LinkOptions) {
    this.#options = options
    this.upToDateMs = options.time.monotonicMs()
  }

  /**
   * The size of the local writes on their way to the peer. It is 0 while the peer accepts none, so that no write waits for it.
   */
  get backlogBytes(): number {
    return this.#isFailing ? 0 : this.#unsentBytes
  }

  /**
   * Returns the timestamp up to which all local writes are durable on the peer, as is the data that came from removed nodes.
   * Returns 0 if that is unknown for this epoch.
   */
  ackedIn(epoch: number): Timestamp {
    return this.#epoch === epoch ? this.#acked : 0
  }

  changed(register: RegisterName, bytes = 0): void {
    this.#unsentBytes += bytes
    if (!this.#waiting.add(register)) this.#compareAgain()
    this.#pause?.end()
  }

  /** Starts a comparison now. It also covers the data that this node received from others. */
  compareNow(): void {
    this.#compareAgain()
    this.#pause?.end()
  }

  /** Updates `ackedIn` soon, even if nothing has changed. */
  confirmNow(): void {
    this.#isAckWanted = true
    this.#pause?.end()
  }

  /** Queues a Pub/Sub message for the peer, or drops it if too many wait. */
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
      if (!isDone) await this.#backOff()
      else if (this.#hasWaiting) continue
      else if (this.#isComparing) await this.#rest(this.#leftMs)
      else if (!wasComparing) await this.#rest(silenceMsMax)
    }
  }

  async #backOff(): Promise<void> {
    const { acked, time } = this.#options
    this.#isFailing = true
    acked()
    if (this.#isPeerFull) await this.#sendTombstones()
    await sleep(time, retryMs)
  }

  /**
   * Sends only the queued tombstones to a peer whose memory is full. If they waited behind the changes that it refuses, no delete
   * at this node could make room there.
   */
  async #sendTombstones(): Promise<void> {
    const { own } = this.#options
    while (own.isHeld) await own.released()
    const tombstones: RegisterName[] = []
    for (const register of this.#waiting.take()) {
      const update = updateOf(own, register)
      if (update === undefined || isTombstone(update)) tombstones.push(register)
      else this.changed(register)
    }
    if (tombstones.length > 0) await this.#send(tombstones, [])
  }

  /** The time until the comparison may continue. */
  get #leftMs(): number {
    return Math.max(0, this.#continueMs - this.#options.time.monotonicMs())
  }

  get #isComparing(): boolean {
    return this.#ranges?.length !== 0
  }

  get #hasWaiting(): boolean {
    return this.#waiting.size > 0 || this.#published.length > 0 || this.#isAckWanted
  }

  #compareAgain(): void {
    this.#comparison++
    this.#ranges = undefined
    this.#isPendingComplete = false
  }

  /** Sleeps for `limitMs`, or until there is something to send. */
  async #rest(limitMs: number): Promise<void> {
    if (limitMs === 0) return
    const { time } = this.#options
    await new Promise<void>((resolve) => {
      this.#pause = { timer: time.startTimer(limitMs, resolve), end: resolve }
    })
    this.#pause?.timer.cancel()
    this.#pause = undefined
    // Lets the other writes of this turn join the batch.
    await time.yieldTurn()
  }

  /** Sends all pending changes. Returns false if the peer does not accept them. */
  async #sendChanges(): Promise<boolean> {
    const { own, header, acked, time } = this.#options
    // The changes of a transaction travel together.
    while (own.isHeld) await own.released()
    const { epoch } = header()
    if (epoch !== this.#epoch) {
      // The peer may lack data that a removed node sent only to this one.
      this.#epoch = epoch
      this.#acked = 0
      this.#compareAgain()
    }
    // After an overflow of the queue, only the comparison knows what is missing.
    if (this.#waiting.size === 0) this.#unsentBytes = 0
    if (this.#isComparing && !this.#hasWaiting) return true
    const isPendingComplete = this.#isPendingComplete
    const mark = own.mark()
    this.#isAckWanted = false
    const registers = this.#waiting.take()
    const takenBytes = this.#unsentBytes
    const published = this.#published
    this.#published = []
    this.#publishedBytes = 0
    const sharded = published.filter(({ isSharded }) => isSharded)
    const theirEpoch = await this.#send(
      registers,
      published.filter(({ isSharded }) => !isSharded),
    )
    if (theirEpoch === undefined) return false
    if (sharded.length > 0) await this.#send([], sharded, 'sharded')
    if (isPendingComplete && theirEpoch === epoch && header().epoch === epoch) {
      this.#acked = mark
      this.upToDateMs = time.monotonicMs()
    }
    this.#unsentBytes -= takenBytes
    this.#isFailing = false
    acked()
    return true
  }

  /**
   * Sends the current state of the registers, and Pub/Sub messages at most once. Returns the peer's epoch once it has them all.
   * Otherwise the remaining registers are queued again.
   */
  async #send(
    registers: readonly RegisterName[],
    published: readonly Published[],
    kind: 'changes' | 'sharded' = 'changes',
  ): Promise<number | undefined> {
    const { own, header, stores } = this.#options
    let [next, messages] = [0, published]
    for (let refusals = 0; refusals < refusalsMax; refusals++) {
      const request = new RequestWriter(header(), {
        kind,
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

  /** Runs one step of the comparison if it is due. Returns false if the peer does not respond. */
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

  /** Sends the registers of one range that the peer lacks. Returns false if it does not accept them all. */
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
    // Anti-entropy takes at most half of the time.
    const nowMs = time.monotonicMs()
    this.#continueMs = nowMs + (nowMs - beganMs)
    return true
  }

  /**
   * Returns the first slots of the ranges in which this node has data and the peer's digest differs. `isEmpty` says that the peer
   * has no data there. Returns undefined if the peer does not respond.
   */
  async #differing(
    ranges: SlotRanges,
  ): Promise<readonly { readonly slot: number; readonly isEmpty: boolean }[] | undefined> {
    const { own, time, stores } = this.#options
    const theirs = await this.#numbers({ kind: 'digests', ...ranges })
    if (theirs === undefined) return undefined
    // `stores` counts all slots of the peer, so the hints that this node holds for it make a range differ as well.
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
    this.#isPeerFull = false
    const response = await callMember(members, member, request.bytes(), responseMsMax, ({ code }) => {
      this.#isPeerFull = code === 'overloaded'
    })
    if (response === undefined) return undefined
    this.#receiver = response.header.run
    this.isRefused = response.refusal === 'clock'
    heard(response.header)
    return response
  }
}

/** Sends a request to a peer, and returns the response. Returns undefined if the RPC fails or times out. */
export async function callMember(
  members: Pick<Members, 'ask'>,
  member: NodeId,
  request: Uint8Array,
  timeoutMs: number,
  failed?: (error: QuorateError) => void,
): Promise<Response | undefined> {
  try {
    return readResponse(await members.ask(member, request, { timeoutMs }))
  } catch (error) {
    if (!isQuorateError(error)) throw error
    failed?.(error)
    return undefined
  }
}

/** Returns the current state of a register, or undefined if it was garbage-collected. The peer has its tombstone then. */
function updateOf({ data }: LocalReplica, { key, part, field }: RegisterName): Update | undefined {
  const register = data.key(key)?.register(part, field)
  return register === undefined || register.seen.length === 0
    ? undefined
    : ({ key, part, field, register } as Update)
}
