/** One process of `quorate cluster`: what the user is told about its runs, and its log file. */
import type { ChildProcess } from 'node:child_process'
import { closeSync, existsSync, openSync, renameSync, statSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { print } from '../../base/terminal/index.ts'
import { isRestartable } from '../exit-codes.ts'
import type { ClusterLog } from './cluster-log.ts'
import { nodePolicy, type ProcessEnd, RestartedProcess } from './restarted-process.ts'

const logBytesMax = 16 * 1024 * 1024

/** One node of the cluster. */
export interface NodePlan {
  readonly name: string
  readonly clientUrl: string
  /** Empty if the node serves no Kafka clients. */
  readonly kafkaUrl: string
  /** Empty if the node serves no Redis clients. Each of the following URLs is also empty if it is not served. */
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
  readonly #process: RestartedProcess
  /** Resolves when the node serves for the first time or has failed. */
  readonly ready: Promise<void>
  #settle: () => void = () => undefined
  #log: number | undefined
  #logBytes = 0
  #lastLines: string[] = []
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
    this.#process = new RestartedProcess({
      args: plan.args,
      policy: nodePolicy,
      output: 'pipe',
      started: (child) => this.#started(child),
      ended: (end) => this.#ended(end),
    })
    this.ready = new Promise((resolve) => {
      this.#settle = resolve
    })
  }

  start(): void {
    this.#process.start()
  }

  stop(): Promise<void> {
    return this.#process.stop()
  }

  #started(child: ChildProcess): void {
    const { name } = this.#plan
    this.#openLog()
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8')
      stream?.on('data', (text: string) => this.#write(text))
      if (this.#shownLog !== undefined) stream?.on('data', this.#shownLog.reader(name))
    }
    child.on('error', (error) => say(`${name} could not be started: ${error.message}`))
    // The node sends this message when it serves. A successful connection would prove nothing: another process may own the port.
    child.once('message', () => this.#serves(child.pid))
  }

  /** Returns whether to restart it. */
  #ended({ code, signal, how, backoffMs }: ProcessEnd): boolean {
    const { name } = this.#plan
    const lastLine = this.#lastLines.at(-1) ?? 'see its log'
    if (signal === null && !isRestartable(code)) {
      this.hasFailed = true
      this.exitCode = code ?? undefined
      say(`${name} ${how} and will not be restarted: ${lastLine}`)
      this.#settle()
      this.#onFailed()
      return false
    }
    const why = signal === null ? ` (${lastLine})` : ''
    say(`${name} ${how}${why}; restarting it in ${backoffMs} ms`)
    return true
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
