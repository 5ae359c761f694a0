import type { Logger } from '../../../base/io/index.ts'
import { assert, isQuorateError } from '../../../base/util/index.ts'
import type { InstallOperation, StorageOperation, WriteOperation } from '../../raft/index.ts'
import type { WriteAheadLog } from '../../wal/index.ts'

export interface StorageQueueOptions {
  readonly group: number
  readonly log: WriteAheadLog
  readonly logger: Logger
  install(operation: InstallOperation): Promise<void>
  completed(operation: StorageOperation): void
  /** `isDiskFull` has changed. */
  diskFull(): void
  failed(error: unknown): void
}

/** Ticks between attempts to install a snapshot on a full disk. Each attempt starts from the beginning, so it is expensive. */
const installRetryTicks = 10

/**
 * Executes the storage operations of raft in order, and reports their completion in the same order.
 *
 * - Log writes go to the write-ahead log at once. It merges waiting writes into one durable write.
 * - An install of a snapshot runs alone: it waits for all earlier operations, and later ones wait for it.
 * - If the disk is full, refused operations are kept in order and retried with the ticks. They were not reported as durable, so
 *   nothing was acknowledged. Any other failure is final.
 * - A hung disk is not a failure. `ticksUnderWay` shows how long that lasts.
 */
export class StorageQueue {
  readonly #options: StorageQueueOptions
  #queue: StorageOperation[] = []
  /** Writes that were passed to the log and are not yet durable. */
  #underWay: WriteOperation[] = []
  /**
   * Writes that failed because the disk is full, oldest first. An install that failed for that reason returns to the head of
   * `#queue`.
   */
  #refused: WriteOperation[] = []
  #ticksToInstall = 0
  #installing: InstallOperation | undefined
  #install: Promise<void> = Promise.resolve()
  #isDiskFull = false
  #ticksUnderWay = 0
  #isStopped = false

  constructor(options: StorageQueueOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#queue.length + this.#underWay.length + this.#refused.length
  }

  get isDiskFull(): boolean {
    return this.#isDiskFull
  }

  /**
   * Ticks since a log write last completed, or since the oldest unfinished one began if that is later. 0 if none is unfinished.
   */
  get ticksUnderWay(): number {
    return this.#ticksUnderWay
  }

  /** A snapshot waits to be installed, or is being installed. */
  get hasInstall(): boolean {
    return this.#installs().length > 0
  }

  /** Whether the file of the snapshot that ends at `index` is still needed for an install. */
  awaits(index: number): boolean {
    return this.#installs().some(({ snapshot }) => snapshot.end.index === index)
  }

  push(operation: StorageOperation): void {
    if (operation.kind === 'write' && operation.truncateAfter !== undefined) {
      this.#options.logger.log('info', 'log-truncated', { after: operation.truncateAfter })
    }
    this.#queue.push(operation)
    this.#pump()
  }

  /** Retries what a full disk refused. */
  tick(): void {
    this.#ticksUnderWay = this.#underWay.length === 0 ? 0 : this.#ticksUnderWay + 1
    this.#retry()
  }

  #retry(): void {
    const isBusy = this.#underWay.length > 0 || this.#installing !== undefined
    if (!this.#isDiskFull || this.#isStopped || isBusy) return
    this.#queue = [...this.#refused, ...this.#queue]
    this.#refused = []
    const [first] = this.#queue
    assert(first !== undefined, 'a full disk leaves an operation to retry')
    // Only the oldest operation is retried. The others follow when it succeeds.
    if (first.kind === 'install') {
      if (--this.#ticksToInstall <= 0) this.#startInstall(first)
      return
    }
    this.#queue.shift()
    this.#write(first)
  }

  stop(): void {
    this.#isStopped = true
    this.#queue = []
  }

  /** Resolves when no install is running. */
  async settle(): Promise<void> {
    await this.#install
  }

  #installs(): InstallOperation[] {
    const waiting = this.#queue.filter((operation) => operation.kind === 'install')
    return this.#installing === undefined ? waiting : [this.#installing, ...waiting]
  }

  #pump(): void {
    while (this.#installing === undefined && !this.#isDiskFull && !this.#isStopped) {
      const operation = this.#queue[0]
      if (operation === undefined) return
      if (operation.kind === 'install') {
        if (this.#underWay.length === 0) this.#startInstall(operation)
        return
      }
      this.#queue.shift()
      this.#write(operation)
    }
  }

  #write(operation: WriteOperation): void {
    this.#underWay.push(operation)
    const { group, log } = this.#options
    const { hardState, truncateAfter, entries } = operation
    log
      .write({ group, hardState, truncateAfter, entries })
      .then(
        () => this.#written(operation),
        (error: unknown) => this.#writeFailed(operation, error),
      )
      .catch((error: unknown) => this.#fail(error))
  }

  #written(operation: WriteOperation): void {
    const first = this.#underWay.shift()
    assert(first === operation, 'writes complete in order')
    this.#ticksUnderWay = 0
    if (this.#isStopped) return
    this.#completed(operation)
  }

  #completed(operation: StorageOperation): void {
    this.#setDiskFull(false)
    this.#options.completed(operation)
    this.#pump()
  }

  #setDiskFull(isFull: boolean): void {
    if (this.#isDiskFull === isFull) return
    this.#isDiskFull = isFull
    this.#options.diskFull()
  }

  #writeFailed(operation: WriteOperation, error: unknown): void {
    const first = this.#underWay.shift()
    assert(first === operation, 'writes fail in order')
    if (this.#isStopped) return
    if (!isQuorateError(error, 'disk-full')) {
      this.#fail(error)
      return
    }
    this.#refused.push(operation)
    this.#setDiskFull(true)
  }

  #startInstall(operation: InstallOperation): void {
    this.#installing = operation
    this.#queue.shift()
    this.#install = this.#options
      .install(operation)
      .then(
        () => {
          this.#installing = undefined
          if (!this.#isStopped) this.#completed(operation)
        },
        (error: unknown) => this.#installFailed(operation, error),
      )
      .catch((error: unknown) => this.#fail(error))
  }

  #installFailed(operation: InstallOperation, error: unknown): void {
    if (!isQuorateError(error, 'disk-full')) {
      this.#fail(error)
      return
    }
    this.#installing = undefined
    if (this.#isStopped) return
    this.#queue.unshift(operation)
    this.#ticksToInstall = installRetryTicks
    this.#setDiskFull(true)
  }

  #fail(error: unknown): void {
    this.stop()
    this.#options.failed(error)
  }
}
