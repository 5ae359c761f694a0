import type { Logger, Network, TestClock } from '../../base/io/index.ts'
import { createNodeEntropy, createNodeNetwork } from '../../base/platform/index.ts'
import type { QuorateError } from '../../base/util/index.ts'
import {
  type Calls,
  createQuietTime,
  createVersions,
  stopped,
  type Versions,
} from '../../sdk/embedded/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import {
  type Server,
  type ServerConfig,
  type ServerEnvironment,
  type ServerStatus,
  schemaRegistryPath,
  startServer,
} from '../../server/main/index.ts'
import { ClientPort } from './client-port.ts'
import { ClientView } from './client-view.ts'
import { type ClusterClock, createMemberTime } from './clock.ts'
import type { TestNode } from './contract.ts'
import { Life } from './life.ts'
import type { PeerNetwork } from './peer-network.ts'
import { type Storage, type StorageImage, storageInDirectory, storageInMemory } from './storage.ts'

export interface MemberOptions {
  readonly name: string
  readonly config: ServerConfig
  readonly isInMemory: boolean
  readonly logger: Logger
  readonly clock: ClusterClock
  readonly wallClock: TestClock
  readonly peers: PeerNetwork
  readonly calls: Calls
}

/** One run of the node, from a start to its end. */
interface Run {
  readonly life: Life
  readonly storage: Storage
  /** Undefined until the node is ready. */
  server: Server | undefined
  /** Resolves when nothing of the run is left. */
  readonly ended: Promise<void>
}

/** One node of a test cluster. Its ports outlive its crashes. */
export class Member implements TestNode {
  readonly #options: MemberOptions
  readonly #etcdPort = new ClientPort()
  readonly #kafkaPort = new ClientPort()
  readonly #redisPort = new ClientPort()
  #run: Run | undefined
  /** The disk after the last crash. Undefined in a real directory. */
  #left: StorageImage | undefined
  #failure: unknown
  readonly #client = new ClientView(() => [this.endpoint])
  readonly versions: Versions
  /** How far the node's wall clock is ahead of the cluster's. */
  skewMs = 0

  constructor(options: MemberOptions) {
    this.#options = options
    const run: Server['runRedis'] = (words, signal) => this.#runRedis(words, signal)
    this.versions = createVersions({ run, calls: options.calls, time: createQuietTime() })
  }

  get name(): string {
    return this.#options.name
  }

  get endpoint(): string {
    return this.#etcdPort.address
  }

  get broker(): string {
    return this.#kafkaPort.address
  }

  get redisUrl(): string {
    return `redis://${this.#redisPort.address}`
  }

  get schemaRegistryUrl(): string {
    return `http://${this.endpoint}${schemaRegistryPath}`
  }

  get client(): Client {
    return this.#client.client
  }

  get isRunning(): boolean {
    return this.server !== undefined
  }

  /** Whether it runs or starts. */
  get isUp(): boolean {
    return this.#run !== undefined
  }

  get isPaused(): boolean {
    return this.#run?.life.isPaused === true
  }

  get server(): Server | undefined {
    return this.#run?.server
  }

  status(): ServerStatus {
    if (this.server === undefined) throw stopped(`node ${this.name} does not run`, this.#failure)
    return this.server.status()
  }

  /** Runs a Redis request. A pause delays it, and a crash drops its reply, which could acknowledge a lost write. */
  async #runRedis(words: readonly string[], signal: AbortSignal): ReturnType<Server['runRedis']> {
    const { life, server } = this.#run ?? {}
    if (life === undefined || server === undefined)
      throw stopped(`node ${this.name} does not run`, this.#failure)
    const awake = async (): Promise<void> => {
      await new Promise<void>((resolve) => life.deliver(resolve))
      if (life.isOver) throw crashed(this.name)
    }
    await awake()
    const reply = await server.runRedis(words, signal)
    await awake()
    return reply
  }

  /** Starts with what the last crash has left, or with `image`. Errors: those of `startServer`, `stopped` after a crash. */
  async start(image: StorageImage | undefined = this.#left): Promise<Server> {
    const life = new Life()
    const storage = this.#options.isInMemory ? storageInMemory(image) : storageInDirectory()
    const ended = Promise.withResolvers<void>()
    const run: Run = { life, storage, server: undefined, ended: ended.promise }
    this.#run = run
    const failed = (error: unknown): void => {
      if (this.#run === run) {
        this.#run = undefined
        this.#left = storage.image()
        life.end()
      }
      this.#failure = error
      ended.resolve()
    }
    try {
      const server = await startServer(this.#options.config, { failed }, this.#environment(life, storage))
      run.server = server
      if (life.isOver) server.node.fail(crashed(this.name))
    } catch (error) {
      const hasCrashed = life.isOver
      failed(error)
      throw hasCrashed ? crashed(this.name) : error
    }
    if (life.isOver) throw crashed(this.name)
    return run.server
  }

  /** The wall clock has jumped. Resolves when the records that this node leads have expired; keys follow with its next tick. */
  async followWallClock(skippedMs: number): Promise<void> {
    this.server?.core.followWallClock(this.#options.clock.nowMs(), this.#wallMs())
    if (!this.isPaused) await this.server?.broker.followWallClock(skippedMs)
  }

  get hasOverdueKeys(): boolean {
    const wallMs = this.#wallMs()
    return this.server?.core.leaseRecords().some(({ deadlineMs = Infinity }) => deadlineMs <= wallMs) ?? true
  }

  /** Whether a job or a schedule is due that needs no worker to go on. */
  async hasDueJobs(): Promise<boolean> {
    const dueMs = await this.server?.jobs.readLocally((jobs) => Math.min(jobs.dueMs, jobs.scheduleDueMs))
    return dueMs === undefined || dueMs <= this.#wallMs()
  }

  #wallMs(): number {
    return Date.now() + this.#options.wallClock.offsetMs + this.skewMs
  }

  /** The data that would survive a power cut now. */
  image(): StorageImage | undefined {
    return this.#run === undefined ? this.#left : this.#run.storage.image()
  }

  /** Crashes the node, and resolves when its remaining code has ended. In memory, nobody has to wait for that. */
  async crash(): Promise<void> {
    const run = this.#run
    if (run === undefined) return
    this.#run = undefined
    // The image and the cut are in one turn: whatever the node does after the image is lost, so nobody may hear of it.
    this.#left = run.storage.image()
    run.life.end()
    run.server?.node.fail(crashed(this.name))
    await run.ended
  }

  /** Stops the node in an orderly way. */
  async stop(): Promise<void> {
    const run = this.#run
    if (run?.server === undefined) return this.crash()
    this.#run = undefined
    run.life.resume()
    await run.server.stop()
    run.life.end()
  }

  pause(ms: number | undefined): void {
    const life = this.#run?.life
    if (life === undefined) throw stopped(`node ${this.name} does not run`)
    life.pause(ms)
  }

  resume(): void {
    this.#run?.life.resume()
  }

  resetClient(): Promise<void> {
    return this.#client.reset()
  }

  endClient(): Promise<void> {
    return this.#client.end()
  }

  /** Frees the ports and the data in memory. */
  release(): void {
    this.#left = undefined
    this.#etcdPort.close()
    this.#kafkaPort.close()
    this.#redisPort.close()
  }

  #environment(life: Life, storage: Storage): ServerEnvironment {
    const { name, clock, wallClock, peers, logger: outer } = this.#options
    const logger: Logger = {
      log: (level, event, fields) => {
        if (!life.isOver) outer.log(level, event, { node: name, ...fields })
      },
    }
    const outside = createNodeNetwork({ logger, listenAt: this.#kafkaPort.listenFor(life) })
    const inside = peers.attach({ name, life })
    const network: Network = {
      listen: (address, accept) => (peers.has(address.host) ? inside : outside).listen(address, accept),
      connect: (address, timeoutMs) =>
        (peers.has(address.host) ? inside : outside).connect(address, timeoutMs),
    }
    return {
      ...storage.parts,
      network,
      redisNetwork: createNodeNetwork({ logger, listenAt: this.#redisPort.listenFor(life) }),
      time: createMemberTime(clock, life, () => this.skewMs, wallClock),
      entropy: createNodeEntropy(),
      logger,
      listenAt: this.#etcdPort.listenFor(life),
    }
  }
}

function crashed(name: string): QuorateError {
  return stopped(`node ${name} has crashed`)
}
