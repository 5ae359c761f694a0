import { sleep, type Time, type Timer } from '../../base/io/index.ts'
import {
  formatId,
  isQuorateError,
  type NodeId,
  noNode,
  QuorateError,
  utf8Decode,
} from '../../base/util/index.ts'
import type { Catalog, CatalogChange } from '../../cluster/catalog/index.ts'
import type { GroupDirectory } from '../../cluster/placement/index.ts'
import { decodeMemberList, type QuorateNode } from '../../replication/groups/index.ts'
import type { BackupRow, HeadRow } from '../backup/index.ts'
import type { PartitionName } from '../state/index.ts'
import type { BackupMoments } from './backup-moment.ts'
import {
  type BackupPart,
  type BackupRange,
  BackupSource,
  type BackupSourceOptions,
  type Pause,
  pauseMs,
  type SavedPartition,
} from './backup-source.ts'
import { partitionName, type Topic, topicIdOf } from './contract.ts'
import { hasPolicy, isNeverCleaned } from './topic-cleanup.ts'
import { type TopicTable, topicChange } from './topic-table.ts'

interface TopicBackupsOptions extends Omit<BackupSourceOptions, 'self' | 'needsPin'> {
  readonly node: Pick<QuorateNode<unknown>, 'raft' | 'group'>
  readonly catalog: Catalog
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly time: Time
  readonly table: TopicTable
  readonly moments: Pick<BackupMoments, 'take'>
  /** Resolves when the records of all transactions on keys that this node knows are in their partitions. */
  drainOutbox(timeoutMs: number): Promise<void>
  awaitLeader(number: number, timeoutMs: number): Promise<unknown>
  producerId(timeoutMs: number): Promise<number>
}

/** The replica from which a partition was described. */
interface Source {
  readonly node: NodeId
  readonly files: readonly number[]
}

type SavedEntry = Pick<CatalogChange, 'name' | 'value'>

/** Entries of the catalog that a new cluster needs as they are, besides those of the topics. */
const savedPrefixes = ['group-configuration/', 'client-quota/', 'deleted-topics']
const registryPrefix = 'schemas/'
const groupPrefix = 'event-group/'
const confirmTimeoutMs = 5_000
const retryMs = 200
/** A read waits this long for the next leader of its partition. */
const failoverMs = 10_000
/** After these errors, another replica or another moment may do. */
const changeCodes = ['leader-changed', 'not-leader', 'no-leader', 'timeout', 'stopped'] as const

/**
 * Gives the topics of the cluster to a backup, from the replicas that `GroupAccess` uses. Its moment is chosen so that nothing
 * belongs to it only in part:
 *
 * 1. The records of all transactions on keys that had happened when `open` was called are in their partitions.
 * 2. Then the offsets of consumer groups are read, together with the transactions that are still undecided. The others get their
 *    markers before the ends of the partitions are read. The restore aborts the undecided ones everywhere.
 * 3. The replicas do not compact meanwhile. Otherwise a value could be missing because a newer one has replaced it that is not
 *    in the backup. If one is lost, the leader takes over, unless it has other compacted files. Then the backup fails.
 * 4. In topics without retention, the replicas pin the records that clients delete meanwhile. If one is lost, the backup fails.
 * 5. The schema registry is read last, so it has the schemas of all saved records.
 */
export class TopicBackups {
  readonly #options: TopicBackupsOptions
  readonly #self: NodeId
  readonly #source: BackupSource
  #openCount = 0
  /** Of the last backup that was opened. */
  #sources = new Map<PartitionName, Source>()

  constructor(options: TopicBackupsOptions) {
    this.#options = options
    this.#self = options.node.group.nodeId
    this.#source = new BackupSource({
      ...options,
      self: this.#self,
      needsPin: (name) => this.#pinnedTopic(name) !== undefined,
    })
  }

  /** Whether a backup reads from this node, so that it must not compact. */
  get areOpen(): boolean {
    return this.#openCount > 0 || this.#source.isPaused
  }

  /** The caller must call `close`. Errors: `format-unsupported`, `leader-changed`, those of `Catalog.confirm` and of `Ask`. */
  async open(timeoutMs: number): Promise<{ readonly rows: Iterable<BackupRow>; close(): void }> {
    const { time, compaction } = this.#options
    const paused = new Set<NodeId>()
    let timer: Timer | undefined
    const prolong = (): void => {
      timer = time.startTimer(pauseMs / 3, prolong)
      // Without the pause, a read notices other files.
      for (const node of paused) if (node !== this.#self) this.#source.prolong(node).catch(() => undefined)
    }
    const close = (): void => {
      if (timer !== undefined) this.#openCount--
      timer?.cancel()
      timer = undefined
    }
    this.#openCount++
    prolong()
    try {
      await compaction()
      const untilMs = time.monotonicMs() + timeoutMs
      const leftMs = (): number => Math.max(1, untilMs - time.monotonicMs())
      for (;;) {
        try {
          return { rows: await this.#rows(paused, leftMs), close }
        } catch (error) {
          if (!isQuorateError(error, 'leader-changed', 'not-leader') || leftMs() <= retryMs) throw error
          await sleep(time, retryMs)
        }
      }
    } catch (error) {
      close()
      throw error
    }
  }

  /**
   * Whole batches from the one with `offset` on, without those that begin at `end` or later. Undefined if the topic was deleted.
   * If `start` is after `offset`, the batches begin there. Errors: those of `BackupSource.read`; `conflict` if a pin was lost.
   */
  async read(name: PartitionName, range: BackupRange): Promise<BackupPart | undefined> {
    const part = await this.#readAnyReplica(name, range)
    const topic = this.#pinnedTopic(name)
    if (part === undefined || topic === undefined) return part
    if (part.start <= range.offset) return { ...part, start: 0 }
    const text = `records of ${topic.name} were deleted during the save, and no member could keep them`
    throw new QuorateError('conflict', `${text}: save again`)
  }

  #pinnedTopic(name: PartitionName): Topic | undefined {
    const topic = this.#options.table.topicById(topicIdOf(name))
    return topic !== undefined && isNeverCleaned(topic.configuration) ? topic : undefined
  }

  async #readAnyReplica(name: PartitionName, range: BackupRange): Promise<BackupPart | undefined> {
    const { catalog, directory, groups, time } = this.#options
    const { node: described = this.#self, files = [] } = this.#sources.get(name) ?? {}
    let untilMs: number | undefined
    for (let node = described; ; ) {
      try {
        const part = await this.#source.read(node, name, range, files)
        if (node !== described) this.#sources.set(name, { node, files })
        return part
      } catch (error) {
        if (!isQuorateError(error, ...changeCodes)) throw error
        await catalog.confirm(confirmTimeoutMs)
        const number = groups.groupOf(name)
        if (number === undefined) return undefined
        untilMs ??= time.monotonicMs() + failoverMs
        if (groups.isEverywhere(number) || time.monotonicMs() >= untilMs) throw error
        const { leader } = directory.locate(number)
        if (leader === noNode || leader === node) await sleep(time, retryMs)
        else node = leader
      }
    }
  }

  /** Adds the nodes on which it pauses compaction to `paused`. */
  async #rows(paused: Set<NodeId>, leftMs: () => number): Promise<Iterable<BackupRow>> {
    const { catalog, moments, drainOutbox, awaitLeader, producerId } = this.#options
    const from = formatId(this.#self)
    await catalog.confirm(leftMs())
    const numbers = this.#groupNumbers()
    await Promise.all(numbers.map((number) => awaitLeader(number, leftMs())))
    const pauses = await Promise.all(numbers.map((number) => this.#source.pause(number, { from }, leftMs())))
    for (const { node } of pauses) paused.add(BigInt(`0x${node}`))
    await drainOutbox(leftMs())
    const hasGroups = numbers.length > 0
    const moment = hasGroups ? await moments.take(leftMs) : { undecided: { after: 0, open: [] }, rows: [] }
    const head = this.#headRow(moment.undecided, hasGroups ? await producerId(leftMs()) : 0)
    // The transactions of the moment may have used topics that were created just before.
    await catalog.confirm(leftMs())
    const { used, rows } = await this.#topicRows(pauses, leftMs)
    // After the partitions, so that each group is beyond all epochs and transactions in them.
    const positions = [...new Set([...this.#groupNumbers(), ...used])].map(
      async (number): Promise<BackupRow> => ({
        kind: 'eventGroup',
        number,
        ...(await this.#source.position(number, null, leftMs())),
      }),
    )
    const first = [head, ...(await Promise.all(positions)), ...rows, ...moment.rows]
    return withEntries(first, catalog.entries(registryPrefix))
  }

  /** The rows of the partitions and of the catalog, and the groups that they name. */
  async #topicRows(
    pauses: readonly Pause[],
    leftMs: () => number,
  ): Promise<{ readonly used: ReadonlySet<number>; readonly rows: readonly BackupRow[] }> {
    const { catalog, table } = this.#options
    const { topics } = table
    // A later release may have written the entry of a topic in a way that this one cannot read.
    if (catalog.entries('topic/').length > topics.length)
      throw new QuorateError(
        'format-unsupported',
        'this version cannot read all topics: save them from a newer member',
      )
    const settings = savedPrefixes.flatMap((prefix) => catalog.entries(prefix))
    const described = new Map<PartitionName, SavedPartition & { readonly pause: Pause }>()
    const question = { from: formatId(this.#self) }
    for (const { pause, partitions } of await this.#source.partitions(
      topics.flatMap(namesOf),
      question,
      leftMs(),
    ))
      for (const saved of partitions) described.set(saved.row.name, { ...saved, pause })
    // The partitions of a deleted topic look empty.
    await catalog.confirm(leftMs())
    const rows: BackupRow[] = []
    const entries: SavedEntry[] = []
    const sources = new Map<PartitionName, Source>()
    const used = new Set<number>()
    const wasPaused = new Set(pauses.map(({ node, sinceMs }) => `${node} ${sinceMs}`))
    for (const topic of topics.filter(({ id }) => table.topicById(id) !== undefined)) {
      const partitions = namesOf(topic).map((name) => {
        const { row, shares = [], files = [], pause } = described.get(name) ?? {}
        const isSafe = row?.compactedEnd === 0 || wasPaused.has(`${pause?.node} ${pause?.sinceMs}`)
        if (row === undefined || pause === undefined || !isSafe)
          throw new QuorateError(
            'leader-changed',
            `${topic.name} has got another leader while the backup began`,
          )
        rows.push(
          { ...row, isCompacted: row.isCompacted || hasPolicy(topic.configuration, 'compact') },
          ...shares,
        )
        sources.set(name, { node: BigInt(`0x${pause.node}`), files })
        used.add(row.eventGroup)
        return row.eventGroup
      })
      // A split may be ahead of the catalog. The brokers that a client has chosen are not those of the new cluster.
      entries.push(topicChange({ ...topic, partitions, assignments: undefined, reassigned: undefined }, 0))
    }
    this.#sources = sources
    return { used, rows: [...withEntries(rows, [...entries, ...settings])] }
  }

  #groupNumbers(): readonly number[] {
    return this.#options.catalog
      .entries(groupPrefix)
      .map(({ name }) => Number(name.slice(groupPrefix.length)))
  }

  #headRow(undecided: HeadRow['undecided'], producerId: number): HeadRow {
    const { raft, group } = this.#options.node
    const started = decodeMemberList(raft.configuration.context).members.filter(
      ({ directoryId }) => directoryId !== 0n,
    )
    const directories = Object.fromEntries(
      started.map(({ id, directoryId }) => [formatId(id), formatId(directoryId)]),
    )
    const format = undecided.afterInSlots === undefined ? 1 : 2
    return { kind: 'head', format, cluster: formatId(group.clusterId), directories, producerId, undecided }
  }
}

function* withEntries(rows: readonly BackupRow[], entries: readonly SavedEntry[]): Iterable<BackupRow> {
  yield* rows
  for (const { name, value } of entries)
    yield { kind: 'catalog', name, value: (value && utf8Decode(value)) ?? '' }
}

function namesOf(topic: Topic): PartitionName[] {
  return topic.partitions.map((_, partition) => partitionName(topic, partition))
}
