import { isQuorateError } from '../../base/util/index.ts'
import {
  committedOffsets,
  describeShareGroup,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type TopicPartition,
} from '../../kafka/client/index.ts'

/** Groups that are read at once. */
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
    if (!committed?.length)
      return (await describeShareGroup(client, group))?.partitions.map(({ records }) => records) ?? []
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

function sumOf(lags: readonly (number | undefined)[]): number | undefined {
  const known = lags.filter((lag) => lag !== undefined)
  return known.length > 0 && known.length === lags.length ? known.reduce((sum, lag) => sum + lag) : undefined
}

function unknown(error: unknown): undefined {
  if (!isQuorateError(error)) throw error
  return undefined
}
