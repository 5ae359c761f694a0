import { hexFromBytes, present, utf8Decode } from '../../base/util/index.ts'
import {
  type InspectJobResponse,
  type JobChild,
  type JobStep,
  jobPriority,
  jobState,
  type ListedJob,
  stepKind,
} from '../../etcd/codec/index.ts'

export type StateName = keyof typeof jobState

/** The names of the states, in the order of their numbers. */
export const stateNames = Object.keys(jobState) as readonly StateName[]

/** A list shows this much of the data, a result or an error. */
export const previewLength = 200

/** A job as a list shows it. Its progress and its result are JSON. */
export interface ListedJobReport {
  readonly id: string
  /** The number that the cluster has given to the job. Unlike the id, it is never shared or used again. */
  readonly number: number
  readonly state: StateName
  /** When it got its state. */
  readonly timeMs: number
  /** When it is due or has become so. Undefined if it is over, or sleeps without an end. */
  readonly dueMs: number | undefined
  readonly priority: keyof typeof jobPriority
  readonly key: string | undefined
  /** The number of runs that have thrown. */
  readonly attempts: number
  readonly error: string | undefined
  readonly stack: string | undefined
  readonly progress: string | undefined
  readonly result: string | undefined
  /** The data as text, cut to the requested length. Undefined if the job is over and has not kept it. */
  readonly data: string | undefined
  /** The size of the whole data. */
  readonly dataBytes: number | undefined
}

export interface JobReport extends ListedJobReport {
  readonly addedMs: number
  readonly interruptions: number
  readonly parent: { readonly queue: string; readonly id: string } | undefined
  /** The latest failures, the oldest of them first. */
  readonly failures: readonly { readonly timeMs: number; readonly error: string }[]
  readonly steps: readonly StepReport[]
}

export interface StepReport {
  readonly name: string
  readonly kind: keyof typeof stepKind
  readonly isDone: boolean
  /** How far it has come, in words. */
  readonly standing: string
  /** When it was done, or when its wait ends. */
  readonly timeMs: number | undefined
  /** The recorded value, as JSON. */
  readonly value: string | undefined
  /** The number of children that it has added. */
  readonly childCount: number
}

export interface ChildReport {
  readonly queue: string
  readonly id: string
  readonly number: number
  readonly state: StateName
  /** The result, as JSON. */
  readonly result: string | undefined
  readonly error: string | undefined
}

export function listedJobReportOf({ status, data, dataSize, stack }: ListedJob): ListedJobReport {
  const job = present(status, 'a listed job has a status')
  const hasData = dataSize >= 0
  return {
    id: job.id,
    number: job.number,
    state: nameIn(jobState, job.state),
    timeMs: job.timeMs,
    dueMs: (job.state < jobState.finished && job.dueMs) || undefined,
    priority: nameIn(jobPriority, job.priority),
    key: job.key || undefined,
    attempts: job.attempts,
    error: job.error || undefined,
    stack: stack || undefined,
    progress: job.progress || undefined,
    result: job.result || undefined,
    data: hasData ? dataText(data, data.length < dataSize) : undefined,
    dataBytes: hasData ? dataSize : undefined,
  }
}

/** Returns undefined if there is no such job. */
export function jobReportOf({ job, steps, ...others }: InspectJobResponse): JobReport | undefined {
  return job && { ...listedJobReportOf(job), ...others, steps: steps.map(stepReportOf) }
}

export function childReportOf({ queue, id, number, state, result, error }: JobChild): ChildReport {
  const outcome = { result: result || undefined, error: error || undefined }
  return { queue, id, number, state: nameIn(jobState, state), ...outcome }
}

/**
 * Returns data as text, or in hexadecimal if it is not UTF-8. With `isBeginning`, the bytes may end within a character, and the
 * text ends with "…".
 */
export function dataText(bytes: Uint8Array, isBeginning = false): string {
  const ending = isBeginning ? '…' : ''
  for (const leftOut of isBeginning ? [0, 1, 2, 3] : [0]) {
    const text = utf8Decode(bytes.subarray(0, bytes.length - leftOut))
    if (text !== undefined) return text + ending
  }
  return `0x${hexFromBytes(bytes)}${ending}`
}

export function previewOf(text: string | undefined): string | undefined {
  if (text === undefined || text.length <= previewLength) return text
  return `${text.slice(0, previewLength).replace(/[\ud800-\udbff]$/, '')}…`
}

function stepReportOf(step: JobStep): StepReport {
  const { name, kind, isDone, timeMs, value, added } = step
  return {
    name,
    kind: nameIn(stepKind, kind),
    isDone,
    standing: standingOf(step),
    timeMs: timeMs || undefined,
    value: value || undefined,
    childCount: added,
  }
}

function standingOf({ kind, isDone, isFailed, value, total, ended }: JobStep): string {
  if (kind === stepKind.children) return `${ended} of ${total} over`
  if (!isDone) return 'not done'
  if (isFailed) return 'failed'
  return kind === stepKind.event && value === undefined ? 'timed out' : 'done'
}

function nameIn<Name extends string>(numbers: Readonly<Record<Name, number>>, number: number): Name {
  const name = (Object.keys(numbers) as Name[]).find((each) => numbers[each] === number)
  return present(name, 'the server sends only the values of the protocol')
}
