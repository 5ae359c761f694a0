import { sleep, type Time, type Timer } from '../../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId, QuorateError, utf8Decode } from '../../../base/util/index.ts'
import type { Catalog, CatalogChange, CatalogEntry } from '../../../cluster/catalog/index.ts'
import { decodeMemberList, type QuorateNode } from '../../../replication/groups/index.ts'
import { type BackupRow, type HeadRow, type OfflineGroup, offlineGroupOf } from '../../backup/index.ts'
import type { PartitionName } from '../../state/index.ts'
import { groupOf, partitionName, type Topic, topicIdOf } from '../contract/index.ts'
import { hasPolicy, isNeverCleaned, type TopicTable, topicChange } from '../metadata/index.ts'
import { firstGroupNumber } from '../partitions/index.ts'
import { BackupHold, type BackupHoldOptions } from './backup-hold.ts'
import type { BackupMoments, Moment } from './backup-moment.ts'
import {
  type BackupPart,
  type BackupRange,
  BackupSource,
  type BackupSourceOptions,
  type SavedPartition,
} from './backup-source.ts'
import { localHoldMs } from './replica-holds.ts'

interface TopicBackupsOptions extends Omit<BackupSourceOptions, 'self'>, Pick<BackupHoldOptions, 'logger'> {
  readonly node: Pick<QuorateNode<unknown>, 'raft' | 'group'>
  readonly catalog: Catalog
  readonly time: Time
  readonly table: TopicTable
  readonly moments: Pick<BackupMoments, 'take' | 'takeAndHold' | 'slotsIn'>
  /** Resolves when the records of all etcd transactions that this node knows are in their partitions. */
  drainOutbox(timeoutMs: number, offline: readonly number[]): Promise<void>
  awaitLeader(number: number, timeoutMs: number): Promise<unknown>
  producerId(timeoutMs: number): Promise<number>
}

/** The replica from which a partition is read, and what the backup has been told about it. */
interface Source {
  readonly node: NodeId
  readonly files: readonly number[]
  readonly end: number
  readonly compactedEnd: number
  /** The aborted transactions before this offset are unknown. */
  readonly knownStart: number
  /** In all replicas that were read, no two records before this offset have the same key. */
  readonly cleanEnd: number
}

type Described = SavedPartition & { readonly node: NodeId }

export interface Increment {
  readonly id: string
  /** The hold, which all increments of a series share. */
  readonly hold: BackupHold
}

/** One open backup or increment. */
interface Reading {
  readonly increment: string | undefined
  readonly hold: BackupHold
  /** These groups are left out, so nothing waits for them. */
  readonly offline: readonly number[]
  /** The nodes that may have a local hold for this backup. */
  readonly nodes: Set<NodeId>
  readonly sources: Map<PartitionName, Source>
}

/**
 * Fixes the moment at which the keys are saved, anew at each call. Returns its position in the log of group 0, in the form of the
 * name of a delivery.
 */
type CutKeys = () => Promise<string>

type Describe = (reading: Reading, leftMs: () => number) => Promise<readonly BackupRow[]>

/** The topics as of one moment, open for reading. The caller must call `close`. */
export interface OpenTopics {
  readonly rows: readonly BackupRow[]
  /** The entries of the schema registry, which `rows` lacks. */
  readonly registry: readonly CatalogEntry[]
  /** The groups that could not be read, whose partitions and consumer groups `rows` lacks. */
  readonly offline: readonly OfflineGroup[]
  /** See `TopicBackups.read`. */
  read(name: PartitionName, range: BackupRange): Promise<BackupPart | undefined>
  close(): void
}

interface OpenOptions {
  /** Fixes the moment of the keys. Without it, the caller must have saved the keys before. */
  readonly cutKeys?: CutKeys
  readonly offline?: readonly number[] | undefined
}

interface RowOptions {
  readonly keysPlace?: string | undefined
  /** The partitions after their hold was placed, and before the moment. Undefined: no compacted records are read. */
  readonly before?: ReadonlyMap<PartitionName, Described> | undefined
  /**
   * True for a full save, whose rows allow for the compaction of any replica. With such rows, an increment would save the
   * partitions anew.
   */
  readonly isSave?: boolean
}

type SavedEntry = Pick<CatalogChange, 'name' | 'value'>

/** Entries of the catalog that a new cluster needs as they are, besides those of the topics. */
const savedPrefixes = ['group-configuration/', 'client-quota/', 'deleted-topics']
const registryPrefix = 'schemas/'
const groupPrefix = 'event-group/'
const confirmTimeoutMs = 5_000
const retryMs = 200
const overtakenCountMax = 100
/** A read waits this long for another replica of its partition. */
const failoverMs = 10_000
/** After these errors, another replica or another moment may do. */
const changeCodes = [
  'leader-changed',
  'not-leader',
  'no-leader',
  'timeout',
  'stopped',
  'unimplemented',
] as const

/**
 * Gives the topics of the cluster to a backup, from the replicas that `GroupAccess` uses. Its moment is chosen so that nothing
 * belongs to it only in part:
 *
 * 1. The records of all etcd transactions that had happened when `open` was called are in their partitions.
 * 2. The offsets of consumer groups are read, together with the transactions that are still undecided. The others get their
 *    markers before the ends of the partitions are read. The restore aborts the undecided ones everywhere.
 * 3. A hold stops compaction before that. Otherwise a value could be missing because a newer one has replaced it that is not in
 *    the backup.
 * 4. In topics without retention, the hold also keeps the records that clients delete meanwhile.
 * 5. The schema registry is read last, so it has the schemas of all saved records.
 *
 * Each read checks rules 3 and 4, so a backup fails if it has lost its hold and needs it. Any replica that passes can take over.
 *
 * An increment of a continuous backup replaces rule 3: compaction goes on, and the increment reads only beyond it. It also names
 * the records of etcd transactions that came too late for rule 1, so that a restore leaves them out. It cuts the keys after rule
 * 2, while the coordinators hold back later outcomes. So a saved offset has the keys that its consumer wrote before.
 */
export class TopicBackups {
  readonly #options: TopicBackupsOptions
  readonly #self: NodeId
  readonly #source: BackupSource
  /** The backups that `open` has opened, oldest first. */
  readonly #saves = new Set<Reading>()
  #holdCount = 0

  constructor(options: TopicBackupsOptions) {
    this.#options = options
    this.#self = options.node.group.nodeId
    this.#source = new BackupSource({ ...options, self: this.#self })
  }

  /** The numbers of all partition groups that this node knows. */
  get groupNumbers(): readonly number[] {
    return this.#options.catalog
      .entries(groupPrefix)
      .map(({ name }) => Number(name.slice(groupPrefix.length)))
  }

  /** Resolves if the group has a majority. Errors: those of `Ask`. */
  async probe(number: number, timeoutMs: number): Promise<void> {
    await this.#source.position(number, null, timeoutMs)
  }

  /** Returns a hold, which the caller must close or leave. Without `id`, it gets one that no other hold has. */
  newHold(id?: string): BackupHold {
    const own = `${formatId(this.#self)} ${Math.round(this.#options.time.wallMs())} ${++this.#holdCount}`
    return new BackupHold(this.#options, id ?? own)
  }

  /**
   * Opens a full save, and returns its rows. The caller must call `close`. Errors: `format-unsupported`, `leader-changed`, those
   * of `Catalog.confirm` and of `Ask`.
   */
  async open(
    timeoutMs: number,
    { cutKeys, offline = [] }: OpenOptions = {},
  ): Promise<{ readonly rows: Iterable<BackupRow>; close(): void }> {
    const reading = this.#newReading(undefined, offline)
    const { rows, registry, close } = await this.#open(reading, timeoutMs, (...args) =>
      this.#rows(...args, { cutKeys, isSave: true }),
    )
    this.#saves.add(reading)
    return { rows: withEntries(rows, registry), close }
  }

  /**
   * Advances the hold of an increment, and returns only the rows of the partitions and of the catalog, as they are before the
   * increment reads the keys.
   */
  beginIncrement(
    increment: Increment,
    timeoutMs: number,
    offline: readonly number[] = [],
  ): Promise<OpenTopics> {
    increment.hold.beginRound()
    return this.#open(this.#newReading(increment, offline), timeoutMs, async (reading, leftMs) => {
      await reading.hold.place(await this.#awaitGroups(reading, leftMs), 'advance', leftMs())
      return (await this.#topicRows(reading, leftMs, {})).rows
    })
  }

  /**
   * Opens the topics for an increment. If `increment` is undefined, compaction stops as for `open`, so that all records can be
   * read.
   */
  openIncrement(
    increment: Increment | undefined,
    timeoutMs: number,
    cutKeys: CutKeys,
    offline: readonly number[] = [],
  ): Promise<OpenTopics> {
    const reading = this.#newReading(increment, offline)
    return this.#open(reading, timeoutMs, (...args) => this.#rows(...args, { cutKeys, isSave: false }))
  }

  #newReading(increment: Increment | undefined, offline: readonly number[]): Reading {
    const hold = increment?.hold ?? this.newHold()
    return {
      increment: increment?.id,
      hold,
      offline,
      nodes: new Set(),
      sources: new Map(),
    }
  }

  async #open(reading: Reading, timeoutMs: number, describe: Describe): Promise<OpenTopics> {
    const { time, catalog, moments } = this.#options
    const { increment, hold, nodes } = reading
    let timer: Timer | undefined
    const prolong = (): void => {
      timer = time.startTimer(localHoldMs / 6, prolong)
      for (const node of nodes)
        this.#source.prolong(node, { increment, hold: hold.id }).catch(() => undefined)
    }
    const close = (): void => {
      timer?.cancel()
      this.#saves.delete(reading)
      if (increment === undefined) hold.close()
    }
    prolong()
    try {
      const rows = await retried(time, timeoutMs, (leftMs) => describe(reading, leftMs))
      const read: OpenTopics['read'] = (name, range) => this.#read([reading], name, range)
      const offline = reading.offline.map((number) => offlineGroupOf(rows, number, moments.slotsIn(number)))
      return { rows, registry: catalog.entries(registryPrefix), offline, read, close }
    } catch (error) {
      close()
      throw error
    }
  }

  /**
   * Whole batches from the one with `offset` on, without those that begin at `end` or later. Undefined if the topic was deleted.
   * If `start` is after `offset`, the batches begin there. Errors: those of `BackupSource.read`; `conflict` if a hold was lost.
   */
  read(name: PartitionName, range: BackupRange): Promise<BackupPart | undefined> {
    // A request does not name its save, so it must suit each one that was told this end.
    const saves = [...this.#saves].filter(({ sources }) => sources.get(name)?.end === range.end)
    return this.#read(saves, name, range)
  }

  /** Reads under the conditions of the first of `readings`, which is the oldest and so allows the least compaction. */
  async #read(
    readings: readonly Reading[],
    name: PartitionName,
    range: BackupRange,
  ): Promise<BackupPart | undefined> {
    const part = await this.#readRetained(readings[0] ?? this.#newReading(undefined, []), name, range)
    if (part === undefined) return undefined
    const start = Math.max(part.start, ...readings.map((reading) => this.#sourceOf(reading, name).knownStart))
    const topic = this.#options.table.topicById(topicIdOf(name))
    if (topic === undefined || !isNeverCleaned(topic.configuration)) return { ...part, start }
    if (start <= range.offset) return { ...part, start: 0 }
    const text = `records of ${topic.name} were deleted during the save, and no member could keep them`
    throw new QuorateError('conflict', `${text}: save again`)
  }

  /** Repeats a read whose records retention has removed meanwhile. The next attempt begins after them. */
  async #readRetained(
    reading: Reading,
    name: PartitionName,
    range: BackupRange,
  ): Promise<BackupPart | undefined> {
    for (let count = 0; ;) {
      try {
        return await this.#readAnyReplica(reading, name, range)
      } catch (error) {
        if (!isQuorateError(error, 'offset-out-of-range') || ++count === overtakenCountMax) throw error
        await this.#options.time.yieldTurn()
      }
    }
  }

  async #readAnyReplica(
    reading: Reading,
    name: PartitionName,
    range: BackupRange,
  ): Promise<BackupPart | undefined> {
    const { catalog, groups, time } = this.#options
    const { increment, hold } = reading
    for (let untilMs: number | undefined; ;) {
      const { node, files } = this.#sourceOf(reading, name)
      try {
        return await this.#source.read(node, name, range, { files, increment, hold: hold.id })
      } catch (error) {
        if (!isQuorateError(error, ...changeCodes)) throw error
        await catalog.confirm(confirmTimeoutMs)
        if (groups.groupOf(name) === undefined) return undefined
        if (untilMs !== undefined) await sleep(time, retryMs)
        untilMs ??= time.monotonicMs() + failoverMs
        if (time.monotonicMs() >= untilMs) throw error
        await this.#changeSource(reading, name, range.offset)
      }
    }
  }

  /** Takes the replica that serves the partition now, if one does. Error `leader-changed` if its compaction does not fit. */
  async #changeSource(reading: Reading, name: PartitionName, offset: number): Promise<void> {
    const described = await this.#describe(reading, [name], failoverMs).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
    })
    const next = described?.get(name)
    if (next === undefined) return
    const source = this.#sourceOf(reading, name)
    if (reading.increment === undefined ? !canTakeOver(source, next) : next.row.compactedEnd > offset)
      throw new QuorateError('leader-changed', `${name} was compacted during the save: save again`)
    const cleanEnd = Math.min(source.cleanEnd, next.bounds.cleanEnd)
    reading.sources.set(name, { ...source, node: next.node, files: next.files, cleanEnd })
  }

  /**
   * Returns the source of a partition. One that was not described is read from this node, as long as nothing of it is compacted.
   */
  #sourceOf({ sources }: Reading, name: PartitionName): Source {
    return (
      sources.get(name) ?? {
        node: this.#self,
        files: [],
        end: 0,
        compactedEnd: 0,
        knownStart: 0,
        cleanEnd: 0,
      }
    )
  }

  /** Returns the descriptions of these partitions, except those of deleted topics. */
  async #describe(
    { increment, hold, nodes }: Reading,
    names: readonly PartitionName[],
    timeoutMs: number,
    keysPlace?: string,
  ): Promise<ReadonlyMap<PartitionName, Described>> {
    const request = { from: formatId(this.#self), increment, hold: hold.id, keysPlace }
    const described = new Map<PartitionName, Described>()
    for (const { pause, partitions } of await this.#source.partitions(names, request, timeoutMs)) {
      const node = BigInt(`0x${pause.node}`)
      nodes.add(node)
      for (const saved of partitions) described.set(saved.row.name, { ...saved, node })
    }
    return described
  }

  /** Returns the numbers of the groups that are read, when these have leaders. */
  async #awaitGroups(reading: Reading, leftMs: () => number): Promise<readonly number[]> {
    const { catalog, awaitLeader } = this.#options
    await catalog.confirm(leftMs())
    const numbers = this.#onlineNumbers(reading)
    await Promise.all(numbers.map((number) => awaitLeader(number, leftMs())))
    return numbers
  }

  async #rows(
    reading: Reading,
    leftMs: () => number,
    { cutKeys, isSave }: { readonly cutKeys: CutKeys | undefined; readonly isSave: boolean },
  ): Promise<readonly BackupRow[]> {
    const { catalog, drainOutbox, producerId, table } = this.#options
    const { offline, increment, hold } = reading
    const numbers = await this.#awaitGroups(reading, leftMs)
    await hold.place(numbers, 'keep', leftMs())
    const before =
      increment === undefined
        ? await this.#describe(reading, onlineNames(table.topics, offline), leftMs())
        : undefined
    const hasGroups = numbers.length + offline.length > 0
    const { moment, keysPlace } = await this.#takeMoment(hasGroups, leftMs, { cutKeys, offline })
    await drainOutbox(leftMs(), offline)
    const hasIds = hasGroups && !offline.includes(firstGroupNumber)
    const head = this.#headRow(moment.undecided, hasIds ? await producerId(leftMs()) : 0)
    // The catalog is confirmed again, because the transactions of the moment may have used topics that were created just before.
    await catalog.confirm(leftMs())
    const { used, rows } = await this.#topicRows(reading, leftMs, { keysPlace, before, isSave })
    // The positions are read after the partitions, so that each group is beyond all epochs and transactions in them.
    const positions = [...new Set([...this.#onlineNumbers(reading), ...used])].map(
      async (number): Promise<BackupRow> => ({
        kind: 'eventGroup',
        number,
        ...(await this.#source.position(number, null, leftMs())),
      }),
    )
    return [head, ...(await Promise.all(positions)), ...rows, ...moment.rows]
  }

  async #takeMoment(
    hasGroups: boolean,
    leftMs: () => number,
    { cutKeys, offline }: { readonly cutKeys: CutKeys | undefined; readonly offline: readonly number[] },
  ): Promise<{ readonly moment: Moment; readonly keysPlace: string | undefined }> {
    const { catalog, moments } = this.#options
    if (!hasGroups)
      return { keysPlace: await cutKeys?.(), moment: { undecided: { after: 0, open: [] }, rows: [] } }
    if (offline.length === 0 && cutKeys === undefined)
      return { keysPlace: undefined, moment: await moments.take(leftMs) }
    let keysPlace: string | undefined
    const moment = await moments.takeAndHold(
      leftMs,
      async () => {
        // The catalog and the keys are both in group 0, so this read barrier brings the keys up to date, too.
        await catalog.confirm(leftMs())
        keysPlace = await cutKeys?.()
      },
      offline,
    )
    return { moment, keysPlace }
  }

  /** The rows of the partitions and of the catalog, and the groups that they name. */
  async #topicRows(
    reading: Reading,
    leftMs: () => number,
    { keysPlace, before, isSave = false }: RowOptions,
  ): Promise<{ readonly used: ReadonlySet<number>; readonly rows: readonly BackupRow[] }> {
    const { catalog, table } = this.#options
    const { topics } = table
    // A later release may have written the entry of a topic in a way that this one cannot read.
    if (catalog.entries('topic/').length > table.allTopics.length)
      throw new QuorateError(
        'format-unsupported',
        'this version cannot read all topics: save them from a newer member',
      )
    const settings = savedPrefixes.flatMap((prefix) => catalog.entries(prefix))
    const { offline, sources } = reading
    const described = await this.#describe(reading, onlineNames(topics, offline), leftMs(), keysPlace)
    // The catalog is confirmed to tell deleted topics from empty ones: their partitions look the same.
    await catalog.confirm(leftMs())
    const rows: BackupRow[] = []
    const entries: SavedEntry[] = []
    const used = new Set<number>()
    for (const topic of topics.filter(({ id }) => table.topicById(id) !== undefined)) {
      const partitions = namesOf(topic).map((name, at) => {
        if (offline.includes(groupOf(topic, at))) return groupOf(topic, at)
        const [saved, earlier] = [described.get(name), before?.get(name)]
        const compactableEnd = earlier?.bounds.compactableEnd ?? 0
        if (saved === undefined || (before !== undefined && saved.row.compactedEnd > compactableEnd))
          throw new QuorateError('leader-changed', `${topic.name} has changed while the backup began`)
        const { row, shares, node, files, bounds } = saved
        const isCompacted = row.isCompacted || hasPolicy(topic.configuration, 'compact')
        const compactedEnd = isSave && isCompacted ? compactableEnd : row.compactedEnd
        rows.push({ ...row, isCompacted, compactedEnd }, ...shares)
        const { knownStart, cleanEnd } = bounds
        sources.set(name, { node, files, end: row.end, compactedEnd, knownStart, cleanEnd })
        used.add(row.eventGroup)
        return row.eventGroup
      })
      // The groups are those that were read, because a split may be ahead of the catalog. Assignments are dropped, because the
      // new cluster has other brokers.
      entries.push(topicChange({ ...topic, partitions, assignments: undefined, reassigned: undefined }, 0))
    }
    return { used, rows: [...withEntries(rows, [...entries, ...settings])] }
  }

  #onlineNumbers({ offline }: Reading): readonly number[] {
    return this.groupNumbers.filter((number) => !offline.includes(number))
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

/**
 * Whether the records of another replica can follow those that were read. If that replica has removed a tombstone, the records
 * read so far must not contain the value that the tombstone deleted.
 */
function canTakeOver(source: Source, { row, files, bounds }: Described): boolean {
  if (files.every((file) => source.files.includes(file))) return true
  return row.compactedEnd <= source.compactedEnd && bounds.tombstonesEnd <= source.cleanEnd
}

/** Repeats `attempt` while leaders change. */
async function retried<Result>(
  time: Time,
  timeoutMs: number,
  attempt: (leftMs: () => number) => Promise<Result>,
): Promise<Result> {
  const untilMs = time.monotonicMs() + timeoutMs
  const leftMs = (): number => Math.max(1, untilMs - time.monotonicMs())
  for (;;) {
    try {
      return await attempt(leftMs)
    } catch (error) {
      if (!isQuorateError(error, 'leader-changed', 'not-leader') || leftMs() <= retryMs) throw error
      await sleep(time, retryMs)
    }
  }
}

function* withEntries(rows: readonly BackupRow[], entries: readonly SavedEntry[]): Iterable<BackupRow> {
  yield* rows
  for (const { name, value } of entries)
    yield { kind: 'catalog', name, value: (value && utf8Decode(value)) ?? '' }
}

function onlineNames(topics: readonly Topic[], offline: readonly number[]): PartitionName[] {
  return topics.flatMap((topic) => namesOf(topic).filter((_, at) => !offline.includes(groupOf(topic, at))))
}

function namesOf(topic: Topic): PartitionName[] {
  return topic.partitions.map((_, partition) => partitionName(topic, partition))
}
