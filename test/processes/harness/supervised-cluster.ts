import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '../../support/ports.ts'
import { pidListeningAt, processTree } from '../../support/processes.ts'
import { ProcessCluster, splitCommand } from './cluster.ts'
import { nodeOfCommand, waitReady } from './node.ts'
import { readyDeadlineMs } from './program.ts'

/** The nodes of `quorate cluster`. The harness runs only their supervisor, which restarts them. */
export class SupervisedCluster {
  /** For etcd clients, host:port. */
  readonly endpoints: string[]
  /** For Kafka clients, in the same order. */
  readonly brokers: string[]
  readonly #supervisor: ProcessCluster

  private constructor(supervisor: ProcessCluster, endpoints: string[], brokers: string[]) {
    this.#supervisor = supervisor
    this.endpoints = endpoints
    this.brokers = brokers
  }

  /** `command` is for example `bin/quorate cluster`. It gets free ports, unless it chooses its `endpoints` itself. */
  static async start(command: string, endpoints?: string[]): Promise<SupervisedCluster> {
    const directory = mkdtempSync(join(tmpdir(), 'supervised-'))
    const free = endpoints === undefined ? (await freePorts(9)).map((port) => `127.0.0.1:${port}`) : []
    const [clients, peers, brokers] = [endpoints ?? free.slice(0, 3), free.slice(3, 6), free.slice(6)]
    const urls = (all: readonly string[], scheme: string) => all.map((each) => `${scheme}://${each}`).join()
    const flags = [
      ...['--data-dir', join(directory, 'data')],
      ...['--listen-client-urls', urls(clients, 'http')],
      ...['--listen-peer-urls', urls(peers, 'http')],
      ...['--listen-kafka-urls', urls(brokers, 'kafka')],
    ]
    const words = [...splitCommand(command), ...(endpoints === undefined ? flags : [])]
    const node = nodeOfCommand('supervisor', clients[0] ?? '', join(directory, 'supervisor'), words)
    const cluster = new SupervisedCluster(new ProcessCluster([node], directory), clients, brokers)
    node.start()
    try {
      await Promise.all(clients.map((endpoint) => waitReady(endpoint, readyDeadlineMs, node)))
    } catch (error) {
      await cluster.stop(true)
      throw new Error(`${error}\n${node.lastLogLines(20)}`)
    }
    return cluster
  }

  get directory(): string {
    return this.#supervisor.directory
  }

  /** Sends SIGKILL to the node at an endpoint. */
  killAt(endpoint: string): void {
    const pid = pidListeningAt(endpoint)
    const [, ...descendants] = processTree(this.#supervisor.node(0).pid)
    assert.ok(
      pid !== undefined && descendants.includes(pid),
      `no node of this cluster listens at ${endpoint}`,
    )
    process.kill(pid, 'SIGKILL')
  }

  /** Kills a broker, and resolves when it serves again. */
  async kill(broker: string): Promise<void> {
    const endpoint = this.endpoints[this.brokers.indexOf(broker)] ?? ''
    this.killAt(endpoint)
    await waitReady(endpoint, readyDeadlineMs, this.#supervisor.node(0))
  }

  async stop(keepData: boolean): Promise<void> {
    await this.#supervisor.stop(keepData)
    if (keepData) console.error(`logs and data: ${this.directory}`)
  }
}
