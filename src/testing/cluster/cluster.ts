import { setTimeout as sleep } from 'node:timers/promises'
import type { ClockFollower } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { refuseOptions } from '../../sdk/api/index.ts'
import { announceTestClock } from '../../sdk/client/index.ts'
import { Calls, describe, invalid } from '../../sdk/embedded/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import type { Server } from '../../server/main/index.ts'
import { ClientView } from './client-view.ts'
import { ClusterClock } from './clock.ts'
import type {
  AdvanceOptions,
  NodeChoice,
  SavedState,
  TestCluster,
  TestClusterOptions,
  TestNode,
} from './contract.ts'
import { Member } from './member.ts'
import { PeerNetwork } from './peer-network.ts'
import { readAdvance, readSettings, type Settings } from './settings.ts'
import { ClusterState } from './state.ts'
import { WallClock } from './wall-clock.ts'

/** The most time by which timers may hurry during a start or a close. */
const hurryMsMax = 30_000
const leaderTimeoutMs = 10_000
const topicsTimeoutMs = 10_000
const confirmMs = 200

/**
 * Starts a cluster in this process and resolves when etcd, Kafka and Redis clients can use it. Errors: `invalid-argument`,
 * `flag-invalid`, `flag-unknown`, and those of a start with data on disk.
 */
export async function startTestCluster(options?: TestClusterOptions): Promise<TestCluster> {
  const settings = readSettings(options)
  const cluster = new RunningCluster(settings)
  try {
    await cluster.start(settings.from)
    return cluster
  } catch (error) {
    await cluster.close()
    throw error
  }
}

class RunningCluster implements TestCluster {
  readonly #isInMemory: boolean
  readonly #members: readonly Member[]
  readonly #clock = new ClusterClock()
  readonly #wallClock = new WallClock((skippedMs, late) => this.#expire(skippedMs, late))
  readonly #peers: PeerNetwork
  /** Keeps the program alive while the cluster starts, is restored or closes. */
  readonly #calls = new Calls()
  readonly #client = new ClientView(() => this.endpoints)
  #withdrawClock: (() => void) | undefined
  #closing: Promise<void> | undefined

  constructor({ members, isInMemory, logger }: Settings) {
    this.#isInMemory = isInMemory
    this.#peers = new PeerNetwork(members.map(({ name }) => name))
    const shared = {
      isInMemory,
      logger,
      clock: this.#clock,
      wallClock: this.#wallClock,
      peers: this.#peers,
      calls: this.#calls,
    }
    this.#members = members.map((member) => new Member({ ...member, ...shared }))
    this.#wallClock.follow({ begunCount: 0, look: () => this.#lookAtJobs() })
  }

  get nodes(): readonly TestNode[] {
    return this.#members
  }

  get endpoints(): string[] {
    return this.#members.map(({ endpoint }) => endpoint)
  }

  get brokers(): string[] {
    return this.#members.map(({ broker }) => broker)
  }

  get redisUrls(): string[] {
    return this.#members.map(({ redisUrl }) => redisUrl)
  }

  get schemaRegistryUrls(): string[] {
    return this.#members.map(({ schemaRegistryUrl }) => schemaRegistryUrl)
  }

  get client(): Client {
    return this.#client.client
  }

  /** Starts all nodes, with the data of `state` or with an empty one. */
  async start(state: ClusterState | undefined): Promise<void> {
    requireRealTimers()
    this.#wallClock.offsetMs = state?.offsetMs ?? 0
    const starts = this.#members.map((member, i) => member.start(state?.image(i)))
    const ready = Promise.all(starts).then((servers) => topicsReady(servers, this.brokers))
    await this.#calls.track(this.#isInMemory ? this.#clock.hurry(ready, hurryMsMax) : ready)
    const ports = [...this.endpoints, ...this.brokers].map((address) => Number(address.split(':')[1]))
    this.#withdrawClock = announceTestClock(ports, this.#wallClock)
  }

  async leader(options?: unknown): Promise<TestNode> {
    refuseOptions('cluster.leader', options)
    this.#calls.assertOpen()
    return this.#calls.track(this.#leader())
  }

  async #leader(): Promise<Member> {
    const untilMs = performance.now() + leaderTimeoutMs
    while (performance.now() < untilMs) {
      this.#calls.assertOpen()
      for (const member of this.#members) if (await leads(member)) return member
      await sleep(2)
    }
    const text = `no node leads after ${leaderTimeoutMs / 1000} seconds; a majority must run and be connected`
    throw new QuorateError('no-leader', text)
  }

  // ---- time ------------------------------------------------------------------------------------------------------

  now(): number {
    return this.#wallClock.nowMs()
  }

  async advance(ms: number, options?: AdvanceOptions): Promise<void> {
    this.#calls.assertOpen()
    await this.#calls.track(this.#wallClock.advance(readAdvance(ms, options)))
  }

  /** Waits until the records and keys have expired that are due after a jump. Only the leader's keys count: it deletes them. */
  async #expire(skippedMs: number, late: AbortSignal): Promise<void> {
    await Promise.all(this.#members.map((member) => member.followWallClock(skippedMs)))
    while ((await this.#leader()).hasOverdueKeys) await sleep(1, undefined, { signal: late })
  }

  /** Reports the nodes as busy while delayed jobs are due. It asks for no stop of the clock: only a worker would notice one. */
  async #lookAtJobs(): ReturnType<ClockFollower['look']> {
    const isDue = await (await this.#leader()).hasDueJobs()
    return isDue ? { busy: 'delayed jobs are still becoming due' } : { nextMs: Number.POSITIVE_INFINITY }
  }

  // ---- faults ----------------------------------------------------------------------------------------------------

  isolate(node: NodeChoice, direction: 'both' | 'sent' | 'received' = 'both', options?: unknown): void {
    refuseOptions('cluster.isolate', options)
    const { name } = this.#chosen('isolate', node)
    if (!['both', 'sent', 'received'].includes(direction)) {
      const found = typeof direction === 'string' ? JSON.stringify(direction) : describe(direction)
      throw invalid(`isolate: direction must be "both", "sent" or "received", not ${found}`)
    }
    for (const { name: other } of this.#members) {
      if (other === name) continue
      if (direction !== 'received') this.#peers.cut(name, other)
      if (direction !== 'sent') this.#peers.cut(other, name)
    }
  }

  heal(options?: unknown): void {
    refuseOptions('cluster.heal', options)
    this.#calls.assertOpen()
    this.#peers.heal()
  }

  pause(node: NodeChoice, ms?: number, options?: unknown): void {
    refuseOptions('cluster.pause', options)
    const member = this.#chosen('pause', node)
    if (ms !== undefined && !(typeof ms === 'number' && ms >= 0 && ms < 2 ** 31)) {
      throw invalid(`pause: ms must be a number of milliseconds, not ${describe(ms)}`)
    }
    member.pause(ms)
  }

  resume(node: NodeChoice, options?: unknown): void {
    refuseOptions('cluster.resume', options)
    this.#chosen('resume', node).resume()
  }

  async crash(node: NodeChoice, options?: unknown): Promise<void> {
    refuseOptions('cluster.crash', options)
    const ended = this.#chosen('crash', node).crash()
    // In memory there is no need to wait: the remaining code of the node shares no files with its next run.
    if (!this.#isInMemory) await this.#calls.track(ended)
  }

  async restart(node: NodeChoice, options?: unknown): Promise<void> {
    refuseOptions('cluster.restart', options)
    const member = this.#chosen('restart', node)
    await this.crash(member)
    this.#calls.assertOpen()
    const start = member.start().then((server) => topicsReady([server], [member.broker]))
    const hasMajority = this.#members.filter(({ isUp }) => isUp).length > this.#members.length / 2
    if (hasMajority) await this.#calls.track(start)
    // Without a majority, the start is not awaited. The node's `status` reports a failure.
    else start.catch(() => undefined)
  }

  skew(node: NodeChoice, ms: number, options?: unknown): void {
    refuseOptions('cluster.skew', options)
    const member = this.#chosen('skew', node)
    if (typeof ms !== 'number' || !Number.isFinite(ms)) {
      throw invalid(`skew: ms must be a number of milliseconds, not ${describe(ms)}`)
    }
    member.skewMs = ms
  }

  #chosen(call: string, given: unknown): Member {
    this.#calls.assertOpen()
    const member =
      typeof given === 'number' ? this.#members[given] : this.#members.find((one) => one === given)
    if (member !== undefined) return member
    const last = this.#members.length - 1
    throw invalid(
      `${call}: the node must be one of cluster.nodes, or a number from 0 to ${last}, not ${describe(given)}`,
    )
  }

  // ---- saved states ----------------------------------------------------------------------------------------------

  async save(options?: unknown): Promise<SavedState> {
    refuseOptions('cluster.save', options)
    this.#calls.assertOpen()
    const images = this.#members.map((member) => member.image())
    return new ClusterState(
      images.map((image) => {
        if (image !== undefined) return image
        throw new QuorateError(
          'unimplemented',
          'save: only a cluster in memory can be saved; start it without a directory',
        )
      }),
      this.#wallClock.offsetMs,
    )
  }

  async restore(saved: SavedState, options?: unknown): Promise<void> {
    refuseOptions('cluster.restore', options)
    this.#calls.assertOpen()
    if (!(saved instanceof ClusterState)) {
      throw invalid(`restore: the argument must be the result of save(), not ${describe(saved)}`)
    }
    if (saved.nodes !== this.#members.length || !this.#isInMemory) {
      const own = this.#isInMemory ? `${this.#members.length} in memory` : 'its data in a directory'
      throw invalid(
        `restore: the saved state has ${saved.nodes} nodes in memory, but this cluster has ${own}`,
      )
    }
    await this.#calls.track(this.#restore(saved))
  }

  async #restore(saved: ClusterState): Promise<void> {
    this.#peers.heal()
    for (const member of this.#members) {
      member.resume()
      member.skewMs = 0
    }
    await this.#resetClients()
    this.#calls.assertOpen()
    for (const member of this.#members) void member.crash()
    // Reset the clients again: a call since the first reset has connected them to the old nodes.
    await Promise.all([this.#resetClients(), this.start(saved)])
  }

  async #resetClients(): Promise<void> {
    await Promise.all([this.#client.reset(), ...this.#members.map((member) => member.resetClient())])
  }

  // ---- the end ---------------------------------------------------------------------------------------------------

  async close(options?: unknown): Promise<void> {
    refuseOptions('cluster.close', options)
    this.#closing ??= this.#calls.track(this.#close()).finally(() => this.#calls.release())
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    this.#calls.end('this test cluster is closed')
    this.#withdrawClock?.()
    this.#peers.heal()
    for (const member of this.#members) member.resume()
    await Promise.all([this.#client.end(), ...this.#members.map((member) => member.endClient())])
    const ends = Promise.all(
      this.#members.map((member) => (this.#isInMemory ? member.crash() : member.stop())),
    )
    try {
      await this.#clock.hurry(ends, hurryMsMax)
    } finally {
      this.#clock.stop()
      for (const member of this.#members) member.release()
    }
  }
}

/** Throws if timers are faked, because the start would never end. Jest's and Vitest's have `clock`, node:test's are bound. */
function requireRealTimers(): void {
  for (const [name, timer] of Object.entries({ setTimeout, setImmediate })) {
    if (!('clock' in timer) && !timer.name.startsWith('bound #')) continue
    throw invalid(`${name} is faked, so the cluster would stand still: fake only Date, or use real timers`)
  }
}

/** Whether the member leads. A majority has to confirm it, because a leader that is cut off still believes that it leads. */
async function leads({ server, isPaused }: Member): Promise<boolean> {
  if (server === undefined || isPaused) return false
  const confirmed = server.node.group.confirmLeadership({ timeoutMs: confirmMs }).then(
    () => true,
    (error: unknown) => {
      if (!isQuorateError(error)) throw error
      return false
    },
  )
  return Promise.race([confirmed, sleep(confirmMs, false)])
}

/** Resolves when each server knows all `brokers` ("host:port") and has a leader for each partition. Error `timeout`. */
async function topicsReady(servers: readonly Server[], brokers: readonly string[]): Promise<void> {
  for (const { broker } of servers) {
    const isRegistered = (address: string): boolean =>
      broker.brokers().some(({ host, port }) => `${host}:${port}` === address)
    const untilMs = performance.now() + topicsTimeoutMs
    while (!brokers.every(isRegistered)) {
      if (performance.now() > untilMs)
        throw new QuorateError('timeout', 'the nodes do not know each other in time')
      await new Promise((resolve) => setImmediate(resolve))
    }
    const topics = broker.topics()
    if (topics.length === 0) continue
    for (const number of broker.coordinators.numbers) await broker.coordinator(number, topicsTimeoutMs)
    const groups = new Set(topics.flatMap(({ partitions }) => partitions))
    for (const group of groups) await broker.awaitLeader(group, topicsTimeoutMs)
  }
}
