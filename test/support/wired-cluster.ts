// Whole nodes with real flags on simulated machines, for tests that tell one story in virtual time.

import assert from 'node:assert/strict'
import type { LogFields, NodeBudget, Time } from '../../src/base/io/index.ts'
import { present, SeededRandom } from '../../src/base/util/index.ts'
import { Registry } from '../../src/cluster/rpc/index.ts'
import { serveLeases } from '../../src/etcd/server/lease-rpc.ts'
import { noCompression } from '../../src/kafka/compression/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import { configFromFlags, parseFlags, type ServerConfig } from '../../src/server/main/index.ts'
import {
  directReportOf,
  type NodePlatform,
  Parts,
  simulatedBuild,
  WiredNode,
} from '../../src/server/wiring/index.ts'
import { plainAuthenticator } from '../../src/testing/simulator/cluster/authenticator.ts'
import {
  RedisConnection,
  redisPort,
  Scheduler,
  SimulatedMachine,
  SimulatedNetwork,
  SimulatedProcess,
} from '../../src/testing/simulator/index.ts'
import { openStore } from '../../src/testing/simulator/quorate/machine-store.ts'
import { sha1 } from './scripts.ts'

export interface StoryNode {
  readonly name: string
  readonly machine: SimulatedMachine
  /** Besides those that say which member it is. */
  flags: readonly string[]
  readonly memberFlags: readonly string[]
  /** Stands for the state store, which a copy of the disk lacks. A new object empties it. */
  store?: object
  /** Derives the configuration of one process from that of its node. */
  configure?: (config: ServerConfig) => ServerConfig
  /** Undefined while it does not run. */
  wired: WiredNode | undefined
}

const replyMsMax = 60_000

export class WiredCluster {
  readonly scheduler: Scheduler = new Scheduler()
  readonly network: SimulatedNetwork
  readonly nodes: StoryNode[] = []
  logged: (node: StoryNode, event: string, fields: LogFields | undefined) => void = () => undefined
  failed: (node: StoryNode, error: unknown) => void = ({ name }, error) =>
    assert.fail(`${name} has failed: ${error}`)
  /** False: a node needs a token or an operator's permission to join. */
  arePeersChecked = true
  /** For the Redis clients of the nodes that start from now on. */
  budget: NodeBudget | undefined
  /** For all clients of the nodes that start from now on. It replaces `budget`. */
  createBudget: ((node: StoryNode, time: Time) => NodeBudget) | undefined
  /** For the nodes that start from now on. Default: they deliver none. */
  webhooks: NodePlatform['webhooks']
  /** For the nodes that start from now on. */
  overrides: NodePlatform['overrides']
  /** True: a client URL with the name of a running node leads there, whatever is cut. */
  areClientUrlsReachable = false
  readonly #random: SeededRandom
  readonly #clients: ReturnType<SimulatedNetwork['attach']>

  constructor(count: number, flags: readonly string[] = [], seed = 1) {
    const { scheduler } = this
    this.#random = new SeededRandom(seed)
    this.network = new SimulatedNetwork({ scheduler, random: this.#random.fork() })
    this.#clients = this.network.attach('clients', new SimulatedProcess(scheduler), true)
    const names = Array.from({ length: count }, (_, at) => `n${at + 1}`)
    for (const name of names) this.plan(name, [initialCluster(names)], flags)
  }

  node(index: number): StoryNode {
    return present(this.nodes[index], 'the node is planned')
  }

  plan(name: string, memberFlags: readonly string[], flags: readonly string[] = []): StoryNode {
    const node = { name, machine: this.createMachine(name), flags, memberFlags, wired: undefined }
    this.nodes.push(node)
    return node
  }

  createMachine(name: string, isHostShared = false): SimulatedMachine {
    const { scheduler, network } = this
    const machine = new SimulatedMachine({
      name,
      scheduler,
      network,
      random: this.#random.fork(),
      isHostShared,
    })
    machine.clock.setWall(1_700_000_000_000 + scheduler.now + this.#random.between(-50, 50))
    return machine
  }

  /** A data node that joins at the first node. Without `--roles` among `flags`, it has both. */
  planDataNode(name: string, flags: readonly string[] = []): StoryNode {
    return this.plan(name, [`--join=${peerUrlOf(this.node(0).name)}`, '--roles=kafka,redis'], flags)
  }

  /** Starts data nodes together, and resolves when they serve. */
  async addDataNodes(names: readonly string[], flags: readonly string[] = []): Promise<StoryNode[]> {
    const nodes = names.map((name) => this.planDataNode(name, flags))
    await this.scheduler.complete(Promise.all(nodes.map((node) => this.start(node))))
    return nodes
  }

  /** Resolves when the node serves. Time passes only while the test lets it. */
  async start(node: StoryNode): Promise<void> {
    const config = node.configure?.(configOf(node)) ?? configOf(node)
    const world = node.machine.boot()
    const logger = {
      log: (_: unknown, event: string, fields?: LogFields) => this.logged(node, event, fields),
    }
    await world.disk.makeDirectory(config.dataDirectory)
    const budget = this.createBudget?.(node, world.time)
    const redisBudget = budget ?? this.budget
    const wired = await WiredNode.open(
      config,
      {
        ...world,
        logger,
        build: simulatedBuild,
        kafkaNetwork: world.network,
        compression: noCompression,
        arePeersChecked: this.arePeersChecked,
        budget,
        ...(this.overrides && { overrides: this.overrides }),
        ...(this.webhooks && { webhooks: this.webhooks }),
        redis: { ...world, logger, sha1, ...(redisBudget && { budget: redisBudget }) },
        failed: (error) => this.failed(node, error),
        httpGet: (url) => Promise.resolve(this.#directReportAt(new URL(url).hostname)),
        openBackend: (directory) => openStore({ data: node.store ?? node, seed: 1, world }, directory),
        createAuthenticator: ({ users }) => plainAuthenticator(users),
      },
      new Parts(),
    )
    node.wired = wired
    // These nodes have no etcd services, whose followers ask the leader about leases.
    const leases = { group: wired.node.group, core: wired.core, time: world.time }
    const registry = new Registry()
    serveLeases(registry, leases, { timeoutMs: replyMsMax })
    wired.node.group.setRpcHandler((request) => registry.dispatch(request))
    await wired.ready()
    await wired.serve()
  }

  #directReportAt(host: string): string | undefined {
    const wired = this.nodes.find(({ name }) => name === host)?.wired
    return wired && this.areClientUrlsReachable ? JSON.stringify(directReportOf(wired)) : undefined
  }

  async startAll(): Promise<void> {
    const stopped = this.nodes.filter(({ machine }) => !machine.isRunning)
    await this.scheduler.complete(Promise.all(stopped.map((node) => this.start(node))))
  }

  /** Cuts the power. */
  crash(node: StoryNode): void {
    node.machine.crash()
    node.wired = undefined
  }

  /** Lets time pass until something holds. */
  async until(holds: () => boolean, claim: string, limitMs = 120_000): Promise<void> {
    assert.ok(await this.scheduler.runUntil(holds, this.scheduler.now + limitMs), `not in time: ${claim}`)
  }

  /** Error `connect-failed`. */
  connect({ name }: StoryNode, port: number = redisPort): Promise<RedisConnection> {
    return RedisConnection.open(this.scheduler, this.#clients, { host: name, port })
  }

  /** Runs commands on one connection, and resolves with their replies. Each is split at its spaces. */
  run(node: StoryNode, ...commands: readonly string[]): Promise<Reply[]> {
    const run = async (): Promise<Reply[]> => {
      const connection = await this.connect(node)
      const replies = commands.map((command) => connection.call(command.split(' '), replyMsMax))
      return Promise.all(replies).finally(() => connection.close('the client ends'))
    }
    return this.scheduler.complete(run(), 2 * replyMsMax)
  }
}

export function configOf({
  name,
  memberFlags,
  flags,
}: Pick<StoryNode, 'name' | 'memberFlags' | 'flags'>): ServerConfig {
  const args = [
    ...[`--name=${name}`, '--data-dir=/data', `--listen-peer-urls=${peerUrlOf(name)}`],
    ...['--listen-kafka-urls=', `--listen-redis-urls=${name}:${redisPort}`, '--wal-segment-bytes=65536'],
  ]
  return configFromFlags(parseFlags([...args, ...memberFlags, ...flags], {}))
}

export function peerUrlOf(name: string): string {
  return `http://${name}:2380`
}

export function initialCluster(names: readonly string[]): string {
  return `--initial-cluster=${names.map((name) => `${name}=${peerUrlOf(name)}`).join()}`
}
