import { sleep } from '../../../base/io/index.ts'
import { isQuorateError, present } from '../../../base/util/index.ts'
import type { BrokerOptions, TopicBroker } from '../../../kafka/broker/index.ts'
import { lastOffsetOf } from '../../../kafka/codec/index.ts'
import type { EventLog, EventResult, PartitionName } from '../../../kafka/state/index.ts'
import type { Group, GroupDefinition, QuorateNode } from '../../../replication/groups/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import type { SeenRecord, StoredRecord } from '../checkers/index.ts'
import { seenRecords, topicName } from '../clients/index.ts'
import { ProduceTerms } from './check-produce-terms.ts'
import type { ServerSetup } from './server-interface.ts'

/** Small enough that a run has many segments. */
const segmentBytes = 2_000
const createTimeoutMs = 2_000
const retryAfterMs = 500
const readBytes = 1_048_576

/** Partition files, and snapshots of other groups than group 0. */
export const topicFiles: RegExp = /\/topics\/|\/snapshots\/(?!00000000)/
/** Log events of a server that found them, or its log, damaged. */
export const damageEvents: readonly string[] = [
  'segment-damaged',
  'state-damaged',
  'log-damaged',
  'store-differs',
]

/** Serves one topic to Kafka clients on every server of a run, and records each record that a server stores. */
export class TopicServers {
  readonly partitions: number
  /** The stored records, as in `TopicHistory.stored`. */
  readonly stored: StoredRecord[] = []
  readonly produceTerms: ProduceTerms = new ProduceTerms()
  /** Whether the servers of this run serve topics at all. */
  areUsed = false
  /** Whether a server knows the topic. */
  isCreated = false
  /** The id of the topic. Programs of the SDK create their own topics only once it is known. */
  #topicId: string | undefined
  readonly #known = new Map<string, string>()
  /** The latest broker of each server. */
  readonly #brokers = new Map<string, TopicBroker>()
  /** The last life of each server that has begun to serve, for programs of the SDK. */
  readonly nodes: Map<string, WiredNode> = new Map()

  constructor(partitions: number) {
    this.partitions = partitions
  }

  brokerOptions(node: QuorateNode<unknown>, { seed, name }: ServerSetup): Partial<BrokerOptions> {
    return {
      node: this.#observed(node, name),
      // With little memory, consumers read the files. With a little more, the memory of batches is reused again and again.
      recentBytesMax: seed % 2 === 0 ? 8_000 : 30_000,
      // Few groups, because each costs as much simulation time as group 0.
      partitionGroupsMax: Math.min(2, this.partitions),
    }
  }

  /** Resolves when this server knows the topic, or stops. */
  async serve(server: string, wired: WiredNode, isStopped: () => boolean): Promise<void> {
    const { broker, platform } = wired
    this.nodes.set(server, wired)
    this.#brokers.set(server, broker)
    this.produceTerms.observeBroker(broker, server)
    while (!isStopped() && broker.topic(topicName) === undefined) {
      await this.#create(broker)
      await sleep(platform.time, retryAfterMs)
    }
    this.#topicId ??= broker.topic(topicName)?.id
    this.isCreated ||= !isStopped()
  }

  /** The host that this server takes for the leader of the first partition. */
  leaderSeenBy(server: string): string | undefined {
    const broker = this.#brokers.get(server)
    const topic = broker?.topic(topicName)
    return topic && broker?.leaderOf(topic, 0).broker?.host
  }

  /** Tries to create the topic. Every server does, and one succeeds. */
  async #create(broker: TopicBroker): Promise<void> {
    const configuration = { 'segment.bytes': `${segmentBytes}` }
    const topic = { name: topicName, partitions: this.partitions, configuration }
    await broker.createTopic(topic, createTimeoutMs).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
    })
  }

  /** Returns a proxy of the node that records what its partition groups store. */
  #observed(node: QuorateNode<unknown>, server: string): QuorateNode<unknown> {
    const startGroup = async (definition: GroupDefinition<EventResult>): Promise<Group<EventResult>> => {
      const group = await node.startGroup({
        ...definition,
        createMachine: () => {
          const log = definition.createMachine()
          this.#observe(log as unknown as EventLog, server)
          return log
        },
      })
      this.produceTerms.observeGroup(group)
      return group
    }
    return new Proxy(node, {
      get: (target, key) => {
        if (key === 'startGroup') return startGroup
        const value: unknown = Reflect.get(target, key, target)
        return typeof value === 'function' ? value.bind(target) : value
      },
    })
  }

  #observe(log: EventLog, server: string): void {
    const apply = log.apply.bind(log)
    log.apply = (command) => {
      const own = (): PartitionName[] => [...log.partitions()].filter((name) => this.isOwn(name))
      const ends = new Map(own().map((name) => [name, endOf(log, name)]))
      const result = apply(command)
      for (const name of own()) {
        for (let offset = ends.get(name) ?? 0; offset < endOf(log, name);) {
          const batches = present(log.readRecent(name, offset, readBytes), 'a new batch is in memory')
          for (const record of batches.flatMap(seenRecords)) {
            this.see(server, partitionOf(name), record)
            offset = record.offset + 1
          }
        }
      }
      return result
    }
  }

  /** Reads everything from the files of a server, which repairs what is damaged there. Returns false if it cannot do that now. */
  async readFiles(server: string): Promise<boolean> {
    try {
      for (const { log, files } of this.#brokers.get(server)?.partitionGroups ?? []) {
        for (const name of log.partitions()) {
          const segments = log.partition(name)?.segments ?? []
          for (let offset = segments[0]?.baseOffset ?? Infinity; offset < files.endOffset(name);) {
            const last = (await files.read(name, segments, offset, readBytes)).at(-1)
            offset = lastOffsetOf(present(last, 'a read returns at least one batch')) + 1
          }
        }
      }
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
  }

  /** Whether this is a partition of the topic. */
  isOwn(name: PartitionName): boolean {
    return name.startsWith(this.#topicId ?? '')
  }

  /** The value that the first server had at an offset. */
  valueAt(partition: number, offset: number): string | undefined {
    return this.#known.get(`${partition} ${offset}`)
  }

  see(server: string, partition: number, { offset, value }: SeenRecord): void {
    const place = `${partition} ${offset}`
    if (this.#known.get(place) === value) return
    if (!this.#known.has(place)) this.#known.set(place, value)
    this.stored.push({ server, partition, offset, value })
  }
}

function endOf(log: EventLog, name: PartitionName): number {
  return log.partition(name)?.endOffset ?? 0
}

export function partitionOf(name: PartitionName): number {
  return Number(name.slice(name.indexOf('-') + 1))
}
