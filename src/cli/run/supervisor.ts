import { type ChildProcess, spawn } from 'node:child_process'

const backoffMs = { min: 100, max: 10_000 } as const
/** A worker that has run for this long starts a new count of restarts. */
const healthyMs = 60_000
/** A worker that was asked to stop is killed after this time. Its uncommitted work is done again. */
const stopMsMax = 20_000

export interface Supervision<Report> {
  /** Of each process, after those that start this program. */
  readonly args: readonly string[]
  readonly count: number
  readonly restartsMax: number
  /** A message of a process. Workers have the numbers from 1 on. */
  reported(worker: number, report: Report): void
  /** Without `restartMs`, the worker has died too often. */
  died(worker: number, how: string, restartMs: number | undefined): void
}

/** Runs copies of this program, and restarts each that ends before `stop`. They stop when their IPC channel closes. */
export class Supervisor<Report> {
  /** Resolves after `stop`, when all processes have ended. */
  readonly ended: Promise<void>
  readonly #options: Supervision<Report>
  readonly #children = new Set<ChildProcess>()
  readonly #end = Promise.withResolvers<void>()
  #isStopping = false

  constructor(options: Supervision<Report>) {
    this.#options = options
    this.ended = this.#end.promise
    for (let worker = 1; worker <= options.count; worker++) this.#start(worker, 0)
  }

  stop(): void {
    if (this.#isStopping) return
    this.#isStopping = true
    for (const child of this.#children) child.send('stop', () => undefined)
    setTimeout(() => this.kill(), stopMsMax).unref()
    if (this.#children.size === 0) this.#end.resolve()
  }

  kill(): void {
    this.stop()
    for (const child of this.#children) child.kill('SIGKILL')
  }

  #start(worker: number, restarts: number): void {
    if (this.#isStopping) return
    const { args, restartsMax, reported, died } = this.#options
    const startedMs = performance.now()
    const child = spawn(process.execPath, [...process.execArgv, process.argv[1] as string, ...args], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    })
    this.#children.add(child)
    child.on('message', (report) => reported(worker, report as Report))
    const ended = (how: string): void => {
      if (!this.#children.delete(child)) return
      if (this.#isStopping) {
        if (this.#children.size === 0) this.#end.resolve()
        return
      }
      const count = performance.now() - startedMs > healthyMs ? 0 : restarts
      const delayMs = count < restartsMax ? Math.min(backoffMs.min * 2 ** count, backoffMs.max) : undefined
      died(worker, how, delayMs)
      if (delayMs !== undefined) setTimeout(() => this.#start(worker, count + 1), delayMs)
    }
    child.on('error', (error) => ended(`could not be started (${error.message})`))
    child.on('close', (code, signal) =>
      ended(signal ? `was killed by ${signal}` : `exited with code ${code}`),
    )
  }
}
