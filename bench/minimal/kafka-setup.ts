// What the minimal broker must answer before clients produce and fetch. None of it is measured.
import * as codec from '../../src/kafka/codec/index.ts'
import { host, type Log } from './log.ts'

export interface Topic {
  readonly log: Log
  /** Where each batch begins, and where the next one will. */
  readonly offsets: number[]
  readonly positions: number[]
  /** Batches that are not durable yet. */
  waitingCount: number
}

type Call = (reader: codec.KafkaReader, writer: codec.KafkaWriter, version: number) => void

const { apiKeys } = codec
const fine = { throttleTimeMs: 0, errorCode: 0, errorMessage: undefined }
const topicId = codec.zeroUuid
const memberId = 'only'
const earliestOffset = -2
/** Later versions name topics by id, or ask for many groups at once. */
const versionsMax = new Map<number, number>([
  [apiKeys.produce, 12],
  [apiKeys.fetch, 12],
  [apiKeys.offsetFetch, 7],
])

export function setUpCalls(
  topics: Map<string, Topic>,
  logOf: (name: string, isKept: boolean) => Log,
  port: number,
): ReadonlyMap<number, Call> {
  const broker = { nodeId: 1, host, port, rack: undefined }
  const calls = new Map<number, Call>(groupCalls(broker))
  calls.set(apiKeys.apiVersions, (_, writer, version) => {
    const known = [apiKeys.produce, apiKeys.fetch, ...calls.keys()].map((apiKey) => {
      const { versionMin, versionMax } = codec.apis.get(apiKey) as codec.Api
      return { apiKey, minVersion: versionMin, maxVersion: versionsMax.get(apiKey) ?? versionMax }
    })
    const features = { supportedFeatures: [], finalizedFeaturesEpoch: -1, finalizedFeatures: [] }
    codec.writeApiVersionsResponse(
      writer,
      { ...fine, ...features, apiKeys: known, zkMigrationReady: false },
      version,
    )
  })
  calls.set(apiKeys.metadata, (_, writer, version) => {
    const replicas = { replicaNodes: [1], isrNodes: [1], offlineReplicas: [] }
    const partitions = [{ ...fine, ...replicas, partitionIndex: 0, leaderId: 1, leaderEpoch: -1 }]
    const topic = { ...fine, topicId, isInternal: false, partitions, topicAuthorizedOperations: 0 }
    const cluster = {
      brokers: [broker],
      clusterId: 'minimal',
      controllerId: 1,
      clusterAuthorizedOperations: 0,
    }
    const all = [...topics.keys()].map((name) => ({ ...topic, name }))
    codec.writeMetadataResponse(writer, { ...fine, ...cluster, topics: all }, version)
  })
  calls.set(apiKeys.createTopics, (reader, writer, version) => {
    const created = codec.readCreateTopicsRequest(reader, version).topics.map((topic) => {
      const isKept = topic.configs.some(({ name }) => name === 'retention.ms')
      topics.set(topic.name, {
        log: logOf(topic.name, isKept),
        offsets: [0],
        positions: [0],
        waitingCount: 0,
      })
      return { ...fine, ...topic, topicId, topicConfigErrorCode: 0, configs: [] }
    })
    codec.writeCreateTopicsResponse(writer, { ...fine, topics: created }, version)
  })
  calls.set(apiKeys.listOffsets, (reader, writer, version) => {
    const listed = codec.readListOffsetsRequest(reader, version).topics.map(({ name, partitions }) => {
      const offset = topics.get(name)?.offsets.at(partitions[0]?.timestamp === earliestOffset ? 0 : -1) ?? 0
      return { name, partitions: [{ ...fine, partitionIndex: 0, timestamp: -1, offset, leaderEpoch: -1 }] }
    })
    codec.writeListOffsetsResponse(writer, { ...fine, topics: listed }, version)
  })
  calls.set(apiKeys.initProducerId, (_, writer, version) => {
    codec.writeInitProducerIdResponse(writer, { ...fine, producerId: 1, producerEpoch: 0 }, version)
  })
  return calls
}

/** Each member is alone in its group, and has committed nothing. */
function groupCalls(broker: { nodeId: number; host: string; port: number }): Map<number, Call> {
  const calls = new Map<number, Call>()
  calls.set(apiKeys.findCoordinator, (reader, writer, version) => {
    const { coordinatorKeys } = codec.readFindCoordinatorRequest(reader, version)
    const coordinators = coordinatorKeys.map((key) => ({ ...fine, ...broker, key }))
    codec.writeFindCoordinatorResponse(writer, { ...fine, ...broker, coordinators }, version)
  })
  calls.set(apiKeys.joinGroup, (reader, writer, version) => {
    const { protocolType, protocols } = codec.readJoinGroupRequest(reader, version)
    const members = protocols
      .slice(0, 1)
      .map(({ metadata }) => ({ memberId, groupInstanceId: undefined, metadata }))
    const group = {
      generationId: 1,
      protocolType,
      protocolName: protocols[0]?.name,
      leader: memberId,
      members,
    }
    codec.writeJoinGroupResponse(writer, { ...fine, ...group, memberId, skipAssignment: false }, version)
  })
  calls.set(apiKeys.syncGroup, (reader, writer, version) => {
    const request = codec.readSyncGroupRequest(reader, version)
    const assignment = request.assignments[0]?.assignment ?? new Uint8Array(0)
    codec.writeSyncGroupResponse(writer, { ...fine, ...request, assignment }, version)
  })
  calls.set(apiKeys.heartbeat, (_, writer, version) => codec.writeHeartbeatResponse(writer, fine, version))
  calls.set(apiKeys.leaveGroup, (_, writer, version) => {
    codec.writeLeaveGroupResponse(writer, { ...fine, members: [] }, version)
  })
  calls.set(apiKeys.offsetFetch, (reader, writer, version) => {
    const partitions = [
      { ...fine, partitionIndex: 0, committedOffset: -1, committedLeaderEpoch: -1, metadata: '' },
    ]
    const { topics = [] } = codec.readOffsetFetchRequest(reader, version)
    const fetched = topics.map(({ name }) => ({ name, partitions }))
    codec.writeOffsetFetchResponse(writer, { ...fine, topics: fetched, groups: [] }, version)
  })
  calls.set(apiKeys.offsetCommit, (_, writer, version) => {
    codec.writeOffsetCommitResponse(writer, { ...fine, topics: [] }, version)
  })
  return calls
}
