import { isQuorateError } from '../../base/util/index.ts'
import {
  committedOffsets,
  describeShareGroup,
  findOffsets,
  groupSettings,
  type KafkaClient,
  offsetAt,
  type ShareGroup,
  type TopicPartition,
} from '../../kafka/client/index.ts'

interface ShareLag extends TopicPartition {
  readonly start: number | undefined
  readonly records: number | undefined
}

/** The number of groups that are read concurrently. */
const batchSize = 32

/**
 * The records that each group has yet to read, in the partitions for which it has an offset. Undefined if it has none, or
 * if a part of the sum is unknown: a partition has no leader, or the user may not see it.
 */
export async function totalLags(
  client: KafkaClient,
  groups: readonly string[],
): Promise<(number | undefined)[]> {
  const topics = new Map((await client.topics()).map(({ name, partitions }) => [name, partitions]))
  const placeOf = ({ topic, partition }: TopicPartition) => topics.get(topic)?.[partition]
  const lagsOf = async (group: string): Promise<readonly (number | undefined)[]> => {
    const committed = await committedOffsets(client, group).catch(unknown)
    if (!committed?.length) {
      const shared = await describeShareGroup(client, group)
      return shared === undefined ? [] : (await shareLags(client, shared)).map(({ records }) => records)
    }
    // Deleted topics are left out.
    const known = committed.filter(placeOf)
    if (known.some((each) => placeOf(each)?.leader === undefined)) return []
    const ends = await findOffsets(client, known, offsetAt.end)
    return known.map(({ offset }, i) => Math.max(0, (ends[i] ?? 0) - offset))
  }
  const totals: (number | undefined)[] = []
  for (let at = 0; at < groups.length; at += batchSize) {
    const batch = groups.slice(at, at + batchSize)
    totals.push(...(await Promise.all(batch.map((group) => lagsOf(group).then(sumOf, unknown)))))
  }
  return totals
}

/** Returns the lag of each partition. Where no member has fetched yet, it follows from `share.auto.offset.reset`. */
export async function shareLags(
  client: KafkaClient,
  { name, partitions: shared }: ShareGroup,
): Promise<readonly ShareLag[]> {
  const partitions = shared.map(({ topic, partition, start, records }) => ({
    topic,
    partition,
    start,
    records,
  }))
  if (partitions.length === 0) return []
  const begun = Map.groupBy(partitions, ({ topic }) => topic)
  const topics = (await client.topics([...begun.keys()]).catch(unknown)) ?? []
  const others = topics.flatMap(({ name: topic, partitions: all }) => {
    const known = new Set(begun.get(topic)?.map(({ partition }) => partition))
    return [...all.keys()]
      .filter((partition) => !known.has(partition))
      .map((partition) => ({ topic, partition }))
  })
  if (others.length === 0) return partitions
  const lagsOfOthers = async (): Promise<readonly number[]> => {
    const [settings = []] = await groupSettings(client, [name])
    const reset = settings.find((setting) => setting.name === 'share.auto.offset.reset')?.value
    if (reset !== 'earliest') return reset === 'latest' ? others.map(() => 0) : []
    const starts = await findOffsets(client, others, offsetAt.start)
    return (await findOffsets(client, others, offsetAt.end)).map((end, i) => end - (starts[i] ?? 0))
  }
  const lags = await lagsOfOthers().catch(unknown)
  return [
    ...partitions,
    ...others.map((place, i) => ({ ...place, start: undefined, records: lags?.[i] })),
  ].sort((left, right) => left.topic.localeCompare(right.topic) || left.partition - right.partition)
}

function sumOf(lags: readonly (number | undefined)[]): number | undefined {
  const known = lags.filter((lag) => lag !== undefined)
  return known.length > 0 && known.length === lags.length ? known.reduce((sum, lag) => sum + lag) : undefined
}

function unknown(error: unknown): undefined {
  if (!isQuorateError(error)) throw error
  return undefined
}
