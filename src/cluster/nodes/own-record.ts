import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'

interface OwnRecordOptions {
  readonly time: Time
  readonly logger: Logger
  /** Whether the catalog has what this node says about itself. */
  isPublished(): boolean
  /** Writes the record to the catalog. Its errors are QuorateErrors. */
  publish(): Promise<void>
}

const retryMs = 1_000

/** Keeps the record of this node in the catalog up to date, because a node can restart with other flags. */
export class OwnRecord {
  readonly #options: OwnRecordOptions
  #isRunning = false
  #isStopped = false

  constructor(options: OwnRecordOptions) {
    this.#options = options
  }

  /** Publishes the record if it differs, and retries until that is done. */
  check(): void {
    if (!this.#isRunning) void this.#run()
  }

  stop(): void {
    this.#isStopped = true
  }

  async #run(): Promise<void> {
    const { time, logger, isPublished, publish } = this.#options
    this.#isRunning = true
    while (!this.#isStopped && !isPublished()) {
      try {
        await publish()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        const level = error.code === 'handshake-refused' ? 'warn' : 'debug'
        logger.log(level, 'node-not-published', { cause: error.message })
      }
      if (!this.#isStopped && !isPublished()) await sleep(time, retryMs)
    }
    this.#isRunning = false
  }
}
