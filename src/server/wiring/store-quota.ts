import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { GroupZero } from './group-zero.ts'

export interface MeasuredStore {
  readonly revision: number
  readonly compactRevision: number
  /** Bytes in use on disk, plus changes that are not written yet. Free pages do not count, and jobs have their own quota. */
  usedBytes(): number
  /** Whether this node has proposed commands that are not applied yet. */
  hasWritesUnderWay(): boolean
  monotonicMs(): number
}

/** If the write that got the exception has made no revision in this time, it has failed, and another gets the exception. */
const exceptionMs = 1_000
/** A write goes to the log, and then to the store. */
const copiesOnDisk = 2

/** The quota for the store of group 0. */
export function quotaOf({ node, core, backend }: GroupZero, bytes: number, time: Time): StoreQuota {
  return new StoreQuota(bytes, {
    get revision() {
      return core.revision
    },
    get compactRevision() {
      return core.compactRevision
    },
    usedBytes() {
      const { used, jobs } = backend.sizeBytes()
      return used - jobs + core.pending.bytes
    },
    hasWritesUnderWay: () => node.group.status().queues.waiting?.size !== 0,
    monotonicMs: () => time.monotonicMs(),
  })
}

/**
 * Limits the size of the store (`--quota-backend-bytes`). A write that would exceed the quota fails. After that, every write that
 * adds data fails until there is space for the first one again. A compaction frees space, and no alarm has to be disarmed. Only
 * used pages count, because the store fills its free pages before it grows.
 *
 * The same writes fail while the disks have only the reserve for deletions left, with or without a quota. So does the
 * part of a burst that would take this reserve before the disk is measured again.
 *
 * One exception avoids a deadlock. Data that the newest change replaced can be removed only by a compaction at a later revision.
 * So when everything up to the newest revision is compacted, one write is accepted although the store is full.
 */
export class StoreQuota {
  /** In bytes; 0: no quota. */
  readonly bytes: number
  readonly #store: MeasuredStore
  /** The size at the last measurement, plus all reservations since. */
  #usedBytes = 0
  /** Size of the largest rejected write; 0 when there is space for it again. */
  #rejectedBytes = 0
  /** When the last exception was granted. */
  #exception = { revision: 0, atMs: 0 }
  #isDiskShort = false
  /** The bytes reserved since the disk was last measured, and their limit. */
  #burst = { bytes: 0, bytesMax: Number.POSITIVE_INFINITY }

  constructor(bytes: number, store: MeasuredStore) {
    this.bytes = bytes
    this.#store = store
    this.measure()
  }

  get isExceeded(): boolean {
    return this.#rejectedBytes > 0 || this.#isDiskShort
  }

  /** Measures the store, and returns the free part of the quota. 0 while writes are refused for it, and without a quota. */
  freeBytes(): number {
    this.measure()
    return this.#rejectedBytes > 0 ? 0 : Math.max(0, this.bytes - this.#usedBytes)
  }

  setDiskShort(isShort: boolean): void {
    this.#isDiskShort = isShort
  }

  /** Sets the limit for the next burst. Keys may take `spareBytes` of the disk, and `queuedBytes` still wait for the log. */
  diskMeasured(spareBytes: number, queuedBytes: number): void {
    // The writes of the last burst may not even have reached the log's queue.
    const unseenBytes = Math.max(queuedBytes, this.#burst.bytes)
    this.#burst = { bytes: 0, bytesMax: spareBytes / copiesOnDisk - unseenBytes }
  }

  /** Reserves space for a write that adds up to `bytes`. Error: `disk-full`. */
  reserve(bytes: number): void {
    if (bytes === 0) return
    // Measuring costs more than a write, so do it only when the estimate exceeds the quota.
    if (this.bytes > 0 && !this.#hasSpace(bytes)) {
      this.#rejectedBytes = Math.max(this.#rejectedBytes, bytes)
      this.measure()
    }
    if (this.isExceeded && !this.#grantException()) {
      const text = this.#isDiskShort
        ? 'the disk has space only for deletions; delete data and compact the keys, or enlarge the disk'
        : `the store has ${this.#usedBytes} bytes of ${this.bytes}; compact it, or raise --quota-backend-bytes`
      throw new QuorateError('disk-full', text)
    }
    if (!this.isExceeded && this.#isBurstTooLarge(bytes))
      throw new QuorateError(
        'disk-full',
        'the writes under way need the remaining disk space; delete data and compact the keys, or enlarge the disk',
      )
    this.#burst.bytes += bytes
    this.#usedBytes += bytes
  }

  /** Measures the store and accepts writes again if there is space. */
  measure(): void {
    if (this.bytes === 0) return
    this.#usedBytes = this.#store.usedBytes()
    if (this.#hasSpace(this.#rejectedBytes)) this.#rejectedBytes = 0
  }

  /** Writes that follow one another are no burst: the measurements keep up with them. */
  #isBurstTooLarge(bytes: number): boolean {
    return this.#burst.bytes + bytes > this.#burst.bytesMax && this.#store.hasWritesUnderWay()
  }

  #grantException(): boolean {
    const { revision, compactRevision } = this.#store
    const atMs = this.#store.monotonicMs()
    const isTaken = this.#exception.revision === revision && atMs - this.#exception.atMs < exceptionMs
    if (compactRevision < revision || isTaken) return false
    this.#exception = { revision, atMs }
    return true
  }

  #hasSpace(bytes: number): boolean {
    return this.#usedBytes + bytes < this.bytes
  }
}
