import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { commitOffsets, type KafkaClient, type ReadOptions, RecordReader } from '../client/index.ts'
import { progressText } from '../webhook-rules/index.ts'
import type { Lane } from './lane.ts'

/** Settled events are committed after this delay. Those since the last commit are sent again after a crash. */
const commitDelayMs = 200
/** Reads are small: a slow endpoint needs few records at a time, and there can be many webhooks. */
const partitionBytesMax = 64 * 1024
/**
 * How long servers wait for new records. It is long when there is nothing else to do, because there can be hundreds of webhooks.
 * But a webhook can take this long to notice that a partition has another leader. While a lane does without records, the wait is
 * short: when it wants some again, the next request waits for the response to this one.
 */
const waitMs = { idle: 2_500, busy: 500 } as const

export interface SessionParts {
  readonly time: Time
  readonly logger: Logger
  readonly client: KafkaClient
  readonly group: string
  readonly topic: string
  /** The member and its generation. No other member can commit for these partitions meanwhile. */
  readonly committer: { readonly generation: number; readonly memberId: string }
  readonly decompress: ReadOptions['decompress']
}

/** Reads for the lanes of one generation, and commits what they have settled. */
export class Session {
  readonly #parts: SessionParts
  readonly #lanes: readonly Lane[]
  /** The last commit of each partition, as JSON. */
  readonly #committed = new Map<number, string>()
  #commitTimer: Timer | undefined
  #committing: Promise<void> | undefined
  #reader: RecordReader | undefined
  /** The lanes for which the session reads, by partition. */
  readonly #reading = new Map<number, Lane>()
  #woken = Promise.withResolvers<void>()
  #isEnded = false

  constructor(parts: SessionParts, lanes: readonly Lane[]) {
    this.#parts = parts
    this.#lanes = lanes
  }

  /** Called when a lane has settled an event, waits, or wants records again. It schedules a commit, and adapts the reader. */
  changed(): void {
    this.#commitTimer ??= this.#parts.time.startTimer(commitDelayMs, () => {
      this.#committing = this.#commit()
    })
    if (!this.#isReaderRight()) this.#wake()
  }

  /** Makes `read` end. */
  end(): void {
    this.#isEnded = true
    this.#wake()
  }

  #wake(): void {
    this.#reader?.stop()
    this.#woken.resolve()
  }

  /** Reads until `end`. */
  async read(): Promise<void> {
    this.changed()
    while (!this.#isEnded) {
      this.#woken = Promise.withResolvers()
      this.#reading.clear()
      for (const lane of this.#lanes) {
        lane.isReading = lane.wantsRecords
        if (lane.isReading) this.#reading.set(lane.partition, lane)
      }
      if (this.#reading.size === 0) await this.#woken.promise
      else await this.#readFor(this.#reading)
    }
  }

  /** Reads for these lanes, until the set of lanes that want records changes. */
  async #readFor(lanes: ReadonlyMap<number, Lane>): Promise<void> {
    const { client, topic, decompress } = this.#parts
    const positions = [...lanes.values()].map(({ partition, next }) => ({ topic, partition, offset: next }))
    const reader = new RecordReader(client, positions, {
      decompress,
      partitionBytesMax,
      waitMs: lanes.size === this.#lanes.length ? waitMs.idle : waitMs.busy,
      unreadable: ({ partition, offset }, { message }) =>
        lanes.get(partition)?.block(`the records at offset ${offset} cannot be read: ${message}`),
    })
    this.#reader = reader
    for await (const records of reader.read()) {
      const [first] = records
      // Lanes skip only at the end of a response, when all records before these positions have been added.
      if (first === undefined)
        for (const { partition, offset } of reader.positions) lanes.get(partition)?.skipTo(offset)
      else lanes.get(first.partition)?.add(records)
      if (!this.#isReaderRight()) return
    }
  }

  /** Whether the reader serves exactly the lanes that want records. It would read in vain for one that has no room or waits. */
  #isReaderRight(): boolean {
    return this.#lanes.every(
      (lane) => !lane.needsReader && lane.isReading === this.#reading.has(lane.partition),
    )
  }

  /** Resolves when the lanes have stopped and what they have settled is committed. */
  async finish(): Promise<void> {
    this.end()
    await Promise.all(this.#lanes.map((lane) => lane.stop()))
    this.#commitTimer?.cancel()
    await this.#committing
    await this.#commit()
  }

  /** Commits the positions that have changed. It never rejects. */
  async #commit(): Promise<void> {
    const { client, group, committer, logger } = this.#parts
    const positions = this.#uncommitted()
    try {
      if (positions.length > 0) await commitOffsets(client, group, positions, committer)
      for (const position of positions) this.#committed.set(position.partition, JSON.stringify(position))
    } catch (error) {
      // The group has rebalanced. The next owner of these partitions begins at the last commit.
      if (isQuorateError(error, 'session-expired')) this.end()
      else logger.log('warn', 'webhook-not-committed', { group, cause: String(error) })
    }
    this.#commitTimer = undefined
    if (!this.#isEnded && this.#uncommitted().length > 0) this.changed()
  }

  #uncommitted() {
    return this.#lanes
      .map(({ partition, position, progress, lostCount }) => {
        const { topic } = this.#parts
        return { topic, partition, offset: position, metadata: progressText(progress, lostCount) }
      })
      .filter((position) => this.#committed.get(position.partition) !== JSON.stringify(position))
  }
}
