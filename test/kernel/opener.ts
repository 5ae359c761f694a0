// Starts a node from a directory that a life has left: in a process of its own, or faster, in one process for many directories.
import { type ChildProcess, fork } from 'node:child_process'
import { join } from 'node:path'
import type { ProcessNode } from '../processes/harness.ts'
import { Life } from './life.ts'
import type { Order, Reply } from './open-worker.ts'

const replyDeadlineMs = 60_000
const lastOutputMax = 2_000

export interface Opener {
  /** Resolves when the node serves clients. Throws if it does not start. */
  open(node: ProcessNode): Promise<void>
  /** Throws if the node has failed. */
  close(node: ProcessNode): Promise<void>
  /** The last lines that the node has written. */
  lastOutput(node: ProcessNode): string
}

/** Starts the program itself. */
export const processOpener: Opener = {
  open: (node) => new Life(node).start(),
  async close(node) {
    await node.end('SIGKILL')
  },
  lastOutput: (node) => node.program.stderr.slice(-lastOutputMax),
}

/**
 * Starts nodes in one worker process, which needs a tenth of the CPU time. Opens one node at a time, and no path twice,
 * because lmdb identifies environments by their path.
 */
export class WorkerOpener implements Opener {
  #process: ChildProcess | undefined
  #lastOutput = ''

  async open(node: ProcessNode): Promise<void> {
    this.#lastOutput = ''
    await this.#order({ how: 'open', arguments: node.arguments })
  }

  async close(): Promise<void> {
    if (this.#process !== undefined) await this.#order({ how: 'close' })
  }

  lastOutput(): string {
    return this.#lastOutput
  }

  /** Ends the worker process. */
  end(): void {
    this.#process?.removeAllListeners()
    this.#process?.kill('SIGKILL')
    this.#process = undefined
  }

  async #order(order: Order): Promise<void> {
    const child = this.#process?.connected === true ? this.#process : this.#start()
    this.#process = child
    const reply = await new Promise<Reply>((resolve) => {
      const settle = (value: Reply): void => {
        clearTimeout(timer)
        child.removeAllListeners()
        resolve(value)
      }
      const lose = (text: string): void => {
        settle({ how: 'failed', text })
        this.end()
      }
      const timer = setTimeout(() => lose('no reply'), replyDeadlineMs)
      child.once('message', (message) => settle(message as Reply))
      child.once('exit', (code, signal) => lose(`its process ended with code ${code}, signal ${signal}`))
      child.send(order)
    })
    if (reply.how !== 'failed') return
    throw new Error(`${reply.text}\n${this.#lastOutput}`)
  }

  #start(): ChildProcess {
    const child = fork(join(import.meta.dirname, 'open-worker.ts'), {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#lastOutput = (this.#lastOutput + text).slice(-lastOutputMax)
    })
    return child
  }
}
