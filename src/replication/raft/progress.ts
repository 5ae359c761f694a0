import { assert } from '../../base/util/index.ts'
import type { EntryId } from './contract.ts'

/**
 * The leader's view of one peer, which decides what to send next.
 *
 * - probe: the last matching index is unknown. One append at a time; the next one follows a response or a heartbeat.
 * - replicate: the logs match. Appends are pipelined, with at most `inflightMax` in flight.
 * - snapshot: the peer needs released entries. No appends until it has a snapshot.
 */
export class Progress {
  readonly #inflightMax: number
  /** The last index of each append in flight, in ascending order. */
  #inflight: number[] = []
  /** The appends in flight that were read from disk, with the size of their payloads. */
  #fromDisk: { readonly last: number; readonly bytes: number }[] = []
  #state: 'probe' | 'replicate' | 'snapshot' = 'probe'
  #match = 0
  #next: number
  /** A probe is in flight, so no other one is sent. */
  #isPaused = false
  #hasProbed = false
  /** How far the next refusal steps back when the log in memory cannot tell where the logs match. Doubles each time. */
  #stepBack = 1
  isLearner: boolean
  /** First index that is being read from disk for this peer. */
  reading: number | undefined
  /** Send an append even without new entries. Its response shows whether the peer lost something. */
  isPingDue = false
  /** Commit index that was last sent to the peer. */
  commitSent = 0
  /** Where the last append ended. */
  sentEnd: EntryId | undefined
  /** Latest heartbeat round that the peer acknowledged. */
  ackedRound = 0
  silentTicks = 0
  /** Index of a delivered snapshot, until the peer reports that it is installed. */
  snapshotDelivered: number | undefined
  #snapshotTicks = 0

  constructor(next: number, inflightMax: number, isLearner: boolean) {
    assert(next > 0, 'the first index to send is at least 1')
    assert(inflightMax > 0, 'at least one append may be in flight')
    this.#next = next
    this.#inflightMax = inflightMax
    this.isLearner = isLearner
  }

  get state(): 'probe' | 'replicate' | 'snapshot' {
    return this.#state
  }

  /** Highest index that is known to be durable on the peer and equal to the leader's log. */
  get match(): number {
    return this.#match
  }

  /** Index of the next entry to send. */
  get next(): number {
    return this.#next
  }

  get inflight(): number {
    return this.#inflight.length
  }

  /** Bytes in flight that were read from disk. */
  get bytesFromDisk(): number {
    return this.#fromDisk.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /** A probe was sent and has no response yet. */
  get hasProbed(): boolean {
    return this.#hasProbed
  }

  get canSend(): boolean {
    if (this.reading !== undefined || this.#state === 'snapshot') return false
    return this.#state === 'probe' ? !this.#isPaused : this.#inflight.length < this.#inflightMax
  }

  /** Records an append that ends at `last`. */
  sent(last: number): void {
    assert(this.canSend, 'an append is sent only when the state allows it')
    assert(last + 1 >= this.#next, 'appends move forward')
    this.isPingDue = false
    if (this.#state === 'probe') {
      this.#isPaused = true
      this.#hasProbed = true
    } else if (last >= this.#next) {
      this.#inflight.push(last)
      this.#next = last + 1
    }
  }

  /** The last append had this many bytes from disk. */
  sentFromDisk(bytes: number): void {
    if (this.#state === 'replicate') this.#fromDisk.push({ last: this.#next - 1, bytes })
  }

  /** The peer has all entries up to `index`. Returns whether the match index advanced. */
  acknowledged(index: number): boolean {
    assert(index >= 0, 'an index is not negative')
    let freed = 0
    while (freed < this.#inflight.length && (this.#inflight[freed] as number) <= index) freed++
    if (freed > 0) this.#inflight.splice(0, freed)
    if (this.#fromDisk.length > 0) this.#fromDisk = this.#fromDisk.filter(({ last }) => last > index)
    const isAdvanced = index > this.#match
    this.#match = Math.max(this.#match, index)
    this.#next = Math.max(this.#next, this.#match + 1)
    return isAdvanced
  }

  becomeReplicate(): void {
    this.#enter('replicate')
    this.#next = this.#match + 1
    this.#stepBack = 1
  }

  becomeProbe(next: number): void {
    assert(next > this.#match, 'matching entries are not probed again')
    this.#enter('probe')
    this.#next = next
  }

  /** Sends no further probe until the peer responds. */
  pause(): void {
    assert(this.#state === 'probe', 'only a probe can be paused')
    this.#isPaused = true
  }

  becomeSnapshot(): void {
    this.#enter('snapshot')
  }

  /** The peer responds, so the appends in flight may be lost. Allows another one. */
  resume(): void {
    this.#isPaused = false
    if (this.#inflight.length === this.#inflightMax) this.#inflight.shift()
  }

  /** The peer has at most the entries up to `index`. Logs are compared again from `next` on. */
  resetMatch(index: number, next: number): void {
    this.#match = Math.min(this.#match, index)
    this.becomeProbe(Math.max(next, this.#match + 1))
  }

  /** Counts a tick and returns the ticks since the snapshot was delivered. */
  countSnapshotTick(): number {
    assert(this.snapshotDelivered !== undefined, 'a snapshot was delivered')
    return ++this.#snapshotTicks
  }

  /** Number of entries to step back: 1, 2, 4 and so on. */
  nextStepBack(): number {
    const step = this.#stepBack
    this.#stepBack = Math.min(this.#stepBack * 2, 0x1_0000_0000)
    return step
  }

  #enter(state: 'probe' | 'replicate' | 'snapshot'): void {
    this.#state = state
    this.#inflight = []
    this.#fromDisk = []
    this.#isPaused = false
    this.#hasProbed = false
    this.snapshotDelivered = undefined
    this.#snapshotTicks = 0
  }
}
