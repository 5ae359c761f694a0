import { SeededRandom } from '../../../base/util/index.ts'
import { type ClosedPipeline, checkClosedPipeline, type Violation } from '../checkers/index.ts'
import type { ClusterNode, Journal, SimulatedCluster } from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'
import { type ClosingWriter, kafkaWriter, redisWriter } from './closing-writers.ts'

const closingStream = 0xc105
const roundCount = 4
const writesMax = 20
/** Longer than the slowest packet of a healed network takes. */
const arrivalMs = 70
/** After a calm of this length, no node treats a write as delayed. */
const calmMs = 700
const pollMs = 200
const storeMsMax = 5_000
/** After the long pause, the leader rejects forwarded writes. Both pauses end before an election at the usual timeout. */
const pausesMs = { 'short pause': 300, 'long pause': 700 } as const

/** What can happen to the leader during a round. */
const disturbances = ['none', 'short pause', 'long pause', 'long request'] as const
type Disturbance = (typeof disturbances)[number]

/**
 * Clients that send a pipeline and close at once, in the healed cluster. They never write again, so no write of theirs can undo
 * another one. A round counts only if no leader has changed in it.
 */
export class ClosingLoad {
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #journal: Journal | undefined
  readonly #writers: readonly ClosingWriter[]
  readonly #pipelines: ClosedPipeline[] = []

  constructor(cluster: SimulatedCluster, seed: number, journal: Journal | undefined) {
    const network = cluster.network.attach('closing clients', new SimulatedProcess(cluster.scheduler), true)
    this.#cluster = cluster
    this.#random = new SeededRandom(seed ^ closingStream)
    this.#journal = journal
    this.#writers = [
      ...(cluster.options.consistentRedis ? [redisWriter(cluster, network)] : []),
      ...(cluster.options.partitions ? [kafkaWriter(cluster, network)] : []),
    ]
  }

  get violations(): readonly Violation[] {
    return this.#pipelines.flatMap(checkClosedPipeline)
  }

  start(): void {
    // Nothing runs during the faults, under which such a client may lose its writes.
  }

  async finish(): Promise<void> {
    // Skip runs with short queues: a full queue refuses any write, and the node's own commands need room in it too.
    if (this.#cluster.options.tuning.queueMax <= 2 * writesMax) return
    for (const writer of this.#writers)
      for (let round = 0; round < roundCount; round++)
        await this.#round(writer, this.#random.pick(disturbances))
  }

  async #round(writer: ClosingWriter, disturbance: Disturbance): Promise<void> {
    const { scheduler, brokers } = this.#cluster
    const random = this.#random
    const leaders = this.#leaders()
    await scheduler.wait(calmMs)
    const leader = await writer.findLeader()
    const before = leader && (await writer.count(leader))
    if (leader === undefined || before === undefined) return
    const node = writer.isForwarded ? random.pick(brokers) : leader
    const connection = await writer.connect(node)
    if (connection === undefined) return
    const [sent, ending] = [random.between(1, writesMax + 1), random.pick(['end', 'destroy'] as const)]
    const name = `${writer.name} at ${node.name}, ${disturbance}, ${ending}`
    this.#journal?.fault(scheduler.now, name)
    const disturbed = this.#disturb(disturbance, writer, leader)
    await scheduler.wait(arrivalMs)
    connection.write(writer.pipelineOf(sent))
    // Wait before the close, because a reset would destroy the bytes in flight.
    await scheduler.wait(arrivalMs)
    connection[ending]()
    await disturbed
    let count = await writer.count(leader)
    for (const endAt = scheduler.now + storeMsMax; count !== before + sent && scheduler.now < endAt;) {
      await scheduler.wait(pollMs)
      count = await writer.count(leader)
    }
    if (count === undefined || leaders !== this.#leaders()) return
    this.#pipelines.push({ name, sent, stored: count - before })
    this.#cluster.mark('client wrote and closed')
  }

  async #disturb(kind: Disturbance, writer: ClosingWriter, leader: ClusterNode): Promise<void> {
    if (kind === 'none') return
    if (kind === 'long request') return await writer.keepBusy?.(leader)
    leader.machine.pause()
    await this.#cluster.scheduler.wait(pausesMs[kind])
    leader.machine.resume()
  }

  /** A text that changes with the term of any group. */
  #leaders(): string {
    const led = this.#cluster.brokers.flatMap(({ life }) => life?.server?.ledGroups?.() ?? [])
    return led.map(({ group, term }) => `${group}:${term}`).join()
  }
}
