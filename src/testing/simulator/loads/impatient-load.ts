import { SeededRandom } from '../../../base/util/index.ts'
import { checkWrittenKey, type RecordedCall, type Violation, type WrittenKey } from '../checkers/index.ts'
import { ClientPaths, type ClusterNode, type Journal, type SimulatedCluster } from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'
import { type Channel, etcdWriters, redisWriters, type WriterProtocol } from './impatient-writers.ts'

const impatientStream = 0x1397
const clientHost = 'impatient clients'
/** The timeouts of the clients. The guarantee covers timeouts from half a second on. */
const patiencesMs = [700, 1_000, 2_000]
const writersPerProtocol = 2
const pipelinedMax = 4
const thinkMsMax = 80
const retryMs = 100
const hangMsMax = 4_000
/** Long enough for an election, and for an old write to arrive. */
const recoveryMs = 2_000

/** Time for a few writes to be lost before a pause, and for the peers' messages to arrive before its end. */
const cutBeforePauseMs = 200
/** Time for a few writes to reach the kernel of a machine that freezes. */
const unreadMs = 50
/** The shortest freeze that a node notices, with a tick to spare. */
const freezeMsMin = 2_500
/** TCP retransmits this long after a freeze. If the peers did so at the very moment of its end, the node could not notice it. */
const retransmissionMs = { peers: 50, clients: 1_000 }

/**
 * `cut with clients`: a close reaches the node only when the partition has healed.
 * `cut and pause`: the node wakes with writes that its peers never got, and finds later ones on the same connections.
 * `freeze`: a pause of the whole machine. The node wakes with writes whose closes have not arrived.
 */
const hangs = ['pause', 'cut', 'cut with clients', 'cut and pause', 'freeze'] as const
type Hang = (typeof hangs)[number]

/**
 * Clients that time out, close and write something newer at another node, while one node after the other hangs. The load injects
 * these faults itself, because the guarantee depends on their shape: see docs/guarantees.md.
 */
export class ImpatientLoad {
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #journal: Journal | undefined
  readonly #paths: ClientPaths
  readonly #protocols: readonly WriterProtocol[]
  readonly #keys: { readonly key: WrittenKey; readonly protocol: WriterProtocol }[] = []
  readonly #unread: Violation[] = []
  /** The deliveries that wait for a node which is cut off from its clients. */
  #held: { readonly node: ClusterNode; readonly deliveries: (() => void)[] } | undefined
  #running: Promise<void> = Promise.resolve()

  constructor(cluster: SimulatedCluster, seed: number, calls: RecordedCall[], journal: Journal | undefined) {
    const random = new SeededRandom(seed ^ impatientStream)
    const network = cluster.network.attach(clientHost, new SimulatedProcess(cluster.scheduler), true)
    this.#cluster = cluster
    this.#random = random
    this.#journal = journal
    this.#paths = new ClientPaths(cluster, random.fork(), (node, deliver) => {
      if (this.#held?.node === node) this.#held.deliveries.push(deliver)
      else deliver()
    })
    this.#protocols = [
      etcdWriters(cluster, this.#paths, calls),
      ...(cluster.options.consistentRedis ? [redisWriters(cluster, network, () => random.chance(0.5))] : []),
    ]
  }

  get violations(): readonly Violation[] {
    return [
      ...this.#keys.flatMap(({ key }) => checkWrittenKey(key)),
      ...this.#unread,
      ...this.#paths.violations,
    ]
  }

  start(): void {
    this.#running = this.#run()
  }

  async finish(deadline: number): Promise<void> {
    const { scheduler } = this.#cluster
    await this.#running
    await scheduler.wait(recoveryMs)
    for (const { key, protocol } of this.#keys) {
      while (key.stored === undefined && scheduler.now < deadline) {
        const channel = await this.#openAtOther(protocol, undefined, Math.max(...patiencesMs))
        key.stored = await channel?.read(key.name)
        channel?.close()
        if (key.stored === undefined) await scheduler.wait(retryMs)
      }
      if (key.stored === undefined)
        this.#unread.push({ promise: 'a healed cluster serves', facts: `${key.name} cannot be read` })
    }
  }

  async #run(): Promise<void> {
    const { scheduler, options } = this.#cluster
    const random = this.#random
    for (;;) {
      await scheduler.wait(recoveryMs)
      const hang = random.pick(hangs)
      const leastMs = noticedAfterMs(hang, options.tuning.electionMs)
      const hangMs = Math.max(leastMs, random.between(Math.min(...patiencesMs), hangMsMax))
      const beginAt = scheduler.now + random.between(100, 400)
      if (beginAt + hangMs >= options.chaosMs) return
      const node = this.#pickNode()
      if (node === undefined) continue
      const writers = this.#protocols.flatMap((protocol) =>
        Array.from({ length: writersPerProtocol }, () => this.#write(protocol, node, beginAt + hangMs)),
      )
      await scheduler.wait(beginAt - scheduler.now)
      this.#journal?.fault(scheduler.now, `${hang} ${node.name}`)
      await (hang === 'freeze' ? this.#freeze(node, hangMs) : this.#hang(hang, node, hangMs))
      this.#journal?.fault(scheduler.now, `end of ${hang} ${node.name}`)
      await Promise.all(writers)
    }
  }

  #pickNode(): ClusterNode | undefined {
    const { leader, redisLeader, brokers, topics } = this.#cluster
    const partitionLeader = brokers.find(({ name }) => topics?.leaderSeenBy(name) === name)
    const preferred = this.#random.pick([leader, redisLeader, partitionLeader, undefined])
    return preferred ?? (brokers.length === 0 ? undefined : this.#random.pick(brokers))
  }

  async #hang(hang: Hang, node: ClusterNode, durationMs: number): Promise<void> {
    const { scheduler, network } = this.#cluster
    const peers = this.#peersOf(node)
    if (hang === 'pause') node.machine.pause()
    else network.partition([node.name], hang === 'cut with clients' ? [...peers, clientHost] : peers, 'both')
    if (hang === 'cut with clients') this.#held = { node, deliveries: [] }
    if (hang === 'cut and pause') {
      scheduler.after(cutBeforePauseMs, () => node.machine.pause())
      scheduler.after(durationMs - cutBeforePauseMs, () => network.heal())
    }
    await scheduler.wait(durationMs)
    node.machine.resume()
    this.#heal()
  }

  async #freeze(node: ClusterNode, durationMs: number): Promise<void> {
    const { scheduler, network } = this.#cluster
    node.machine.pause()
    await scheduler.wait(unreadMs)
    network.partition([node.name], [...this.#peersOf(node), clientHost], 'both')
    this.#held = { node, deliveries: [] }
    await scheduler.wait(durationMs - unreadMs)
    node.machine.resume()
    await scheduler.wait(retransmissionMs.peers)
    network.heal()
    network.partition([node.name], [clientHost], 'both')
    await scheduler.wait(retransmissionMs.clients)
    this.#heal()
  }

  #heal(): void {
    const deliveries = this.#held?.deliveries ?? []
    this.#held = undefined
    this.#cluster.network.heal()
    for (const deliver of deliveries) deliver()
  }

  #peersOf(node: ClusterNode): string[] {
    return this.#cluster.nodes.filter((other) => other !== node).map(({ name }) => name)
  }

  /** Writes at the node until a write fails or `endAt` has come. After a failure, it writes once more at another node. */
  async #write(protocol: WriterProtocol, node: ClusterNode, endAt: number): Promise<void> {
    const { scheduler } = this.#cluster
    const random = this.#random
    const patienceMs = random.pick(patiencesMs)
    // Upper case sorts before `a`, where the keys of the other clients begin.
    const name = `${protocol.name.toUpperCase()}:${this.#keys.length + 1}`
    const key: WrittenKey = { name, kind: protocol.kind, writes: [], stored: undefined }
    this.#keys.push({ key, protocol })
    const channel = await protocol.open(node, patienceMs)
    if (channel === undefined) return
    const open = new Set<Promise<void>>()
    let hasFailed = false
    while (!hasFailed && scheduler.now < endAt) {
      if (open.size < (channel.connection === undefined ? 1 : pipelinedMax)) {
        const written = writeNext(channel, key).then((isAcknowledged) => {
          open.delete(written)
          hasFailed ||= !isAcknowledged
        })
        open.add(written)
      }
      await scheduler.wait(thinkMsMax * random.unit())
    }
    await Promise.all(open)
    channel.close()
    while (hasFailed && scheduler.now < endAt) {
      const other = await this.#openAtOther(protocol, node, patienceMs)
      hasFailed = other === undefined || !(await writeNext(other, key))
      other?.close()
      if (hasFailed) await scheduler.wait(retryMs)
      else this.#cluster.mark('impatient client moved on')
    }
  }

  async #openAtOther(
    protocol: WriterProtocol,
    avoided: ClusterNode | undefined,
    patienceMs: number,
  ): Promise<Channel | undefined> {
    const nodes = this.#cluster.brokers.filter((node) => node !== avoided)
    return nodes.length === 0 ? undefined : await protocol.open(this.#random.pick(nodes), patienceMs)
  }
}

/** Returns how long a hang must last for the node to notice: 1.5 election timeouts for a partition, two for a freeze. */
function noticedAfterMs(hang: Hang, electionMs: number): number {
  if (hang === 'freeze') return Math.max(freezeMsMin, 3 * electionMs)
  return hang === 'cut with clients' ? 2 * electionMs : 0
}

async function writeNext(channel: Channel, { name, writes }: WrittenKey): Promise<boolean> {
  const write = { number: writes.length + 1, connection: channel.connection, isAcknowledged: false }
  writes.push(write)
  write.isAcknowledged = await channel.write(name, write.number)
  return write.isAcknowledged
}
