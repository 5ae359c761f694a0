// Jobs that come from elsewhere with a state of their own: from the topic of a queue, from a release that kept its jobs in
// topics, or from a backup.
import { present } from '../../base/util/index.ts'
import {
  type CopiedJob,
  type CopiedJobs,
  decodePositionsRow,
  encodePositionsRow,
  jobState,
  type TopicPosition,
} from '../codec/index.ts'
import { createJob, removeJob, setDue, tidyJob } from './life.ts'
import { changeJob } from './lines.ts'
import { changeNotes, noteFailure } from './notes.ts'
import { partKey, parts } from './rows.ts'
import { isOver, type JobState, type Queue, unlessExpired } from './state.ts'

/** Returns how far the records of each partition are copied. */
export function positionsOf({ rows }: JobState, queue: Queue | undefined): readonly TopicPosition[] {
  return (queue && rows.read(partKey(queue.number, parts.positions), decodePositionsRow)?.positions) ?? []
}

const isSamePartition = (one: TopicPosition, other: TopicPosition): boolean =>
  one.topicId === other.topicId && one.partition === other.partition

/** Whether nobody else has copied these records, so that each becomes one job. */
export function continuesPositions(state: JobState, { queue, positions }: CopiedJobs): boolean {
  const stored = positionsOf(state, state.queueNamed(queue))
  return positions.every(
    (one) => one.expected === (stored.find((old) => isSamePartition(old, one))?.offset ?? 0),
  )
}

/** Stores new positions. The offset 0 is the default, so it removes a position. */
export function movePositions(state: JobState, queue: Queue, moved: readonly TopicPosition[]): void {
  if (moved.length === 0) return
  const others = positionsOf(state, queue).filter((old) => !moved.some((one) => isSamePartition(old, one)))
  const positions = [
    ...others,
    ...moved.filter(({ offset }) => offset > 0).map((one) => ({ ...one, expected: 0 })),
  ]
  state.rows.set(partKey(queue.number, parts.positions), encodePositionsRow({ positions }))
}

/**
 * Adds a job with its state. If its id is in use, a job with `hasOwnId` is left out. Any other is added all the same, and cannot
 * be found by that id.
 */
export function copyJob(state: JobState, queue: Queue, copied: CopiedJob): void {
  const [given, status] = [
    present(copied.job, 'a copy has a job'),
    present(copied.status, 'a copy has a status'),
  ]
  const old = state.jobWithId(queue, given.id)
  const isTaken = old?.state !== jobState.cancelled && unlessExpired(old, state.nowMs) !== undefined
  if (isTaken && copied.hasOwnId) return
  if (old !== undefined && !isTaken) removeJob(state, old)
  const job = createJob(state, queue, given)
  job.isUnlisted = isTaken
  job.failures = status.attempts
  job.interruptions = copied.interruptions
  job.scheduledMs = copied.scheduledMs
  if (status.error !== '') noteFailure(state, job, status.error, copied.stack)
  if (status.progress !== '') changeNotes(state, job, { progress: status.progress })
  changeJob(state, job, () => {
    if (isOver(status)) {
      job.state = status.state
      job.result = status.result
    } else setDue(state, job, status.dueMs || state.nowMs)
    job.timeMs = status.timeMs || state.nowMs
  })
  tidyJob(state, job)
}
