import type { Time } from '../../base/io/index.ts'
import { copyBytes } from '../../base/util/index.ts'
import type { LogListener, RedisMachine } from '../log/index.ts'
import { type LogTail, tailWaitMs } from './log-tail.ts'
import { RecentEvents, type TailRequest, type TailResponse } from './recent-events.ts'

type EventListener = Pick<LogListener, 'termBegan' | 'skipped' | 'notice' | 'result'>

interface LogEventsOptions {
  readonly time: Time
  readonly tail: LogTail
  readonly listener: EventListener
  /** Returns the fields of the tail request with which this node reads the events of its own replica. */
  own(): Omit<TailRequest, 'after'>
}

/**
 * One stream of log events for this node, from its replica or from the tail. When a replica comes or goes, the stream continues
 * at the same index, so its clients notice nothing.
 */
export class LogEvents {
  /** True if the events come from this node's replica, false if from the tail. */
  isLocal = false
  readonly #options: LogEventsOptions
  readonly #recent = new RecentEvents()
  /** For each tail request that waits for a notice, a function that ends the wait. */
  readonly #waiting = new Set<() => void>()
  /** The tail has passed on the events up to this index. */
  #tailedIndex = 0
  /** The index of the entry with the replica's latest event. */
  #eventIndex = 0
  #hasNotice = false

  constructor(options: LogEventsOptions) {
    this.#options = options
  }

  /** Sets whether the replica keeps its recent events for other nodes. */
  keep(isWanted: boolean, machine: RedisMachine): void {
    if (isWanted === this.#recent.isKeeping) return
    this.#recent.restart(isWanted ? Math.max(machine.appliedIndex, this.#eventIndex) : undefined)
  }

  /** Switches the stream to the replica. If that would lose events, it switches only with `isUrgent`. */
  useReplica(machine: RedisMachine | undefined, isUrgent: boolean): void {
    const { tail, own, listener } = this.#options
    if (this.isLocal) return
    const after = tail.position
    if (after !== undefined && machine !== undefined) {
      const response = this.#read({ ...own(), after }, machine)
      if (this.#eventIndex > machine.appliedIndex || (response.hasGap && !isUrgent)) return
      if (!tail.take(response, after)) return
    }
    this.#tailedIndex = tail.end() ?? 0
    this.isLocal = true
    // The replica entered its term while nobody listened, so the term is reported here. No call is open, or the tail would have
    // run.
    if (after === undefined && machine !== undefined && machine.appliedTerm > 0)
      listener.termBegan(machine.appliedTerm)
  }

  /**
   * Switches the stream to the tail. In the middle of an entry it switches only with `isUrgent`, and loses the entry's other
   * events.
   */
  useTail(machine: RedisMachine, isUrgent: boolean): void {
    const { tail, listener } = this.#options
    const isWithinEntry = this.#eventIndex > machine.appliedIndex
    if (!this.isLocal || (isWithinEntry && !isUrgent)) return
    this.isLocal = false
    if (isWithinEntry) listener.skipped()
    tail.position = Math.max(machine.appliedIndex, this.#eventIndex, this.#tailedIndex)
    tail.need()
  }

  /** Drops the kept events. Call it when the replica has ended. */
  forget(): void {
    this.#recent.restart(undefined)
    this.#eventIndex = 0
  }

  /** The listener of the replica's state machine. */
  listenerOf(machine: () => RedisMachine): EventListener & { applied(): void } {
    const { listener } = this.#options
    const recent = this.#recent
    const isNew = (): boolean => this.isLocal && this.#eventIndex > this.#tailedIndex
    let wasKeeping = false
    return {
      termBegan: (term) => {
        if (wasKeeping) recent.restart(machine().appliedIndex)
        wasKeeping = false
        if (this.isLocal) listener.termBegan(term)
      },
      skipped: () => {
        wasKeeping ||= recent.isKeeping
        // Until the snapshot is complete, every request has a gap.
        if (wasKeeping) recent.restart(Number.MAX_SAFE_INTEGER)
        this.#eventIndex = 0
        if (this.isLocal) listener.skipped()
      },
      notice: (notice) => {
        this.#eventIndex = machine().appliedIndex + 1
        this.#hasNotice = true
        if (recent.isKeeping) recent.add({ index: this.#eventIndex, notice })
        if (isNew()) listener.notice(notice)
      },
      result: (result) => {
        this.#eventIndex = machine().appliedIndex + 1
        if (recent.isKeeping)
          recent.add({ index: this.#eventIndex, result: { ...result, replies: copyBytes(result.replies) } })
        if (isNew()) listener.result(result)
      },
      applied: () => {
        if (this.#hasNotice) for (const end of this.#waiting) end()
        this.#hasNotice = false
      },
    }
  }

  /**
   * Returns the leader's response to a tail request. With `mayWait`, a request with nothing urgent to fetch waits a moment for a
   * notice.
   */
  async respond(request: TailRequest, machine: RedisMachine, mayWait: boolean): Promise<TailResponse> {
    this.keep(true, machine)
    const response = this.#read(request, machine)
    const isUrgent =
      request.after === undefined ||
      response.hasGap ||
      response.term > request.term ||
      response.term === 0 ||
      response.events.some((event) => 'notice' in event)
    if (isUrgent || !mayWait) return response
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel()
        this.#waiting.delete(end)
        resolve()
      }
      const timer = this.#options.time.startTimer(tailWaitMs, end)
      this.#waiting.add(end)
    })
    return this.#read(request, machine)
  }

  #read(request: TailRequest, { appliedIndex: index, appliedTerm: term }: RedisMachine): TailResponse {
    return this.#recent.read(request, { index, term })
  }
}
