import { sleep, type Time } from '../../../base/io/index.ts'
import { assert, isQuorateError } from '../../../base/util/index.ts'

/**
 * `serving`: committed entries are applied, and the state can be read.
 * `replacing`: a snapshot replaces the state, because the leader no longer has the log that would continue it.
 * `lost`: the state was wrong and is discarded. Clients are refused until a snapshot of the leader has replaced it.
 */
export type StatePhase = 'serving' | 'replacing' | 'lost'

export interface StateConditionOptions {
  readonly time: Time
  /** Both resolve when the change is durable. */
  markStateLost(): Promise<void>
  clearStateLost(): Promise<void>
  failed(error: unknown): void
}

const diskFullRetryMs = 1_000

/**
 * Whether the state of this replica can be used. Log, term and vote are not affected: a replica without a state still votes and
 * acknowledges entries.
 *
 * A mark in the data directory records a lost state. It is durable before a new state is requested, and is cleared only when the
 * new state is durable. So a restart in between neither uses the wrong state nor forgets to request a new one.
 */
export class StateCondition {
  /** Only in `serving` is the state read, saved and applied to. */
  phase: StatePhase = 'serving'
  readonly #options: StateConditionOptions
  /** Whether a snapshot is replacing a lost state. */
  #isRepairing = false
  #isMarked = false
  #marking: Promise<void> = Promise.resolve()
  #leastIndex = 0
  #lossCount = 0
  #isOnProbation = false
  #isStopped = false

  constructor(options: StateConditionOptions) {
    this.#options = options
  }

  /** A snapshot is replacing the state. */
  get isInstalling(): boolean {
    return this.phase === 'replacing' || this.#isRepairing
  }

  /** The state is lost and the mark is durable, so a new state may be requested. */
  get needsState(): boolean {
    return this.phase === 'lost' && this.#isMarked
  }

  /** The new state must not be older than this index, because clients have already read the state there. */
  get leastIndex(): number {
    return this.#leastIndex
  }

  /** Losses since the start. A snapshot that was begun before the last loss contains the wrong state. */
  get lossCount(): number {
    return this.#lossCount
  }

  /** Whether the state was repaired and no majority has confirmed it yet. If it is wrong as well, the node stops. */
  get isOnProbation(): boolean {
    return this.#isOnProbation
  }

  /**
   * Gives up a wrong state. The mark is set after `discard` has resolved, which it does when the state cannot be read any more.
   */
  lose(leastIndex: number, discard: () => Promise<void>): void {
    this.#lose(leastIndex)
    this.#marking = this.#discardAndMark(discard).catch((error: unknown) => this.#options.failed(error))
  }

  /** The state was lost before this start, and the mark is still there. */
  resumeLost(leastIndex: number): void {
    this.#lose(leastIndex)
    this.#isMarked = true
  }

  /** Resolves when no mark is being written. The store must not be changed before. */
  async marked(): Promise<void> {
    await this.#marking
  }

  /** A snapshot replaces the state from now on. Also called when a full disk interrupted that, and it starts again. */
  beginInstall(): void {
    if (this.phase === 'lost') this.#isRepairing = true
    else this.phase = 'replacing'
  }

  /** The new state is complete and durable. */
  replaced(): void {
    assert(this.phase === 'replacing', 'a lost state is repaired')
    this.phase = 'serving'
  }

  /** The new state is complete and durable, and takes the place of a lost one. */
  async repaired(): Promise<void> {
    assert(this.#isRepairing && this.#isMarked, 'only a marked state is repaired')
    await this.#options.clearStateLost()
    this.#isMarked = false
    this.#isRepairing = false
    this.#isOnProbation = true
    this.phase = 'serving'
  }

  /** A majority has the digest of this replica. */
  confirmed(): void {
    this.#isOnProbation = false
  }

  /** Resolves when nothing is written any more. The mark is then durable, unless the disk is full. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#marking
  }

  #lose(leastIndex: number): void {
    assert(this.phase === 'serving', 'only a state in use is lost')
    this.phase = 'lost'
    this.#leastIndex = leastIndex
    this.#lossCount++
  }

  async #discardAndMark(discard: () => Promise<void>): Promise<void> {
    await discard()
    for (;;) {
      try {
        await this.#options.markStateLost()
        this.#isMarked = true
        return
      } catch (error) {
        if (!isQuorateError(error, 'disk-full')) throw error
        if (this.#isStopped) return
        await sleep(this.#options.time, diskFullRetryMs)
      }
    }
  }
}
