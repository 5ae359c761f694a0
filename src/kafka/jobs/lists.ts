/** Pages of the waiting, running and delayed jobs. A page reads from its offset on, so the jobs before it cost nothing. */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  costOf,
  type DeliveredRange,
  describeShareGroup,
  findOffsets,
  type KafkaClient,
  offsetAt,
} from '../client/index.ts'
import { deliveredIn } from './counts.ts'
import { type Extent, extentsOf, type Queue } from './queue.ts'
import { type JobState, priorities, type StoredJob, stateOf } from './rules.ts'
import { isOver, type StoredStatus } from './status-rules.ts'

export const listedStates = ['waiting', 'running', 'delayed'] as const
export type ListedState = (typeof listedStates)[number]

/** A page ends early after this much work, for example behind many cancelled jobs. */
const readsMax = 64
const pageCostBytesMax = 4 * 1024 * 1024

export interface FoundJob {
  readonly record: StoredJob
  readonly state: JobState
  /** Undefined for a plain job. */
  readonly status: StoredStatus | undefined
  /** When it is due, or has become so. */
  readonly dueMs: number
}

export interface ListQuestion {
  readonly state: ListedState
  readonly limit: number
  /** The `next` of the page before. */
  readonly after?: string | undefined
}

/** Records that are not done. */
export interface Span {
  readonly start: number
  readonly end: number
  /** A worker has got them. */
  readonly isHeld: boolean
}

/** A partition of a list. `rank` is the place of its topic in that list. */
interface Source extends Extent {
  readonly rank: number
  readonly spans: readonly Span[]
}

/** Errors: `invalid-argument` for `after`; `unimplemented`. */
export async function listJobs(
  queue: Queue,
  client: KafkaClient,
  { state, limit, after = '0.0.0' }: ListQuestion,
): Promise<{ jobs: FoundJob[]; next: string | undefined }> {
  const [firstRank, firstPartition, firstOffset] = readCursor(after)
  const jobs: FoundJob[] = []
  let [readsLeft, costBytes] = [readsMax, 0]
  for (const source of await sourcesOf(queue, client, state)) {
    const { rank, topic, partition, spans } = source
    const order = rank - firstRank || partition - firstPartition
    if (order < 0) continue
    for (let offset = nextIn(spans, order === 0 ? firstOffset : 0); offset !== undefined;) {
      if (jobs.length >= limit || readsLeft-- <= 0 || costBytes >= pageCostBytesMax)
        return { jobs, next: [rank, partition, offset].join('.') }
      const page = await queue
        .read(client, { topic, partition, offset }, limit)
        .catch(async (error: unknown) => {
          if (!isQuorateError(error, 'offset-out-of-range')) throw error
          const [start = source.end] = await findOffsets(client, [source], offsetAt.start)
          return { records: [], end: start }
        })
      const found = await Promise.all(page.records.map((record) => listed(queue, record, spans, state)))
      const wanted = found.flatMap((job) => job ?? [])
      const room = limit - jobs.length
      for (const job of wanted.slice(0, room)) {
        jobs.push(job)
        costBytes += costOf(job.record)
      }
      offset = nextIn(spans, wanted[room]?.record.offset ?? page.end)
    }
  }
  return { jobs, next: undefined }
}

/** The records of a partition that are not done. `delivered` is in order. */
export function spansOf(start: number, end: number, delivered: readonly DeliveredRange[]): Span[] {
  const spans: Span[] = []
  const add = (first: number, last: number, isHeld: boolean): void => {
    const span = { start: Math.max(first, start), end: Math.min(last, end), isHeld }
    if (span.start < span.end) spans.push(span)
  }
  let offset = start
  for (const { firstOffset, endOffset, isDone } of delivered) {
    add(offset, firstOffset, false)
    if (!isDone) add(firstOffset, endOffset, true)
    offset = endOffset
  }
  add(offset, end, false)
  return spans
}

async function sourcesOf(queue: Queue, client: KafkaClient, state: ListedState): Promise<Source[]> {
  if (state === 'delayed') {
    const levels = await extentsOf(client, queue.topics.delayed)
    return levels.map((level) => ({ ...level, rank: 0, spans: spansOf(level.start, level.end, []) }))
  }
  const sources = (await queue.priorities(client)).map(async (priority) => {
    const topic = queue.topics[priority]
    const group = await describeShareGroup(client, topic, { includeDelivered: true })
    return (await extentsOf(client, topic)).map((extent) => {
      const progress = group?.partitions.find(
        (each) => each.topic === topic && each.partition === extent.partition,
      )
      const start = Math.max(extent.start, progress?.start ?? 0)
      const spans = spansOf(start, extent.end, group && progress ? deliveredIn(group, progress) : [])
      const rank = priorities.indexOf(priority)
      return { ...extent, rank, spans: state === 'running' ? spans.filter(({ isHeld }) => isHeld) : spans }
    })
  })
  return (await Promise.all(sources)).flat()
}

/** Undefined if the record is done, stale, or in another list. A worker can hold a job that still waits for a permit. */
async function listed(
  queue: Queue,
  record: StoredJob,
  spans: readonly Span[],
  list: ListedState,
): Promise<FoundJob | undefined> {
  const span = spans.find(({ end }) => record.offset < end)
  if (span === undefined || record.offset < span.start) return undefined
  const state = stateOf(record)
  const status = state.token === '' ? undefined : await queue.statuses.get(state.id)
  if (state.token !== '' && (status?.token !== state.token || isOver(status))) return undefined
  const isRunning = span.isHeld && (status === undefined || status.state === 'running')
  if (isRunning !== (list === 'running')) return undefined
  return { record, state, status, dueMs: Math.max(state.dueMs || record.timestamp, status?.postponedMs ?? 0) }
}

/** The first offset of the spans from `offset` on. */
function nextIn(spans: readonly Span[], offset: number): number | undefined {
  const span = spans.find(({ end }) => offset < end)
  return span && Math.max(span.start, offset)
}

function readCursor(text: string): [rank: number, partition: number, offset: number] {
  const [, rank, partition, offset] = /^(\d)\.(\d{1,9})\.(\d{1,15})$/.exec(text) ?? []
  if (offset !== undefined) return [Number(rank), Number(partition), Number(offset)]
  throw new QuorateError('invalid-argument', 'a list continues only after the "next" of one of its pages')
}
