import { QuorateError } from '../../base/util/index.ts'
import { type NewJob as JobMessage, jobPriority } from '../../etcd/codec/index.ts'
import { jobLimits } from '../../etcd/jobs/index.ts'
import { bytes, describe, invalid, readFields } from '../arguments/index.ts'
import type { Codec } from '../topics/index.ts'
import type { Destination, Sending } from '../tracing/index.ts'
import type { JobClient } from './client.ts'
import { childFields, dayMs, type JobFields, jobFields, whole } from './options.ts'

/** A queue, as the parts of this module see it. */
export interface Queue {
  readonly client: JobClient
  readonly name: string
  readonly codec: Codec<unknown>
  readonly keepsResults: boolean
  readonly destination: Destination
}

/** The queue behind each result of `jobs()`. */
export const queues: WeakMap<object, Queue> = new WeakMap()

export interface CheckedJob {
  readonly job: JobMessage
  readonly replace: boolean
}

const noHeaders: JobMessage['headers'] = []

/** Returns the message for a new job, with its defaults. Errors: `invalid-argument`, `request-too-large`. */
export function checkedJob(
  queue: Queue,
  call: string,
  data: unknown,
  fields: Partial<JobFields>,
): CheckedJob {
  const { id, key = '', priority = 'normal', delayMs = 0, keepMs, attempts = 0, replace = false } = fields
  if (replace && id === undefined) throw invalid(`${call}: replace needs an id`)
  const job = {
    id: id ?? queue.client.newId(),
    data: encoded(queue, call, data, jobLimits.dataBytes),
    key,
    priority: jobPriority[priority],
    delayMs,
    keepMs: keepMs ?? (id !== undefined || queue.keepsResults ? dayMs : 0),
    attempts: whole(attempts),
    backoffMs: fields.backoffMs && whole(fields.backoffMs),
    backoffMsMax: fields.backoffMsMax && whole(fields.backoffMsMax),
    headers: noHeaders,
  }
  return { job, replace }
}

/** Checks all jobs, so that a mistake in one adds none. Children have no ids of their own. */
export function checkedJobs(queue: Queue, call: 'addAll' | 'children', given: unknown): CheckedJob[] {
  if (!Array.isArray(given)) throw invalid(`${call} needs an array of jobs, not ${describe(given)}`)
  const readers = { ...(call === 'children' ? childFields : jobFields), data: (each: unknown) => each }
  return Array.from(given, (job, at) => {
    const { data, ...fields } = readFields(`${call}: job ${at}`, job, readers)
    // The parent keeps the outcome of a child, so the child needs no status after its end.
    const defaults = call === 'children' && fields.keepMs === undefined && { keepMs: 0 }
    return checkedJob(queue, `${call}: job ${at}`, data, { ...fields, ...defaults })
  })
}

export function encoded({ codec }: Queue, call: string, data: unknown, bytesMax: number): Uint8Array {
  const value = bytes(codec.encode(data), `${call}: the data`)
  if (value.length <= bytesMax) return value
  throw new QuorateError('request-too-large', `a job has ${value.length} bytes, and ${bytesMax} is the limit`)
}

/** Returns the job with the context of the span that adds it. */
export function traced(job: JobMessage, sending: Sending | undefined): JobMessage {
  if (sending === undefined) return job
  return {
    ...job,
    headers: sending.headersWith().flatMap(({ key, value }) => (value ? { name: key, value } : [])),
  }
}
