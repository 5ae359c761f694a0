/** A partition group without a majority cannot be read. A list of topics then takes its rows from earlier lists. */
import { slotCount, slotOf } from '../state/index.ts'
import type { BackupRow, PartitionRow } from './rows.ts'

/** What a list lacks of one partition group. */
export interface OfflineGroup {
  readonly group: number
  /** The names of its partitions, as in the rows. */
  readonly partitions: readonly string[]
  /** The numbers of its partitions by the name of their topic, for people. */
  readonly topics: Readonly<Record<string, readonly number[]>>
  /** The slots whose consumer groups and transactions the group coordinates. */
  readonly coordinatorSlots: readonly number[]
}

type Lacking = Pick<OfflineGroup, 'group' | 'coordinatorSlots'>

/** A partition, as the entry of its topic names it. */
interface ListedPartition {
  readonly name: string
  readonly topic: string
  readonly number: number
  readonly group: number
}

const topicPrefix = 'topic/'
const firstGroup = 1
/** More entries than a group can have logged after its last backup. */
const unsavedEntriesMax = 2 ** 32

export function offlineGroupOf(
  rows: readonly BackupRow[],
  group: number,
  coordinatorSlots: readonly number[],
): OfflineGroup {
  const own = listedPartitions(rows).filter((partition) => partition.group === group)
  const topics = Array.from(
    Map.groupBy(own, ({ topic }) => topic),
    ([topic, partitions]) => [topic, partitions.map(({ number }) => number)],
  )
  return {
    group,
    partitions: own.map(({ name }) => name),
    topics: Object.fromEntries(topics),
    coordinatorSlots,
  }
}

/** For each partition and each slot, the rows of the last list that had it. */
export class LastRows {
  readonly #partitions = new Map<string, PartitionRow>()
  /** The rows of share groups, by partition. */
  readonly #shares = new Map<string, BackupRow[]>()
  readonly #slots = new Map<number, readonly BackupRow[]>()
  /** The highest values in all lists, over all groups: a split may have given the partitions to a group that no list knows. */
  readonly #highest = { producerId: 0, index: 1, term: 1 }

  /** Adds a list. Lists must be added oldest first. */
  add(rows: readonly BackupRow[], offline: readonly Lacking[]): void {
    const highest = this.#highest
    for (const row of rows) {
      if (row.kind === 'head') highest.producerId = Math.max(highest.producerId, row.producerId)
      if (row.kind === 'eventGroup') {
        highest.index = Math.max(highest.index, row.index)
        highest.term = Math.max(highest.term, row.term)
      }
      if (row.kind !== 'partition') continue
      // `late` is dropped, because the keys of a later backup include the transactions that came too late for this list.
      this.#partitions.set(row.name, { ...row, late: undefined })
      this.#shares.set(row.name, [])
    }
    for (const row of rows) if (row.kind === 'share') this.#shares.get(row.partition)?.push(row)
    const ofConsumers = rows.filter((row) => row.kind === 'offset' || row.kind === 'group')
    const bySlot = Map.groupBy(ofConsumers, ({ group }) => slotOf(group))
    const lacking = slotsOf(offline)
    for (let slot = 0; slot < slotCount; slot++)
      if (!lacking.has(slot)) this.#slots.set(slot, bySlot.get(slot) ?? [])
  }

  /**
   * Returns `rows`, completed with the last known rows of the `offline` groups. `base` is a list that is older than all added
   * ones. A partition that no list has stays empty.
   */
  complete(
    rows: readonly BackupRow[],
    offline: readonly Lacking[],
    base: readonly BackupRow[],
  ): readonly BackupRow[] {
    if (offline.length === 0) return rows
    const oldest = new LastRows()
    oldest.add(base, [])
    const highestOf = (field: 'producerId' | 'index' | 'term'): number =>
      Math.max(this.#highest[field], oldest.#highest[field])
    const read = new Set(rows.filter((row) => row.kind === 'partition').map(({ name }) => name))
    const listed = listedPartitions(rows)
    const partitions = listed
      .filter(({ name }) => !read.has(name))
      .map(({ name, group }) => {
        const row = this.#partitions.get(name) ?? oldest.#partitions.get(name) ?? emptyPartition(name)
        return { ...row, eventGroup: group }
      })
    const shares = partitions.flatMap(({ name }) => this.#shares.get(name) ?? oldest.#shares.get(name) ?? [])
    const existing = new Set(listed.map(({ name }) => name))
    const ofConsumers = [...slotsOf(offline)]
      .flatMap((slot) => this.#slots.get(slot) ?? oldest.#slots.get(slot) ?? [])
      .filter((row) => row.kind !== 'offset' || existing.has(row.partition))
    const positions = offline.map(
      ({ group }): BackupRow => ({
        kind: 'eventGroup',
        number: group,
        index: highestOf('index'),
        term: highestOf('term'),
      }),
    )
    const ends = new Map(partitions.map(({ name, end }) => [name, end]))
    return [...rows, ...positions, ...partitions, ...shares, ...ofConsumers].map((row): BackupRow => {
      if (row.kind === 'head')
        return { ...row, producerId: Math.max(row.producerId, highestOf('producerId')) }
      if (row.kind !== 'offset') return row
      // An offset beyond the saved end is lowered, or its consumer would skip the records that get these offsets after a restore.
      const end = ends.get(row.partition) ?? row.offset
      return row.offset > end ? { ...row, offset: end, leaderEpoch: -1 } : row
    })
  }
}

/**
 * Returns the rows with the log of the first group moved far ahead, if that group is offline. It numbers transactions by its log
 * index, so other partitions have markers with numbers beyond its saved index, which the backups of a restored cluster would take
 * for undecided.
 */
export function beyondUnsavedTransactions(
  rows: readonly BackupRow[],
  offline: readonly Lacking[],
): readonly BackupRow[] {
  if (!offline.some(({ group }) => group === firstGroup)) return rows
  return rows.map((row) =>
    row.kind === 'eventGroup' && row.number === firstGroup
      ? { ...row, index: row.index + unsavedEntriesMax }
      : row,
  )
}

function slotsOf(offline: readonly Lacking[]): ReadonlySet<number> {
  return new Set(offline.flatMap(({ coordinatorSlots }) => coordinatorSlots))
}

function listedPartitions(rows: readonly BackupRow[]): readonly ListedPartition[] {
  return rows.flatMap((row) => {
    if (row.kind !== 'catalog' || !row.name.startsWith(topicPrefix)) return []
    const { id, partitions }: { id: string; partitions: readonly number[] } = JSON.parse(row.value)
    const topic = row.name.slice(topicPrefix.length)
    return partitions.map((group, number) => ({ name: `${id}-${number}`, topic, number, group }))
  })
}

function emptyPartition(name: string): Omit<PartitionRow, 'eventGroup'> {
  return {
    kind: 'partition',
    name,
    start: 0,
    end: 0,
    compactedEnd: 0,
    isCompacted: false,
    epochs: [],
    aborted: [],
  }
}
