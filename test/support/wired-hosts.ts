// Nodes with `--processes` in virtual time. Each process is a whole node with its production configuration. `WiredHost` stands in
// for the supervisor, whose own tests need real processes.
import assert from 'node:assert/strict'
import { isQuorateError, type NodeId, present } from '../../src/base/util/index.ts'
import {
  mainConfigOf,
  mainProcessName,
  type NodeProcesses,
  planProcesses,
  roleConfigOf,
} from '../../src/server/main/index.ts'
import type { WiredNode } from '../../src/server/wiring/index.ts'
import { configOf, initialCluster, peerUrlOf, type StoryNode, WiredCluster } from './wired-cluster.ts'

export const kafkaPort = 9092
const tickMs = 200

export class WiredHost {
  readonly name: string
  /** By name, the main process too. Each has a directory. */
  readonly processes: Map<string, StoryNode> = new Map()
  /** From its next start on. */
  cores = 2
  /** Undefined while the host is down. */
  #node: NodeProcesses | undefined
  readonly #cluster: WiredHosts
  readonly #memberFlags: readonly string[]
  readonly #flags: readonly string[]
  /** Of the processes that have opened their directory. */
  readonly #ids = new Map<string, NodeId>()

  constructor(cluster: WiredHosts, name: string, memberFlags: readonly string[], flags: readonly string[]) {
    this.name = name
    this.#cluster = cluster
    this.#memberFlags = memberFlags
    this.#flags = [`--listen-kafka-urls=${name}:${kafkaPort}`, ...flags]
    this.#tick()
  }

  get isUp(): boolean {
    return this.#node !== undefined
  }

  get main(): WiredNode {
    return present(this.wired(mainProcessName), `the main process of ${this.name} runs`)
  }

  get id(): NodeId {
    return present(this.#ids.get(mainProcessName), `${this.name} has started`)
  }

  /** All wanted processes serve, and the retired ones are gone. */
  get isSettled(): boolean {
    const wanted = [mainProcessName, ...this.#wanted()]
    return (
      this.isUp && this.processes.size === wanted.length && wanted.every((name) => this.wired(name)?.served)
    )
  }

  wired(process: string): WiredNode | undefined {
    return this.processes.get(process)?.wired
  }

  /** Kills what runs, and starts with this value of `--processes`. */
  restart(processes: string, flags: readonly string[] = []): void {
    this.kill()
    const config = configOf({
      name: this.name,
      memberFlags: this.#memberFlags,
      flags: [...this.#flags, ...flags, `--processes=${processes}`],
    })
    const machine = { cores: this.cores, stored: [...this.processes.keys()] }
    const plan = planProcesses(config, present(config.processFlags, 'the flag is set'), machine)
    this.#node = { config, plan, secret: `the secret of ${this.name}`.padEnd(16) }
  }

  /** Without a name, it ends the whole host. One process is restarted soon. */
  kill(process?: string): void {
    if (process === undefined) this.#node = undefined
    for (const [name, node] of this.processes) if (name === (process ?? name)) end(node)
  }

  /** Cuts the power. */
  crash(): void {
    this.#node = undefined
    for (const node of this.processes.values()) this.#cluster.crash(node)
  }

  #wanted(): string[] {
    return this.#node?.plan.processes.flatMap(({ name, isRetired }) => (isRetired ? [] : [name])) ?? []
  }

  #tick(): void {
    this.#cluster.scheduler.after(tickMs, () => this.#tick())
    for (const [name, { wired }] of this.processes) if (wired) this.#ids.set(name, wired.node.group.nodeId)
    if (this.#node === undefined) return
    const main = this.wired(mainProcessName)
    const member = main?.served && main.cluster.nodes.get(main.node.group.nodeId)
    for (const [name, id] of this.#ids)
      if (member && main.cluster.nodes.list().removed.includes(id)) this.delete(name)
    const admitted = this.#wanted().filter((name) => member?.processes?.includes(name))
    for (const name of new Set([mainProcessName, ...this.processes.keys(), ...admitted]))
      this.#start(this.#node, name)
  }

  /** Ends a process, and deletes its directory. */
  delete(name: string): void {
    this.kill(name)
    this.processes.delete(name)
    this.#ids.delete(name)
  }

  #start(whole: NodeProcesses, name: string): void {
    const node: StoryNode = this.processes.get(name) ?? {
      name: this.name,
      machine: this.#cluster.createMachine(this.name, true),
      memberFlags: this.#memberFlags,
      flags: this.#flags,
      wired: undefined,
    }
    if (node.machine.isRunning) return
    const planned = whole.plan.processes.find((process) => process.name === name)
    // A retired process that never joined has no data.
    const hasIdentity = node.machine.disk.paths('cached').some((path) => path.endsWith('/identity'))
    if (planned?.isRetired && !hasIdentity) {
      this.delete(name)
      return
    }
    node.configure = () =>
      planned === undefined ? mainConfigOf(whole) : roleConfigOf(whole, planned, this.id)
    this.processes.set(name, node)
    this.#cluster.start(node).catch((error: unknown) => this.#cluster.failed(node, error))
  }
}

export class WiredHosts extends WiredCluster {
  readonly hosts: WiredHost[]
  /** What no restart can mend. */
  readonly failures: string[] = []

  constructor(count: number, flags: readonly string[] = [], seed = 1) {
    super(0, [], seed)
    const names = Array.from({ length: count }, (_, at) => `n${at + 1}`)
    this.hosts = names.map((name) => new WiredHost(this, name, [initialCluster(names)], flags))
    this.failed = (node, error) => {
      if (!isQuorateError(error, 'no-leader', 'member-not-found', 'stopped', 'handshake-refused'))
        this.failures.push(`${node.name}: ${error instanceof Error ? error.stack : error}`)
      // A program cannot end inside its own event.
      const { process } = node.machine
      this.scheduler.after(0, () => node.machine.isRunning && node.machine.process === process && end(node))
    }
  }

  host(index: number): WiredHost {
    return present(this.hosts[index], 'the host is planned')
  }

  /** A host without a vote. It is down until its `restart`. */
  addDataHost(name: string, flags: readonly string[] = []): WiredHost {
    const host = new WiredHost(this, name, [`--join=${peerUrlOf('n1')}`, '--roles=kafka,redis'], flags)
    this.hosts.push(host)
    return host
  }

  /** Restarts all hosts, and resolves when their data is in the right processes. */
  async switchAll(processes: string): Promise<void> {
    for (const host of this.hosts) host.restart(processes)
    await this.settled()
  }

  /** Resolves when the hosts that are up have their processes, and each group rests in those of its role. */
  async settled(limitMs?: number): Promise<void> {
    const isAtRest = (host: WiredHost): boolean => {
      if (!host.isSettled) return false
      const { placements, nodes, replicas } = host.main.cluster
      if (!placements.isActive) return true
      const isPlaced = [...replicas.named].every(({ named }) => placements.get(named.number) !== undefined)
      const holds = placements.all().map(({ role, voters, former, split }) => {
        return !former && !split && voters.every((id) => nodes.get(id)?.heldRoles.includes(role))
      })
      return isPlaced && !holds.includes(false) && nodes.all().every(({ isRetired }) => !isRetired)
    }
    const isOver = (): boolean =>
      this.failures.length > 0 || this.hosts.every((host) => !host.isUp || isAtRest(host))
    await this.until(isOver, 'the processes and their groups come to rest', limitMs)
    assert.deepEqual(this.failures, [])
  }
}

function end(node: StoryNode): void {
  node.machine.kill()
  node.wired = undefined
}
