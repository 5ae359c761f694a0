import { type ChildProcess, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { ProcessNode } from '../test/processes/harness.ts'
import { withDeadline } from './load/control.ts'
import type { Target } from './load/meter.ts'
import type { ScenarioName, Scenarios } from './load/scenarios.ts'
import { certificates } from './secure-cluster.ts'

const endDeadlineMs = 300_000

/** Runs a scenario of the load in its own process, so that loads do not wait for each other. */
export class Generator<Name extends ScenarioName> {
  /** Resolves when the counted time begins. */
  readonly begun: Promise<void>
  readonly #report: Promise<Scenarios[Name]['report']>
  readonly #child: ChildProcess
  static readonly #running = new Set<ChildProcess>()

  constructor(name: Name, plan: Scenarios[Name]['plan']) {
    const path = fileURLToPath(new URL('load/process.ts', import.meta.url))
    const child = spawn(process.execPath, [path, name, JSON.stringify(plan)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.#child = child
    Generator.#running.add(child)
    child.once('close', () => Generator.#running.delete(child))
    const begun = Promise.withResolvers<void>()
    let out = ''
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      out += text
      if (out.startsWith('begun\n')) begun.resolve()
    })
    this.#report = new Promise((resolve, reject) => {
      child.once('error', reject)
      child.once('close', (code) => {
        if (code === 0) resolve(JSON.parse(out.slice(out.indexOf('\n') + 1)) as Scenarios[Name]['report'])
        else reject(new Error(`the load ${name} ended with code ${code}`))
      })
    })
    this.#report.catch((error: unknown) => begun.reject(error))
    begun.promise.catch(() => undefined)
    this.begun = begun.promise
  }

  /** False after the process has ended; `report` then has its result or error. */
  get isRunning(): boolean {
    return Generator.#running.has(this.#child)
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  /** Ends every load that a measurement has left running. */
  static killAll(): void {
    for (const child of Generator.#running) child.kill('SIGKILL')
  }

  /** Resolves with the report when the load has ended by itself. */
  async report(): Promise<Scenarios[Name]['report']> {
    try {
      return await withDeadline(this.#report, endDeadlineMs, () => 'the load did not end')
    } finally {
      this.#child.kill('SIGKILL')
    }
  }

  /** Stops the load and resolves with its report. */
  async stop(): Promise<Scenarios[Name]['report']> {
    this.#child.stdin?.end()
    return await this.report()
  }
}

/** Uses TLS if the node has an endpoint for it. */
export function targetOf(node: ProcessNode): Target & { readonly serverPid: number } {
  const { endpoint, secureEndpoint } = node
  const [host = '', port = ''] = (secureEndpoint ?? endpoint).split(/:(?=\d+$)/)
  const ca = secureEndpoint === undefined ? undefined : certificates().authority
  return { host, port: Number(port), ca, serverPid: node.servingPid() }
}
