/** How many jobs and workers a queue has. The cost does not grow with the number of jobs. */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type DeliveredRange,
  describeShareGroup,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type ShareGroup,
} from '../client/index.ts'
import type { JobCounts, QueueStats } from './contract.ts'
import { type Overdue, overdueIn } from './overdue.ts'
import { extentsOf, partitionsOf, type Queue } from './queue.ts'

interface Survey {
  readonly counts: JobCounts
  readonly groups: readonly ShareGroup[]
}

export async function countJobs(queue: Queue, client: KafkaClient): Promise<JobCounts> {
  return (await survey(queue, client)).counts
}

/** Error `unimplemented` from a server that is not Quorate. */
export async function statsOf(queue: Queue, client: KafkaClient): Promise<QueueStats> {
  const [{ counts, groups }, overdue] = await Promise.all([survey(queue, client), overdueJobs(queue, client)])
  const running = groups
    .flatMap((group) =>
      group.partitions.flatMap((partition) =>
        partition.topic === group.name ? deliveredIn(group, partition) : [],
      ),
    )
    .reduce((sum, { firstOffset, endOffset, isDone }) => sum + (isDone ? 0 : endOffset - firstOffset), 0)
  return {
    waiting: Math.max(0, counts.pending - running),
    running,
    delayed: counts.delayed,
    overdue: Math.min(overdue.count, counts.delayed),
    dead: counts.dead,
    workers: groups.find(({ name }) => name === queue.topics.normal)?.members.length ?? 0,
  }
}

/** Jobs are due, and no worker is there for them. It asks for the schedules only if they decide. */
export async function isStalled(
  { waiting, running, overdue, workers }: QueueStats,
  hasDueSchedule: () => Promise<boolean>,
): Promise<boolean> {
  return workers === 0 && (waiting + running + overdue > 0 || (await hasDueSchedule()))
}

export function countsIn({ waiting, running, delayed, dead }: QueueStats): JobCounts {
  return { pending: waiting + running, delayed, dead }
}

/** The holders of records are not stored, but a group without members has none. Error `unimplemented`. */
export function deliveredIn(
  { members }: ShareGroup,
  { delivered }: ShareGroup['partitions'][number],
): readonly DeliveredRange[] {
  if (delivered !== undefined) return delivered.filter(({ isDone }) => isDone || members.length > 0)
  throw new QuorateError('unimplemented', 'this server does not tell which jobs are running')
}

/** Since when the oldest job that is not done is due. One that is deleted during the call was done. */
export async function oldestPendingMs(queue: Queue, client: KafkaClient): Promise<number | undefined> {
  let oldestMs = (await overdueJobs(queue, client)).sinceMs
  for (const priority of await queue.priorities(client)) {
    const name = queue.topics[priority]
    const shared = (await describeShareGroup(client, name))?.partitions ?? []
    for (const { start, end, ...place } of await extentsOf(client, name)) {
      const done = shared.find(({ topic, partition }) => topic === name && partition === place.partition)
      // A page may have nothing but the markers of transactions.
      for (let offset = Math.max(done?.start ?? 0, start); offset < end;) {
        const page = await queue.read(client, { ...place, offset }, 1).catch((error: unknown) => {
          if (!isQuorateError(error, 'offset-out-of-range')) throw error
        })
        oldestMs = Math.min(oldestMs, page?.records[0]?.timestamp ?? oldestMs)
        if (page === undefined || page.records.length > 0) break
        offset = page.end
      }
    }
  }
  return Number.isFinite(oldestMs) ? oldestMs : undefined
}

async function overdueJobs(queue: Queue, client: KafkaClient): Promise<Overdue> {
  const nowMs = queue.time.wallMs()
  const levels = (await extentsOf(client, queue.topics.delayed)).map(({ start, end, ...place }) => ({
    partition: place.partition,
    start,
    end,
    read: (offset: number, countMax?: number) => queue.read(client, { ...place, offset }, countMax),
    offsetAt: async (timeMs: number) => (await findOffsets(client, [place], timeMs))[0] ?? start,
  }))
  const found = await Promise.all(levels.map((level) => overdueIn(level, nowMs)))
  return {
    count: found.reduce((sum, { count }) => sum + count, 0),
    sinceMs: Math.min(...found.map(({ sinceMs }) => sinceMs)),
  }
}

/** A job is written to its next place before it leaves the last. So none is missed if the ends are read after all else. */
async function survey(queue: Queue, client: KafkaClient): Promise<Survey> {
  const { delayed, dead } = queue.topics
  const ready = (await queue.priorities(client)).map((priority) => queue.topics[priority])
  const places = await partitionsOf(client, ...ready, delayed, dead)
  const [starts, endsBefore] = await Promise.all([
    findOffsets(client, places, offsetAt.start),
    findOffsets(client, places, offsetAt.end),
  ])
  const described = await Promise.all(
    ready.map((name) => describeShareGroup(client, name, { includeDelivered: true })),
  )
  const groups = described.flatMap((group) => group ?? [])
  const ends = await findOffsets(client, places, offsetAt.end)
  const countIn = (...names: readonly string[]): number =>
    places.reduce((sum, { topic, partition }, i) => {
      if (!names.includes(topic)) return sum
      const shared = groups.find(({ name }) => name === topic)?.partitions
      const lag = shared?.find((each) => each.topic === topic && each.partition === partition)?.records
      return sum + (ends[i] ?? 0) - (lag === undefined ? (starts[i] ?? 0) : (endsBefore[i] ?? 0) - lag)
    }, 0)
  return {
    counts: { pending: countIn(...ready), delayed: countIn(delayed), dead: countIn(dead) },
    groups,
  }
}
