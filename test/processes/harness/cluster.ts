import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { freePorts } from '../../support/ports.ts'
import { eventually } from './eventually.ts'
import { type NodeStatus, ProcessNode, splitAddress } from './node.ts'

export interface ClusterOptions {
  /** Names the directory, and is the cluster token. */
  readonly label: string
  readonly size: number
  readonly extraFlags?: readonly string[]
  /** Default: free ports of 127.0.0.1. */
  readonly places?: readonly NodePlace[]
}

/** The addresses of a node, each host:port, and a command prefix that starts it there, for example in a network namespace. */
export interface NodePlace {
  readonly client: string
  readonly secureClient?: string
  readonly peer: string
  readonly launcher: readonly string[]
}

/** The members of one cluster. */
export class ProcessCluster {
  readonly nodes: ProcessNode[]
  readonly directory: string

  constructor(nodes: ProcessNode[], directory: string) {
    this.nodes = nodes
    this.directory = directory
  }

  get endpoints(): string[] {
    return this.nodes.map((node) => node.endpoint)
  }

  /** Starts all nodes, and does not wait. */
  launch(): void {
    for (const node of this.nodes) node.start()
  }

  /** An error includes the end of each node's log. */
  async ready(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.ready())).catch((error: unknown) => {
      const logs = this.nodes.map((node) => `--- ${node.name}\n${node.lastLogLines(15)}`)
      const server = this.node(0).server?.join(' ') ?? 'the cluster'
      throw new Error(`${server} did not become ready: ${String(error)}\n${logs.join('\n')}`)
    })
  }

  async start(): Promise<void> {
    this.launch()
    await this.ready()
  }

  /** Stops all nodes. Removes their directories and logs unless `keepData` is set. */
  async stop(keepData = false): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end('SIGTERM')))
    if (!keepData) rmSync(this.directory, { recursive: true, force: true })
  }

  node(index: number): ProcessNode {
    const node = this.nodes[index]
    assert.ok(node !== undefined, `there is no node ${index}`)
    return node
  }

  get live(): ProcessNode[] {
    return this.nodes.filter((node) => node.isRunning)
  }

  /** The node that reports itself as leader. */
  async leader(): Promise<ProcessNode> {
    return await eventually('leader', async () => {
      for (const node of this.live) {
        const status = await node.status().catch(() => undefined)
        if (status?.group.role === 'leader') return node
      }
      return undefined
    })
  }

  async followers(): Promise<ProcessNode[]> {
    const leader = await this.leader()
    return this.live.filter((node) => node !== leader)
  }

  /** Resolves when all running nodes have the same applied index, digest and revision. */
  async agree(): Promise<NodeStatus[]> {
    return await eventually('equal state on all nodes', async () => {
      const all = await Promise.all(this.live.map((node) => node.status()))
      const facts = new Set(
        all.map(({ group, core }) => `${group.appliedIndex} ${group.digest} ${core.revision}`),
      )
      if (facts.size === 1) return all
      throw new Error([...facts].join(' | '))
    })
  }
}

/** Creates a cluster of the build under test without starting it. Its processes and its directory are removed after the test. */
export async function planCluster(
  t: Pick<TestContext, 'after'>,
  size: number,
  flags: readonly string[] = [],
): Promise<ProcessCluster> {
  const ports = await freePorts(3 * size)
  const cluster = formCluster(
    temporaryDirectory(t),
    size,
    flags,
    (name, directory, i) => new ProcessNode(name, directory, ports.slice(3 * i, 3 * i + 3)),
  )
  t.after(() => {
    for (const node of cluster.nodes) node.close()
  })
  return cluster
}

/** Creates a cluster of a `command` that takes etcd's flags, such as `etcd` or `bin/quorate`, without starting it. */
export async function planServers(command: string, options: ClusterOptions): Promise<ProcessCluster> {
  const { label, size, extraFlags = [], places = await placesAt('127.0.0.1', size) } = options
  const flags = [`--initial-cluster-token=${label}`, '--initial-cluster-state=new', ...extraFlags]
  return formCluster(mkdtempSync(join(tmpdir(), `${label}-`)), places.length, flags, (name, directory, i) => {
    const place = places[i] as NodePlace
    const [client, peer] = [splitAddress(place.client), splitAddress(place.peer)]
    const advertised = [
      `--advertise-client-urls=http://${place.client}`,
      `--initial-advertise-peer-urls=http://${place.peer}`,
    ]
    return Object.assign(new ProcessNode(name, directory, [client.port, peer.port], advertised), {
      host: client.host,
      peerHost: peer.host,
      secureEndpoint: place.secureClient,
      wrapper: place.launcher,
      server: splitCommand(command),
    })
  })
}

/** Like `planServers`, and resolves when all nodes are ready. The caller stops the cluster. */
export async function startCluster(command: string, options: ClusterOptions): Promise<ProcessCluster> {
  const cluster = await planServers(command, options)
  await cluster.start().catch(async (error: unknown) => {
    await cluster.stop()
    throw error
  })
  return cluster
}

/** Places with free ports at an address of this machine. */
export async function placesAt(host: string, count: number): Promise<NodePlace[]> {
  const ports = await freePorts(count * 2)
  return Array.from({ length: count }, (_, i) => ({
    client: `${host}:${ports[2 * i] ?? 0}`,
    peer: `${host}:${ports[2 * i + 1] ?? 0}`,
    launcher: [],
  }))
}

export function splitCommand(command: string): string[] {
  return command.split(/\s+/).filter((word) => word !== '')
}

export function temporaryDirectory(t: Pick<TestContext, 'after'>): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-test-'))
  t.after(() => {
    // A process that was just killed may still be writing a file.
    rmSync(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 })
  })
  return directory
}

function formCluster(
  directory: string,
  size: number,
  flags: readonly string[],
  create: (name: string, directory: string, index: number) => ProcessNode,
): ProcessCluster {
  const nodes = Array.from({ length: size }, (_, i) => create(`n${i + 1}`, join(directory, `n${i + 1}`), i))
  const initialCluster = nodes.map((node) => `${node.name}=${node.peerUrl}`).join(',')
  for (const node of nodes) node.flags = [...node.flags, '--initial-cluster', initialCluster, ...flags]
  return new ProcessCluster(nodes, directory)
}
