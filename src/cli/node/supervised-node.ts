/** One process of `quorate cluster`: its start, its restarts with back-off, and its log file. */
import type { ChildProcess } from 'node:child_process'
import { closeSync, existsSync, openSync, renameSync, statSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { isRestartable } from '../exit-codes.ts'
import { print } from '../shared/terminal.ts'
import type { ClusterLog } from './cluster-log.ts'

const backoffMsMin = 200
const backoffMsMax = 10_000
/** A node that ran this long counts as healthy, and its back-off starts again at the minimum. */
const healthyMs = 10_000
const logBytesMax = 16 * 1024 * 1024
const stopTimeoutMs = 10_000

/** One node of the cluster. */
export interface NodePlan {
  readonly name: string
  readonly clientUrl: string
  /** Empty if the node serves no Kafka clients. */
  readonly kafkaUrl: string
  /** The same for Redis clients. */
  readonly redisUrl: string
  readonly redisClusterUrl: string
  readonly sentinelUrl: string
  readonly registryUrl: string
  /** The arguments of its process. */
  readonly args: readonly string[]
  readonly isVoter: boolean
}

export class SupervisedNode {
  readonly #plan: NodePlan
  readonly #dataDirectory: string
  readonly #shownLog: ClusterLog | undefined
  readonly #onFailed: () => void
  /** Resolves when the node serves for the first time or has failed. */
  readonly ready: Promise<void>
  #settle: () => void = () => undefined
  #child: ChildProcess | undefined
  #log: number | undefined
  #logBytes = 0
  #lastLines: string[] = []
  #backoffMs = backoffMsMin
  #isStopping = false
  #isReadyShown = false
  /** The node has exited with an error that a restart cannot fix. */
  hasFailed = false
  exitCode: number | undefined

  /** `onFailed` is called after `hasFailed` was set. */
  constructor(plan: NodePlan, dataDirectory: string, shownLog: ClusterLog | undefined, onFailed: () => void) {
    this.#shownLog = shownLog
    this.#plan = plan
    this.#dataDirectory = dataDirectory
    this.#onFailed = onFailed
    this.ready = new Promise((resolve) => {
      this.#settle = resolve
    })
  }

  start(): void {
    const { name, args } = this.#plan
    const startedMs = performance.now()
    // Not a static import: all commands are bundled into one file, and a single node would start slower with this module.
    const { spawn } = process.getBuiltinModule('node:child_process')
    const child = spawn(
      process.execPath,
      [...process.execArgv, process.argv[1] as string, ...args],
      // `detached` creates a process group, so that Ctrl-C reaches only the supervisor, which then stops the nodes. The `ipc`
      // channel closes when the supervisor ends for any reason, and then the node stops, too.
      { stdio: ['ignore', 'pipe', 'pipe', 'ipc'], detached: true },
    )
    this.#child = child
    this.#openLog()
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8')
      stream?.on('data', (text: string) => this.#write(text))
      if (this.#shownLog !== undefined) stream?.on('data', this.#shownLog.reader(name))
    }
    child.on('error', (error) => say(`${name} could not be started: ${error.message}`))
    // Use `close`, not `exit`: it comes after the last output of the node.
    child.on('close', (code, signal) => this.#exited(code, signal, performance.now() - startedMs))
    // The node sends this message when it serves. A successful connection would prove nothing: another process may own the port.
    child.once('message', () => this.#serves(child.pid))
  }

  async stop(): Promise<void> {
    this.#isStopping = true
    const child = this.#child
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const exited = new Promise<void>((resolve) => {
      child.on('close', () => resolve())
    })
    child.kill('SIGTERM')
    const killer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs)
    await exited
    clearTimeout(killer)
  }

  #exited(code: number | null, signal: NodeJS.Signals | null, ranMs: number): void {
    const { name } = this.#plan
    if (this.#isStopping) return
    const how = signal === null ? `exited with code ${code}` : `was killed by ${signal}`
    const lastLine = this.#lastLines.at(-1) ?? 'see its log'
    if (signal === null && !isRestartable(code)) {
      this.hasFailed = true
      this.exitCode = code ?? undefined
      say(`${name} ${how} and will not be restarted: ${lastLine}`)
      this.#settle()
      this.#onFailed()
      return
    }
    if (ranMs > healthyMs) this.#backoffMs = backoffMsMin
    const why = signal === null ? ` (${lastLine})` : ''
    say(`${name} ${how}${why}; restarting it in ${this.#backoffMs} ms`)
    setTimeout(() => {
      if (!this.#isStopping) this.start()
    }, this.#backoffMs)
    this.#backoffMs = Math.min(this.#backoffMs * 2, backoffMsMax)
  }

  #serves(pid: number | undefined): void {
    const { name, clientUrl } = this.#plan
    say(`${name} ${this.#isReadyShown ? 'is back' : 'serves'} on ${clientUrl} (pid ${pid})`)
    this.#isReadyShown = true
    this.#settle()
  }

  #openLog(): void {
    const path = join(this.#dataDirectory, `${this.#plan.name}.log`)
    if (this.#log !== undefined) closeSync(this.#log)
    this.#log = openSync(path, 'a', 0o600)
    this.#logBytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0
  }

  #write(text: string): void {
    this.#lastLines = [...this.#lastLines, ...text.split('\n').filter((line) => line !== '')].slice(-5)
    this.#logBytes += text.length
    try {
      if (this.#logBytes > logBytesMax) {
        const path = join(this.#dataDirectory, `${this.#plan.name}.log`)
        // The user may have deleted it.
        if (existsSync(path)) renameSync(path, `${path}.old`)
        this.#openLog()
      }
      // Synchronous, so that the log is complete when the supervisor reports an exit, and when it exits itself.
      if (this.#log !== undefined) writeSync(this.#log, text)
    } catch {
      // Probably a full disk. The supervisor keeps running, and the nodes report the problem themselves.
    }
  }
}

export function say(text: string): void {
  print(`quorate cluster: ${text}\n`)
}
