import type { ChildProcess, Serializable, SpawnOptions } from 'node:child_process'
import { type BackoffPolicy, backoffMs } from '../../base/io/index.ts'

export interface ProcessEnd {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
  /** How it ended, as the rest of a sentence such as "n1 exited with code 1". */
  readonly how: string
  /** The number of restarts since its last healthy run. */
  readonly restartCount: number
  /** The pause before a restart. */
  readonly backoffMs: number
}

export interface RestartPolicy {
  readonly backoff: BackoffPolicy
  /** A process that ran this long counts as healthy, and its backoff starts again. */
  readonly healthyMs: number
  /** A process that was asked to stop is killed after this time. */
  readonly stopMsMax: number
  askToStop(child: ChildProcess): void
  readonly spawn: Pick<SpawnOptions, 'detached' | 'serialization'>
}

interface RestartedProcessOptions {
  /** The arguments for the new run of this program. */
  readonly args: readonly string[]
  readonly policy: RestartPolicy
  /** `inherit`: it writes to the output of this process. */
  readonly output: 'pipe' | 'inherit'
  /** Called for each run. */
  started(child: ChildProcess): void
  /** Called when the process has exited unexpectedly. Returns whether to restart it. */
  ended(end: ProcessEnd): boolean
}

/** The policy for the nodes of `quorate cluster`, and for the processes of one node. */
export const nodePolicy: RestartPolicy = {
  backoff: { firstMs: 200, maxMs: 10_000 },
  healthyMs: 10_000,
  stopMsMax: 10_000,
  askToStop: (child) => child.kill('SIGTERM'),
  // `detached` creates a process group, so that Ctrl-C reaches only the supervisor, which then stops its children.
  spawn: { detached: true, serialization: 'advanced' },
}

/** Another run of this program as a child process. It is restarted with backoff, and ends with this process. */
export class RestartedProcess {
  readonly #options: RestartedProcessOptions
  #child: ChildProcess | undefined
  #restart: NodeJS.Timeout | undefined
  #restartCount = 0
  #stopping: Promise<void> | undefined

  constructor(options: RestartedProcessOptions) {
    this.#options = options
  }

  start(): void {
    const { args, policy, output, started } = this.#options
    const startedMs = performance.now()
    // Not a static import: all commands are bundled into one file, and a single node would start slower with this module.
    const { spawn } = process.getBuiltinModule('node:child_process')
    const child = spawn(
      process.execPath,
      [...process.execArgv, process.argv[1] as string, ...args],
      // The `ipc` channel closes when the supervisor ends for any reason, and then the child stops, too.
      { ...policy.spawn, stdio: ['ignore', output, output, 'ipc'] },
    )
    this.#child = child
    // Use `close`, not `exit`: it comes after the last output.
    child.on('close', (code, signal) => this.#closed(code, signal, performance.now() - startedMs))
    started(child)
  }

  /** A message to a process that is ending is lost. */
  send(message: Serializable): void {
    if (this.#child?.connected) this.#child.send(message, () => undefined)
  }

  /** Kills the process, which is then restarted as after a crash. */
  kill(): void {
    this.#child?.kill('SIGKILL')
  }

  /** Resolves when the process has exited and will not be restarted. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    return this.#stopping
  }

  async #stop(): Promise<void> {
    const { askToStop, stopMsMax } = this.#options.policy
    const child = this.#child
    clearTimeout(this.#restart)
    if (child === undefined) return
    const closed = new Promise((resolve) => child.on('close', resolve))
    askToStop(child)
    const killer = setTimeout(() => this.kill(), stopMsMax)
    await closed
    clearTimeout(killer)
  }

  #closed(code: number | null, signal: NodeJS.Signals | null, ranMs: number): void {
    this.#child = undefined
    if (this.#stopping !== undefined) return
    const { policy, ended } = this.#options
    const restartCount = ranMs > policy.healthyMs ? 0 : this.#restartCount
    const delayMs = backoffMs(policy.backoff, restartCount)
    const how = signal === null ? `exited with code ${code}` : `was killed by ${signal}`
    if (!ended({ code, signal, how, restartCount, backoffMs: delayMs })) return
    this.#restart = setTimeout(() => this.start(), delayMs)
    this.#restartCount = restartCount + 1
  }
}
