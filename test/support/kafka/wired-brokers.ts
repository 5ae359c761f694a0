// Kafka requests to whole nodes in virtual time. Requests are written as in the case files.
import assert from 'node:assert/strict'
import { present } from '../../../src/base/util/index.ts'
import * as codec from '../../../src/kafka/codec/index.ts'
import { type KafkaCall, KafkaConnection } from '../../../src/testing/simulator/clients/kafka-connection.ts'
import { SimulatedProcess } from '../../../src/testing/simulator/index.ts'
import { type StoryNode, WiredCluster } from '../wired-cluster.ts'
import { messageFromText } from './message-text.ts'

interface Responses {
  AlterPartitionReassignments: codec.AlterPartitionReassignmentsResponse
  CreatePartitions: codec.CreatePartitionsResponse
  CreateTopics: codec.CreateTopicsResponse
  DeleteGroups: codec.DeleteGroupsResponse
  DeleteTopics: codec.DeleteTopicsResponse
  DescribeCluster: codec.DescribeClusterResponse
  DescribeLogDirs: codec.DescribeLogDirsResponse
  ElectLeaders: codec.ElectLeadersResponse
  EndTxn: codec.EndTxnResponse
  Fetch: codec.FetchResponse
  FindCoordinator: codec.FindCoordinatorResponse
  IncrementalAlterConfigs: codec.IncrementalAlterConfigsResponse
  InitProducerId: codec.InitProducerIdResponse
  ListPartitionReassignments: codec.ListPartitionReassignmentsResponse
  Metadata: codec.MetadataResponse
  OffsetCommit: codec.OffsetCommitResponse
  OffsetFetch: codec.OffsetFetchResponse
  Produce: codec.ProduceResponse
}

interface FetchOptions {
  readonly partition?: number
  readonly offset?: number
  readonly epoch?: number
  /** Those of the request besides its topics. */
  readonly fields?: string
}

const port = 9092
const responseMsMax = 60_000
/** The last one that names topics. */
const fetchVersion = 12
const functions = codec as unknown as Record<
  string,
  KafkaCall<unknown, never>['write'] & KafkaCall<unknown, never>['read']
>
const errorNames = new Map<number, string>(
  Object.entries(codec.errorCodes).map(([name, code]) => [code, name]),
)

export function errorOf(result: { readonly errorCode: number } | undefined): string | undefined {
  return errorNames.get(present(result, 'the response has a result').errorCode)
}

export function valuesOf({ records = [] }: codec.FetchResponsePartition): string[] {
  const batches = records.flatMap((bytes) => codec.splitBatches(bytes))
  const data = batches.filter((batch) => !codec.readBatchHeader(batch).isControl)
  return data.flatMap((batch) => codec.readRecords(batch)).map(({ value }) => new TextDecoder().decode(value))
}

/** Brokers are named by their ids, which are those of the first start: the voters, then the data nodes. */
export class WiredBrokers extends WiredCluster {
  readonly #clients = this.network.attach('kafka-clients', new SimulatedProcess(this.scheduler), true)

  /** `flagsOf` gets the place of a node, from 0 on. */
  static async start(
    voters: number,
    dataNodes = 0,
    flagsOf: (at: number) => string[] = () => [],
  ): Promise<WiredBrokers> {
    const cluster = new WiredBrokers(voters)
    const flags = (name: string, at: number): string[] => [
      `--listen-kafka-urls=kafka://${name}:${port}`,
      ...flagsOf(at),
    ]
    for (const [at, node] of cluster.nodes.entries()) node.flags = flags(node.name, at)
    await cluster.startAll()
    for (let at = voters; at < voters + dataNodes; at++)
      cluster.planDataNode(`d${at + 1}`, flags(`d${at + 1}`, at))
    await cluster.startAll()
    const listeners = cluster.nodes.filter(({ wired }) => wired?.served?.kafka.addresses.length === 1)
    const isKnown = ({ wired }: StoryNode): boolean => wired?.broker.brokers().length === listeners.length
    await cluster.until(() => cluster.nodes.every(isKnown), 'all nodes know all brokers')
    return cluster
  }

  get ids(): number[] {
    const running = this.nodes.find(({ wired }) => wired !== undefined)
    return (running?.wired?.broker.brokers() ?? []).map(({ id }) => id).sort((left, right) => left - right)
  }

  nodeOf(broker: number): StoryNode {
    const brokers = this.nodes.find(({ wired }) => wired !== undefined)?.wired?.broker.brokers()
    const host = brokers?.find(({ id }) => id === broker)?.host
    return present(
      this.nodes.find(({ name }) => name === host),
      `there is a broker ${broker}`,
    )
  }

  async pass(ms: number): Promise<void> {
    await this.scheduler.runUntil(() => false, this.scheduler.now + ms)
  }

  /** Asks every 100 ms. */
  async eventually(holds: () => Promise<boolean>, claim: string, limitMs = 60_000): Promise<void> {
    for (const untilMs = this.scheduler.now + limitMs; !(await holds()); await this.pass(100))
      assert.ok(this.scheduler.now < untilMs, `not in time: ${claim}`)
  }

  /** `request` is text, or has all fields. */
  ask<Api extends keyof Responses>(
    broker: number,
    name: Api,
    request: string | object,
  ): Promise<Responses[Api]> {
    const api = present(
      [...codec.apis.values()].find((each) => each.name === name),
      'the codec has the API',
    )
    const call: KafkaCall<unknown, Responses[Api]> = {
      apiKey: api.key,
      apiVersion: name === 'Fetch' ? fetchVersion : api.versionMax,
      write: present(functions[`write${name}Request`], 'it has a writer'),
      read: present(functions[`read${name}Response`], 'it has a reader'),
    }
    const { scheduler } = this
    const message =
      typeof request === 'string' ? messageFromText(`${name}Request`, request, 1_700_000_000_000) : request
    const ask = async (): Promise<Responses[Api]> => {
      const client = { scheduler, network: this.#clients, clientId: 'test' }
      const connection = await KafkaConnection.open(client, { host: this.nodeOf(broker).name, port })
      return await connection
        .call(call, message, responseMsMax)
        .finally(() => connection.close('the client ends'))
    }
    return scheduler.complete(ask(), 2 * responseMsMax)
  }

  /** `fields` are those of the topic besides its name. Returns the name of the error. */
  async create(topic: string, fields: string, broker = 1): Promise<string | undefined> {
    const { topics } = await this.ask(
      broker,
      'CreateTopics',
      `{topics: [{name: ${topic}, ${fields}}], timeoutMs: 10000}`,
    )
    return errorOf(topics[0])
  }

  async partitions(topic: string, broker = 1): Promise<readonly codec.MetadataResponsePartition[]> {
    const { topics } = await this.ask(
      broker,
      'Metadata',
      `{topics: [{name: ${topic}}], allowAutoTopicCreation: false}`,
    )
    return topics[0]?.partitions ?? []
  }

  async partition(topic: string, partition = 0, broker = 1): Promise<codec.MetadataResponsePartition> {
    return present((await this.partitions(topic, broker))[partition], 'the topic has the partition')
  }

  /** The brokers that have a copy on their disk, by DescribeLogDirs. */
  async holders(topic: string, partition: number): Promise<number[]> {
    const holders: number[] = []
    for (const id of this.ids.filter((each) => this.nodeOf(each).wired !== undefined)) {
      const { results } = await this.ask(
        id,
        'DescribeLogDirs',
        `{topics: [{topic: ${topic}, partitions: [${partition}]}]}`,
      )
      if (results[0]?.topics.length === 1) holders.push(id)
    }
    return holders
  }

  /** Returns the name of the error. */
  async produceAt(
    broker: number,
    topic: string,
    partition: number,
    records: string,
  ): Promise<string | undefined> {
    const data = `{name: ${topic}, partitionData: [{index: ${partition}, records: ${records}}]}`
    const { responses } = await this.ask(broker, 'Produce', `{timeoutMs: 10000, topicData: [${data}]}`)
    return errorOf(responses[0]?.partitionResponses[0])
  }

  /** Follows the leader. */
  produce(topic: string, partition: number, value: string, asked = 1): Promise<void> {
    return this.eventually(async () => {
      const { leaderId } = await this.partition(topic, partition, asked)
      if (leaderId < 0 || this.nodeOf(leaderId).wired === undefined) return false
      return (await this.produceAt(leaderId, topic, partition, `[${value}]`)) === 'none'
    }, 'a record is stored')
  }

  async fetch(
    broker: number,
    topic: string,
    { partition = 0, offset = 0, epoch = -1, fields = 'maxWaitMs: 0' }: FetchOptions = {},
  ): Promise<codec.FetchResponsePartition> {
    const wanted = `{partition: ${partition}, fetchOffset: ${offset}, currentLeaderEpoch: ${epoch}}`
    const { responses } = await this.ask(
      broker,
      'Fetch',
      `{${fields}, topics: [{topic: ${topic}, partitions: [${wanted}]}]}`,
    )
    return present(responses[0]?.partitions[0], 'the response has the partition')
  }
}
