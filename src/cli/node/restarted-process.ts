import type { ChildProcess, Serializable } from 'node:child_process'

export interface ProcessEnd {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
  /** Completes "n1 ...". */
  readonly how: string
  /** The pause before a restart. */
  readonly backoffMs: number
}

interface RestartedProcessOptions {
  /** Those of this program. */
  readonly args: readonly string[]
  /** `inherit`: it writes to the output of this process. */
  readonly output: 'pipe' | 'inherit'
  /** Called for each run. */
  started(child: ChildProcess): void
  /** Called when the process has exited unexpectedly. Returns whether to restart it. */
  ended(end: ProcessEnd): boolean
}

const backoffMsMin = 200
const backoffMsMax = 10_000
/** A process that ran this long counts as healthy, and its back-off starts again at the minimum. */
const healthyMs = 10_000
const stopTimeoutMs = 10_000

/** Another run of this program as a child process. It is restarted with back-off, and ends with this process. */
export class RestartedProcess {
  readonly #options: RestartedProcessOptions
  #child: ChildProcess | undefined
  #restart: NodeJS.Timeout | undefined
  #backoffMs = backoffMsMin
  #stopping: Promise<void> | undefined

  constructor(options: RestartedProcessOptions) {
    this.#options = options
  }

  start(): void {
    const { args, output, started } = this.#options
    const startedMs = performance.now()
    // Not a static import: all commands are bundled into one file, and a single node would start slower with this module.
    const { spawn } = process.getBuiltinModule('node:child_process')
    const child = spawn(
      process.execPath,
      [...process.execArgv, process.argv[1] as string, ...args],
      // `detached` creates a process group, so that Ctrl-C reaches only the supervisor, which then stops its children. The `ipc`
      // channel closes when the supervisor ends for any reason, and then the child stops, too.
      { stdio: ['ignore', output, output, 'ipc'], detached: true, serialization: 'advanced' },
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

  /** It is then restarted, as after a crash. */
  kill(): void {
    this.#child?.kill('SIGKILL')
  }

  /** Resolves when the process has exited and will not be restarted. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    return this.#stopping
  }

  async #stop(): Promise<void> {
    const child = this.#child
    clearTimeout(this.#restart)
    if (child === undefined) return
    const closed = new Promise((resolve) => child.on('close', resolve))
    child.kill('SIGTERM')
    const killer = setTimeout(() => this.kill(), stopTimeoutMs)
    await closed
    clearTimeout(killer)
  }

  #closed(code: number | null, signal: NodeJS.Signals | null, ranMs: number): void {
    this.#child = undefined
    if (this.#stopping !== undefined) return
    const backoffMs = ranMs > healthyMs ? backoffMsMin : this.#backoffMs
    const how = signal === null ? `exited with code ${code}` : `was killed by ${signal}`
    if (!this.#options.ended({ code, signal, how, backoffMs })) return
    this.#restart = setTimeout(() => this.start(), backoffMs)
    this.#backoffMs = Math.min(2 * backoffMs, backoffMsMax)
  }
}
