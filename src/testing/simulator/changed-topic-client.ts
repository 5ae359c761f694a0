import type { Network } from '../../base/io/index.ts'
import { isQuorateError, type SeededRandom, utf8Encode } from '../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  readOffsetCommitResponse,
  readProduceResponse,
  writeBatch,
  writeOffsetCommitRequest,
  writeProduceRequest,
} from '../../kafka/codec/index.ts'
import type { WiredNode } from '../../server/wiring/index.ts'
import type { AcknowledgedWrite } from './check-topic-changes.ts'
import type { SimulatedCluster } from './cluster.ts'
import { KafkaConnection } from './kafka-connection.ts'
import type { PlacedServers } from './placed-servers.ts'
import { SimulatedProcess } from './process.ts'
import { kafkaPort, responseTimeoutMs, serverTimeoutMs } from './topic-client.ts'

export const changedTopicName = 'changed'
/** It never reads, so all records are its backlog. Its commits carry their numbers as metadata. */
export const idleGroup = 'idle'

const clientId = 'changed-topic'
const thinkMs = 60
const produce = {
  apiKey: apiKeys.produce,
  apiVersion: 9,
  write: writeProduceRequest,
  read: readProduceResponse,
}
const commit = {
  apiKey: apiKeys.offsetCommit,
  apiVersion: 7,
  write: writeOffsetCommitRequest,
  read: readOffsetCommitResponse,
}

/** Produces and commits for the topic that changes. It asks any node that believes it is in charge, as a stale client would. */
export class ChangedTopicClient {
  readonly writes: AcknowledgedWrite[] = []
  readonly #cluster: SimulatedCluster
  readonly #servers: PlacedServers
  readonly #random: SeededRandom
  readonly #network: Network
  #lastNumber = 0

  constructor(cluster: SimulatedCluster, servers: PlacedServers, random: SeededRandom) {
    this.#cluster = cluster
    this.#servers = servers
    this.#random = random
    this.#network = cluster.network.attach(clientId, new SimulatedProcess(cluster.scheduler), true)
  }

  /** One write at a time, until `isStopped`. */
  async run(kind: AcknowledgedWrite['kind'], isStopped: () => boolean): Promise<void> {
    const { scheduler } = this.#cluster
    while (!isStopped()) {
      await scheduler.wait(2 * thinkMs * this.#random.unit())
      const targets = this.#cluster.nodes.flatMap((node) =>
        partitionsServed(this.#servers.at(node), kind).map((partition) => ({ host: node.name, partition })),
      )
      if (targets.length === 0) continue
      const { host, partition } = this.#random.pick(targets)
      const write = { kind, number: ++this.#lastNumber, partition, calledAt: scheduler.now }
      if (await this.#send(host, write)) this.writes.push({ ...write, answeredAt: scheduler.now })
    }
  }

  /** Resolves with whether the write was acknowledged. */
  async #send(host: string, write: Omit<AcknowledgedWrite, 'answeredAt'>): Promise<boolean> {
    const client = { scheduler: this.#cluster.scheduler, network: this.#network, clientId }
    let connection: KafkaConnection | undefined
    try {
      connection = await KafkaConnection.open(client, { host, port: kafkaPort })
      const send = write.kind === 'record' ? sendRecord : sendCommit
      return (await send(connection, write.partition, `${write.number}`)) === errorCodes.none
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    } finally {
      connection?.close('the client ends')
    }
  }
}

function partitionsServed(wired: WiredNode | undefined, kind: AcknowledgedWrite['kind']): number[] {
  if (wired === undefined) return []
  const { broker, cluster } = wired
  const groups = broker.topic(changedTopicName)?.partitions ?? []
  return groups.flatMap((own, partition) => {
    const number = kind === 'record' ? own : broker.coordinators.numberOf(idleGroup)
    return cluster.replicas.get(number)?.group.isSettledLeader === true ? [partition] : []
  })
}

async function sendRecord(
  connection: KafkaConnection,
  index: number,
  text: string,
): Promise<number | undefined> {
  const batch = writeBatch([{ key: utf8Encode('key'), value: utf8Encode(text) }], { timestamp: 1 })
  const topicData = [{ name: changedTopicName, partitionData: [{ index, records: [batch] }] }]
  const request = { transactionalId: undefined, acks: -1, timeoutMs: serverTimeoutMs, topicData }
  const { responses } = await connection.call(produce, request, responseTimeoutMs)
  return responses[0]?.partitionResponses[0]?.errorCode
}

async function sendCommit(
  connection: KafkaConnection,
  partitionIndex: number,
  committedMetadata: string,
): Promise<number | undefined> {
  const partitions = [{ partitionIndex, committedOffset: 0, committedLeaderEpoch: -1, committedMetadata }]
  const request = {
    groupId: idleGroup,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: undefined,
    retentionTimeMs: -1,
    topics: [{ name: changedTopicName, partitions }],
  }
  const { topics } = await connection.call(commit, request, responseTimeoutMs)
  return topics[0]?.partitions[0]?.errorCode
}
