// The job that a record describes. docs/internals/formats/job-topics.md lists the headers.
import { crc32c, utf8Decode } from '../../base/util/index.ts'
import { type CopiedJob, type JobStatus, jobPriority, jobState, type NewJob } from '../../etcd/codec/index.ts'
import { blankJob, growthOfJob, jobLimits } from '../../etcd/jobs/index.ts'
import type { CommittedRecord } from '../../kafka/broker/index.ts'
import type { Source } from './contract.ts'

/** A handler does not get the headers of the queue itself, nor those that a share group adds to a dead letter. */
const ownHeaders =
  /^(job\.(id|due|priority|key|failures|interruptions|error|stack|token|scheduled|postponed|status)$|__dlq\.errors\.)/
/** The default limit of `countOf`: the last time that a `Date` can have. */
const countMax = 8.64e15

/** A `CopiedJob` with the two fields that are optional in the protocol. */
export interface WholeCopy extends CopiedJob {
  readonly job: NewJob
  readonly status: JobStatus
}

export const blankStatus: JobStatus = {
  id: '',
  state: jobState.waiting,
  attempts: 0,
  error: '',
  dueMs: 0,
  timeMs: 0,
  priority: jobPriority.normal,
  key: '',
  progress: '',
  result: undefined,
  number: 0,
}

export const blankCopy: WholeCopy = {
  job: blankJob,
  status: blankStatus,
  hasOwnId: false,
  stack: '',
  interruptions: 0,
  scheduledMs: 0,
}

/** Returns a plain job, or a dead letter that says why the record cannot be one. */
export function jobOfRecord(
  { topic, partition }: Source,
  record: CommittedRecord,
  nowMs: number,
  idLengthMax: number = jobLimits.textLength,
): WholeCopy {
  const { offset, value: data } = record
  const [id = '', key = ''] = [headerOf(record, 'job.id'), headerOf(record, 'job.key')]
  const [isIdFit, isKeyFit] = [id.length <= idLengthMax, key.length <= jobLimits.textLength]
  const job = {
    ...blankJob,
    id: (isIdFit && id) || derivedId([topic.id, partition, offset], data),
    data,
    key: isKeyFit ? key : '',
    priority: priorityNamed(headerOf(record, 'job.priority')),
    headers: passedHeaders(record),
  }
  // The clock of a producer may be ahead, which must not delay its job.
  const dueMs = countOf(headerOf(record, 'job.due')) || Math.min(countOf(record.timestamp), Math.floor(nowMs))
  const copy = { ...blankCopy, job, status: { ...blankStatus, dueMs } }
  const problem = [
    record.problem !== undefined && `${record.problem}, so its data is not kept`,
    data.length > jobLimits.dataBytes &&
      `it has ${data.length} bytes, and ${jobLimits.dataBytes} is the limit`,
    !isIdFit && `its header job.id has more than ${idLengthMax} characters`,
    !isKeyFit && `its header job.key has more than ${jobLimits.textLength} characters`,
  ].find((text) => text !== false)
  if (problem === undefined) return copy
  return asDeadLetter(
    copy,
    `the record at offset ${offset} of partition ${partition} of ${topic.name} cannot be a job: ${problem}`,
  )
}

export function asDeadLetter(copy: WholeCopy, error: string): WholeCopy {
  return { ...copy, status: { ...copy.status, state: jobState.dead, error } }
}

/**
 * Returns the id for a record that names none. A cluster that is restored from a backup keeps its topic ids and uses offsets
 * again, so the id has a checksum of the data besides the place of the record.
 */
export function derivedId(place: readonly (string | number | undefined)[], data: Uint8Array): string {
  return [...place, crc32c(data).toString(16)].join('-')
}

/** Returns the last header of this name, unless it is no text. */
export function headerOf({ headers }: CommittedRecord, name: string): string | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value
  return value && utf8Decode(value)
}

/** Returns a whole number that the log can hold, and 0 for anything but a positive number or its text. */
export function countOf(value: unknown, max: number = countMax): number {
  const number = typeof value === 'string' ? Number(value) : value
  return typeof number === 'number' && Number.isFinite(number) && number > 0
    ? Math.min(Math.ceil(number), max)
    : 0
}

export function priorityNamed(name: unknown): number {
  return name === 'high' || name === 'low' ? jobPriority[name] : jobPriority.normal
}

/** Returns about the bytes that a job takes in a command. */
export function sizeOfCopy({ job, status = blankStatus, stack }: CopiedJob): number {
  const texts = [stack, status.error, status.progress, status.result ?? '']
  const headerBytes = job?.headers.reduce((sum, { name, value }) => sum + name.length + value.length, 0) ?? 0
  return texts.reduce((sum, { length }) => sum + length, growthOfJob(job) + headerBytes)
}

/** Returns the headers that a handler gets. One that does not fit into the limit is left out. */
function passedHeaders({ headers }: CommittedRecord): NewJob['headers'] {
  let roomBytes: number = jobLimits.headerBytes
  return headers.flatMap(({ key: name, value }) => {
    const bytes = name.length + value.length + 8
    if (bytes > roomBytes || ownHeaders.test(name)) return []
    roomBytes -= bytes
    return { name, value }
  })
}
