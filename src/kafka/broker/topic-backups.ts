import type { Time } from '../../base/io/index.ts'
import { formatId, hexFromBytes, QuorateError, utf8Decode } from '../../base/util/index.ts'
import type { CatalogReads } from '../../cluster/catalog/index.ts'
import { decodeMemberList, type Group, type QuorateNode } from '../../replication/groups/index.ts'
import type { BackupRow, PartitionRow } from '../backup/index.ts'
import { lastOffsetOf } from '../codec/index.ts'
import type { CommittedOffset, PartitionName } from '../state/index.ts'
import { isEnding } from '../state/index.ts'
import { partitionName, type Topic } from './contract.ts'
import type { PartitionGroup } from './partition-group.ts'
import { hasPolicy } from './topic-cleanup.ts'

interface Environment {
  readonly node: Pick<QuorateNode<unknown>, 'raft'> & { readonly group: Pick<Group<unknown>, 'readBarrier'> }
  readonly catalog: CatalogReads
  readonly time: Pick<Time, 'monotonicMs'>
}

/** The part of the broker that backups use. */
interface Topics {
  readonly clusterId: string
  readonly partitionGroups: Iterable<PartitionGroup>
  topics(): readonly Topic[]
  awaitGroup(number: number, timeoutMs: number): Promise<PartitionGroup>
  producerId(timeoutMs: number): Promise<number>
}

/** Entries of the catalog that a new cluster needs as they are. */
const savedPrefixes = ['topic/', 'group-configuration/', 'client-quota/', 'deleted-topics']
const groupPrefix = 'event-group/'
const outboxPrefix = 'outbox/'
const confirmTimeoutMs = 5_000

/** The state of the first partition group at one moment. */
interface Moment {
  readonly undecided: { readonly after: number; readonly open: readonly number[] }
  /** Transactions that are decided, and whose markers are on their way. */
  readonly ending: ReadonlyMap<string, number>
  readonly groups: readonly BackupRow[]
}

/**
 * Gives the topics of this member to a backup. Its moment is chosen so that nothing belongs to it only in part:
 *
 * 1. The records of all transactions on keys that had happened when `open` was called are in their partitions.
 * 2. Then the offsets of consumer groups are read, together with the transactions that are still undecided. The others get their
 *    markers before the ends of the partitions are read. The restore aborts the undecided ones everywhere.
 * 3. This member does not compact meanwhile. Otherwise a value could be missing because a newer one has replaced it that is not
 *    in the backup. If the files come from another member instead, the backup fails.
 */
export class TopicBackups {
  readonly #environment: Environment
  readonly #broker: Topics
  readonly #compaction: () => Promise<void> | undefined
  #openCount = 0
  /** The numbers of the compacted files of each partition when the last backup was opened. */
  #compactedFiles: ReadonlyMap<PartitionName, ReadonlySet<number>> = new Map()

  /** `compaction` returns the compaction that runs at the moment. */
  constructor(environment: Environment, broker: Topics, compaction: () => Promise<void> | undefined) {
    this.#environment = environment
    this.#broker = broker
    this.#compaction = compaction
  }

  get areOpen(): boolean {
    return this.#openCount > 0
  }

  /** The caller must call `close`. Errors: `format-unsupported`, those of `Group.readBarrier` and `Group.waitApplied`. */
  async open(timeoutMs: number): Promise<{ readonly rows: Iterable<BackupRow>; close(): void }> {
    this.#openCount++
    let isOpen = true
    const close = (): void => {
      if (isOpen) this.#openCount--
      isOpen = false
    }
    try {
      await this.#compaction()
      return { rows: await this.#rows(timeoutMs), close }
    } catch (error) {
      close()
      throw error
    }
  }

  /**
   * Whole batches from the one with `offset` on, without those that begin at `end` or later. Undefined if the topic was deleted.
   * `start` is its start now; if it is after `offset`, the batches begin there. Errors: those of `PartitionGroup.read`;
   * `leader-changed` if this member has got other files, or does not have all records up to `end`.
   */
  async read(
    name: PartitionName,
    { offset, end, bytesMax }: { readonly offset: number; readonly end: number; readonly bytesMax: number },
  ): Promise<{ start: number; next: number; batches: readonly Uint8Array[] } | undefined> {
    for (const group of this.#broker.partitionGroups) {
      const state = group.log.partition(name)
      if (state === undefined) continue
      const { startOffset: start, endOffset } = state
      if (end > endOffset) throw incomplete(name)
      const first = Math.max(offset, start)
      if (first >= end) return { start, next: end, batches: [] }
      const batches = await group.read(name, first, bytesMax)
      // The state is that of a new snapshot, and the files are still the old ones.
      if (batches.length === 0) throw incomplete(name)
      const known = this.#compactedFiles.get(name)
      if (compactedFiles(group, name).some((file) => known?.has(file) !== true))
        throw new QuorateError('leader-changed', `${name} has got other files since the backup began`)
      const next = batches.map((batch) => lastOffsetOf(batch) + 1)
      const count = next.findIndex((after) => after > end)
      const kept = count === -1 ? batches : batches.slice(0, count)
      return { start, next: next[kept.length - 1] ?? end, batches: kept }
    }
    // A partition group has no partitions while a snapshot replaces its state, and after it has failed.
    await this.#environment.node.group.readBarrier({ timeoutMs: confirmTimeoutMs })
    const id = name.slice(0, name.indexOf('-'))
    if (this.#broker.topics().some((topic) => topic.id === id)) throw incomplete(name)
    return undefined
  }

  async #rows(timeoutMs: number): Promise<Iterable<BackupRow>> {
    const { node, catalog, time } = this.#environment
    const untilMs = time.monotonicMs() + timeoutMs
    const leftMs = (): number => Math.max(1, untilMs - time.monotonicMs())
    await node.group.readBarrier({ timeoutMs: leftMs() })
    const numbers = catalog.entries(groupPrefix).map(({ name }) => Number(name.slice(groupPrefix.length)))
    const deliveries = new Map<number, string>()
    for (const { name } of catalog.entries(outboxPrefix)) {
      const [, number, place = ''] = name.split('/')
      if (place > (deliveries.get(Number(number)) ?? '')) deliveries.set(Number(number), place)
    }
    const groups = await Promise.all(numbers.map((number) => this.#broker.awaitGroup(number, leftMs())))
    await Promise.all(
      groups.map(({ number, log }, i) =>
        groups[i]?.waitApplied(() => log.lastDelivery >= (deliveries.get(number) ?? ''), leftMs()),
      ),
    )
    const coordinator = groups.find(({ number }) => number === 1)
    await coordinator?.catchUp(leftMs())
    const moment = momentOf(coordinator)
    const newProducerId = coordinator === undefined ? 0 : await this.#broker.producerId(leftMs())
    await coordinator?.waitApplied(() => areEnded(coordinator, moment), leftMs())
    await Promise.all(groups.map((group) => group.catchUp(leftMs())))
    return this.#rowsNow(groups, moment, newProducerId)
  }

  /** Reads everything at once, so that offsets and topics fit together. */
  #rowsNow(groups: readonly PartitionGroup[], moment: Moment, producerId: number): readonly BackupRow[] {
    const { catalog, node } = this.#environment
    const directories = directoriesOf(node.raft.configuration.context)
    const { undecided } = moment
    // A snapshot is replacing the state of a partition group, which is empty until then.
    if (groups.some(({ log }) => log.appliedIndex === 0))
      throw new QuorateError('leader-changed', 'this member is receiving topics from another one')
    const rows: BackupRow[] = [
      { kind: 'head', format: 1, cluster: this.#broker.clusterId, directories, producerId, undecided },
      ...groups.map(({ number, log }) => ({
        kind: 'eventGroup' as const,
        number,
        index: log.appliedIndex,
        term: log.appliedTerm,
      })),
    ]
    // A later release may have written the entry of a topic in a way that this one cannot read.
    if (catalog.entries('topic/').length > this.#broker.topics().length)
      throw new QuorateError(
        'format-unsupported',
        'this version cannot read all topics: save them from a newer member',
      )
    const byNumber = new Map(groups.map((group) => [group.number, group]))
    const names = new Set<string>()
    const files = new Map<PartitionName, ReadonlySet<number>>()
    for (const topic of this.#broker.topics()) {
      if (!topic.partitions.every((number) => byNumber.has(number))) {
        // It was created a moment ago.
        if (!topic.partitions.some((number) => byNumber.has(number))) continue
        throw new QuorateError(
          'catalog-changed',
          `${topic.name} has got more partitions: save the topics again`,
        )
      }
      names.add(`topic/${topic.name}`)
      for (const [partition, number] of topic.partitions.entries()) {
        const group = byNumber.get(number) as PartitionGroup
        const name = partitionName(topic, partition)
        rows.push(partitionRow(group, name, topic))
        files.set(name, new Set(compactedFiles(group, name)))
        for (const { group: share, version, state } of group.log.sharesIn(name))
          rows.push({ kind: 'share', partition: name, group: share, version, state: hexFromBytes(state) })
      }
    }
    for (const prefix of savedPrefixes) {
      for (const { name, value } of catalog.entries(prefix)) {
        if (prefix === 'topic/' && !names.has(name)) continue
        rows.push({ kind: 'catalog', name, value: utf8Decode(value) ?? '' })
      }
    }
    this.#compactedFiles = files
    return [...rows, ...moment.groups]
  }
}

function directoriesOf(memberList: Uint8Array): Readonly<Record<string, string>> {
  const started = decodeMemberList(memberList).members.filter(({ directoryId }) => directoryId !== 0n)
  return Object.fromEntries(started.map(({ id, directoryId }) => [formatId(id), formatId(directoryId)]))
}

function incomplete(name: PartitionName): QuorateError {
  return new QuorateError('leader-changed', `this member does not have all records of ${name} at the moment`)
}

/** Each compaction of a segment gives its file another number. */
function compactedFiles({ files, log }: PartitionGroup, name: PartitionName): readonly number[] {
  if (files.compactedEnd(name) === 0) return []
  const segments = log.partition(name)?.segments ?? []
  return segments.flatMap((segment) => files.closedSegment(name, segment)?.file || [])
}

function partitionRow(group: PartitionGroup, name: PartitionName, topic: Topic): PartitionRow {
  const { startOffset: start, endOffset: end, epochs } = group.partition(name)
  const compactedEnd = group.files.compactedEnd(name)
  return {
    kind: 'partition',
    name,
    eventGroup: group.number,
    start,
    end,
    compactedEnd,
    isCompacted: compactedEnd > 0 || hasPolicy(topic.configuration, 'compact'),
    epochs: epochs.map(({ epoch, startOffset }) => [epoch, startOffset]),
    aborted: group.log
      .abortedTransactions(name, start, end)
      .map(({ producerId, firstOffset, lastOffset }) => [producerId, firstOffset, lastOffset]),
  }
}

function momentOf(coordinator: PartitionGroup | undefined): Moment {
  const offsets = new Map<string, CommittedOffset & { readonly group: string }>()
  const add = (group: string, offset: CommittedOffset): void =>
    void offsets.set(`${offset.partition} ${group}`, { ...offset, group })
  const open: number[] = []
  const ending = new Map<string, number>()
  const { log } = coordinator ?? {}
  for (const group of log?.groupsWithOffsets() ?? [])
    for (const offset of log?.committedOffsets(group) ?? []) add(group, offset)
  for (const { transactionalId, transaction } of log?.unfinishedTransactions() ?? []) {
    if (transaction === undefined) continue
    if (isEnding(transaction)) ending.set(transactionalId, transaction.number)
    else open.push(transaction.number)
    // The offsets of a committed transaction appear when all partitions have its marker.
    if (transaction.phase !== 'committing') continue
    for (const [group, ofGroup] of transaction.offsets)
      for (const offset of ofGroup.values()) add(group, offset)
  }
  return {
    undecided: { after: log?.appliedIndex ?? 0, open },
    ending,
    groups: [
      ...Array.from(offsets.values(), ({ group, partition, offset, leaderEpoch, metadata }) => ({
        kind: 'offset' as const,
        ...{ group, partition, offset, leaderEpoch, metadata },
      })),
      ...Array.from(log?.savedGroups() ?? [], ([group, state]) => ({
        kind: 'group' as const,
        group,
        state: hexFromBytes(state),
      })),
    ],
  }
}

function areEnded({ log }: PartitionGroup, { ending }: Moment): boolean {
  for (const [transactionalId, number] of ending) {
    const transaction = log.transaction(transactionalId)?.transaction
    if (transaction?.number === number && isEnding(transaction)) return false
  }
  return true
}
