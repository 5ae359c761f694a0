import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, formatId, isQuorateError, type NodeId } from '../../base/util/index.ts'
import { requestOf, rpcKinds } from '../../cluster/rpc/index.ts'
import { type Timestamp, wallTimeOf } from '../../redis/clocks/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Members } from '../anti-entropy/index.ts'

export interface ClockFenceOptions {
  readonly store: { mark(): Timestamp }
  readonly members: Members
  readonly time: Time
  readonly logger: Logger
  /** How far the clocks of two nodes may differ. With 0, the node only responds to others. */
  readonly errorMs: number
  readonly failed: (error: unknown) => void
}

/**
 * A reading of a peer's wall clock. It is dated on this node's monotonic clock, so a jump of this node's wall clock shows at
 * once.
 */
interface Reading {
  readonly wallMs: number
  readonly sentMs: number
  readonly receivedMs: number
  /** The number of nodes whose clocks agree with that of the peer. */
  readonly agreeing: number
  /** The offset of the test clock at the reading. A test moves the clocks of all nodes together, which outdates the reading. */
  readonly testOffsetMs: number | undefined
}

const periodMs = 500
/** An older reading is dropped. So a node that hears from nobody accepts writes again, as on any side of a partition. */
const readingAgeMsMax = 60_000
/** How much two clocks drift apart for each millisecond, at most. */
const drift = 0.0005
/** The kind of a clock request. It continues the numbering of the requests of `anti-entropy`, whose RPC it shares. */
const requestKind = 6
const request = requestOf(rpcKinds.sharedData, Uint8Array.of(requestKind))
const fenced: Reply = {
  error:
    'MISCONF The clock of this member differs from the others by more than --clock-error. Nothing was changed.',
}

/** How far a node lets others move its hybrid clock ahead of its wall clock. Its replies wait that much longer. */
export function leadMsMax(errorMs: number): number {
  return 2 * errorMs + 500
}

/** Whether an RPC is for `ClockFence.handle`. */
export function isClockRequest(bytes: Uint8Array): boolean {
  return bytes[1] === rpcKinds.sharedData && bytes[2] === requestKind
}

/** Measures the clocks of the peers, and tells whether this node may write. */
export class ClockFence {
  readonly #options: ClockFenceOptions
  readonly #readings = new Map<NodeId, Reading>()
  #timer: Timer | undefined
  #wasFenced = false

  constructor(options: ClockFenceOptions) {
    this.#options = options
    if (options.errorMs > 0) this.#tick()
  }

  /** The error for a write, if this node must not accept one. */
  refusal(): Reply | undefined {
    return this.#cause() === undefined ? undefined : fenced
  }

  /** Messages for operators, each with its remedy. */
  get problems(): readonly string[] {
    const cause = this.#cause()
    return cause === undefined
      ? []
      : [`writes to the always-writable Redis database are refused, because ${cause}`]
  }

  /** Responds to a peer. Shape: `u53 wall clock | varint agreeing nodes`. */
  handle(): Uint8Array {
    const writer = new ByteWriter()
    writer.u53(Math.max(0, Math.floor(this.#options.time.wallMs())))
    writer.varint(this.#agreeing())
    return writer.view()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  /**
   * Returns why this node must refuse writes, or undefined. Of two nodes whose clocks differ, the one with which fewer others
   * agree stops. In a tie, both do.
   */
  #cause(): string | undefined {
    const { store, time, errorMs } = this.#options
    if (this.#readings.size === 0) return undefined
    for (const [id, reading] of this.#readings) {
      if (this.#differs(reading) && reading.agreeing >= this.#agreeing())
        return `the clock differs from that of member ${formatId(id)} by more than --clock-error: synchronise the clocks`
    }
    const isSetBack = wallTimeOf(store.mark()) - time.wallMs() > leadMsMax(errorMs)
    return isSetBack ? 'the clock was set back: wait until it has reached its former time' : undefined
  }

  #agreeing(): number {
    let count = 0
    for (const reading of this.#readings.values()) if (!this.#differs(reading)) count++
    return count
  }

  /** Whether the offset is too large for certain. The peer has read its clock at some moment of the round trip. */
  #differs({ wallMs, sentMs, receivedMs, testOffsetMs }: Reading): boolean {
    const { time, errorMs } = this.#options
    if (testOffsetMs !== time.testClock?.offsetMs) return false
    const nowMs = time.monotonicMs()
    const aheadMs = wallMs + nowMs - time.wallMs()
    const allowedMs = errorMs + 1 + drift * (nowMs - sentMs)
    return aheadMs - receivedMs > allowedMs || aheadMs - sentMs < -allowedMs
  }

  #tick(): void {
    const { members, time, logger, failed } = this.#options
    this.#timer = time.startTimer(periodMs, () => this.#tick())
    const { ids } = members.list()
    for (const [id, { receivedMs }] of this.#readings) {
      if (!ids.includes(id) || time.monotonicMs() - receivedMs > readingAgeMsMax) this.#readings.delete(id)
    }
    for (const id of ids) if (id !== members.self) this.#read(id).catch(failed)
    const [cause] = this.problems
    if (cause !== undefined && !this.#wasFenced) logger.log('warn', 'shared-data-problem', { cause })
    this.#wasFenced = cause !== undefined
  }

  async #read(id: NodeId): Promise<void> {
    const { members, time } = this.#options
    const [sentMs, testOffsetMs] = [time.monotonicMs(), time.testClock?.offsetMs]
    try {
      const reader = new ByteReader(await members.ask(id, request, { timeoutMs: periodMs, isSentOnce: true }))
      const [wallMs, agreeing] = [reader.u53(), reader.varint()]
      this.#readings.set(id, { wallMs, agreeing, sentMs, receivedMs: time.monotonicMs(), testOffsetMs })
    } catch (error) {
      if (!isQuorateError(error)) throw error
    }
  }
}
