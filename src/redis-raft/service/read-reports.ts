import type { Time, Timer } from '../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  copyBytes,
  emptyBytes,
  isQuorateError,
  QuorateError,
  type Steps,
  stringOf,
  type Text,
} from '../../base/util/index.ts'
import type { Dataset } from '../../redis/dataset/index.ts'
import type { Call } from './call.ts'
import type { Leadership } from './leadership.ts'
import { readUses, type Target, writeUse } from './messages.ts'

interface ReadReportsOptions {
  readonly time: Time
  /** The leader, if it is another node and within reach. */
  target(): Target | undefined
  /** Sends a report, and resolves with the result of `ReceivedReports.receive` at that leader. Errors: those of an RPC. */
  send(target: Target, uses: Uint8Array): Promise<Uint8Array>
}

/** The time that a leader has reported, and this node's clocks when it sent the request. */
interface Reading {
  readonly term: number
  readonly leaderMs: number
  readonly monotonicMs: number
  readonly wallMs: number
}

/** The longest key whose reads are reported. */
export const reportedKeySizeMax: number = 16 * 1024
/** A report is sent `gatherMs` after its first use, or as soon as it reaches `reportBytesMax`. */
const gatherMs = 100
const reportBytesMax = 64 * 1024
const inFlightCountMax = 8
const usesPerStep = 64
const followsUses: ReadonlySet<string> = new Set(['OBJECT', 'RESTORE', 'RESTORE-ASKING'])
/**
 * The leader responds after `responseMsMax`, even if it has not counted the uses yet. It keeps at most `waitingCountMax` reports
 * that wait to be counted.
 */
const responseMsMax = 250
const waitingCountMax = 256
/** A read causes a new report if the last one was sent this long ago, whether or not it got a response. */
const renewalMs = 1_000
/** A leader's time can run 0.5 % fast while it catches up, and clocks drift by far less. */
const leaderRateMax = 1.01

/**
 * Tells the leader which keys this follower has read, because the leader chooses keys to evict by their use. The response has the
 * leader's time, by which keys expire. A report can be lost, like the leader's own record of uses at a failover.
 */
export class ReadReports {
  /** The round trip of the last report. It estimates that of a forwarded read, because the leader treats both alike. */
  tripMs = 0
  readonly #options: ReadReportsOptions
  #uses: ByteWriter | undefined
  #timer: Timer | undefined
  #inFlightCount = 0
  #sent = { term: 0, monotonicMs: 0 }
  #reading: Reading | undefined

  constructor(options: ReadReportsOptions) {
    this.#options = options
  }

  /** Whether so many reports are in flight that further uses are dropped. */
  get isBehind(): boolean {
    return this.#inFlightCount >= inFlightCountMax
  }

  used(database: number, key: Text): void {
    if (key.length > reportedKeySizeMax || this.isBehind) return
    this.#uses ??= new ByteWriter(1_024)
    writeUse(this.#uses, { database, key: stringOf(key) })
    if (this.#uses.size >= reportBytesMax) this.#send()
    else this.#sendSoon()
  }

  /**
   * Call it before a call is forwarded. It sends the gathered uses ahead of OBJECT, which must show the earlier reads, and ahead
   * of RESTORE, whose key they must not touch.
   */
  precede({ batches }: Call): void {
    if (this.#uses === undefined) return
    if (batches.some(({ requests }) => requests.some(({ command }) => followsUses.has(command.name))))
      this.#send()
  }

  /** Whether the leader of this term has responded to a report. If not, or not recently, this node sends one. */
  reaches(term: number, nowMs: number): boolean {
    const isRecent = this.#sent.term === term && nowMs - this.#sent.monotonicMs < renewalMs
    const hasReading = this.#reading?.term === term
    if (isRecent) return hasReading
    if (hasReading) this.#sendSoon()
    else this.#send()
    return hasReading
  }

  /**
   * Returns an upper bound for the time of this term's leader, which holds unless its clock was set ahead. Returns undefined if
   * that leader has not reported its time.
   */
  leaderMsMax(term: number): number | undefined {
    const reading = this.#reading
    if (reading?.term !== term) return undefined
    const { time } = this.#options
    // The monotonic clock stands still while a machine is suspended.
    const passedMs = Math.max(time.monotonicMs() - reading.monotonicMs, time.wallMs() - reading.wallMs)
    return reading.leaderMs + Math.ceil(passedMs * leaderRateMax)
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#uses = undefined
  }

  /** Sends the report after `gatherMs`, once no other is in flight. So only full reports queue up behind a busy leader. */
  #sendSoon(): void {
    this.#timer ??= this.#options.time.startTimer(gatherMs, () => {
      this.#timer = undefined
      if (this.#inFlightCount === 0) this.#send()
      else this.#sendSoon()
    })
  }

  #send(): void {
    const uses = this.#uses?.view() ?? emptyBytes
    this.stop()
    const target = this.#options.target()
    if (target !== undefined && !this.isBehind) void this.#report(target, uses)
  }

  async #report(target: Target, uses: Uint8Array): Promise<void> {
    const { time, send } = this.#options
    const sent = { term: target.term, monotonicMs: time.monotonicMs(), wallMs: time.wallMs() }
    this.#sent = sent
    this.#inFlightCount++
    try {
      const leaderMs = new ByteReader(await send(target, uses)).u53()
      this.tripMs = time.monotonicMs() - sent.monotonicMs
      if (sent.term >= (this.#reading?.term ?? 0)) this.#reading = { ...sent, leaderMs }
    } catch (error) {
      // A failed report is ignored. Without the leader's time, reads go to the leader.
      if (!isQuorateError(error)) throw error
    } finally {
      this.#inFlightCount--
    }
  }
}

/** The leader's end of the reports, for one term. */
export class ReceivedReports {
  readonly #leadership: Leadership
  readonly #time: Time
  #waitingCount = 0

  constructor(leadership: Leadership, time: Time) {
    this.#leadership = leadership
    this.#time = time
  }

  /**
   * Counts the uses, and resolves with the leader's time. It does not wait for a long script, because the follower serves no
   * reads without the time. Errors: `frame-malformed`, `leader-changed`.
   */
  async receive(report: Uint8Array): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<boolean>()
    const timer = this.#time.startTimer(responseMsMax, () => resolve(this.#leadership.isCurrent))
    if (this.#waitingCount < waitingCountMax) this.#count(report).then(resolve, reject)
    const hasLed = await promise.finally(() => timer.cancel())
    if (!hasLed) throw new QuorateError('leader-changed', 'the Redis data has another leader')
    const response = new ByteWriter(8)
    response.u53(this.#leadership.nowMs())
    return response.view()
  }

  #count(report: Uint8Array): Promise<boolean> {
    const uses = new ByteReader(copyBytes(report))
    this.#waitingCount++
    return this.#leadership.change((dataset) => countUses(dataset, uses)).finally(() => this.#waitingCount--)
  }
}

function* countUses(dataset: Dataset, uses: ByteReader): Steps<void> {
  while (uses.remaining > 0) {
    const some = readUses(uses, usesPerStep)
    dataset.prefetch(
      some[0]?.database ?? 0,
      some.map(({ key }) => key),
    )
    for (const { database, key } of some) dataset.use(database, key)
    yield
  }
}
