import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'

interface OwnRecordOptions {
  readonly time: Time
  readonly logger: Logger
  /** Whether the catalog has what this node says about itself. */
  isPublished(): boolean
  /** Its errors are QuorateErrors. */
  publish(): Promise<void>
}

const retryMs = 1_000
/** The members of a new cluster need a moment to publish their versions. */
const quietAttempts = 5

/** Keeps the record of this node in the catalog true: a node can restart with other flags. */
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
    for (let attempt = 1; !this.#isStopped && !isPublished(); attempt++) {
      try {
        await publish()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        const isStuck = error.code === 'cluster-version-too-low' && attempt > quietAttempts
        const level = error.code === 'handshake-refused' || isStuck ? 'warn' : 'debug'
        logger.log(level, 'node-not-published', { cause: error.message })
      }
      if (!this.#isStopped && !isPublished()) await sleep(time, retryMs)
    }
    this.#isRunning = false
  }
}
