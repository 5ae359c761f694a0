import { present } from '../../base/util/index.ts'
import type { SourceNode } from '../plan/index.ts'

/** The mark of an idle partition moves in these steps. */
const idleStepMs = 1_000
/** When all senders were idle and one gets records, the others have this long to report that they have got some too. */
const wakeMs = 2_000

/** What a task tells its receivers about time. */
export interface Mark {
  readonly watermarkMs: number
  /** Set while the task is idle. Receivers need not wait for it up to this time. */
  readonly idleUntilMs?: number | undefined
  /** Set once all sources before the task have ended. It is their greatest event time. */
  readonly inputEndMs?: number | undefined
}

export const noMark: Mark = { watermarkMs: Number.NEGATIVE_INFINITY }

type TimeOptions = Pick<SourceNode, 'isTable' | 'delayMs' | 'idleMs' | 'closeByClock'>

/** The time of a source partition. Its watermark is a function of the records alone, unless it follows the clock. */
export class SourceTime {
  /** The greatest event time. */
  latestMs: number = Number.NEGATIVE_INFINITY
  nowMs = 0
  /** The wall clock at the last record. */
  readMs = 0
  hasEnded = false
  readonly #node: TimeOptions
  readonly #isBatch: boolean
  /**
   * How long the partition has had no records. Only time at its known end counts: while a broker is away, producers hold records
   * that are about to arrive.
   */
  #silenceMs = 0
  #atEndMs: number | undefined
  #idle: (Mark & { readonly nowMs: number }) | undefined

  constructor(node: TimeOptions, isBatch: boolean) {
    this.#node = node
    this.#isBatch = isBatch
  }

  /** The watermark that follows from the records. A batch job has none before its end, so that none of its input is late. */
  get watermarkMs(): number {
    return this.#isBatch ? Number.NEGATIVE_INFINITY : this.latestMs - this.#node.delayMs
  }

  get mark(): Mark {
    if (this.hasEnded) return { watermarkMs: Number.POSITIVE_INFINITY, inputEndMs: this.latestMs }
    return this.#idle ?? { watermarkMs: this.watermarkMs }
  }

  onRecord(timeMs: number): void {
    // A record that does not advance a table's time does not end its idleness. Otherwise a table whose rows change while its time
    // stands still would hold back its joins for ever.
    if (this.#node.isTable && timeMs <= this.latestMs) return
    this.readMs = this.nowMs
    if (timeMs > this.latestMs) this.latestMs = timeMs
    this.#silenceMs = 0
    this.#atEndMs = undefined
    this.#idle = undefined
  }

  /**
   * Tracks idleness. A watermark that follows the clock moves at its speed but does not jump to it, so a pause in old data closes
   * few windows.
   */
  onClock(nowMs: number, isAtEnd: boolean): void {
    if (this.#isBatch) return
    if (isAtEnd) this.#silenceMs += Math.max(0, nowMs - (this.#atEndMs ?? nowMs))
    this.#atEndMs = isAtEnd ? nowMs : undefined
    if (!isAtEnd || this.#silenceMs < this.#node.idleMs) return
    if (this.#idle !== undefined && Math.abs(nowMs - this.#idle.nowMs) < idleStepMs) return
    const idleUntilMs = Math.max(this.watermarkMs, nowMs - this.#node.delayMs)
    const elapsedMs = this.#node.closeByClock ? Math.max(0, nowMs - this.readMs) : 0
    this.#idle = { watermarkMs: Math.min(this.watermarkMs + elapsedMs, idleUntilMs), idleUntilMs, nowMs }
  }
}

interface Sender {
  /** True if the sender can move the watermark, and not only hold it back. */
  readonly setsTime: boolean
  /** True if the sender's partition is one that its source has gained since the first start. */
  readonly isAdded: boolean
}

/** The time of a task behind a shuffle: the least watermark of its active senders, or the greatest if all are idle. */
export class ShuffleTime {
  /** The watermark, which never decreases. */
  watermarkMs: number = Number.NEGATIVE_INFINITY
  /** No active sender has a record before this time to send. It is beyond the watermark while the input is idle. */
  quietUntilMs: number = Number.NEGATIVE_INFINITY
  /** The senders by their numbers, each with its last mark. */
  readonly #senders = new Map<number, Sender & { mark: Mark }>()
  #heldUntilMs = Number.NEGATIVE_INFINITY

  /** The last marks, indexed by the numbers of their senders. */
  get marks(): (Mark | undefined)[] {
    const marks: Mark[] = []
    for (const [number, { mark }] of this.#senders) marks[number] = mark
    return [...marks]
  }

  /** The least `idleUntilMs` of all senders, or undefined unless all are idle. */
  get idleUntilMs(): number | undefined {
    let leastMs = Number.POSITIVE_INFINITY
    for (const { mark } of this.#senders.values()) {
      const { idleUntilMs } = mark
      if (idleUntilMs === undefined) return undefined
      leastMs = Math.min(leastMs, idleUntilMs)
    }
    return leastMs
  }

  /** The greatest `inputEndMs` of all senders, or undefined unless all have one. */
  get inputEndMs(): number | undefined {
    let greatestMs = Number.NEGATIVE_INFINITY
    for (const { mark } of this.#senders.values()) {
      const { inputEndMs } = mark
      if (inputEndMs === undefined) return undefined
      greatestMs = Math.max(greatestMs, inputEndMs)
    }
    return greatestMs
  }

  has(number: number): boolean {
    return this.#senders.has(number)
  }

  /** Adds a sender, for which the watermark waits from now on. */
  add(number: number, sender: Sender, mark: Mark): void {
    this.#senders.set(number, { ...sender, mark })
  }

  onMark(number: number, mark: Mark, nowMs: number): void {
    if (mark.idleUntilMs === undefined && this.#isAsleep()) this.#heldUntilMs = nowMs + wakeMs
    present(this.#senders.get(number), 'a mark has a known sender').mark = mark
    this.onClock(nowMs)
  }

  onClock(nowMs: number): void {
    let leastMs = Number.POSITIVE_INFINITY
    let greatestMs = Number.NEGATIVE_INFINITY
    for (const { mark, setsTime } of this.#senders.values()) {
      const { watermarkMs, idleUntilMs } = mark
      const isLeftOut = idleUntilMs !== undefined && nowMs >= this.#heldUntilMs
      leastMs = Math.min(leastMs, isLeftOut ? idleUntilMs : watermarkMs)
      if (setsTime) greatestMs = Math.max(greatestMs, watermarkMs)
    }
    this.quietUntilMs = leastMs
    this.watermarkMs = Math.max(this.watermarkMs, Math.min(leastMs, greatestMs))
  }

  /** Whether all senders are idle, or are new and have had no record. */
  #isAsleep(): boolean {
    for (const { mark, isAdded } of this.#senders.values())
      if (mark.idleUntilMs === undefined && !(isAdded && mark.watermarkMs === noMark.watermarkMs))
        return false
    return true
  }
}
