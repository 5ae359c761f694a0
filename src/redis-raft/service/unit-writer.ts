import { sleep, type Time } from '../../base/io/index.ts'
import { assert, isQuorateError, present } from '../../base/util/index.ts'
import type { Dataset, Effects } from '../../redis/dataset/index.ts'
import { entryHeadBytes, type Group, SentEntries } from '../../replication/groups/index.ts'
import { type LogRecord, partsOf, type RedisMachine } from '../log/index.ts'
import { waitMsMax } from './call.ts'

export interface UnitWriterOptions {
  readonly group: Pick<Group<void>, 'propose' | 'term' | 'holdsEntry'>
  readonly machine: RedisMachine
  readonly dataset: Dataset
  readonly time: Time
  readonly partBytesMax: number
  /** The time of the databases. */
  nowMs(): number
  /** Runs `work` while no command is paused. */
  betweenCommands(work: () => void): unknown
}

/** What became of a commit unit. `lost`: it is in no log. `unknown`: it may be committed, now or later. */
export type Fate = 'committed' | 'lost' | 'unknown'

interface Waiter {
  readonly sinceMs: number
  readonly settled: (fate: Fate) => void
}

/** Effects, notices and results that take effect together, and the calls that wait for that. */
export class CommitUnit {
  readonly items: (Effects | LogRecord)[] = []
  /** An estimate of the size of `items`. */
  bytes = 0
  #fate: Fate | undefined
  #waiting: Waiter[] = []

  /**
   * Calls `settled` once, in a microtask: with the unit's fate, or with `unknown` if `expire` is called with a time after
   * `sinceMs`.
   */
  wait(sinceMs: number, settled: (fate: Fate) => void): void {
    if (this.#fate === undefined) this.#waiting.push({ sinceMs, settled })
    else tell([{ sinceMs, settled }], this.#fate)
  }

  get waitingCount(): number {
    return this.#waiting.length
  }

  settle(fate: Fate): void {
    this.#fate ??= fate
    tell(this.#waiting.splice(0), fate)
  }

  expire(beforeMs: number): void {
    const late = this.#waiting.filter(({ sinceMs }) => sinceMs < beforeMs)
    if (late.length > 0) this.#waiting = this.#waiting.filter(({ sinceMs }) => sinceMs >= beforeMs)
    tell(late, 'unknown')
  }

  /** Yields the unit's records. The bytes of each are valid only until the next one is read. */
  *records(): Iterable<LogRecord> {
    for (const item of this.items) {
      if ('undo' in item) for (const effects of item.chunks('shared')) yield { effects }
      else yield item
    }
  }

  commit(): void {
    for (const item of this.items) if ('undo' in item) item.commit()
  }

  undo(): void {
    for (const item of this.items.toReversed()) if ('undo' in item) item.undo()
  }
}

/** Group commit: a unit waits up to `gatherMsMax` for more calls, or until it has `gatheredCountMax` calls or changes. */
const gatherMsMax = 1
const gatheredCountMax = 128
/** New calls wait while the open unit is larger than this. */
const openBytesMax = 16 * 1024 * 1024
const retryMs = 200
const recordBytes = 32

/** Logs the effects of one term. One commit unit is in flight, while the next one is open. */
export class UnitWriter {
  readonly #options: UnitWriterOptions
  readonly #term: number
  readonly #sentEntries = new SentEntries((index) => this.#options.group.holdsEntry(index))
  #open = new CommitUnit()
  #inFlight: CommitUnit | undefined
  /** The checksums of the data after the last committed unit, and after the last sealed unit. */
  #committedChecksum: number
  #sealedChecksum: number
  #sealedChangeCount: number
  /**
   * When the last part was applied, or a paused command last kept a unit from being sealed. No call gives up until `waitMsMax`
   * after this time.
   */
  #advancedMs = Number.NEGATIVE_INFINITY
  #isBehindCommand = false
  #isWriting = false
  #isEnded = false

  constructor(options: UnitWriterOptions) {
    this.#options = options
    this.#term = options.group.term
    this.#committedChecksum = options.dataset.checksum
    this.#sealedChecksum = this.#committedChecksum
    this.#sealedChangeCount = options.dataset.changeCount
    assert(options.dataset.pendingBytes === 0, 'a term begins without uncommitted effects')
  }

  /** The estimated size of the open unit. Within a task it only rises, with each effect and notice. */
  get openBytes(): number {
    return this.#open.bytes + this.#options.dataset.pendingBytes
  }

  get isBehind(): boolean {
    return this.openBytes > openBytesMax
  }

  get unitCount(): number {
    return Number(this.#inFlight !== undefined) + Number(this.#hasChanges())
  }

  get inFlight(): CommitUnit | undefined {
    return this.#inFlight
  }

  #hasChanges(): boolean {
    // Calls may wait for changes that a script has undone since.
    return this.#options.dataset.isDirty || this.#open.items.length > 0 || this.#open.waitingCount > 0
  }

  /** Makes sure that the open unit will be written, and returns it. Returns undefined if there are no changes to write. */
  flush(): CommitUnit | undefined {
    if (!this.#hasChanges()) return undefined
    if (!this.#isWriting) void this.#write()
    return this.#open
  }

  /** Adds a record to the open unit. A notice keeps its place among the effects. */
  add(record: LogRecord): void {
    if ('notice' in record) this.#cut()
    this.#open.items.push(record)
    this.#open.bytes += recordBytes + bytesOf(record)
  }

  /** Call it when the unit in flight is applied. */
  committed(): void {
    const unit = present(this.#inFlight, 'a commit of this term is that of the unit in flight')
    this.#inFlight = undefined
    this.#committedChecksum = this.#sealedChecksum
    unit.commit()
    unit.settle('committed')
  }

  tick(nowMs: number): void {
    if (this.#isBehindCommand) this.#advancedMs = nowMs
    if (nowMs - this.#advancedMs < waitMsMax) return
    this.#inFlight?.expire(nowMs - waitMsMax)
    this.#open.expire(nowMs - waitMsMax)
  }

  /** Stops proposing. The unit in flight may still be committed. */
  end(): void {
    this.#isEnded = true
    this.#open.settle('lost')
  }

  rollBack(fate: Fate): void {
    this.#cut()
    const [open, inFlight] = [this.#open, this.#inFlight]
    this.#open = new CommitUnit()
    this.#inFlight = undefined
    open.undo()
    inFlight?.undo()
    assert(this.#options.dataset.checksum === this.#committedChecksum, 'a rollback leaves the committed data')
    inFlight?.settle(fate)
    open.settle('lost')
  }

  #cut(): void {
    const { dataset } = this.#options
    if (!dataset.isDirty) return
    this.#open.bytes += dataset.pendingBytes
    this.#open.items.push(dataset.seal())
  }

  async #write(): Promise<void> {
    this.#isWriting = true
    while (!this.#isEnded && this.#hasChanges()) {
      await this.#gather()
      let parts: Iterable<Uint8Array> = []
      this.#isBehindCommand = true
      await this.#options.betweenCommands(() => {
        this.#isBehindCommand = false
        if (!this.#isEnded) parts = this.#seal()
      })
      for (const part of parts) if (!(await this.#propose(part))) break
    }
    this.#isWriting = false
  }

  /**
   * Waits briefly while more calls join the open unit. A durable write costs as much CPU time as dozens of requests, and clients
   * send their next request as soon as they have a reply.
   */
  async #gather(): Promise<void> {
    const { time } = this.#options
    const untilMs = time.monotonicMs() + gatherMsMax
    for (let before = -1; this.#open.waitingCount > before && !this.#isGathered();) {
      before = this.#open.waitingCount
      await time.yieldTurn()
      if (time.monotonicMs() >= untilMs) return
    }
  }

  /** Whether the open unit is large enough to write. The disk can then work while the next calls run. */
  #isGathered(): boolean {
    const changeCount = this.#options.dataset.changeCount - this.#sealedChangeCount
    return Math.max(this.#open.waitingCount, changeCount) >= gatheredCountMax
  }

  #seal(): Iterable<Uint8Array> {
    const { machine, dataset, partBytesMax, nowMs } = this.#options
    assert(this.#inFlight === undefined, 'one commit unit is in flight at a time')
    this.#cut()
    this.#sealedChecksum = dataset.checksum
    this.#sealedChangeCount = dataset.changeCount
    const unit = this.#open
    this.#open = new CommitUnit()
    this.#inFlight = unit
    return partsOf(unit.records(), {
      term: this.#term,
      sequence: machine.sequence + 1,
      timeMs: nowMs(),
      checksum: this.#sealedChecksum,
      partBytesMax,
      spaceBytes: entryHeadBytes,
    })
  }

  /**
   * Resolves with true when the part is applied, or with false at the end of the term. A retry may put the part into the log
   * twice, but it takes effect once.
   */
  async #propose(part: Uint8Array): Promise<boolean> {
    const { group, machine, time } = this.#options
    const sequence = machine.sequence + 1
    // Entries never change, so only the first attempt can make its entry in the buffer of the part.
    for (let hasHeadSpace = true; !this.#isEnded && machine.sequence < sequence; hasHeadSpace = false) {
      try {
        // A deposed leader must not forward its part: each replica would store it, only to ignore it.
        const options = { timeoutMs: waitMsMax, leaderTerm: this.#term, hasHeadSpace }
        const { index } = await group.propose(part, options)
        if (hasHeadSpace) this.#sentEntries.applied(index, part)
        this.#advancedMs = time.monotonicMs()
        break
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') this.end()
        else await sleep(time, retryMs)
      }
    }
    return !this.#isEnded
  }
}

/** Calls the waiters in a microtask, because a fate is decided while an entry is applied or undone, when no request may run. */
function tell(waiters: readonly Waiter[], fate: Fate): void {
  if (waiters.length === 0) return
  void Promise.resolve().then(() => {
    for (const { settled } of waiters) settled(fate)
  })
}

function bytesOf(record: LogRecord): number {
  if ('notice' in record) return record.notice.strings.reduce((sum, text) => sum + text.length, 0)
  return 'result' in record ? record.result.replies.length : record.effects.length
}
