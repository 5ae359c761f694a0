import type { FileHandle } from 'node:fs/promises'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type FileItem, Input, readFile } from '../../redis/rdb/index.ts'

const chunkBytes = 256 * 1024
/** `redis-cli --rdb -` leaves the mark of a diskless transfer behind the file. */
const endMark = /^[0-9a-f]{40}$/

export interface Visitor {
  visit(item: FileItem): void
  /** Called between items. The reader waits for its promise. */
  pause?(): Promise<void> | undefined
}

/** An open RDB file. Both passes see the same bytes: a Redis that saves again renames a new file over the path. */
export class RdbFile {
  readonly name: string
  readonly #handle: FileHandle
  readonly #size: number
  #position = 0

  constructor(name: string, handle: FileHandle, size: number) {
    this.name = name
    this.#handle = handle
    this.#size = size
  }

  /** The progress of `read`. */
  get percent(): number {
    return Math.floor((100 * this.#position) / Math.max(1, this.#size))
  }

  /** Returns whether the file has a checksum. Errors: `data-damaged`, `format-unsupported`, `cancelled`. */
  async read(visitor: Visitor, stop: AbortSignal): Promise<boolean> {
    const input = new Input()
    const steps = readFile(input, (item) => visitor.visit(item))
    this.#position = 0
    for (;;) {
      const step = this.#named(() => steps.next())
      if (step.done === true) {
        await this.#requireEnd(input.position)
        return step.value
      }
      const pause = visitor.pause?.()
      if (pause !== undefined) await pause
      if (!input.isStarved) continue
      stop.throwIfAborted()
      const chunk = await this.#chunkAt(this.#position)
      this.#position += chunk.length
      if (chunk.length > 0) input.push(chunk)
      else input.end()
    }
  }

  async #chunkAt(position: number): Promise<Buffer> {
    const { buffer, bytesRead } = await this.#handle.read(
      Buffer.allocUnsafe(chunkBytes),
      0,
      chunkBytes,
      position,
    )
    return buffer.subarray(0, bytesRead)
  }

  async #requireEnd(position: number): Promise<void> {
    const rest = (await this.#chunkAt(position)).toString('latin1')
    if (rest === '' || endMark.test(rest)) return
    const problem = rest.startsWith('*')
      ? 'it is an append-only file: start Redis with it, and import from that Redis'
      : 'other bytes follow its end'
    throw new QuorateError('data-damaged', `${this.name} cannot be imported: ${problem}`)
  }

  #named<Result>(run: () => Result): Result {
    try {
      return run()
    } catch (error) {
      if (!isQuorateError(error)) throw error
      throw new QuorateError(error.code, `${this.name} cannot be imported: ${error.message}`)
    }
  }
}
