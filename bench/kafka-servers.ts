// Starts the servers that `kafka.ts` compares: Apache Kafka, and builds of Quorate.
import {
  closeSync,
  fdatasyncSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { nodeOfCommand, ProcessCluster, splitCommand } from '../test/processes/harness.ts'
import { freePorts } from '../test/support/ports.ts'
import { processorMs, residentBytes } from '../test/support/processes.ts'
import { runJava } from './kafka-java.ts'
import { withAdmin } from './kafka-topics.ts'
import { untilIdle } from './rounds.ts'

/** This word instead of a command means Apache Kafka. */
export const kafkaWord = 'kafka'
const javaHeap = ['-Xms1g', '-Xmx1g']
const formatDeadlineMs = 60_000
const readyDeadlineMs = 120_000
const settleStepMs = 250

export class Brokers {
  readonly cluster: ProcessCluster
  readonly size: number

  constructor(cluster: ProcessCluster) {
    this.cluster = cluster
    this.size = cluster.nodes.length
  }

  /** host:port of each node, separated by commas. */
  get bootstrap(): string {
    return this.cluster.endpoints.join(',')
  }

  start(): void {
    this.cluster.launch()
  }

  /** Resolves when all nodes know each other and a topic can be created. */
  async ready(): Promise<void> {
    const untilMs = performance.now() + readyDeadlineMs
    for (;;) {
      try {
        await withAdmin(this.bootstrap, async (admin) => {
          const { brokers } = await admin.metadata({ topics: [] })
          if (brokers.size !== this.size) throw new Error(`${brokers.size} of ${this.size} nodes are ready`)
        })
        return
      } catch (error) {
        const ended = this.cluster.nodes.find((node) => node.endedByItself)
        if (performance.now() < untilMs && ended === undefined) {
          await sleep(100)
          continue
        }
        const node = ended ?? this.cluster.nodes[0]
        throw new Error(`${node?.name} is not ready: ${String(error)}\n${node?.lastLogLines(15)}`)
      }
    }
  }

  /** Milliseconds of CPU time so far, of all nodes. */
  processorMs(): number {
    return this.#pids().reduce((sum, pid) => sum + processorMs(pid), 0)
  }

  /** The same for each node. */
  processorMsOfEach(): number[] {
    return this.#pids().map(processorMs)
  }

  residentBytes(): number {
    return this.#pids().reduce((sum, pid) => sum + residentBytes(pid), 0)
  }

  /** Kills the node at this address. */
  async kill(endpoint: string): Promise<void> {
    const node = this.cluster.nodes.find((each) => each.endpoint === endpoint)
    if (node === undefined) throw new Error(`no node listens at ${endpoint}`)
    await node.end('SIGKILL')
  }

  /** Resolves when the servers have done what follows a load, and their files are on the disk. */
  async settle(): Promise<void> {
    await untilIdle(() => this.processorMs(), this.size, settleStepMs)
    for (const path of this.files()) {
      const file = openSync(path, 'r')
      fdatasyncSync(file)
      closeSync(file)
    }
  }

  /** The directories of partitions that Quorate's nodes have together. */
  partitionCount(): number {
    const { directory } = this.cluster
    const topics = Array.from({ length: this.size }, (_, i) => join(directory, `n${i + 1}`, 'topics'))
    const groups = topics.flatMap((path) => readdirSync(path).map((group) => join(path, group)))
    return groups.reduce((sum, path) => sum + readdirSync(path).length, 0)
  }

  /** The files of all partitions and logs. */
  files(): readonly string[] {
    const { directory } = this.cluster
    return readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.name.endsWith('.log'))
      .map((entry) => join(entry.parentPath, entry.name))
  }

  async stop(): Promise<void> {
    await this.cluster.stop()
  }

  #pids(): number[] {
    return this.cluster.nodes.filter((node) => node.isRunning).map((node) => node.servingPid())
  }
}

/** Prepares servers with empty directories and ports of their own. `command` starts Quorate, or is `kafkaWord`. */
export async function planBrokers(command: string, size: number, classPath: string): Promise<Brokers> {
  const directory = mkdtempSync(join(tmpdir(), 'bench-kafka-'))
  const ports = await freePorts(size * 3)
  const places = Array.from({ length: size }, (_, i) => ({
    id: i + 1,
    directory: join(directory, `n${i + 1}`),
    client: `127.0.0.1:${ports[3 * i]}`,
    peer: `127.0.0.1:${ports[3 * i + 1]}`,
    etcd: `127.0.0.1:${ports[3 * i + 2]}`,
  }))
  const plan = command === kafkaWord ? await planKafka(places, classPath) : planQuorate(places, command)
  const nodes = places.map((place, i) => {
    return nodeOfCommand(`${command} ${place.id}`, place.client, place.directory, plan[i] ?? [])
  })
  return new Brokers(new ProcessCluster(nodes, directory))
}

export async function startBrokers(command: string, size: number, classPath: string): Promise<Brokers> {
  const brokers = await planBrokers(command, size, classPath)
  brokers.start()
  try {
    await brokers.ready()
  } catch (error) {
    await brokers.stop()
    throw error
  }
  return brokers
}

interface Place {
  readonly id: number
  readonly directory: string
  /** host:port for Kafka clients, for the other nodes, and for etcd clients. */
  readonly client: string
  readonly peer: string
  readonly etcd: string
}

function planQuorate(places: readonly Place[], command: string): string[][] {
  const cluster = places.map(({ id, peer }) => `n${id}=http://${peer}`).join(',')
  return places.map(({ id, directory, client, peer, etcd }) => [
    ...splitCommand(command),
    `--name=n${id}`,
    `--data-dir=${directory}`,
    `--listen-kafka-urls=kafka://${client}`,
    `--listen-client-urls=http://${etcd}`,
    `--advertise-client-urls=http://${etcd}`,
    `--listen-peer-urls=http://${peer}`,
    `--initial-advertise-peer-urls=http://${peer}`,
    `--initial-cluster=${cluster}`,
  ])
}

async function planKafka(places: readonly Place[], classPath: string): Promise<string[][]> {
  const storageTool = 'kafka.tools.StorageTool'
  const output = await runJava(classPath, storageTool, ['random-uuid'], formatDeadlineMs)
  const clusterId = output.trim().split('\n').at(-1) ?? ''
  const voters = places.map(({ id, peer }) => `${id}@${peer}`).join(',')
  const majority = (places.length >> 1) + 1
  const commands: string[][] = []
  for (const { id, directory, client, peer } of places) {
    mkdirSync(directory)
    const settings = {
      'process.roles': 'broker,controller',
      'node.id': id,
      'controller.quorum.voters': voters,
      listeners: `PLAINTEXT://${client},CONTROLLER://${peer}`,
      'advertised.listeners': `PLAINTEXT://${client}`,
      'controller.listener.names': 'CONTROLLER',
      'inter.broker.listener.name': 'PLAINTEXT',
      'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      'log.dirs': join(directory, 'data'),
      'min.insync.replicas': majority,
      'offsets.topic.replication.factor': places.length,
      'transaction.state.log.replication.factor': places.length,
      'transaction.state.log.min.isr': majority,
      'share.coordinator.state.topic.replication.factor': places.length,
      'share.coordinator.state.topic.min.isr': majority,
      'group.initial.rebalance.delay.ms': 0,
    }
    const path = join(directory, 'server.properties')
    writeFileSync(
      path,
      Object.entries(settings)
        .map(([name, value]) => `${name}=${value}\n`)
        .join(''),
    )
    await runJava(classPath, storageTool, ['format', '-t', clusterId, '-c', path], formatDeadlineMs)
    commands.push(['java', ...javaHeap, '-cp', classPath, 'kafka.Kafka', path])
  }
  return commands
}
