import { type Entropy, type Logger, randomU64, type Time } from '../../../base/io/index.ts'
import { ByteWriter, formatId, present } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import type { ConsistentCore } from '../../../etcd/mvcc/index.ts'
import type { BackupRow } from '../../../kafka/backup/index.ts'
import type { BackupHold, Increment, OpenTopics, TopicBroker } from '../../../kafka/broker/index.ts'
import type { UpdateFollower } from '../../../redis-leaderless/backup/index.ts'
import { termsAhead } from '../../../replication/groups/index.ts'
import type { Databases } from '../../redis/index.ts'
import { type Frame, type Frames, frameOf, writeFrame } from './frames.ts'
import { cutKeys, type KeyCut } from './key-changes.ts'
import { type RedisPositions, redisChanges } from './redis-changes.ts'
import { RowSet } from './row-set.ts'
import { endsOf, needsCompacted, type PartitionEnds, topicChanges } from './topic-changes.ts'

export interface Cursor {
  /** Of group 0. */
  readonly term: number
  readonly revision: number
  readonly partitions: PartitionEnds
  readonly redis: RedisPositions
}

export interface IncrementRequest {
  /** Undefined asks only for the present cursor. */
  readonly after: Cursor | undefined
  readonly hasAllRows: boolean
}

export interface IncrementEnd {
  readonly cursor: Cursor
  /** Otherwise the caller may leave it out. */
  readonly hasChanges: boolean
}

/** Whole frames, or the last part. */
export type IncrementPart = Uint8Array | IncrementEnd

interface IncrementSourceOptions {
  readonly core: ConsistentCore
  readonly catalog: Catalog
  readonly backups: TopicBroker['backups']
  readonly databases: Pick<Databases, 'consistent' | 'sharded' | 'replica'>
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
}

const partBytes = 512 * 1024
const openMsMax = 10_000
/** A cluster has one continuous backup. Its next source takes the hold over, on any voter. */
const holdId = 'continuous'

/**
 * Reads increments on a voter, one at a time. It remembers what it has sent, so a caller that has failed to save an increment
 * needs a new source. After an error of the source itself, the caller may repeat its request.
 */
export class IncrementSource {
  readonly #options: IncrementSourceOptions
  readonly #follower: UpdateFollower
  readonly #hold: BackupHold
  #rows: RowSet | undefined
  /** The last increment had records. It may have all markers of a transaction that it takes for undecided. */
  #isUnsettled = false

  constructor(options: IncrementSourceOptions) {
    this.#options = options
    this.#follower = options.databases.replica.follow()
    this.#hold = options.backups.newHold(holdId)
  }

  /** It has all writes that were acknowledged before the call. Errors: those of `topicChanges` and `redisChanges`. */
  async *read(request: IncrementRequest): AsyncGenerator<IncrementPart, void, void> {
    const frames: AsyncIterator<Frame | undefined, Cursor> = this.#frames(request)
    const writer = new ByteWriter()
    let hasChanges = this.#isUnsettled
    const restarted = new Set<string>()
    try {
      let step = await frames.next()
      for (; step.done !== true; step = await frames.next()) {
        const frame = step.value
        if (frame === undefined) {
          await this.#options.time.yieldBulkTurn()
          continue
        }
        writeFrame(writer, frame)
        hasChanges ||= frame.kind !== 'note'
        if (frame.kind === 'restart') restarted.add(frame.name.replace(/\/.*/, ''))
        if (writer.size < partBytes) continue
        yield writer.copy()
        writer.reset()
      }
      if (restarted.size > 0)
        this.#options.logger.log('info', 'backup-series-restarted', { kinds: [...restarted].join() })
      yield* [writer.copy(), { cursor: step.value, hasChanges }]
    } finally {
      await frames.return?.()
    }
  }

  close(): void {
    this.#follower.close()
    this.#hold.leave()
  }

  async *#frames({ after, hasAllRows }: IncrementRequest): Frames<Cursor> {
    const { core, backups, entropy } = this.#options
    const known = hasAllRows ? undefined : this.#rows
    const rows = known ?? new RowSet()
    this.#rows = undefined
    if (known === undefined) yield frameOf('reset', '')
    const redisSources = { ...this.#options, follower: this.#follower }
    const increment = { id: formatId(randomU64(entropy)), hold: this.#hold }
    const { rows: beginning, close } = await backups.beginIncrement(increment, openMsMax)
    const { appliedTerm: term } = core
    try {
      if (after === undefined)
        return {
          term,
          revision: core.revision,
          partitions: endsOf(beginning),
          redis: yield* redisChanges(redisSources, 'now', rows),
        }
      // A forced new cluster skips many terms. It may have lost saved writes, and given their positions to others.
      const saved = term - after.term < termsAhead / 2 ? after : undefined
      const { revision, partitions } = yield* this.#keysAndTopics({ increment, beginning }, saved, rows)
      const redis = yield* redisChanges(redisSources, saved?.redis ?? {}, rows)
      this.#rows = rows
      this.#isUnsettled = Object.entries(partitions).some(([name, end]) => end !== saved?.partitions[name])
      return { term, revision, partitions, redis }
    } finally {
      close()
    }
  }

  /** Both moments are fixed before anything is sent, because the replicas remember only their last deliveries. */
  async *#keysAndTopics(
    { increment, beginning }: { readonly increment: Increment; readonly beginning: readonly BackupRow[] },
    saved: Cursor | undefined,
    rows: RowSet,
  ): Frames<Pick<Cursor, 'revision' | 'partitions'>> {
    const { core, backups, time } = this.#options
    const ends = saved?.partitions ?? {}
    const open: { keys?: KeyCut; topics?: OpenTopics } = {}
    const cut = async (): Promise<string> => {
      open.keys?.close()
      while (core.isApplying) await time.yieldBulkTurn()
      open.keys = cutKeys(core, saved?.revision)
      return open.keys.place
    }
    try {
      open.topics = await backups.openIncrement(increment, openMsMax, cut)
      if (needsCompacted(open.topics, ends)) {
        open.topics.close()
        open.topics = await backups.openIncrement(undefined, openMsMax, cut)
      }
      const keys = present(open.keys, 'the topics have cut the keys')
      yield* keys.changes(rows)
      const partitions = yield* topicChanges({ beginning, topics: open.topics }, ends, rows)
      return { revision: keys.revision, partitions }
    } finally {
      open.keys?.close()
      open.topics?.close()
    }
  }
}
