import { RestartedProcess, type RestartPolicy } from '../node/restarted-process.ts'

/** A worker that is killed because it does not stop in time loses nothing: its uncommitted work is done again. */
const policy: RestartPolicy = {
  backoff: { firstMs: 100, maxMs: 10_000 },
  healthyMs: 60_000,
  stopMsMax: 20_000,
  askToStop: (child) => child.send('stop', () => undefined),
  spawn: { detached: false, serialization: 'json' },
}

export interface Supervision<Report> {
  /** The arguments of each worker process. */
  readonly args: readonly string[]
  readonly count: number
  readonly restartsMax: number
  /** Gets a message from a worker. Workers are numbered from 1. */
  reported(worker: number, report: Report): void
  /** Called when a worker has ended. `restartMs` is undefined if it has died too often to be restarted. */
  died(worker: number, how: string, restartMs: number | undefined): void
}

/** Runs copies of this program, and restarts each that ends before `stop`. They stop when their IPC channel closes. */
export class Supervisor<Report> {
  /** Resolves after `stop`, when all processes have ended. */
  readonly ended: Promise<unknown>
  readonly #workers: readonly RestartedProcess[]
  readonly #end = Promise.withResolvers<unknown>()

  constructor(options: Supervision<Report>) {
    this.ended = this.#end.promise
    this.#workers = Array.from({ length: options.count }, (_, at) => workerOf(at + 1, options))
    for (const worker of this.#workers) worker.start()
  }

  stop(): void {
    this.#end.resolve(Promise.all(this.#workers.map((worker) => worker.stop())))
  }

  kill(): void {
    this.stop()
    for (const worker of this.#workers) worker.kill()
  }
}

function workerOf<Report>(worker: number, options: Supervision<Report>): RestartedProcess {
  const { args, restartsMax, reported, died } = options
  let notStarted: string | undefined
  return new RestartedProcess({
    args,
    policy,
    output: 'inherit',
    started(child) {
      notStarted = undefined
      child.on('message', (report) => reported(worker, report as Report))
      child.on('error', (error) => {
        notStarted = `could not be started (${error.message})`
      })
    },
    ended({ how, restartCount, backoffMs }) {
      const mayRestart = restartCount < restartsMax
      died(worker, notStarted ?? how, mayRestart ? backoffMs : undefined)
      return mayRestart
    },
  })
}
