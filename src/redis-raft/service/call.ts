import { isSteps, type Steps } from '../../base/util/index.ts'
import { hasWrite, type PipelineCall } from '../../redis/server/index.ts'
import type { RedisMachine } from '../log/index.ts'

/** A pipeline on its way to the leader. */
export interface Call extends PipelineCall {
  /** As of its arrival. */
  readonly user: string | undefined
  /** The node of the client knows that database 0 is consistent. */
  readonly hasDatabaseZero: boolean
  /** It may block, and has waited before. So its client may have left long after it sent the request. */
  readonly isResumed: boolean
  /** The end of the shard's slots, as the node of the client knows it. 0 for the unsharded databases. */
  readonly slotEnd: number
  /** When a late write was sent, on this node's clock. It ends in `retry` if it could undo a write that has run since then. */
  readonly lateSinceMs: number | undefined
}

/** The end of an attempt. `retry`: it has had no effect, and never will. `unknown`: it may have. */
export type Outcome<Result> = Result | 'retry' | 'unknown'

export type Attempt<Result> = Outcome<Result> | Promise<Outcome<Result>>

/** Gets an attempt as `Done` gets replies. */
export type Attempted<Result> = (attempt: Attempt<Result>) => void

/** How long a call waits for a leader, or for the commit of its effects. An election takes one to two seconds. */
export const waitMsMax = 10_000

/** Tells `done` of an attempt when it has ended. After `undefined`, another caller tells it. */
export function passOn<Result>(
  attempt: Outcome<Result> | Promise<Outcome<Result> | undefined>,
  done: Attempted<Result>,
): void {
  if (attempt instanceof Promise)
    attempt.then(
      (outcome) => outcome === undefined || done(outcome),
      (error: unknown) => done(Promise.reject(error)),
    )
  else done(attempt)
}

export function mayBlock({ batches }: Call): boolean {
  const first = batches[0]
  return first?.isTransaction === false && first.mayBlock
}

export function mayWrite({ batches }: Call): boolean {
  return batches.some(hasWrite)
}

/** Whether the shard has given slots away that the caller takes for its own. */
export function hasMissedSplit({ slotEnd }: Call, { slots }: Pick<RedisMachine, 'slots'>): boolean {
  return slotEnd > slots.end
}

/** Begins and resumes work only while the data that it reads is still there. Otherwise it is closed, with `retry`. */
export function whileValid<Result>(
  begin: () => Result | Steps<Result>,
  isValid: () => boolean,
): Result | 'retry' | Steps<Result | 'retry'> {
  if (!isValid()) return 'retry'
  const work = begin()
  return isSteps(work) ? resumeWhileValid(work, isValid) : work
}

export function* resumeWhileValid<Result>(
  steps: Steps<Result>,
  isValid: () => boolean,
): Steps<Result | 'retry'> {
  while (isValid()) {
    const step = steps.next()
    if (step.done === true) return step.value
    yield
  }
  steps.return(undefined as Result)
  return 'retry'
}
