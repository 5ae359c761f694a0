/** While a node is down, the console shows what the others know, and names what is missing. */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type TopicPartition,
} from '../../kafka/client/index.ts'

/** The time limit of one read. A request makes up to three in a row, and the browser waits for ten seconds. */
const waitMsMax = 3_000
/** Offsets are read for only this many partitions, so that no page keeps the server busy. */
const partitionsMax = 2_000

export interface Offsets {
  readonly start: number
  readonly end: number
}

/** The result of `work`, or why there is none in time. Closing the client ends the work. Error: `auth-failed`. */
export async function attempt<Result>(
  { time }: Pick<KafkaClient, 'time'>,
  work: Promise<Result>,
): Promise<Result | QuorateError> {
  const late = Promise.withResolvers<QuorateError>()
  const timer = time.startTimer(waitMsMax, () =>
    late.resolve(new QuorateError('timeout', 'no response in time')),
  )
  try {
    return await Promise.race([work, late.promise])
  } catch (error) {
    if (!isQuorateError(error) || error.code === 'auth-failed') throw error
    return error
  } finally {
    timer.cancel()
  }
}

export interface LedPartition extends TopicPartition {
  readonly leader: number | undefined
}

export function partitionsOf({ name, partitions }: ClusterTopic): readonly LedPartition[] {
  return partitions.map(({ leader }, partition) => ({ topic: name, partition, leader }))
}

/** Runs `work` for the items of each leader, so that a silent one delays no other. */
export async function atEachLeader<Item extends Pick<LedPartition, 'leader'>>(
  items: readonly Item[],
  work: (theirs: readonly Item[]) => Promise<void>,
): Promise<void> {
  const leaders = new Set(items.map(({ leader }) => leader))
  await Promise.all([...leaders].map((each) => work(items.filter(({ leader }) => leader === each))))
}

/** The first and the end offsets of the first 2,000 partitions, as far as their leaders tell them. */
export async function readOffsets(
  client: KafkaClient,
  partitions: readonly LedPartition[],
  { isCommittedOnly = false }: { readonly isCommittedOnly?: boolean } = {},
): Promise<(place: TopicPartition) => Offsets | undefined> {
  const known = new Map<string, Offsets>()
  const led = partitions.filter(({ leader }) => leader !== undefined).slice(0, partitionsMax)
  await atEachLeader(led, async (theirs) => {
    const both = [offsetAt.start, offsetAt.end].map((at) => findOffsets(client, theirs, at, isCommittedOnly))
    const found = await attempt(client, Promise.all(both))
    if (found instanceof QuorateError) return
    for (const [i, place] of theirs.entries())
      known.set(placeName(place), { start: found[0]?.[i] ?? 0, end: found[1]?.[i] ?? 0 })
  })
  return (place) => known.get(placeName(place))
}

export function placeName({ topic, partition }: TopicPartition): string {
  return `${topic}/${partition}`
}
