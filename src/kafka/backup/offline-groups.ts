/** A partition group without a majority cannot be read. A list of topics then takes its rows from an earlier list. */
import type { BackupRow } from './rows.ts'

/** What a list lacks of one partition group. */
export interface OfflineGroup {
  readonly group: number
  /** Their names, as in the rows. */
  readonly partitions: readonly string[]
  /** The same by the name of their topic, for people. */
  readonly topics: Readonly<Record<string, readonly number[]>>
  /** It coordinates the consumer groups and transactions of these slots. */
  readonly coordinatorSlots: readonly number[]
}

/** The entry of a topic in the catalog. `partitions` has the group of each. */
interface TopicEntry {
  readonly id: string
  readonly partitions: readonly number[]
}

const topicPrefix = 'topic/'

export function offlineGroupOf(
  rows: readonly BackupRow[],
  group: number,
  coordinatorSlots: readonly number[],
): OfflineGroup {
  const partitions: string[] = []
  const topics: [string, number[]][] = []
  for (const row of rows) {
    const topic = topicIn(row)
    const own = topic?.partitions.flatMap((number, at) => (number === group ? [at] : [])) ?? []
    if (row.kind !== 'catalog' || own.length === 0) continue
    for (const at of own) partitions.push(`${topic?.id}-${at}`)
    topics.push([row.name.slice(topicPrefix.length), own])
  }
  return { group, partitions, topics: Object.fromEntries(topics), coordinatorSlots }
}

function topicIn(row: BackupRow): TopicEntry | undefined {
  return row.kind === 'catalog' && row.name.startsWith(topicPrefix) ? JSON.parse(row.value) : undefined
}
