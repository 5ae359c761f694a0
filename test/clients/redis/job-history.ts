// What BullMQ's producers and workers were told, and what is wrong with it. All times are of this machine's wall clock.
import { join } from 'node:path'
import { installClients } from './install.ts'

interface Run {
  readonly id: string
  /** The server counts how often it has handed out the job. */
  readonly attempt: number
  /** When the worker asked for a job. Its lock began later. */
  readonly askedAt: number
  readonly startedAt: number
  /** When the server acknowledged the end of the job. */
  readonly completedAt?: number
}

export interface JobHistory {
  readonly lockMs: number
  /** The acknowledged jobs. */
  readonly added: readonly { readonly id: string; readonly calledAt: number; readonly returnedAt: number }[]
  /** In the order of their starts. */
  readonly runs: readonly Run[]
  /** How often the clients got each error. */
  readonly errors: ReadonlyMap<string, number>
}

/** Workers that run until `close`, and producers. */
export interface JobLoad {
  readonly history: JobHistory
  completed(): number
  /** Each producer adds one job after the other. */
  produce(producers: number, pauseMs: number, isOver: () => boolean): Promise<void>
  /** The jobs that are delayed, wait or are active. */
  unfinished(): Promise<number>
  close(): Promise<void>
}

export interface JobProgram {
  readonly queueName: string
  openJobLoad(
    system: string,
    urls: readonly string[],
    /** Every second job is delayed by `delayMs`. */
    options: { lockMs: number; concurrency: number; delayMs: number },
  ): JobLoad
}

/** Installs BullMQ as `installClients` does. */
export function importJobProgram(directory: string): Promise<JobProgram> {
  return import(join(installClients(directory), 'programs', 'job-load.mjs'))
}

/** The acknowledged jobs that no worker got. The queue must be empty. */
export function lostJobs({ added, runs }: JobHistory): string[] {
  const started = new Set(runs.map(({ id }) => id))
  return added.map(({ id }) => id).filter((id) => !started.has(id))
}

/** The jobs that were handed out again while a worker had their lock, or after their end was acknowledged. */
export function doubledJobs({ runs, lockMs }: JobHistory): string[] {
  const mayFollow = (earlier: Run, later: Run): boolean =>
    earlier.attempt < later.attempt &&
    earlier.askedAt + lockMs <= later.startedAt &&
    (earlier.completedAt === undefined || earlier.completedAt >= later.askedAt)
  return [...Map.groupBy(runs, ({ id }) => id)]
    .filter(([, all]) =>
      all.some((one, i) => all.slice(0, i).some((other) => !mayFollow(one, other) && !mayFollow(other, one))),
    )
    .map(([id]) => id)
}
