import type { Disk, Logger, Time, Timer } from '../../base/io/index.ts'
import { ballastName } from '../../base/platform/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { ballastBytes, type DiskSpace } from '../budget/index.ts'

export interface BallastOptions {
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  readonly dataDirectory: string
  /** Returns the last measurement of the disk, or undefined if there is none. */
  space(): DiskSpace | undefined
  /** Whether a replica has stopped storing entries for lack of space. */
  isDiskFull(): boolean
}

const checkMs = 500

/**
 * A file of zeros that the node gives up when its disk is full. The levels of the budget bind only the node itself, so without it
 * another program could take the space that a deletion or a start needs. See `ballastBytes` for its size.
 */
export class Ballast {
  readonly #options: BallastOptions
  readonly #path: string
  readonly #startMs: number
  /** The size of the file. Undefined before the first check, and after an error. */
  #bytes: number | undefined
  #checking: Promise<void> = Promise.resolve()
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: BallastOptions) {
    this.#options = options
    this.#path = `${options.dataDirectory}/${ballastName}`
    this.#startMs = options.time.monotonicMs()
    this.#checking = this.#check()
  }

  stop(): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    return this.#checking
  }

  async #check(): Promise<void> {
    try {
      await this.#resize()
    } catch (error) {
      // A disk error is ignored here, because the writes of the log report it.
      if (!isQuorateError(error)) throw error
      this.#bytes = undefined
    }
    if (this.#isStopped) return
    this.#timer = this.#options.time.startTimer(checkMs, () => {
      this.#checking = this.#check()
    })
  }

  async #resize(): Promise<void> {
    const { disk, time, logger, isDiskFull } = this.#options
    const space = this.#options.space()
    // A disk in memory never gets full.
    if (space === undefined || space.volumeFreeBytes >= Number.MAX_SAFE_INTEGER) return
    const node = { isDiskFull: isDiskFull(), uptimeMs: time.monotonicMs() - this.#startMs }
    if (this.#bytes !== undefined && ballastBytes(this.#bytes, space, node) === this.#bytes) return
    const file = await disk.open(this.#path, { create: !(await disk.exists(this.#path)) })
    try {
      const before = await file.size()
      const bytes = ballastBytes(before, space, node)
      if (bytes > before) await file.preallocate(bytes)
      else if (bytes < before) {
        await file.truncate(bytes)
        await file.sync()
        logger.log('warn', 'ballast-released', { bytes: before - bytes })
      }
      this.#bytes = bytes
    } finally {
      await file.close()
    }
  }
}
