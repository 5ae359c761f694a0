import type { Disk, DiskFile, Time } from '../../base/io/index.ts'
import { assert, QuorateError } from '../../base/util/index.ts'
import type { CompleteSnapshot, SnapshotFile, SnapshotReceiver } from './snapshot-contract.ts'
import { scan } from './snapshot-file.ts'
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
      const { checkedBytes } = await scan(file, encodeHeader(header), () => options.time.yieldBulkTurn())
      received = checkedBytes <= sizeBytes ? checkedBytes : 0
      await file.truncate(received)
    }
    return new FileReceiver(options, file, received)
  } catch (error) {
    await file.close()
    throw error
  }
}

class FileReceiver implements SnapshotReceiver {
  readonly #options: ReceiverOptions
  readonly #file: DiskFile
  #received: number
  #unsynced = 0
  #operation: Promise<unknown> | undefined
  #isEnded = false

  constructor(options: ReceiverOptions, file: DiskFile, received: number) {
    this.#options = options
    this.#file = file
    this.#received = received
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
      if (this.#unsynced < syncEveryBytes) return
      await this.#file.sync()
      this.#unsynced = 0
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
          await this.#read(() => undefined)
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

  /** Removes the file if it is damaged. */
  async #read(visit: (chunk: Uint8Array) => void): Promise<void> {
    const { disk, path, header, time } = this.#options
    const { damage } = await scan(this.#file, encodeHeader(header), (chunk) => {
      visit(chunk)
      return time.yieldBulkTurn()
    })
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
        await this.#file.close()
      } finally {
        this.#options.onEnd()
      }
    })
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
