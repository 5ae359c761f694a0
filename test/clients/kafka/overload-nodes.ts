// Nodes of this build, and what a run reads from them: memory, metrics and elections.
import { readFileSync } from 'node:fs'
import { type ProcessCluster, planServers } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { processorWaitMs, residentBytes } from '../../support/processes.ts'

export class OverloadNodes {
  readonly brokers: readonly string[]
  readonly #cluster: ProcessCluster
  readonly #pids: readonly number[]

  private constructor(brokers: readonly string[], cluster: ProcessCluster) {
    this.brokers = brokers
    this.#cluster = cluster
    this.#pids = cluster.nodes.map((node) => node.servingPid())
  }

  static async start(size: number): Promise<OverloadNodes> {
    const brokers = (await freePorts(size)).map((port) => `127.0.0.1:${port}`)
    const cluster = await planServers('bin/quorate', { label: 'kafka-overload', size })
    for (const [i, node] of cluster.nodes.entries())
      node.flags = [...node.flags, `--listen-kafka-urls=kafka://${brokers[i]}`]
    await cluster.start().catch(async (error: unknown) => {
      await cluster.stop(true)
      throw new Error(`${error}\nlogs and data: ${cluster.directory}`)
    })
    return new OverloadNodes(brokers, cluster)
  }

  /** For etcd clients and metrics, host:port. */
  get endpoints(): readonly string[] {
    return this.#cluster.endpoints
  }

  /** Resident memory of the largest node. */
  residentBytes(): number {
    return Math.max(...this.#pids.map(residentBytes))
  }

  /** How long each node, and this process, was ready to run but had no processor. */
  waitedMs(): readonly number[] {
    return [process.pid, ...this.#pids].map(processorWaitMs)
  }

  /** The sum over all nodes of a metric that has a sample for each topic. */
  async topicMetric(name: string, topic: string): Promise<number> {
    let sum = 0
    for (const endpoint of this.endpoints) {
      const text = await (await fetch(`http://${endpoint}/metrics`)).text()
      const line = text.split('\n').find((each) => each.startsWith(`${name}{topic="${topic}"}`))
      sum += Number(line?.split(' ').at(-1) ?? 0)
    }
    return sum
  }

  /** Elections so far because a majority missed its leader, in all groups. Leaders that hand over do not count. */
  elections(): number {
    const logs = this.#cluster.nodes.map(({ logPath }) => readFileSync(logPath, 'utf8'))
    return logs.join('').split('"cause":"won the pre-vote"').length - 1
  }

  async stop(keepData: boolean): Promise<void> {
    await this.#cluster.stop(keepData)
    if (keepData) console.error(`logs and data: ${this.#cluster.directory}`)
  }
}
