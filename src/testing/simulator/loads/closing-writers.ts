import type { Connection, Network } from '../../../base/io/index.ts'
import { bytesFromLatin1, concatBytes, utf8Encode } from '../../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  readCreateTopicsResponse,
  readListOffsetsResponse,
  writeBatch,
  writeCreateTopicsRequest,
  writeListOffsetsRequest,
} from '../../../kafka/codec/index.ts'
import { type Reply, writeReply } from '../../../redis/codec/index.ts'
import {
  encodeRequest,
  type KafkaCall,
  KafkaConnection,
  kafkaPort,
  produce,
  RedisConnection,
  redisPort,
} from '../clients/index.ts'
import type { ClusterNode, SimulatedCluster } from '../cluster/index.ts'
import { unlessLost } from './operator-calls.ts'

/** How clients that write and close use one protocol. A function resolves with undefined if it has failed. */
export interface ClosingWriter {
  readonly name: string
  /** True if every node takes writes and forwards them to the leader. */
  readonly isForwarded: boolean
  findLeader(): Promise<ClusterNode | undefined>
  /** The number of writes that have run so far. */
  count(leader: ClusterNode): Promise<number | undefined>
  /** Opens a connection whose replies nobody reads. */
  connect(node: ClusterNode): Promise<Connection | undefined>
  /** Returns the bytes of a pipeline with `count` writes between other requests. */
  pipelineOf(count: number): Uint8Array
  /** Resolves when the leader has run one request for about a second. */
  keepBusy?(leader: ClusterNode): Promise<void>
}

/** The name of the Redis counter, and of the topic. */
const name = 'closing'
const patienceMs = 4_000
/** In virtual time, a script takes as long as the memory that it asks for. */
const longScript = "for i = 1, 140 do local s = ('x'):rep(3e7) end"

const createTopics = {
  apiKey: apiKeys.createTopics,
  apiVersion: 5,
  write: writeCreateTopicsRequest,
  read: readCreateTopicsResponse,
}
const listOffsets = {
  apiKey: apiKeys.listOffsets,
  apiVersion: 5,
  write: writeListOffsetsRequest,
  read: readListOffsetsResponse,
}

/** A Redis client that increments a counter. Each INCR follows a SELECT, so it needs a commit of its own. */
export function redisWriter(cluster: SimulatedCluster, network: Network): ClosingWriter {
  const select = ['SELECT', '1']
  const call = async ({ name: host }: ClusterNode, args: readonly string[]): Promise<Reply | undefined> => {
    const connection = await unlessLost(
      RedisConnection.open(cluster.scheduler, network, { host, port: redisPort }),
    )
    if (connection === undefined) return undefined
    const replies = await unlessLost(
      Promise.all([select, args].map((one) => connection.call(one, patienceMs))),
    )
    connection.close('the client ends')
    return replies?.[1]
  }
  return {
    name: 'Redis',
    isForwarded: true,
    findLeader: async () => cluster.redisLeader,
    async count(leader) {
      const reply = await call(leader, ['GET', name])
      return typeof reply === 'string' || reply === null ? Number(reply) : undefined
    },
    connect: (node) => connectTo(network, node, redisPort),
    pipelineOf: (count) =>
      bytesFromLatin1((writeReply(select, 2) + writeReply(['INCR', name], 2)).repeat(count)),
    keepBusy: async (leader) => void (await call(leader, ['EVAL', longScript, '0'])),
  }
}

/** A producer with acks=0. The first request of its pipeline is a read, as when a library refreshes its metadata. */
export function kafkaWriter(cluster: SimulatedCluster, network: Network): ClosingWriter {
  const client = { scheduler: cluster.scheduler, network, clientId: name }
  const ask = async <Request, Response>(
    { name: host }: ClusterNode,
    call: KafkaCall<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> => {
    const connection = await unlessLost(KafkaConnection.open(client, { host, port: kafkaPort }))
    const response = connection && (await unlessLost(connection.call(call, request, patienceMs)))
    connection?.close('the client ends')
    return response
  }
  const topic = { name, numPartitions: 1, replicationFactor: -1, assignments: [], configs: [] }
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1 }]
  const endRequest = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }] }
  const records = [writeBatch([{ value: utf8Encode(name) }], { timestamp: 1 })]
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const batch = encodeRequest(
    produce,
    { transactionalId: undefined, acks: 0, timeoutMs: patienceMs, topicData },
    client,
  )
  const count = async (node: ClusterNode): Promise<number | undefined> => {
    const end = (await ask(node, listOffsets, endRequest))?.topics[0]?.partitions[0]
    return end?.errorCode === errorCodes.none ? end.offset : undefined
  }
  return {
    name: 'Kafka',
    isForwarded: false,
    async findLeader() {
      const [first] = cluster.brokers
      if (first !== undefined)
        await ask(first, createTopics, { topics: [topic], timeoutMs: patienceMs, validateOnly: false })
      for (const node of cluster.brokers) if ((await count(node)) !== undefined) return node
      return undefined
    },
    count,
    connect: (node) => connectTo(network, node, kafkaPort),
    pipelineOf: (count) =>
      concatBytes([encodeRequest(listOffsets, endRequest, client), ...new Array(count).fill(batch)]),
  }
}

async function connectTo(
  network: Network,
  { name: host }: ClusterNode,
  port: number,
): Promise<Connection | undefined> {
  const ignore = (): void => undefined
  const connection = await unlessLost(network.connect({ host, port }, patienceMs))
  connection?.setHandlers({ onData: ignore, onDrain: ignore, onClose: ignore })
  return connection
}
