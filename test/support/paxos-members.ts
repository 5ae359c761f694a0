// Nodes that run Paxos, on a simulated network with faults.

import {
  ByteReader,
  ByteWriter,
  type NodeId,
  present,
  QuorateError,
  type SeededRandom,
} from '../../src/base/util/index.ts'
import { CrdtMap } from '../../src/redis/crdt/index.ts'
import {
  type Cluster,
  type LocalReplica,
  PaxosNode,
  type WriterIdentity,
} from '../../src/redis-leaderless/cas/index.ts'
import { readRequest, SlotAcceptors, writeRequest } from '../../src/redis-leaderless/paxos/index.ts'
import { everywhere, Replicas } from '../../src/redis-leaderless/ring/index.ts'
import {
  createSimulatedTime,
  MachineClock,
  type Scheduler,
  SimulatedProcess,
} from '../../src/testing/simulator/index.ts'

export const clockErrorMsMax = 500
const wallStartMs = Date.UTC(2026, 11, 24)

/** The identity of a node whose disk is no old copy. */
export const newDisk: WriterIdentity = {
  actor: 1,
  startedAt: 0,
  latestOf: () => 0,
  confirm: () => undefined,
  replace: () => undefined,
}

/** Members that all keep everything. */
export function clusterOf(ids: readonly NodeId[], epoch = 0): Cluster {
  return { ids, epoch, replicas: new Replicas(everywhere, { ids, removed: [] }) }
}

export interface Faults {
  /** The probability that a message is lost. */
  lossRate: number
  /** The probability that a request arrives again, up to five seconds later. */
  repeatRate: number
}

/** One machine with its disk, and the program that runs there. */
export class PaxosMember {
  readonly id: NodeId
  readonly clock: MachineClock
  isCutOff = false
  /** The members that this one counts. */
  known: Cluster
  process: SimulatedProcess
  paxos: PaxosNode
  /** The log of requests. A crash keeps at least the durable ones. */
  #log: Uint8Array[] = []
  #durableCount = 0
  readonly #cluster: PaxosCluster

  constructor(cluster: PaxosCluster, id: NodeId) {
    this.#cluster = cluster
    this.id = id
    this.known = clusterOf(cluster.ids)
    const wallMs = wallStartMs + cluster.random.between(0, clockErrorMsMax / 2)
    this.clock = new MachineClock(cluster.scheduler, { monotonicStartMs: 0, wallStartMs: wallMs })
    this.process = new SimulatedProcess(cluster.scheduler)
    this.paxos = this.#start()
  }

  /** Loses its power. What was not durable may be gone. */
  crash(): void {
    this.process.end()
    this.#log.length = this.#cluster.random.between(this.#durableCount, this.#log.length + 1)
  }

  /** Whether a crash would lose something now. */
  get isWriting(): boolean {
    return this.#log.length > this.#durableCount
  }

  restart(): void {
    this.process = new SimulatedProcess(this.#cluster.scheduler)
    this.paxos = this.#start()
  }

  #start(): PaxosNode {
    const { random, scheduler, faults } = this.#cluster
    const [{ process }, data, acceptors] = [this, new CrdtMap(), new SlotAcceptors()]
    for (const bytes of this.#log) {
      const request = readRequest(new ByteReader(bytes))
      for (const update of acceptors.handle(request).updates) data.merge(update)
    }
    this.#durableCount = this.#log.length
    const local: LocalReplica = {
      acceptors,
      data,
      stringSizeMax: 1_000,
      handleProposer: (request) => {
        const writer = new ByteWriter()
        writeRequest(writer, request)
        this.#log.push(writer.copy())
        const { reply, updates } = acceptors.handle(request)
        for (const update of updates) data.merge(update)
        return reply
      },
      // No anti-entropy repairs a node that was down.
      send: () => undefined,
      adopt: () => undefined,
      complete: () => undefined,
      identity: newDisk,
      durable: () =>
        new Promise((resolve) => {
          const count = this.#log.length
          process.after(0.1 + 2 * random.unit(), () => {
            this.#durableCount = Math.max(this.#durableCount, count)
            resolve()
          })
        }),
    }
    const time = createSimulatedTime({ clock: this.clock, process, random: random.fork() })
    const ask = (to: NodeId, rpc: Uint8Array, { timeoutMs }: { timeoutMs: number }): Promise<Uint8Array> =>
      new Promise((resolve, reject) => {
        let hasResponded = false
        time.startTimer(timeoutMs, () => {
          if (!hasResponded) reject(new QuorateError('timeout', 'no answer'))
        })
        const other = this.#cluster.member(to)
        const isLost = (): boolean => this.isCutOff || other.isCutOff || random.chance(faults.lossRate)
        const send = (delayMs: number): void => {
          scheduler.after(delayMs, () => {
            if (isLost()) return
            other.process.deliver(() => {
              const respond = (settle: () => void): void => {
                if (!isLost()) process.after(delay(random), settle)
              }
              void other.paxos.handle(rpc).then(
                (response) =>
                  respond(() => {
                    hasResponded = true
                    resolve(response)
                  }),
                (error) => respond(() => reject(error)),
              )
            })
          })
        }
        send(delay(random))
        if (random.chance(faults.repeatRate)) send(random.between(1, 5_000))
      })
    return new PaxosNode({
      local,
      members: { self: this.id, cluster: () => this.known, hasData: () => true, ask },
      time,
      logger: { log: (_level, _event, fields) => this.#cluster.failures.push(JSON.stringify(fields)) },
      random: () => random.unit(),
      clockErrorMsMax,
      timeoutMs: 5_000,
    })
  }
}

/** A few messages need much longer than the others. */
function delay(random: SeededRandom): number {
  return random.chance(0.02) ? random.between(5, 300) : 0.2 + random.unit()
}

export class PaxosCluster {
  readonly scheduler: Scheduler
  readonly random: SeededRandom
  readonly faults: Faults = { lossRate: 0, repeatRate: 0 }
  /** The log events of all nodes. */
  readonly failures: string[] = []
  readonly ids: readonly NodeId[]
  readonly members: readonly PaxosMember[]

  constructor(scheduler: Scheduler, random: SeededRandom, count: number) {
    this.scheduler = scheduler
    this.random = random
    this.ids = Array.from({ length: count }, (_, i) => BigInt(i + 1))
    this.members = this.ids.map((id) => new PaxosMember(this, id))
  }

  member(id: NodeId): PaxosMember {
    return present(this.members[Number(id) - 1], 'a member')
  }

  get trueWallMs(): number {
    return wallStartMs + this.scheduler.now
  }

  /** Heals everything. */
  heal(): void {
    Object.assign(this.faults, { lossRate: 0, repeatRate: 0 })
    for (const member of this.members) {
      member.isCutOff = false
      if (!member.process.isAlive) member.restart()
    }
  }
}
