import type { Disk, DiskFile, Time } from '../../base/io/index.ts'
import { assert, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { CompleteSnapshot, SnapshotFile, SnapshotReceiver } from './snapshot-contract.ts'
import { type ScanResult, scan, takingTurns } from './snapshot-file.ts'
import { describeHeader, encodeHeader, type SnapshotHeader } from './snapshot-format.ts'

export interface ReceiverOptions {
  readonly disk: Disk
  readonly time: Time
  readonly path: string
  readonly header: SnapshotHeader
  readonly sizeBytes: number
  /** The file is synced after this many bytes. */
  readonly syncEveryBytes: number
  /** Turns the synced file into a snapshot. */
  readonly publish: () => Promise<SnapshotFile>
  /** Called when the receiver no longer uses the path. */
  readonly onEnd: () => void
}

/**
 * Continues the file of an earlier attempt, or creates one. After a crash the size of a file says nothing about its content. So
 * only the chunks from the start with correct checksums are kept, and the rest is truncated.
 */
export async function createReceiver(options: ReceiverOptions): Promise<SnapshotReceiver> {
  const { disk, path, header, sizeBytes } = options
  const isKnown = await disk.exists(path)
  const file = await disk.open(path, { create: !isKnown })
  try {
    let received = 0
    if (isKnown) {
      const { checkedBytes } = await scan(file, encodeHeader(header), takingTurns(options.time))
      received = checkedBytes <= sizeBytes ? checkedBytes : 0
      await file.truncate(received)
    }
    return new FileReceiver(options, file, received)
  } catch (error) {
    await file.close()
    throw error
  }
}

/**
 * Writes the parts. The check, which reads them back, and the syncs run while further parts arrive, so neither adds to the time.
 */
class FileReceiver implements SnapshotReceiver {
  readonly #options: ReceiverOptions
  readonly #file: DiskFile
  readonly #check: Promise<ScanResult>
  /** Continues the check, if it waits for bytes. */
  #wakeCheck: (() => void) | undefined
  #sync: Promise<void> = Promise.resolve()
  #received: number
  #unsynced = 0
  #operation: Promise<unknown> | undefined
  #isEnded = false

  constructor(options: ReceiverOptions, file: DiskFile, received: number) {
    this.#options = options
    this.#file = file
    this.#received = received
    const arriving = { size: async () => options.sizeBytes, read: this.#readArrived.bind(this) }
    this.#check = scan(arriving, encodeHeader(options.header), takingTurns(options.time))
    // `finish` or `abandon` reports the failure.
    this.#check.catch(() => undefined)
  }

  get receivedBytes(): number {
    return this.#received
  }

  async write(position: number, part: Uint8Array): Promise<void> {
    const { sizeBytes, syncEveryBytes } = this.#options
    if (position !== this.#received || part.length > sizeBytes - position) {
      const text = `bytes [${position}, ${position + part.length}) do not follow ${this.#received} of ${sizeBytes}`
      throw new QuorateError('invalid-argument', text)
    }
    await this.#exclusively(async () => {
      await this.#file.write(position, [part])
      this.#received += part.length
      this.#unsynced += part.length
      this.#wakeCheck?.()
      if (this.#unsynced < syncEveryBytes) return
      await this.#sync
      this.#unsynced = 0
      this.#sync = this.#file.sync()
      this.#sync.catch(() => undefined)
    })
  }

  async finish(complete?: CompleteSnapshot): Promise<SnapshotFile> {
    const { sizeBytes, publish } = this.#options
    if (this.#received !== sizeBytes) {
      throw new QuorateError('invalid-argument', `only ${this.#received} of ${sizeBytes} bytes were received`)
    }
    return await this.#exclusively(async () => {
      this.#isEnded = true
      try {
        try {
          await this.#settle()
          await this.#requireWhole(await this.#check)
          await this.#file.sync()
          await complete?.((visit) => this.#read(visit))
        } finally {
          await this.#file.close()
        }
        return await publish()
      } finally {
        this.#options.onEnd()
      }
    })
  }

  /** Reads when the bytes have arrived. If the transfer ends before that, the file ends here. */
  async #readArrived(position: number, target: Uint8Array): Promise<number> {
    const end = Math.min(position + target.length, this.#options.sizeBytes)
    while (this.#received < end && !this.#isEnded) {
      await new Promise<void>((resolve) => {
        this.#wakeCheck = resolve
      })
    }
    return this.#received < end ? 0 : await this.#file.read(position, target.subarray(0, end - position))
  }

  /** Waits for the check and the last sync, after the transfer has ended. Rejects if one of them has failed. */
  async #settle(): Promise<void> {
    this.#wakeCheck?.()
    const both = [this.#check, this.#sync]
    await Promise.allSettled(both)
    await Promise.all(both)
  }

  async #read(visit: (chunk: Uint8Array) => void): Promise<void> {
    const { header, time } = this.#options
    const takeTurns = takingTurns(time)
    const result = await scan(this.#file, encodeHeader(header), (chunk) => {
      visit(chunk)
      return takeTurns()
    })
    await this.#requireWhole(result)
  }

  /** Removes the file if it is damaged. */
  async #requireWhole({ damage }: ScanResult): Promise<void> {
    const { disk, path, header } = this.#options
    if (damage === undefined) return
    await disk.remove(path)
    const { first, end, reason } = damage
    const what = `received ${path} (${describeHeader(header)})`
    throw new QuorateError('data-damaged', `${what} is damaged in bytes [${first}, ${end}): ${reason}`)
  }

  async abandon(): Promise<void> {
    // The sender may disconnect while a part is being written.
    await this.#operation?.catch(() => undefined)
    if (this.#isEnded) return
    await this.#exclusively(async () => {
      this.#isEnded = true
      try {
        await this.#settleAndClose()
      } catch (error) {
        // A full disk ends only this attempt.
        if (!isQuorateError(error, 'disk-full')) throw error
      } finally {
        this.#options.onEnd()
      }
    })
  }

  async #settleAndClose(): Promise<void> {
    try {
      await this.#settle()
    } finally {
      await this.#file.close()
    }
  }

  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    assert(this.#operation === undefined, 'a receiver does one thing at a time')
    assert(!this.#isEnded, 'a receiver that is finished or abandoned accepts no more bytes')
    const underWay = work()
    this.#operation = underWay
    try {
      return await underWay
    } finally {
      this.#operation = undefined
    }
  }
}
