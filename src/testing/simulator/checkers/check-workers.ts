/** Checks what becomes of a job while its workers block, close their connections and ask again. */
import type { Violation } from './history.ts'

export const workerPromises = {
  gone: 'consistent Redis: a worker that has closed takes no job that is added later',
  once: 'consistent Redis: a job goes to one worker',
  served: 'consistent Redis: a worker of a healed cluster does not wait beside a job',
  timeout: 'consistent Redis: a blocking command waits for its whole timeout',
} as const

/** One job on a key of its own. It was acknowledged, and added after a first worker had blocked and closed. */
export interface JobTrial {
  /** The requests and their servers. */
  readonly story: string
  /** What the second worker got. `none`: there was no such worker, or it got an error that promises no effect. */
  second: 'none' | 'job' | 'timeout' | 'waiting' | 'unknown'
  /** By how much a timeout came early, beyond what clocks explain. */
  earlyMs: number
  /** Whether nobody has taken the job. Undefined if the cluster did not get so far. */
  isLeft: boolean | undefined
}

export function checkWorkers(trials: readonly JobTrial[]): Violation[] {
  return trials.flatMap((trial) => {
    const promise = brokenBy(trial)
    return promise === undefined
      ? []
      : { promise, facts: `${trial.story}; the second worker: ${trial.second}` }
  })
}

function brokenBy({ second, earlyMs, isLeft }: JobTrial): string | undefined {
  if (earlyMs > 0) return workerPromises.timeout
  if (isLeft === undefined || second === 'unknown') return undefined
  if (second === 'job') return isLeft ? workerPromises.once : undefined
  if (!isLeft) return workerPromises.gone
  return second === 'waiting' ? workerPromises.served : undefined
}
