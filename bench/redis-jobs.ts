// Measures the jobs that BullMQ adds and completes, in short windows that alternate between the servers.
import { importJobProgram } from '../test/clients/redis/job-history.ts'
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

/** Returns rows with a figure for each side. A window lasts until all its jobs are completed. The first does not count. */
export async function measureJobs(
  sides: readonly JobSide[],
  { rounds, producers, windowMs }: JobPlan,
  directory: string,
): Promise<{ readonly name: string; readonly figures: readonly number[] }[]> {
  const { openJobLoad } = await importJobProgram(directory)
  const measured = sides.map(({ urls, nodes }) => ({
    load: openJobLoad('plain', urls, { lockMs: 30_000, concurrency: producers, delayMs: 0 }),
    busyMs: () => nodes.reduce((sum, node) => sum + processorMs(node.servingPid()), 0),
    rates: [] as number[],
    costs: [] as number[],
  }))
  for (let round = 0; round <= rounds; round++) {
    for (const { load, busyMs, rates, costs } of round % 2 === 0 ? measured : measured.toReversed()) {
      const before = { busyMs: busyMs(), jobs: load.completed(), ms: performance.now() }
      await load.produce(producers, 0, () => performance.now() > before.ms + windowMs)
      await eventually(
        'empty queue',
        () => load.completed() >= load.history.added.length || undefined,
        drainMsMax,
      )
      if (round === 0) continue
      const jobs = load.completed() - before.jobs
      rates.push((1_000 * jobs) / (performance.now() - before.ms))
      costs.push((1_000 * (busyMs() - before.busyMs)) / jobs)
    }
  }
  for (const { load } of measured) {
    for (const [error, count] of load.history.errors) console.log(`${count} times ${error}`)
    await load.close()
  }
  return [
    { name: 'BullMQ, jobs a second', figures: measured.map(({ rates }) => median(rates)) },
    { name: 'µs of all servers for a job', figures: measured.map(({ costs }) => median(costs)) },
  ]
}
