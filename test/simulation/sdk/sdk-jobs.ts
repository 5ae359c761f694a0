import { JobLoad } from '../../support/jobs/job-load.ts'
import type { Role, SdkFeature, SdkProgram, SdkRun } from './sdk-program.ts'

const thinkMs = 300
/** A worker that comes and goes stops after about this time. */
const shiftMs = 3_000

/** A program that adds jobs, and workers that run them. One of these is impatient, and stops again and again. */
export class SdkJobs implements SdkFeature {
  readonly writers: readonly Role[] = [{ name: 'adder', run: (program) => this.#add(program) }]
  readonly readers: readonly Role[] = [
    ...['worker', 'helper'].map((name) => ({ name, run: (program: SdkProgram) => this.#work(program) })),
    { name: 'temp', run: (program) => this.#workShift(program) },
  ]
  readonly #run: SdkRun
  readonly #load: JobLoad

  constructor(run: SdkRun) {
    this.#run = run
    this.#load = new JobLoad({
      history: run.history.jobs,
      now: () => run.scheduler.now,
      isAlone: false,
      onLongRun(program, durationMs) {
        if (!run.isCalm() && program.random.chance(0.5)) run.cutOff(program, durationMs)
      },
    })
  }

  prepare(program: SdkProgram): Promise<void> {
    return this.#load.prepare(program)
  }

  async settle(program: SdkProgram): Promise<string | undefined> {
    const left = await this.#load.settle(program)
    if (left !== undefined) this.#run.outrunJumps()
    return left
  }

  async #add(program: SdkProgram): Promise<void> {
    const calls: Promise<void>[] = []
    for (; !this.#run.isCalm(); await program.think(thinkMs)) calls.push(this.#load.add(program))
    await Promise.all(calls)
  }

  async #work(program: SdkProgram): Promise<void> {
    await this.#load.work(program, false)
    // The worker runs as long as its program.
    await new Promise(() => undefined)
  }

  async #workShift(program: SdkProgram): Promise<void> {
    if (this.#run.isCalm()) await new Promise(() => undefined)
    const workers = await this.#load.work(program, true)
    await program.think(shiftMs)
    await Promise.all(workers.map((worker) => worker.stop({ timeoutMs: program.random.pick([0, 500]) })))
  }
}
