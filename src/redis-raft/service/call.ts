import { isSteps, type Steps } from '../../base/util/index.ts'
import { hasWrite, type PipelineCall } from '../../redis/server/index.ts'
import type { RedisMachine } from '../log/index.ts'

/** A pipeline on its way to the leader. */
export interface Call extends PipelineCall {
  /** The user as whom the client was logged in when the call arrived. */
  readonly user: string | undefined
  /** True if the call may block and has waited before. Its client may then have left long after it sent the request. */
  readonly isResumed: boolean
  /** The end of the shard's slots, as the node of the client knows it. 0 for the unsharded databases. */
  readonly slotEnd: number
  /**
   * Set only for a late write, which was delayed and whose client has closed: when it was sent, on this node's clock. The attempt
   * ends in `retry` if it could undo a write that has run since then.
   */
  readonly lateSinceMs: number | undefined
}

/** The end of an attempt. `retry`: it has had no effect, and never will. `unknown`: it may have. */
export type Outcome<Result> = Result | 'retry' | 'unknown'

export type Attempt<Result> = Outcome<Result> | Promise<Outcome<Result>>

/** The callback that gets the outcome of an attempt, or a promise of it. */
export type Attempted<Result> = (attempt: Attempt<Result>) => void

/** How long a call waits for a leader, or for the commit of its effects. An election takes one to two seconds. */
export const waitMsMax = 10_000

/** Passes the outcome of an attempt to `done`, once it is known. If that is `undefined`, somebody else will call `done`. */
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

/** Whether the call has a search command outside of a transaction. Such a command can go on in the background for seconds. */
export function mayRunLong({ batches }: Call): boolean {
  return batches.some((batch) => !batch.isTransaction && batch.command.isSearch)
}

/** Whether the call's work should end when its client leaves. */
export function isAbandonable(call: Call): boolean {
  return mayBlock(call) || (mayRunLong(call) && !mayWrite(call))
}

export function mayWrite({ batches }: Call): boolean {
  return batches.some(hasWrite)
}

/** Whether the shard has given away slots that the calling node still assigns to it. */
export function hasMissedSplit({ slotEnd }: Call, { slots }: Pick<RedisMachine, 'slots'>): boolean {
  return slotEnd > slots.end
}

/**
 * Runs the work of `begin`, and checks `isValid` before each step. Once the check fails, it closes the work and returns `retry`.
 */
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
