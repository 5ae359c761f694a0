/** What the programs of a load of jobs have done and seen. Times are those of the scheduler. */
export interface JobHistory {
  /** In the order of the calls. */
  readonly added: AddedJob[]
  /** In the order of their start. */
  readonly runs: JobRun[]
  readonly steps: StepUse[]
  /** Undefined if the queues did not become empty. */
  end: JobsEnd | undefined
}

/** A `plain` job only returns, a `commit` ends with one, and a `flow` has steps, a sleep and children before it. */
export type JobKind = 'plain' | 'commit' | 'flow'

export interface AddedJob {
  readonly name: string
  readonly kind: JobKind
  readonly program: string
  /** The jobs of a key have no delay, and run in order. */
  readonly key: string | undefined
  /** It throws in all attempts. */
  readonly isDoomed: boolean
  readonly calledAt: number
  /** Undefined where the clocks jump. */
  readonly dueAt: number | undefined
  acknowledgedAt: number | undefined
  /** Undefined if the call returns none. */
  id: string | undefined
}

export interface JobRun {
  readonly name: string
  readonly id: string
  readonly worker: string
  readonly attempt: number
  readonly beganAt: number
  /** When the handler ended, its signal was aborted, or its program died or stalled for longer than a lock lasts. */
  releasedAt: number | undefined
  isFinished: boolean
}

/** The function of a step has begun in a run that held its lock, or a run has got the step's value. */
export interface StepUse {
  readonly name: string
  readonly at: number
  readonly value: string | undefined
}

export interface JobsEnd {
  readonly deadLetters: readonly { readonly name: string; readonly id: string; readonly error: string }[]
  /** Each transaction of a handler adds one. */
  readonly receipts: readonly string[]
  /** The names of the occurrences that must have got a job. */
  readonly occurrences: readonly string[]
  /** The key that these transactions count in. Undefined if they use none. */
  readonly count: number | undefined
}

/** What the load sets for its queue. */
export const jobRules = { attempts: 3, concurrency: 6, slots: 4, childCount: 2 } as const

export function newJobHistory(): JobHistory {
  return { added: [], runs: [], steps: [], end: undefined }
}

export function describeJobs({ added, runs, end }: JobHistory): string {
  const acknowledged = added.filter(({ acknowledgedAt }) => acknowledgedAt !== undefined)
  return `jobs ${acknowledged.length}/${added.length} runs ${runs.length} commits ${end?.receipts.length}`
}
