import { type Entropy, type Logger, randomU64, type Time } from '../../../base/io/index.ts'
import { ByteWriter, formatId, present } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import type { ConsistentCore } from '../../../etcd/mvcc/index.ts'
import type { BackupRow } from '../../../kafka/backup/index.ts'
import type { BackupHold, Increment, OpenTopics, TopicBroker } from '../../../kafka/broker/index.ts'
import type { UpdateFollower } from '../../../redis-leaderless/backup/index.ts'
import { termsAhead } from '../../../replication/groups/index.ts'
import type { Databases } from '../../redis/index.ts'
import { encodeJson, type Frame, type Frames, frameOf, writeFrame } from './frames.ts'
import { JobChanges } from './job-changes.ts'
import { cutKeys, type KeyCut } from './key-changes.ts'
import { dated, groupsOf, type OfflinePart, offlinePartsRow, withoutUnsaved } from './offline-parts.ts'
import { OfflineWatch } from './offline-watch.ts'
import { type RedisCounts, type RedisPositions, redisChanges } from './redis-changes.ts'
import { RowSet } from './row-set.ts'
import { endsOf, needsCompacted, type PartitionEnds, topicChanges } from './topic-changes.ts'

export interface Cursor {
  /** The term of group 0. */
  readonly term: number
  readonly revision: number
  readonly partitions: PartitionEnds
  readonly redis: RedisPositions
  /** The last key counts, which stand in while a Redis group is offline. */
  readonly keyCounts?: RedisCounts['keyCounts']
  /** The offline parts. Their positions in this cursor stay where they were last read. */
  readonly older?: readonly OfflinePart[]
}

export interface IncrementRequest {
  /** The cursor to continue from. Undefined asks only for the present cursor. */
  readonly after: Cursor | undefined
  /** When the increment of that cursor began. Undefined if there was none. */
  readonly afterMs?: number | undefined
  readonly hasAllRows: boolean
}

export interface IncrementEnd {
  readonly cursor: Cursor
  /** If false, the caller need not store the increment. */
  readonly hasChanges: boolean
}

/** Bytes with whole frames, or the `IncrementEnd`, which comes last. */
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

interface Beginning {
  readonly increment: Increment
  /** The partitions before the keys are cut. */
  readonly beginning: readonly BackupRow[]
  /** The partition groups that are left out. */
  readonly offline: readonly number[]
}

const partBytes = 512 * 1024
const openMsMax = 10_000
/** The id of the hold on topics. It is fixed, so that the next source of the backup takes the hold over, on any voter. */
const holdId = 'continuous'

/**
 * Reads increments on a voter, one at a time. It remembers what it has sent, so a caller that has failed to save an increment
 * needs a new source. After an error of the source itself, the caller may repeat its request. Groups that stay
 * silent are then left out until they respond.
 */
export class IncrementSource {
  readonly #options: IncrementSourceOptions
  readonly #follower: UpdateFollower
  readonly #watch: OfflineWatch
  readonly #hold: BackupHold
  readonly #jobs: JobChanges
  #rows: RowSet | undefined
  /**
   * Whether the last increment had records. If so, it may have all markers of a transaction that it still lists as undecided, so
   * the next increment counts as a change.
   */
  #isUnsettled = false

  constructor(options: IncrementSourceOptions) {
    this.#options = options
    this.#watch = new OfflineWatch(options)
    this.#follower = options.databases.replica.follow()
    this.#hold = options.backups.newHold(holdId)
    this.#jobs = new JobChanges(options.core)
  }

  /** Yields an increment with all writes acknowledged before the call. Errors: those of `topicChanges` and `redisChanges`. */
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
        hasChanges ||= frame.kind !== 'note' && frame.kind !== 'offline'
        if (frame.kind === 'restart') restarted.add(frame.name.replace(/\/.*/, ''))
        if (writer.size < partBytes) continue
        yield writer.copy()
        writer.reset()
      }
      if (restarted.size > 0)
        this.#options.logger.log('info', 'backup-series-restarted', { kinds: [...restarted].join() })
      yield* [writer.copy(), { cursor: step.value, hasChanges }]
    } catch (error) {
      this.#watch.suspect()
      throw error
    } finally {
      await frames.return?.()
    }
  }

  close(): void {
    this.#follower.close()
    this.#hold.leave()
    this.#jobs.close()
  }

  async *#frames({ after, afterMs, hasAllRows }: IncrementRequest): Frames<Cursor> {
    const { core, backups, entropy } = this.#options
    const known = hasAllRows ? undefined : this.#rows
    const rows = known ?? new RowSet()
    this.#rows = undefined
    const before = after?.older ?? []
    const offline = await this.#watch.offline(groupsOf(before))
    if (offline.length > 0) yield frameOf('offline', '', encodeJson(offline))
    if (known === undefined) yield frameOf('reset', '')
    // Catching up on jobs can take long, so it comes before the state of keys and topics is pinned.
    if (after === undefined) this.#jobs.begin()
    else yield* this.#jobs.catchUp(isForked(after, core.appliedTerm))
    const increment = { id: formatId(randomU64(entropy)), hold: this.#hold }
    const ofTopics = backups.groupNumbers.filter((number) => offline.includes(number))
    const beginning = await backups.beginIncrement(increment, openMsMax, ofTopics)
    const { appliedTerm: term } = core
    try {
      const saved = after === undefined || isForked(after, term) ? undefined : withoutUnsaved(after)
      const {
        revision,
        partitions,
        older: olderTopics,
      } = after === undefined
        ? { revision: core.revision, partitions: endsOf(beginning.rows), older: beginning.offline }
        : yield* this.#keysAndTopics({ increment, beginning: beginning.rows, offline: ofTopics }, saved, rows)
      const redis = yield* redisChanges(
        { ...this.#options, follower: this.#follower },
        {
          saved:
            after === undefined ? 'now' : { positions: saved?.redis ?? {}, keyCounts: after.keyCounts ?? {} },
          offline,
          known: new Set([
            ...Object.keys(after?.redis ?? {}).map(Number),
            ...before.map(({ group }) => group),
          ]),
        },
        rows,
      )
      const older = [...olderTopics, ...redis.older].map((part) => dated(part, before, afterMs))
      const cursor = {
        term,
        revision,
        partitions,
        redis: redis.positions,
        keyCounts: redis.keyCounts,
        ...(older.length > 0 && { older }),
      }
      if (after === undefined) return cursor
      yield* rows.update(offlinePartsRow, older.length > 0 ? [JSON.stringify(older)] : [])
      this.#rows = rows
      this.#jobs.saved()
      this.#isUnsettled = Object.entries(partitions).some(([name, end]) => end !== saved?.partitions[name])
      return cursor
    } finally {
      beginning.close()
    }
  }

  /**
   * Yields the changes of keys, jobs and topics. The states of both keys and topics are fixed before anything is sent, because
   * the replicas remember only their last deliveries from the outbox.
   */
  async *#keysAndTopics(
    { increment, beginning, offline }: Beginning,
    saved: Cursor | undefined,
    rows: RowSet,
  ): Frames<Pick<Cursor, 'revision' | 'partitions'> & { readonly older: readonly OfflinePart[] }> {
    const { core, backups, time } = this.#options
    const ends = saved?.partitions ?? {}
    const open: { keys?: KeyCut; jobs?: Iterable<Frame | undefined>; topics?: OpenTopics } = {}
    const cut = async (): Promise<string> => {
      open.keys?.close()
      while (core.isApplying) await time.yieldBulkTurn()
      open.keys = cutKeys(core, saved?.revision)
      open.jobs = this.#jobs.cut()
      return open.keys.place
    }
    try {
      open.topics = await backups.openIncrement(increment, openMsMax, cut, offline)
      if (needsCompacted(open.topics, ends)) {
        open.topics.close()
        open.topics = await backups.openIncrement(undefined, openMsMax, cut, offline)
      }
      const keys = present(open.keys, 'the topics have cut the keys')
      yield* keys.changes(rows)
      yield* open.jobs ?? []
      const partitions = yield* topicChanges({ beginning, topics: open.topics }, ends, rows)
      return { revision: keys.revision, partitions, older: open.topics.offline }
    } finally {
      open.keys?.close()
      open.topics?.close()
    }
  }
}

/** Whether a new cluster was forced since `after`. That skips many terms, and may give the positions of lost writes to others. */
function isForked(after: Cursor, term: number): boolean {
  return term - after.term >= termsAhead / 2
}
