import type { Time } from '../io/index.ts'

/** A tick that is at least this late shows a stall: the process has not run. */
export const stallMsMin = 250
/** A write that has waited this long counts as delayed, because its client may have given up on it. */
export const delayMsMin = 500
/** The input that has piled up during a stall is read within this time. */
const backlogMsMax = 500
/** A partition is noticed about this long after it began. */
const noticeMs = 2_000
/** TCP doubles the pause between two retransmissions up to this. */
const retransmissionMsMax = 120_000

/**
 * The times at which this node was out of touch: its process did not run (a _stall_), or it was cut off from the majority of a
 * group. Input from such a time may be much older than it looks. A _freeze_ is a stall in which the machine received no packets
 * either. An _isolation_ is a cut-off from the core in which packets vanish. It can spread to a client at any time, also to one
 * that was heard after it began. Times are monotonic.
 */
export class Outages {
  /** Whether this node has no peer, so that its clients have nowhere else to write. */
  isAlone = true
  /**
   * When this node last noticed that it was cut off. After a freeze it is in the future: when the backlog will have been read.
   */
  cutOffAtMs: number = Number.NEGATIVE_INFINITY
  /**
   * Like `cutOffAtMs`, but ignores a cut-off right after a stall: peers close their connections to a stalled node, which is no
   * partition.
   */
  #partitionedAtMs = Number.NEGATIVE_INFINITY
  /** When the last isolation ended. Infinity while it lasts. */
  #isolatedUntilMs = Number.NEGATIVE_INFINITY
  /** The number of connections and calls whose delayed requests were dropped. */
  abandonedCount = 0
  /** Pending while it is unknown whether the last stall was a freeze. */
  stallJudged: Promise<void> | undefined
  #tickDueMs = Number.POSITIVE_INFINITY
  #resumedMs = Number.NEGATIVE_INFINITY
  /** When the latest series of stalls began to hold up a tick. The series ended at `#resumedMs`. */
  #stalledAtMs = Number.NEGATIVE_INFINITY
  /** The length of the longest stall in that series. */
  #stallMs = 0
  /** The groups from which this node is cut off. */
  #lostGroups: readonly number[] = []
  /** Until then, TCP may deliver what clients sent during the last partition. */
  #retransmittedByMs = Number.NEGATIVE_INFINITY

  /** Records that the node's timer has fired and is due again after `intervalMs`. Returns how late it was. */
  ticked(nowMs: number, intervalMs: number): number {
    const lateMs = nowMs - this.#tickDueMs
    if (lateMs >= stallMsMin) {
      this.#stalledAtMs = this.unreadSinceMs(nowMs)
      this.#stallMs = this.recentStallMs(nowMs)
      this.#resumedMs = nowMs
    }
    this.#tickDueMs = nowMs + intervalMs
    return lateMs
  }

  /** Records the `groups` whose majority does not respond at present. */
  reportCutOff(nowMs: number, groups: readonly number[]): void {
    if (groups.some((group) => !this.#lostGroups.includes(group))) {
      this.cutOffAtMs = Math.max(this.cutOffAtMs, nowMs)
      if (!this.hasJustStalled(nowMs)) this.#partitionedAtMs = this.cutOffAtMs
    }
    this.#lostGroups = groups
    if (groups.length > 0) this.#expectRetransmissions(nowMs, nowMs - this.cutOffAtMs + noticeMs)
  }

  /** Records whether this node is isolated at present. */
  reportIsolation(nowMs: number, isIsolated: boolean): void {
    if (isIsolated) this.#isolatedUntilMs = Number.POSITIVE_INFINITY
    else if (this.isIsolated) this.#isolatedUntilMs = nowMs
  }

  /**
   * Records a stall in which the machine received nothing. Input from its backlog does not prove that a client is still there.
   */
  reportFreeze(nowMs: number, stallMs: number): void {
    this.cutOffAtMs = nowMs + backlogMsMax
    this.#partitionedAtMs = this.cutOffAtMs
    this.#expectRetransmissions(nowMs, stallMs)
  }

  /** TCP doubles its pauses, so after a partition the next retransmission comes within the time that the partition lasted. */
  #expectRetransmissions(nowMs: number, lastedMs: number): void {
    const byMs = nowMs + Math.min(lastedMs, retransmissionMsMax)
    this.#retransmittedByMs = Math.max(this.#retransmittedByMs, byMs)
  }

  /**
   * Whether a stall has just ended. An overdue tick counts too, because after a stall input may be read before the timer fires.
   */
  hasJustStalled(nowMs: number): boolean {
    return nowMs - this.#tickDueMs >= stallMsMin || nowMs - this.#resumedMs < backlogMsMax
  }

  /** Returns the time since which input that is read now may have waited in its socket. */
  unreadSinceMs(nowMs: number): number {
    return nowMs - this.#resumedMs < backlogMsMax ? this.#stalledAtMs : Math.min(nowMs, this.#tickDueMs)
  }

  /** The length of the stall that `hasJustStalled` reports. Without one, it is below `stallMsMin`. */
  recentStallMs(nowMs: number): number {
    return Math.max(nowMs - this.#tickDueMs, nowMs - this.#resumedMs < backlogMsMax ? this.#stallMs : 0)
  }

  get isCutOff(): boolean {
    return this.#lostGroups.length > 0
  }

  get isIsolated(): boolean {
    return this.#isolatedUntilMs === Number.POSITIVE_INFINITY
  }

  /** Whether a client that was last heard at `heardMs` may have given up while its close could not arrive. */
  mayHaveMissedClose(heardMs: number, nowMs: number): boolean {
    return heardMs < this.cutOffAtMs || this.#hasIsolationOutlasted(heardMs, nowMs)
  }

  /** Whether input that is read now may have been sent into a partition, if its connection was last heard at `heardMs`. */
  mayBeRetransmitted(heardMs: number, nowMs: number): boolean {
    if (nowMs >= this.#retransmittedByMs) return false
    // Input that arrives during an isolation shows that the isolation has spared this client.
    return this.isIsolated ? heardMs < this.cutOffAtMs : this.mayHaveMissedClose(heardMs, nowMs)
  }

  /** Whether a partition may still hide the close of a connection that was last heard at `heardMs`. */
  mayHideClose(heardMs: number, nowMs: number): boolean {
    if (nowMs >= this.#retransmittedByMs) return false
    return heardMs < this.#partitionedAtMs || this.#hasIsolationOutlasted(heardMs, nowMs)
  }

  /** Whether an isolation went on for so long after `heardMs` that a client may have given up in it. */
  #hasIsolationOutlasted(heardMs: number, nowMs: number): boolean {
    return heardMs + delayMsMin <= Math.min(nowMs, this.#isolatedUntilMs)
  }
}

const all = new WeakMap<Time, Outages>()

/** Returns the outages that belong to `time`. All parts of a node use the same `Time`, so they share one object. */
export function outagesOf(time: Time): Outages {
  let outages = all.get(time)
  if (outages === undefined) {
    outages = new Outages()
    all.set(time, outages)
  }
  return outages
}
