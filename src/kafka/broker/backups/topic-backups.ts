import { sleep, type Time, type Timer } from '../../../base/io/index.ts'
import {
  formatId,
  isQuorateError,
  type NodeId,
  noNode,
  QuorateError,
  utf8Decode,
} from '../../../base/util/index.ts'
import type { Catalog, CatalogChange, CatalogEntry } from '../../../cluster/catalog/index.ts'
import { allServeGroupCalls, type GroupDirectory } from '../../../cluster/placement/index.ts'
import { decodeMemberList, type QuorateNode } from '../../../replication/groups/index.ts'
import { type BackupRow, type HeadRow, type OfflineGroup, offlineGroupOf } from '../../backup/index.ts'
import type { PartitionName } from '../../state/index.ts'
import { groupOf, partitionName, type Topic, topicIdOf } from '../contract/index.ts'
import { hasPolicy, isNeverCleaned, type TopicTable, topicChange } from '../metadata/index.ts'
import { firstGroupNumber } from '../partitions/index.ts'
import type { BackupMoments, Moment } from './backup-moment.ts'
import {
  type BackupPart,
  type BackupRange,
  BackupSource,
  type BackupSourceOptions,
  type Pause,
  pauseMs,
  type SavedPartition,
} from './backup-source.ts'

interface TopicBackupsOptions extends Omit<BackupSourceOptions, 'self' | 'needsPin' | 'isOpen'> {
  readonly node: Pick<QuorateNode<unknown>, 'raft' | 'group'>
  readonly catalog: Catalog
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly time: Time
  readonly table: TopicTable
  readonly moments: Pick<BackupMoments, 'take' | 'takeAndHold' | 'slotsIn'>
  /** Resolves when the records of all transactions on keys that this node knows are in their partitions. */
  drainOutbox(timeoutMs: number, offline: readonly number[]): Promise<void>
  awaitLeader(number: number, timeoutMs: number): Promise<unknown>
  producerId(timeoutMs: number): Promise<number>
}

/** The replica from which a partition was described. */
interface Source {
  readonly node: NodeId
  readonly files: readonly number[]
}

/** One open backup or increment. */
interface Reading {
  readonly increment: string | undefined
  /** These groups are left out, so nothing waits for them. */
  readonly offline: readonly number[]
  /** These have paused compaction for it, or hold partitions. */
  readonly nodes: Set<NodeId>
  readonly sources: Map<PartitionName, Source>
}

/** Fixes the moment of the keys, anew at each call. Returns its place in the log of group 0, as the name of a delivery. */
type CutKeys = () => Promise<string>

type Describe = (reading: Reading, leftMs: () => number) => Promise<readonly BackupRow[]>

/** The caller must call `close`. */
export interface OpenTopics {
  readonly rows: readonly BackupRow[]
  /** The entries of the schema registry, which `rows` lacks. */
  readonly registry: readonly CatalogEntry[]
  /** What `rows` lacks besides. */
  readonly offline: readonly OfflineGroup[]
  /** See `TopicBackups.read`. */
  read(name: PartitionName, range: BackupRange): Promise<BackupPart | undefined>
  close(): void
}

interface OpenOptions {
  /** Without it, the caller must have saved the keys before. */
  readonly cutKeys?: CutKeys
  readonly offline?: readonly number[] | undefined
}

type SavedEntry = Pick<CatalogChange, 'name' | 'value'>

/** Entries of the catalog that a new cluster needs as they are, besides those of the topics. */
const savedPrefixes = ['group-configuration/', 'client-quota/', 'deleted-topics']
const registryPrefix = 'schemas/'
const groupPrefix = 'event-group/'
const confirmTimeoutMs = 5_000
const retryMs = 200
const overtakenCountMax = 100
/** A read waits this long for the next leader of its partition. */
const failoverMs = 10_000
/** After these errors, another replica or another moment may do. */
const changeCodes = ['leader-changed', 'not-leader', 'no-leader', 'timeout', 'stopped'] as const

/**
 * Gives the topics of the cluster to a backup, from the replicas that `GroupAccess` uses. Its moment is chosen so that nothing
 * belongs to it only in part:
 *
 * 1. The records of all transactions on keys that had happened when `open` was called are in their partitions.
 * 2. The offsets of consumer groups are read, together with the transactions that are still undecided. The others get their
 *    markers before the ends of the partitions are read. The restore aborts the undecided ones everywhere.
 * 3. The replicas do not compact meanwhile. Otherwise a value could be missing because a newer one has replaced it that is not
 *    in the backup. If one is lost, the leader takes over, unless it has other compacted files. Then the backup fails.
 * 4. In topics without retention, the replicas pin the records that clients delete meanwhile. If one is lost, the backup fails.
 * 5. The schema registry is read last, so it has the schemas of all saved records.
 *
 * An increment of a continuous backup replaces rule 3: compaction goes on, and the increment reads only beyond it. It also
 * names the records of transactions on keys that came too late for rule 1, so that a restore leaves them out. It cuts the keys
 * after rule 2, while the coordinators hold back later outcomes. So a saved offset has the keys that its consumer wrote before.
 */
export class TopicBackups {
  readonly #options: TopicBackupsOptions
  readonly #self: NodeId
  readonly #source: BackupSource
  #openCount = 0
  /** Of the last backup that was opened. */
  #last: Reading = newReading(undefined, [])

  constructor(options: TopicBackupsOptions) {
    this.#options = options
    this.#self = options.node.group.nodeId
    this.#source = new BackupSource({
      ...options,
      self: this.#self,
      isOpen: () => this.#openCount > 0,
      needsPin: (name) => this.#pinnedTopic(name) !== undefined,
    })
  }

  /** Whether a backup reads from this node, so that it must not compact. */
  get areOpen(): boolean {
    return this.#openCount > 0 || this.#source.isPaused
  }

  /** Whether all members can hold back the outcomes of transactions while the keys are cut. */
  get canCut(): boolean {
    return allServeGroupCalls(decodeMemberList(this.#options.node.raft.configuration.context))
  }

  /** Of all partition groups that this node knows. */
  get groupNumbers(): readonly number[] {
    return this.#options.catalog
      .entries(groupPrefix)
      .map(({ name }) => Number(name.slice(groupPrefix.length)))
  }

  /** Resolves if the group has a majority. Errors: those of `Ask`. */
  async probe(number: number, timeoutMs: number): Promise<void> {
    await this.#source.position(number, null, timeoutMs)
  }

  /** The caller must call `close`. Errors: `format-unsupported`, `leader-changed`, those of `Catalog.confirm` and of `Ask`. */
  async open(
    timeoutMs: number,
    { cutKeys, offline = [] }: OpenOptions = {},
  ): Promise<{ readonly rows: Iterable<BackupRow>; close(): void }> {
    const reading = newReading(undefined, offline)
    const { rows, registry, close } = await this.#open(reading, timeoutMs, (...args) =>
      this.#rows(...args, cutKeys),
    )
    this.#last = reading
    return { rows: withEntries(rows, registry), close }
  }

  /** Only the partitions and the catalog, as an increment with this id finds them before it reads the keys. */
  beginIncrement(increment: string, timeoutMs: number, offline: readonly number[] = []): Promise<OpenTopics> {
    return this.#open(newReading(increment, offline), timeoutMs, async (reading, leftMs) => {
      await this.#awaitGroups(reading, leftMs)
      return (await this.#topicRows(reading, [], leftMs)).rows
    })
  }

  /** Without the id, it pauses compaction like `open`, so that all records can be read. */
  openIncrement(
    increment: string | undefined,
    timeoutMs: number,
    cutKeys: CutKeys,
    offline: readonly number[] = [],
  ): Promise<OpenTopics> {
    return this.#open(newReading(increment, offline), timeoutMs, (...args) => this.#rows(...args, cutKeys))
  }

  async #open(reading: Reading, timeoutMs: number, describe: Describe): Promise<OpenTopics> {
    const { time, catalog, compaction, moments } = this.#options
    const { increment, nodes } = reading
    const isPausing = increment === undefined
    let timer: Timer | undefined
    const prolong = (): void => {
      timer = time.startTimer(pauseMs / 3, prolong)
      // Without the pause, a read notices other files.
      for (const node of nodes) this.#source.prolong(node, increment).catch(() => undefined)
    }
    const close = (): void => {
      if (timer !== undefined && isPausing) this.#openCount--
      timer?.cancel()
      timer = undefined
    }
    if (isPausing) this.#openCount++
    prolong()
    try {
      if (isPausing) await compaction()
      const rows = await retried(time, timeoutMs, (leftMs) => describe(reading, leftMs))
      const read: OpenTopics['read'] = (name, range) => this.#read(reading, name, range)
      const offline = reading.offline.map((number) => offlineGroupOf(rows, number, moments.slotsIn(number)))
      return { rows, registry: catalog.entries(registryPrefix), offline, read, close }
    } catch (error) {
      close()
      throw error
    }
  }

  /**
   * Whole batches from the one with `offset` on, without those that begin at `end` or later. Undefined if the topic was deleted.
   * If `start` is after `offset`, the batches begin there. Errors: those of `BackupSource.read`; `conflict` if a pin was lost.
   */
  read(name: PartitionName, range: BackupRange): Promise<BackupPart | undefined> {
    return this.#read(this.#last, name, range)
  }

  async #read(reading: Reading, name: PartitionName, range: BackupRange): Promise<BackupPart | undefined> {
    const part = await this.#readRetained(reading, name, range)
    const topic = this.#pinnedTopic(name)
    if (part === undefined || topic === undefined) return part
    if (part.start <= range.offset) return { ...part, start: 0 }
    const text = `records of ${topic.name} were deleted during the save, and no member could keep them`
    throw new QuorateError('conflict', `${text}: save again`)
  }

  /** Retention can remove records while they are read. The next attempt begins after them. */
  async #readRetained(
    reading: Reading,
    name: PartitionName,
    range: BackupRange,
  ): Promise<BackupPart | undefined> {
    for (let count = 0; ; ) {
      try {
        return await this.#readAnyReplica(reading, name, range)
      } catch (error) {
        if (!isQuorateError(error, 'offset-out-of-range') || ++count === overtakenCountMax) throw error
        await this.#options.time.yieldTurn()
      }
    }
  }

  #pinnedTopic(name: PartitionName): Topic | undefined {
    const topic = this.#options.table.topicById(topicIdOf(name))
    return topic !== undefined && isNeverCleaned(topic.configuration) ? topic : undefined
  }

  async #readAnyReplica(
    { sources, increment }: Reading,
    name: PartitionName,
    range: BackupRange,
  ): Promise<BackupPart | undefined> {
    const { catalog, directory, groups, time } = this.#options
    const { node: described = this.#self, files = [] } = sources.get(name) ?? {}
    let untilMs: number | undefined
    for (let node = described; ; ) {
      try {
        const part = await this.#source.read(node, name, range, { files, increment })
        if (node !== described) sources.set(name, { node, files })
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

  /** Returns the numbers of the groups that are read, when these have leaders. */
  async #awaitGroups(reading: Reading, leftMs: () => number): Promise<readonly number[]> {
    const { catalog, awaitLeader } = this.#options
    await catalog.confirm(leftMs())
    const numbers = this.#onlineNumbers(reading)
    await Promise.all(numbers.map((number) => awaitLeader(number, leftMs())))
    return numbers
  }

  async #rows(reading: Reading, leftMs: () => number, cutKeys?: CutKeys): Promise<readonly BackupRow[]> {
    const { catalog, drainOutbox, producerId } = this.#options
    const from = formatId(this.#self)
    const { offline } = reading
    const numbers = await this.#awaitGroups(reading, leftMs)
    const paused = reading.increment === undefined ? numbers : []
    const pauses = await Promise.all(paused.map((number) => this.#source.pause(number, { from }, leftMs())))
    for (const { node } of pauses) reading.nodes.add(BigInt(`0x${node}`))
    const hasGroups = numbers.length + offline.length > 0
    const { moment, keysPlace } = await this.#takeMoment(hasGroups, leftMs, { cutKeys, offline })
    await drainOutbox(leftMs(), offline)
    const hasIds = hasGroups && !offline.includes(firstGroupNumber)
    const head = this.#headRow(moment.undecided, hasIds ? await producerId(leftMs()) : 0)
    // The transactions of the moment may have used topics that were created just before.
    await catalog.confirm(leftMs())
    const { used, rows } = await this.#topicRows(reading, pauses, leftMs, keysPlace)
    // After the partitions, so that each group is beyond all epochs and transactions in them.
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
    if (offline.length === 0 && (cutKeys === undefined || !this.canCut))
      return { keysPlace: await cutKeys?.(), moment: await moments.take(leftMs) }
    let keysPlace: string | undefined
    const moment = await moments.takeAndHold(
      leftMs,
      async () => {
        // The catalog is in the group of the keys.
        await catalog.confirm(leftMs())
        keysPlace = await cutKeys?.()
      },
      offline,
    )
    return { moment, keysPlace }
  }

  /** The rows of the partitions and of the catalog, and the groups that they name. */
  async #topicRows(
    { increment, offline, nodes, sources }: Reading,
    pauses: readonly Pause[],
    leftMs: () => number,
    keysPlace?: string,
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
    const described = new Map<PartitionName, SavedPartition & { readonly pause: Pause }>()
    const question = { from: formatId(this.#self), increment, keysPlace }
    for (const { pause, partitions } of await this.#source.partitions(
      topics.flatMap((topic) => namesOf(topic).filter((_, at) => !offline.includes(groupOf(topic, at)))),
      question,
      leftMs(),
    ))
      for (const saved of partitions) described.set(saved.row.name, { ...saved, pause })
    // The partitions of a deleted topic look empty.
    await catalog.confirm(leftMs())
    const rows: BackupRow[] = []
    const entries: SavedEntry[] = []
    const used = new Set<number>()
    const wasPaused = new Set(pauses.map(({ node, sinceMs }) => `${node} ${sinceMs}`))
    for (const topic of topics.filter(({ id }) => table.topicById(id) !== undefined)) {
      const partitions = namesOf(topic).map((name, at) => {
        if (offline.includes(groupOf(topic, at))) return groupOf(topic, at)
        const { row, shares = [], files = [], pause } = described.get(name) ?? {}
        const isSafe =
          increment !== undefined ||
          row?.compactedEnd === 0 ||
          wasPaused.has(`${pause?.node} ${pause?.sinceMs}`)
        if (row === undefined || pause === undefined || !isSafe)
          throw new QuorateError(
            'leader-changed',
            `${topic.name} has got another leader while the backup began`,
          )
        rows.push(
          { ...row, isCompacted: row.isCompacted || hasPolicy(topic.configuration, 'compact') },
          ...shares,
        )
        const node = BigInt(`0x${pause.node}`)
        sources.set(name, { node, files })
        nodes.add(node)
        used.add(row.eventGroup)
        return row.eventGroup
      })
      // A split may be ahead of the catalog. The brokers that a client has chosen are not those of the new cluster.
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

function newReading(increment: string | undefined, offline: readonly number[]): Reading {
  return { increment, offline, nodes: new Set(), sources: new Map() }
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

function namesOf(topic: Topic): PartitionName[] {
  return topic.partitions.map((_, partition) => partitionName(topic, partition))
}
