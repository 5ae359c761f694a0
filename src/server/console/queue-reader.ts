import { isQuorateError } from '../../base/util/index.ts'
import { jobState, type QueueInfo } from '../../etcd/codec/index.ts'
import { validateQueueName } from '../../etcd/jobs/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import {
  childReportOf,
  type JobReport,
  jobReportOf,
  limitTexts,
  listedJobReportOf,
  previewLength,
  previewOf,
  type StateName,
  scheduleReportsOf,
  summaryOf,
} from '../job-reports/index.ts'
import { type ListRequest, pageOf } from './group-reader.ts'
import type { VisitorCalls } from './own-calls.ts'
import type {
  JobDetails,
  OneJobReport,
  Page,
  Part,
  QueueDetails,
  QueueReport,
  QueueRights,
  QueuesReport,
  ReportedQueue,
} from './queue-data.ts'

const pageLength = 25
const keysMax = 10

/** The job queues for one request of the console, with the permissions of its visitor. */
export interface QueueVisit {
  readonly calls: Pick<VisitorCalls, 'jobs'>
  rightsIn(queue: string): QueueRights
  wallMs(): number
}

export interface QueueRequest {
  readonly queue: string
  readonly state: StateName
  /** The `next` of the page of jobs before. */
  readonly after: string
  readonly firstSchedule: number
}

export interface JobRequest {
  readonly queue: string
  readonly id: string
  /** The number of the job, or 0 to find it by its id. */
  readonly number: number
  readonly step: string | undefined
  readonly firstChild: number
}

export async function readQueues(visit: QueueVisit, request: ListRequest): Promise<QueuesReport> {
  const { queues, ...quota } = await visit.calls.jobs('Describe', countsOf(''))
  const { page, total } = pageOf(queues, request)
  return { queues: page.map((queue) => reportedOf(queue, visit.wallMs())), total, ...quota }
}

export async function readQueue(visit: QueueVisit, request: QueueRequest): Promise<QueueReport> {
  const found = await findQueue(visit, request.queue)
  if (found === undefined) return {}
  const { queue, ...quota } = found
  const readMs = visit.wallMs()
  const [settings, keys, jobs] = await Promise.all([
    partOf(readSettings(visit, request)),
    partOf(readKeys(visit, queue.name)),
    partOf(readJobs(visit, request)),
  ])
  const parts = { settings, keys, listedState: request.state, jobs }
  return {
    queue: { ...reportedOf(queue, readMs), ...quota, ...visit.rightsIn(queue.name), readMs, ...parts },
  }
}

interface FoundQueue {
  readonly queue: QueueInfo
  readonly usedBytes: number
  readonly quotaBytes: number
}

/** Returns undefined unless the queue exists, and the visitor may see it. */
export async function findQueue({ calls }: QueueVisit, name: string): Promise<FoundQueue | undefined> {
  try {
    validateQueueName(name)
    const { queues, ...quota } = await calls.jobs('Describe', countsOf(name))
    return queues[0] && { queue: queues[0], ...quota }
  } catch (error) {
    if (!isForbidden(error) && !isQuorateError(error, 'invalid-argument')) throw error
    return undefined
  }
}

export async function readJob(visit: QueueVisit, request: JobRequest): Promise<OneJobReport> {
  const { queue, id, number } = request
  const job = jobReportOf(await visit.calls.jobs('Inspect', { queue, id, number }))
  return {
    job: job && { ...job, ...visit.rightsIn(queue), children: await readChildren(visit, job, request) },
  }
}

async function readChildren(
  { calls }: QueueVisit,
  { number, steps }: JobReport,
  { queue, step: wanted, firstChild: first }: JobRequest,
): Promise<JobDetails['children']> {
  const parents = steps.filter(({ childCount }) => childCount > 0)
  const step = parents.find(({ name }) => name === wanted) ?? parents[0]
  if (step === undefined) return undefined
  const { children } = await calls.jobs('Children', {
    queue,
    number,
    step: step.name,
    first,
    limit: pageLength,
  })
  const items = children.map(childReportOf).map((child) => ({ ...child, result: previewOf(child.result) }))
  return { step: step.name, ...countedPage(items, first, step.childCount) }
}

async function readSettings(
  { calls }: QueueVisit,
  { queue: name, firstSchedule: first }: QueueRequest,
): Promise<ValueOf<'settings'>> {
  const [queue] = (await calls.jobs('Describe', { ...countsOf(name), withSettings: true })).queues
  const all = queue === undefined ? [] : scheduleReportsOf(queue)
  const items = all.slice(first, first + pageLength).map(({ data: _, ...schedule }) => schedule)
  return { limits: limitTexts(queue?.settings), schedules: countedPage(items, first, all.length) }
}

async function readKeys({ calls }: QueueVisit, name: string): Promise<ValueOf<'keys'>> {
  return (await calls.jobs('Describe', { ...countsOf(name), keysMax })).queues[0]?.keys ?? []
}

async function readJobs(
  { calls }: QueueVisit,
  { queue, state, after }: QueueRequest,
): Promise<ValueOf<'jobs'>> {
  const request = { queue, state: jobState[state], after, limit: pageLength, dataBytesMax: previewLength }
  const { jobs, next, position, total } = await calls.jobs('List', request)
  const items = jobs.map(listedJobReportOf).map((job) => ({
    ...job,
    stack: undefined,
    progress: previewOf(job.progress),
    result: previewOf(job.result),
    error: previewOf(job.error),
  }))
  return { items, position, total, next: next || undefined }
}

type ValueOf<Name extends keyof QueueDetails> = Extract<QueueDetails[Name], { value: unknown }>['value']

function countsOf(queue: string) {
  return { queue, withSettings: false, keysMax: 0 }
}

/** Returns a page of a list that is addressed by position, so its `next` is the position of the next page. */
function countedPage<Item>(items: readonly Item[], position: number, total: number): Page<Item> {
  const end = position + items.length
  return { items, position, total, next: end < total ? `${end}` : undefined }
}

function reportedOf(queue: QueueInfo, nowMs: number): ReportedQueue {
  const summary = summaryOf(queue)
  return { ...summary, oldestSeconds: summary.oldestMs && Math.max(0, nowMs - summary.oldestMs) / 1_000 }
}

async function partOf<Value>(reading: Promise<Value>): Promise<Part<Value>> {
  try {
    return { value: await reading }
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error
    return { problem: isForbidden(error) ? 'This user may not read this.' : error.message }
  }
}

function isForbidden(error: unknown): boolean {
  return error instanceof GrpcError && error.status === grpcStatus.permissionDenied
}
