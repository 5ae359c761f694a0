import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { PartitionThreads } from '../segments/index.ts'
import { PartitionGroup, type PartitionGroupOptions } from './partition-group.ts'
import type { PartitionGroupEntry } from './topic-table.ts'

export interface PartitionGroupsOptions
  extends Omit<PartitionGroupOptions, 'directory' | 'threads' | 'preferredLeader' | 'failed'> {
  /** For all groups together. */
  readonly recentBytesMax: number
  readonly time: Time
  readonly logger: Logger
  /** Directory for the partition files of all groups. */
  readonly directory: string
  /** A group was started. */
  started(): void
}

/** Pause before another attempt to start a group, for example because the disk was full. */
const retryMs = 5_000

/** The partition groups of this node. Every member of the cluster runs all groups that the catalog names. */
export class PartitionGroups {
  readonly #options: PartitionGroupsOptions
  readonly #running = new Map<number, PartitionGroup>()
  readonly #threads = new PartitionThreads()
  /** Groups that were started before, also those that have failed since. */
  readonly #known = new Set<number>()
  #wanted: readonly PartitionGroupEntry[] = []
  #starting: Promise<void> | undefined
  #retry: Timer | undefined
  #isStopped = false

  constructor(options: PartitionGroupsOptions) {
    this.#options = options
  }

  get(number: number): PartitionGroup | undefined {
    return this.#running.get(number)
  }

  get all(): Iterable<PartitionGroup> {
    return this.#running.values()
  }

  /** Starts the groups that are new, and moves the leadership of the others where it should be. */
  update(wanted: readonly PartitionGroupEntry[]): void {
    this.#wanted = wanted
    if (this.#isStopped || this.#starting !== undefined) return
    if (wanted.every(({ number }) => this.#known.has(number))) return
    this.#starting = this.#start().finally(() => {
      this.#starting = undefined
      // The catalog may have changed meanwhile. After a failure, the timer does this.
      if (this.#retry === undefined) this.update(this.#wanted)
    })
  }

  /** The groups themselves stop with the node. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#retry?.cancel()
    await this.#starting
  }

  async #start(): Promise<void> {
    for (const entry of this.#wanted) {
      if (this.#known.has(entry.number) || this.#isStopped) continue
      try {
        await this.#startGroup(entry)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') return
        const { number: group } = entry
        this.#options.logger.log('error', 'event-group-not-started', { group, cause: error.message })
        this.#retry = this.#options.time.startTimer(retryMs, () => {
          this.#retry = undefined
          this.update(this.#wanted)
        })
        return
      }
    }
  }

  async #startGroup(entry: PartitionGroupEntry): Promise<void> {
    const { number } = entry
    const group = await PartitionGroup.start(entry, {
      ...this.#options,
      recentBytesMax: this.#options.recentBytesMax / this.#wanted.length,
      directory: `${this.#options.directory}/${number}`,
      threads: this.#threads,
      preferredLeader: () => this.#wanted.find((wanted) => wanted.number === number)?.leader,
      failed: () => this.#running.delete(number),
    })
    this.#known.add(number)
    this.#running.set(number, group)
    this.#options.started()
  }
}
