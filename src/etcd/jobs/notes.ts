// What the runs of a job have reported. Most jobs have no such row.
import { decodeNotesRow, encodeNotesRow, type NotesRow } from '../codec/index.ts'
import { jobLimits } from './limits.ts'
import { partKey, parts } from './rows.ts'
import type { Job, JobState } from './state.ts'

const failuresMax = 10
const noNotes: NotesRow = { progress: '', failures: [], stack: '' }

export function notesOf({ rows }: JobState, job: Job): NotesRow {
  return (job.hasNotes && rows.read(partKey(job.number, parts.notes), decodeNotesRow)) || noNotes
}

/** Writes the changed notes of a job. The caller saves the job. */
export function changeNotes(state: JobState, job: Job, changes: Partial<NotesRow>): void {
  state.rows.set(partKey(job.number, parts.notes), encodeNotesRow({ ...notesOf(state, job), ...changes }))
  job.hasNotes = true
}

/** Keeps the last errors, and the stack of the very last. The caller saves the job. */
export function noteFailure(state: JobState, job: Job, error: string, stack: string): void {
  const failure = { timeMs: state.nowMs, error: shortened(error, jobLimits.errorLength) }
  const failures = [...notesOf(state, job).failures.slice(1 - failuresMax), failure]
  changeNotes(state, job, { failures, stack: shortened(stack, jobLimits.stackLength) })
}

/** Returns at most `lengthMax` UTF-16 units of a text, without cutting a surrogate pair. A lone surrogate becomes U+FFFD. */
export function shortened(text: string, lengthMax: number): string {
  const cutsPair = (text.codePointAt(lengthMax - 1) ?? 0) > 0xffff
  return text.slice(0, cutsPair ? lengthMax - 1 : lengthMax).toWellFormed()
}
