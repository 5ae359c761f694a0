// Members with data for Redis clients, in virtual time: the production code above a small log, a network and a member list that
// fail as real ones do.
import assert from 'node:assert/strict'
import { silentLogger } from '../../src/base/io/index.ts'
import { type NodeId, present, QuorateError, SeededRandom } from '../../src/base/util/index.ts'
import { Liveness } from '../../src/cluster/liveness/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import { slotCount } from '../../src/redis/crdt/index.ts'
import { type RedisAccess, RedisServer } from '../../src/redis/server/index.ts'
import type { Members } from '../../src/redis-leaderless/anti-entropy/index.ts'
import { requestDrain, type StoredPlacement } from '../../src/redis-leaderless/rebalance/index.ts'
import {
  everywhere,
  type MemberIds,
  type Placement,
  Replicas,
  replicationFactorOf,
} from '../../src/redis-leaderless/ring/index.ts'
import { openRedisData, type RedisCopies, type RedisData } from '../../src/redis-leaderless/service/index.ts'
import type { Group, QuorateNode, StateMachine } from '../../src/replication/groups/index.ts'
import {
  createSimulatedTime,
  MachineClock,
  RedisConnection,
  redisPort,
  type Scheduler,
  SimulatedNetwork,
  SimulatedProcess,
} from '../../src/testing/simulator/index.ts'
import { sha1 } from './scripts.ts'

/** The disk of a node: the last snapshot and the entries after it. */
interface StoredLog {
  snapshot: readonly Uint8Array[]
  /** Index of the last entry before the first one here. */
  before: number
  entries: Uint8Array[]
}

interface RunningMember extends RedisData {
  readonly process: SimulatedProcess
  readonly members: Members
}

/** The membership and the placement. */
interface Agreed extends MemberIds {
  readonly placement: Placement
}

/** A Redis client's connection to one member. */
export interface Client {
  /** Resolves with the reply, or with an error `LOST` if the connection has ended. */
  call(...args: readonly string[]): Promise<Reply>
  close(): void
}

export interface SimulatedMember {
  readonly id: NodeId
  readonly hasJoined: boolean
  readonly clock: MachineClock
  readonly log: StoredLog
  running: RunningMember | undefined
  /** How many changes of the members this one knows. */
  known: number
  /** Called when it learns one. */
  learned: () => void
}

const startMs = 1_700_000_000_000
const entriesMax = 40
const replyMsMax = 60_000

export class LeaderlessCluster {
  readonly members: SimulatedMember[] = []
  /** A member has got a published message. */
  heard: (member: SimulatedMember) => void = () => undefined
  /** A member asks another one. */
  asked: (to: NodeId, request: Uint8Array) => void = () => undefined
  /** The flags of the members that start from now on. */
  copies: RedisCopies
  clockErrorMs = 0
  access: RedisAccess | undefined
  zoneOf: (id: NodeId) => string = () => ''
  /** Between clients and members. It has no faults. */
  readonly clientNetwork: ReturnType<SimulatedNetwork['attach']>
  readonly #network: SimulatedNetwork
  readonly #scheduler: Scheduler
  readonly #random: SeededRandom
  readonly #lists: Agreed[] = []
  #replicas: { readonly list: Agreed; readonly replicas: Replicas } | undefined
  readonly #cuts = new Set<string>()

  constructor(scheduler: Scheduler, random: SeededRandom, count: number, copies: Partial<RedisCopies> = {}) {
    this.#scheduler = scheduler
    this.#random = random
    this.copies = { kept: 'all', reads: 'one', writes: 'one', ...copies }
    this.#network = new SimulatedNetwork({ scheduler, random: new SeededRandom(1) })
    this.clientNetwork = this.#network.attach('clients', new SimulatedProcess(scheduler), true)
    const ids = Array.from({ length: count }, (_, index) => BigInt(index + 1))
    this.#lists.push({ ids, removed: [], placement: everywhere })
    for (const id of ids) this.#create(id, false)
  }

  #create(id: NodeId, hasJoined: boolean): SimulatedMember {
    const clock = new MachineClock(this.#scheduler, {
      monotonicStartMs: 0,
      wallStartMs: startMs + this.#scheduler.now + this.#random.between(-200, 200),
    })
    const log = { snapshot: [], before: 0, entries: [] }
    const member = {
      id,
      hasJoined,
      clock,
      log,
      running: undefined,
      known: this.#lists.length,
      learned: () => undefined,
    }
    this.members.push(member)
    return member
  }

  get running(): readonly (SimulatedMember & { readonly running: RunningMember })[] {
    return this.members.filter(
      (one): one is SimulatedMember & { running: RunningMember } => one.running !== undefined,
    )
  }

  async start(member: SimulatedMember): Promise<void> {
    const process = new SimulatedProcess(this.#scheduler)
    const random = this.#random.fork()
    const time = createSimulatedTime({ clock: member.clock, process, random: random.fork() })
    const failed = (error: unknown): never => assert.fail(String(error))
    const network = this.#network.attach(`${member.id}`, process, true)
    const server = new RedisServer({ network, time, sha1, ...(this.access && { access: this.access }) })
    server.deliver = (...message) => {
      this.heard(member)
      RedisServer.prototype.deliver.call(server, ...message)
    }
    const members: Members = {
      self: member.id,
      list: () => this.knownBy(member),
      ask: (to, bytes, options) => this.#ask({ member, process }, to, bytes, options),
    }
    const peers = { isInContact: () => true }
    const group = { nodeId: member.id, clusterId: 1n }
    const node = { lastingVoters: undefined, unreachableMs: () => 0, fail: failed, peers, group }
    const liveness = new Liveness({
      time,
      rpc: { call: members.ask },
      nodes: { list: members.list, all: () => [] },
      node,
    })
    const data = await openRedisData({
      time,
      logger: silentLogger,
      random: () => random.unit(),
      failed,
      server,
      members,
      liveness,
      copies: this.copies,
      zone: this.zoneOf(member.id),
      hasJoined: member.hasJoined,
      clockErrorMs: this.clockErrorMs,
      node: this.#nodeOf(member, process),
      placement: this.#placementAt(member),
    })
    await server.listen({ host: `${member.id}`, port: redisPort })
    member.running = { ...data, process, members }
  }

  /** Starts all members, and waits until the data is where their flags want it. */
  async startAll(): Promise<void> {
    for (const member of this.members) {
      if (member.running === undefined) await this.#scheduler.complete(this.start(member))
    }
    await this.until(() => this.isPlaced, 'the data is placed')
  }

  /** Lets time pass until something holds. */
  async until(holds: () => boolean, claim: string, limitMs = 120_000): Promise<void> {
    const endMs = this.#scheduler.now + limitMs
    while (!holds()) {
      assert(this.#scheduler.now < endMs, `not within ${limitMs} ms: ${claim}`)
      await this.#scheduler.run(500)
    }
  }

  async connect({ id }: SimulatedMember): Promise<Client> {
    const scheduler = this.#scheduler
    const address = { host: `${id}`, port: redisPort }
    const connection = await scheduler.complete(RedisConnection.open(scheduler, this.clientNetwork, address))
    return {
      call: (...args) => connection.call(args, replyMsMax).catch(() => ({ error: 'LOST' })),
      close: () => connection.close('the client ends'),
    }
  }

  /** The first member that runs leads. */
  #placementAt(member: SimulatedMember): StoredPlacement {
    const isLeader = (): boolean => this.members.find(({ running }) => running !== undefined) === member
    return {
      get isLeader() {
        return isLeader()
      },
      read: () => {
        const { placement } = this.knownBy(member)
        const replace = async (next: Placement): Promise<void> => {
          if (this.newest.placement === placement) this.#change({ ...this.newest, placement: next })
        }
        return { placement, replace }
      },
      follow: (changed) => {
        member.learned = () => member.running?.process.deliver(changed)
        return () => undefined
      },
    }
  }

  /** Cuts the power: what was not durable yet is lost, or not. */
  crash(member: SimulatedMember): void {
    if (member.running === undefined) return
    member.running.process.end()
    member.running = undefined
    this.#network.processDied(`${member.id}`)
  }

  /** Resolves when a member may be removed, as another one finds out. Error: `cluster-unhealthy`. */
  async drain(member: SimulatedMember): Promise<void> {
    const asking = this.running.find((other) => other !== member)
    await requestDrain(present(asking, 'another member runs').running.members, member.id)
  }

  /** Removes a member for good, with its disk. The others learn it within three seconds. */
  remove(member: SimulatedMember): void {
    this.crash(member)
    this.members.splice(this.members.indexOf(member), 1)
    const { ids, removed, ...rest } = this.newest
    this.#change({ ...rest, ids: ids.filter((id) => id !== member.id), removed: [...removed, member.id] })
  }

  /** Adds a member with an empty disk. */
  async add(): Promise<void> {
    const { ids } = this.newest
    const id = BigInt(this.#lists.length + 100)
    this.#change({ ...this.newest, ids: [...ids, id] })
    await this.start(this.#create(id, true))
  }

  #change(list: Agreed): void {
    this.#lists.push(list)
    for (const member of this.members) {
      this.#scheduler.after(this.#random.between(1, 3_000), () => {
        member.known++
        member.learned()
      })
    }
  }

  get newest(): Agreed {
    return present(this.#lists.at(-1), 'there is a list')
  }

  /** As the newest list says. */
  get replicas(): Replicas {
    const list = this.newest
    if (this.#replicas?.list !== list) this.#replicas = { list, replicas: new Replicas(list.placement, list) }
    return this.#replicas.replicas
  }

  /** The list that a member knows. */
  knownBy(member: SimulatedMember): Agreed {
    return present(this.#lists[member.known - 1], 'a member knows a list')
  }

  /** Nothing moves, each member has its part, and all know that. */
  get isPlaced(): boolean {
    const { ids, placement } = this.newest
    const { now, next } = placement
    const isWhole =
      now === 'all' || (now.members.length === ids.length && now.members.every(({ id }) => ids.includes(id)))
    const isKnown = this.members.every((member) => this.knownBy(member) === this.newest)
    return next === undefined && replicationFactorOf(now) === this.copies.kept && isWhole && isKnown
  }

  /** Nothing passes between the two sides. */
  cut(some: readonly SimulatedMember[], others: readonly SimulatedMember[]): void {
    for (const one of some) {
      for (const other of others) {
        this.#cuts.add(`${one.id} ${other.id}`)
        this.#cuts.add(`${other.id} ${one.id}`)
      }
    }
  }

  /** Whether messages pass in both directions. */
  reaches(one: SimulatedMember, other: SimulatedMember): boolean {
    return !this.#cuts.has(`${one.id} ${other.id}`) && !this.#cuts.has(`${other.id} ${one.id}`)
  }

  /** Nothing arrives from `one` at `other`. */
  cutOneWay(one: SimulatedMember, other: SimulatedMember): void {
    this.#cuts.add(`${one.id} ${other.id}`)
  }

  heal(): void {
    this.#cuts.clear()
  }

  /** Whether all members run, the replicas of each slot have equal digests, and the others have nothing there. */
  get isEqual(): boolean {
    const { running } = this
    if (running.length < this.members.length) return false
    const { replicas } = this
    for (let slot = 0; slot < slotCount; slot++) {
      const isReplica = (member: SimulatedMember): boolean => replicas.stores(member.id, slot)
      const digest = running.find(isReplica)?.running.store.data.digestOf(slot)
      for (const member of running) {
        if (member.running.store.data.digestOf(slot) !== (isReplica(member) ? digest : 0)) return false
      }
    }
    return true
  }

  #ask(
    from: { readonly member: SimulatedMember; readonly process: SimulatedProcess },
    id: NodeId,
    bytes: Uint8Array,
    { timeoutMs, isSentOnce = false }: Parameters<Members['ask']>[2],
  ): Promise<Uint8Array> {
    const [scheduler, random] = [this.#scheduler, this.#random]
    this.asked(id, bytes)
    const endMs = scheduler.now + timeoutMs
    return new Promise((resolve, reject) => {
      from.process.after(timeoutMs, () => reject(new QuorateError('timeout', 'no answer')))
      const respond = (settle: () => void): void => {
        if (!this.#cuts.has(`${id} ${from.member.id}`))
          scheduler.after(random.between(1, 5), () => from.process.deliver(settle))
      }
      const arrive = (): void => {
        const to = this.members.find((one) => one.id === id)
        if (this.#cuts.has(`${from.member.id} ${id}`)) {
          // A lost segment is sent again until the connection ends.
          if (scheduler.now < endMs) scheduler.after(random.between(100, 5_000), arrive)
        } else if (to?.running !== undefined) {
          const { process, handle } = to.running
          process.deliver(() =>
            handle(bytes).then(
              (response) => respond(() => resolve(response)),
              (error) => respond(() => reject(error)),
            ),
          )
        }
      }
      scheduler.after(random.between(1, 5), arrive)
      // Some arrive again, at once or very late.
      if (!isSentOnce && random.chance(0.1))
        scheduler.after(random.between(1, random.pick([50, 20_000])), arrive)
    })
  }

  /** A log of one member, with the snapshots that replace its entries. */
  #nodeOf(
    { id, log }: SimulatedMember,
    process: SimulatedProcess,
  ): Pick<QuorateNode<unknown>, 'startGroup' | 'group'> {
    const random = this.#random
    const startGroup = async ({ createMachine }: { createMachine(): StateMachine<unknown> }) => {
      const machine = createMachine()
      const sink = machine.beginRestore()
      for (const chunk of log.snapshot) sink.write(chunk)
      sink.finish()
      const apply = (command: Uint8Array, index: number): void => {
        machine.apply({ index, term: 1, command } as Parameters<typeof machine.apply>[0])
      }
      for (const [i, command] of log.entries.entries()) apply(command, log.before + i + 1)
      let isWriting = false
      const writeSnapshot = (): void => {
        const source = machine.openSnapshot()
        const chunks: Uint8Array[] = []
        isWriting = true
        const next = (): void => {
          const chunk = source.next()
          if (chunk !== undefined) {
            chunks.push(chunk)
            process.after(random.between(1, 300), next)
            return
          }
          log.snapshot = chunks
          log.entries = log.entries.slice(source.appliedIndex - log.before)
          log.before = source.appliedIndex
          isWriting = false
        }
        next()
      }
      const propose = (command: Uint8Array): Promise<unknown> =>
        new Promise((resolve) => {
          const stored = command.slice()
          process.after(random.between(1, 4), () => {
            log.entries.push(stored)
            apply(stored, log.before + log.entries.length)
            if (log.entries.length > entriesMax && !isWriting) writeSnapshot()
            // A crash between the sync and the reply.
            process.after(random.between(0, 2), () => resolve({}))
          })
        })
      return { propose, readBarrier: async () => undefined } as unknown as Group<unknown>
    }
    return { group: { nodeId: id }, startGroup } as unknown as Pick<
      QuorateNode<unknown>,
      'startGroup' | 'group'
    >
  }
}
