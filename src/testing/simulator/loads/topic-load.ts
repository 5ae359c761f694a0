import { present, type SeededRandom } from '../../../base/util/index.ts'
import { splitBatches } from '../../../kafka/codec/index.ts'
import {
  checkProduceOutcomes,
  type Deletion,
  type LinkedRecord,
  type MemberGeneration,
  type OffsetCall,
  type Poll,
  type SentBatch,
  type SentTransaction,
  type TopicHistory,
  topicPromises,
  type Violation,
} from '../checkers/index.ts'
import {
  type ClientWorld,
  deletedEnd,
  seenRecords,
  TopicClient,
  TopicConsumer,
  TopicDeleter,
  TopicGroupMember,
  TopicProducer,
  TransactionalProducer,
  transactionalGroup,
} from '../clients/index.ts'
import {
  type ClusterNode,
  type FaultKind,
  partitionOf,
  type SimulatedCluster,
  type TopicServers,
} from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'
import { LinkedWriter, type LinkedWriterSetup } from './linked-writer.ts'

/** The host on which all clients run. No fault cuts it off, but its connections break. */
const clientHost = 'clients'
/** The shortest pause of a client. Shorter ones would cost time and find few more bugs. */
const thinkMsMin = 50
const retryAfterMs = 100
/** In runs with one of these faults, the load may kill a coordinator. */
const killingFaults: readonly FaultKind[] = ['crash', 'kill', 'ambush']
/** A coordinator needs about this long to end a transaction. */
const endingMs = 50

/** The producers and consumers of a run, and what they saw. */
export class TopicLoad {
  readonly violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #servers: TopicServers
  readonly #random: SeededRandom
  readonly #world: ClientWorld
  readonly #sent: SentBatch[] = []
  readonly #polls: Poll[] = []
  readonly #offsets: OffsetCall[] = []
  readonly #transactions: SentTransaction[] = []
  readonly #clients: TopicClient[] = []
  readonly #producers: readonly TopicProducer[]
  readonly #transactional: TransactionalProducer
  readonly #consumers: readonly TopicConsumer[]
  readonly #deletions: Deletion[] = []
  readonly #deleters: readonly TopicDeleter[]
  readonly #generations: MemberGeneration[] = []
  readonly #members: readonly TopicGroupMember[]
  readonly #linked: LinkedRecord[] = []
  readonly #linkedWriter: LinkedWriter
  #running: Promise<unknown> = Promise.resolve()
  #final: string[][] | undefined

  /** `keys`: how transactions on keys and records reach the servers, and where they are noted. */
  constructor(
    cluster: SimulatedCluster,
    servers: TopicServers,
    random: SeededRandom,
    keys: Pick<LinkedWriterSetup, 'paths' | 'calls'>,
  ) {
    const { scheduler } = cluster
    this.#cluster = cluster
    this.#servers = servers
    this.#random = random
    this.#world = {
      scheduler,
      network: cluster.network.attach(clientHost, new SimulatedProcess(scheduler), true),
      hosts: () => cluster.brokers.map(({ name }) => name),
    }
    this.#producers = [this.#producer('idempotent', true), this.#producer('plain', false)]
    this.#transactional = new TransactionalProducer({
      ...this.#common('transactional'),
      sent: this.#sent,
      transactions: this.#transactions,
      offsets: this.#offsets,
      violations: this.violations,
      timeoutsMs: [1_000, 60_000],
      ending: (coordinator) => this.#killSoon(coordinator),
    })
    this.#consumers = [this.#consumer('consumer', random.chance(0.7))]
    this.#linkedWriter = new LinkedWriter({
      ...keys,
      name: 'linked',
      scheduler,
      random: random.fork(),
      partitions: servers.partitions,
      thinkMs: this.#thinkMs,
      sent: this.#sent,
      linked: this.#linked,
    })
    this.#deleters = random.chance(0.5) ? [this.#deleter()] : []
    const memberCount = random.chance(0.5) ? random.between(2, 4) : 0
    this.#members = Array.from({ length: memberCount }, (_, i) => this.#member(`member ${i + 1}`))
  }

  get history(): TopicHistory {
    return {
      sent: this.#sent,
      stored: this.#servers.stored,
      polls: this.#polls,
      offsets: this.#offsets,
      transactions: this.#transactions,
      linked: this.#linked,
      deletions: this.#deletions,
      generations: this.#generations,
      final: this.#final,
    }
  }

  start(): void {
    this.#running = Promise.all(this.#all.map((client) => client.run()))
  }

  /**
   * Ends the load and checks the healed cluster: every batch of the idempotent producer is accepted, all records can be read, and
   * all servers have them in their files.
   */
  async finish(deadline: number): Promise<void> {
    const { scheduler } = this.#cluster
    for (const client of this.#all) client.stop()
    if (!this.#servers.areUsed) return
    // A cluster has topics only once each member has announced support for them. One that stays away may not have.
    const isAway = ({ isLeftOut, isLost }: ClusterNode): boolean => isLeftOut || isLost
    if (!this.#servers.isCreated && this.#cluster.nodes.some(isAway)) return
    await this.#until(this.#running, deadline)
    while (!this.#producers.every(({ isDone }) => isDone) && scheduler.now < deadline)
      await scheduler.wait(retryAfterMs)
    this.violations.push(...checkProduceOutcomes(this.#producers.flatMap(({ outcomes }) => outcomes)))
    if (!(await this.#linkedWriter.settle(deadline))) {
      this.#report('a healed cluster serves', 'no transaction on keys and records succeeds')
      return
    }
    const final = await this.#readAll(deadline)
    if (final === undefined) {
      this.#report('a healed cluster serves', 'a partition does not accept a record or does not return it')
      return
    }
    this.#final = final
    await this.#compareFiles(final, deadline)
    for (const client of this.#clients) client.close()
  }

  async #until(ended: Promise<unknown>, deadline: number): Promise<void> {
    const { scheduler } = this.#cluster
    await Promise.race([ended, scheduler.wait(Math.max(0, deadline - scheduler.now))])
  }

  get #all() {
    return [
      ...this.#producers,
      this.#transactional,
      this.#linkedWriter,
      ...this.#consumers,
      ...this.#members,
      ...this.#deleters,
    ]
  }

  /** Sometimes kills a coordinator at any step of what it does to end a transaction. */
  #killSoon(coordinator: string | undefined): void {
    const { scheduler, nodes, options } = this.#cluster
    const node = nodes.find(({ name }) => name === coordinator)
    const mayKill = options.faults.some((kind) => killingFaults.includes(kind))
    if (node === undefined || !mayKill || !this.#random.chance(0.2)) return
    scheduler.after(endingMs * this.#random.unit(), () => {
      if (scheduler.now >= options.chaosMs || node.life === undefined) return
      this.#cluster.kill(node)
      scheduler.after(2 * options.tuning.electionMs * this.#random.unit(), () => this.#cluster.restart(node))
    })
  }

  #client(name: string): TopicClient {
    const client = new TopicClient(this.#world, name, this.#random.fork())
    this.#clients.push(client)
    return client
  }

  #producer(name: string, isNumbered: boolean): TopicProducer {
    return new TopicProducer({
      ...this.#common(name),
      isNumbered,
      sent: this.#sent,
      violations: this.violations,
    })
  }

  #consumer(name: string, wantsCommitted: boolean): TopicConsumer {
    const records = { polls: this.#polls, offsets: this.#offsets, deletions: this.#deletions }
    return new TopicConsumer({ ...this.#common(name), ...records, wantsCommitted })
  }

  #member(name: string): TopicGroupMember {
    const consumer = this.#consumer(name, false)
    return new TopicGroupMember({
      ...this.#common(name),
      group: 'members',
      consumer,
      generations: this.#generations,
    })
  }

  #deleter(): TopicDeleter {
    const { client, scheduler, random } = this.#common('deleter')
    return new TopicDeleter({ client, scheduler, random, sent: this.#sent, deletions: this.#deletions })
  }

  #common(name: string) {
    return {
      name,
      client: this.#client(name),
      scheduler: this.#cluster.scheduler,
      random: this.#random.fork(),
      partitions: this.#servers.partitions,
      thinkMs: this.#thinkMs,
    }
  }

  get #thinkMs(): number {
    return Math.max(thinkMsMin, this.#cluster.options.thinkMs)
  }

  /** Adds a last record to each partition, and reads everything up to it. Undefined if that does not succeed in time. */
  async #readAll(deadline: number): Promise<string[][] | undefined> {
    const { scheduler } = this.#cluster
    const producer = this.#producer('last', true)
    await this.#until(producer.open(), deadline)
    const reader = this.#consumer('last reader', true)
    const all: string[][] = []
    for (let partition = 0; partition < this.#servers.partitions; partition++) {
      const last = present(producer.send(partition, 1), 'nothing else is under way').values[0]
      const values: string[] = []
      let first: number | undefined
      while (values.at(-1) !== last) {
        if (scheduler.now >= deadline) return undefined
        const records = await reader.poll(partition, 1_000, 1_048_576)
        if (records === undefined) await scheduler.wait(retryAfterMs)
        first ??= records?.[0]?.offset
        for (const { offset, value } of records ?? []) values[offset] = value
      }
      this.#addDeleted(partition, values, first ?? 0)
      all.push(values)
      // The checker compares this lookup with what the transactional producer was told.
      while ((await reader.lookUp(transactionalGroup, partition)) === undefined) {
        if (scheduler.now >= deadline) return undefined
        await scheduler.wait(retryAfterMs)
      }
    }
    return all
  }

  /** Adds the values before `first`, the first record that can still be read. */
  #addDeleted(partition: number, values: string[], first: number): void {
    const answered = deletedEnd(
      this.#deletions.filter(({ isAnswered }) => isAnswered),
      partition,
    )
    if (first < answered)
      this.#report(topicPromises.deleted, `partition ${partition} begins at ${first}, not ${answered}`)
    for (let offset = 0; offset < first; offset++)
      values[offset] = this.#servers.valueAt(partition, offset) ?? 'a record that no server had'
  }

  /** Waits until the files of each server have all records. They get them some time after the acknowledgement. */
  async #compareFiles(final: readonly (readonly string[])[], deadline: number): Promise<void> {
    const { scheduler } = this.#cluster
    const { healableNodes, dataMembers, placed } = this.#cluster
    for (const node of [...healableNodes, ...(placed === undefined ? [] : dataMembers)]) {
      let lacking = await this.#lackingOf(node, final)
      while (lacking !== undefined && scheduler.now < deadline) {
        await scheduler.wait(retryAfterMs)
        lacking = await this.#lackingOf(node, final)
      }
      if (lacking !== undefined)
        this.#report('all servers have the records of a topic in their files', lacking)
    }
  }

  /** Returns what the files of a server lack. A damaged server reads them first, because a read repairs damaged records. */
  async #lackingOf(node: ClusterNode, final: readonly (readonly string[])[]): Promise<string | undefined> {
    const isReadable = !node.isDamaged || (await this.#servers.readFiles(node.name))
    return isReadable ? this.#compareFilesOf(node, final) : `${node.name} cannot read all of its records`
  }

  /** Returns what the files of this server lack. */
  #compareFilesOf(node: ClusterNode, final: readonly (readonly string[])[]): string | undefined {
    const { name, machine } = node
    const files = machine.disk.paths('cached').flatMap((path) => {
      const [, partition, first] = /\/topics\/\d+\/([^/]+)\/(\d+)\.log$/.exec(path) ?? []
      return partition === undefined || !this.#servers.isOwn(partition)
        ? []
        : [{ path, partition: partitionOf(partition), first: Number(first) }]
    })
    files.sort((left, right) => left.first - right.first)
    for (const [partition, values] of final.entries()) {
      if (this.#cluster.placed?.holdsPartition(node, partition) === false) continue
      const own = files.filter((file) => file.partition === partition)
      const begin = own[0]?.first ?? 0
      let end = begin <= deletedEnd(this.#deletions, partition) ? begin : 0
      for (const { path, first } of own) {
        if (first !== end)
          return `${name}: partition ${partition} has a file that begins at ${first}, not ${end}`
        for (const record of splitBatches(machine.disk.cachedBytes(path) ?? new Uint8Array(0)).flatMap(
          seenRecords,
        )) {
          this.#servers.see(`files of ${name}`, partition, record)
          end = record.offset + 1
        }
      }
      if (end !== values.length)
        return `${name}: partition ${partition} has ${end} of ${values.length} records`
    }
    return undefined
  }

  #report(promise: string, facts: string): void {
    this.violations.push({ promise, facts })
  }
}
