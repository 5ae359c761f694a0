// Runs seeds on several threads. Reports keep the order of the seeds.
import { Worker } from 'node:worker_threads'
import type { RunPlan } from './plan.ts'
import { abortedReport, type SeedReport } from './run-seed.ts'

/** Time limit for a run and the search for a smaller one. The thread is terminated after it. */
const seedMsMax = 20 * 60_000
/** At the lowest priority a run can starve. It gets that time again while the process has used CPU time in this range. */
const starvedCpuMs = { min: 1_000, max: 5 * 60_000 }
/** Number of failures with a story. If the code is badly broken, every seed fails, and the later reports contain only facts. */
const storiesMax = 5

export interface SeedOrder {
  readonly seed: number
  /** Reduce a failing run and write its story. */
  readonly withStory: boolean
}

interface Job extends SeedOrder {
  /** Position among the reports. */
  readonly order: number
}

export class SeedPool {
  readonly #plan: RunPlan
  readonly #jobs: number

  constructor(plan: RunPlan, jobs: number) {
    this.#plan = plan
    this.#jobs = jobs
  }

  /**
   * Runs the seeds from `nextSeed` until it returns undefined and all runs have finished. `onReport` gets the reports in the
   * order of the seeds, regardless of which thread is faster.
   */
  async run(nextSeed: () => number | undefined, onReport: (report: SeedReport) => void): Promise<void> {
    const waiting = new Map<number, SeedReport>()
    let given = 0
    let told = 0
    let stories = 0
    const next = (): Job | undefined => {
      const seed = nextSeed()
      return seed === undefined ? undefined : { order: given++, seed, withStory: stories < storiesMax }
    }
    const done = (order: number, report: SeedReport): void => {
      if (report.story !== undefined) stories++
      waiting.set(order, report)
      for (let ready = waiting.get(told); ready !== undefined; ready = waiting.get(told)) {
        waiting.delete(told++)
        onReport(ready)
      }
    }
    await Promise.all(Array.from({ length: this.#jobs }, () => this.#work(next, done)))
  }

  async #work(next: () => Job | undefined, done: (order: number, report: SeedReport) => void): Promise<void> {
    let worker: Worker | undefined
    for (let job = next(); job !== undefined; job = next()) {
      worker ??= new Worker(new URL('./worker.ts', import.meta.url), { workerData: this.#plan })
      const report = await runOn(worker, { seed: job.seed, withStory: job.withStory }).catch(
        (error: unknown) => {
          worker?.terminate().catch(() => undefined)
          worker = undefined
          return abortedReport(job?.seed ?? 0, this.#plan, error)
        },
      )
      done(job.order, report)
    }
    await worker?.terminate()
  }
}

function runOn(worker: Worker, order: SeedOrder): Promise<SeedReport> {
  return new Promise((resolve, reject) => {
    const settle = (act: () => void): void => {
      clearInterval(watchdog)
      worker.off('message', onMessage).off('error', onError)
      act()
    }
    const onMessage = (report: SeedReport): void => settle(() => resolve(report))
    const onError = (error: unknown): void => settle(() => reject(error))
    const startedCpuMs = cpuMs()
    let checkedCpuMs = startedCpuMs
    const watchdog = setInterval(() => {
      const isStarved = cpuMs() - checkedCpuMs > starvedCpuMs.min && cpuMs() - startedCpuMs < starvedCpuMs.max
      checkedCpuMs = cpuMs()
      if (!isStarved) onError(new Error(`the run did not finish within ${seedMsMax / 60_000} minutes`))
    }, seedMsMax)
    worker.on('message', onMessage).on('error', onError)
    worker.postMessage(order)
  })
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}
