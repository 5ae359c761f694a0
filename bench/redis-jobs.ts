// Measures the jobs that BullMQ adds and completes, in short windows that alternate between the servers.
import { importJobProgram, type JobLoad, type JobProgram } from '../test/clients/redis/job-history.ts'
import { eventually, type ProcessNode } from '../test/processes/harness.ts'
import { processorMs } from '../test/support/processes.ts'
import { median } from './median.ts'

export interface JobPlan {
  readonly rounds: number
  readonly producers: number
  readonly windowMs: number
}

interface JobSide {
  readonly urls: readonly string[]
  readonly nodes: readonly ProcessNode[]
}

const drainMsMax = 300_000

/** Returns rows with a figure for each side. The first window does not count. */
export async function measureJobs(
  sides: readonly JobSide[],
  { rounds, producers, windowMs }: JobPlan,
  directory: string,
): Promise<{ readonly name: string; readonly figures: readonly number[] }[]> {
  const program = await importJobProgram(directory)
  const measured = sides.map(({ urls, nodes }) => ({
    load: openJobs(program, urls, producers),
    busyMs: () => nodes.reduce((sum, node) => sum + processorMs(node.servingPid()), 0),
    rates: [] as number[],
    costs: [] as number[],
  }))
  for (let round = 0; round <= rounds; round++) {
    for (const { load, busyMs, rates, costs } of round % 2 === 0 ? measured : measured.toReversed()) {
      const beforeMs = busyMs()
      const { jobs, jobsPerSecond } = await measureJobWindow(load, producers, windowMs)
      if (round === 0) continue
      rates.push(jobsPerSecond)
      costs.push((1_000 * (busyMs() - beforeMs)) / jobs)
    }
  }
  for (const { load } of measured) await load.close()
  return [
    { name: 'BullMQ, jobs a second', figures: measured.map(({ rates }) => median(rates)) },
    { name: 'µs of all servers for a job', figures: measured.map(({ costs }) => median(costs)) },
  ]
}

export function openJobs(program: JobProgram, urls: readonly string[], concurrency: number): JobLoad {
  return program.openJobLoad('plain', urls, { lockMs: 30_000, concurrency, delayMs: 0 })
}

/** Adds jobs for `windowMs`, and waits until all are completed. Rejects if a client got an error. */
export async function measureJobWindow(
  load: JobLoad,
  producers: number,
  windowMs: number,
): Promise<{ jobs: number; jobsPerSecond: number }> {
  const { added, errors } = load.history
  const before = { jobs: load.completed(), ms: performance.now() }
  await load.produce(producers, 0, () => performance.now() > before.ms + windowMs)
  await eventually('empty queue', () => load.completed() >= added.length || undefined, drainMsMax)
  if (errors.size > 0) throw new Error(`BullMQ got errors: ${[...errors.keys()].join('; ')}`)
  const jobs = load.completed() - before.jobs
  return { jobs, jobsPerSecond: (1_000 * jobs) / (performance.now() - before.ms) }
}
