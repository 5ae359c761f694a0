import {
  type AddOffsetsToTxnRequest,
  type AddOffsetsToTxnResponse,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsResponse,
  apiKeys,
  apis,
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
  type CreateAclsRequest,
  type CreateAclsResponse,
  type CreatePartitionsRequest,
  type CreatePartitionsResponse,
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  type DeleteAclsRequest,
  type DeleteAclsResponse,
  type DeleteGroupsRequest,
  type DeleteGroupsResponse,
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  type DescribeAclsRequest,
  type DescribeAclsResponse,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
  type DescribeGroupsRequest,
  type DescribeGroupsResponse,
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsResponse,
  type EndTxnRequest,
  type EndTxnResponse,
  type FetchRequest,
  type FetchResponse,
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type IncrementalAlterConfigsRequest,
  type IncrementalAlterConfigsResponse,
  type InitProducerIdRequest,
  type InitProducerIdResponse,
  type JoinGroupRequest,
  type JoinGroupResponse,
  type KafkaReader,
  type KafkaWriter,
  type LeaveGroupRequest,
  type LeaveGroupResponse,
  type ListGroupsRequest,
  type ListGroupsResponse,
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  type MetadataRequest,
  type MetadataResponse,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
  type ProduceRequest,
  type ProduceResponse,
  readAddOffsetsToTxnResponse,
  readAddPartitionsToTxnResponse,
  readAlterShareGroupOffsetsResponse,
  readConsumerGroupDescribeResponse,
  readCreateAclsResponse,
  readCreatePartitionsResponse,
  readCreateTopicsResponse,
  readDeleteAclsResponse,
  readDeleteGroupsResponse,
  readDeleteRecordsResponse,
  readDeleteTopicsResponse,
  readDescribeAclsResponse,
  readDescribeConfigsResponse,
  readDescribeGroupsResponse,
  readDescribeShareGroupOffsetsResponse,
  readEndTxnResponse,
  readFetchResponse,
  readFindCoordinatorResponse,
  readHeartbeatResponse,
  readIncrementalAlterConfigsResponse,
  readInitProducerIdResponse,
  readJoinGroupResponse,
  readLeaveGroupResponse,
  readListGroupsResponse,
  readListOffsetsResponse,
  readMetadataResponse,
  readOffsetCommitResponse,
  readOffsetDeleteResponse,
  readOffsetFetchResponse,
  readProduceResponse,
  readSaslAuthenticateResponse,
  readSaslHandshakeResponse,
  readShareAcknowledgeResponse,
  readShareFetchResponse,
  readShareGroupDescribeResponse,
  readShareGroupHeartbeatResponse,
  readSyncGroupResponse,
  readTxnOffsetCommitResponse,
  type SaslAuthenticateRequest,
  type SaslAuthenticateResponse,
  type SaslHandshakeRequest,
  type SaslHandshakeResponse,
  type ShareAcknowledgeRequest,
  type ShareAcknowledgeResponse,
  type ShareFetchRequest,
  type ShareFetchResponse,
  type ShareGroupDescribeRequest,
  type ShareGroupDescribeResponse,
  type ShareGroupHeartbeatRequest,
  type ShareGroupHeartbeatResponse,
  type SyncGroupRequest,
  type SyncGroupResponse,
  type TxnOffsetCommitRequest,
  type TxnOffsetCommitResponse,
  writeAddOffsetsToTxnRequest,
  writeAddPartitionsToTxnRequest,
  writeAlterShareGroupOffsetsRequest,
  writeConsumerGroupDescribeRequest,
  writeCreateAclsRequest,
  writeCreatePartitionsRequest,
  writeCreateTopicsRequest,
  writeDeleteAclsRequest,
  writeDeleteGroupsRequest,
  writeDeleteRecordsRequest,
  writeDeleteTopicsRequest,
  writeDescribeAclsRequest,
  writeDescribeConfigsRequest,
  writeDescribeGroupsRequest,
  writeDescribeShareGroupOffsetsRequest,
  writeEndTxnRequest,
  writeFetchRequest,
  writeFindCoordinatorRequest,
  writeHeartbeatRequest,
  writeIncrementalAlterConfigsRequest,
  writeInitProducerIdRequest,
  writeJoinGroupRequest,
  writeLeaveGroupRequest,
  writeListGroupsRequest,
  writeListOffsetsRequest,
  writeMetadataRequest,
  writeOffsetCommitRequest,
  writeOffsetDeleteRequest,
  writeOffsetFetchRequest,
  writeProduceRequest,
  writeSaslAuthenticateRequest,
  writeSaslHandshakeRequest,
  writeShareAcknowledgeRequest,
  writeShareFetchRequest,
  writeShareGroupDescribeRequest,
  writeShareGroupHeartbeatRequest,
  writeSyncGroupRequest,
  writeTxnOffsetCommitRequest,
} from '../codec/index.ts'

/** A kind of request with its response. */
export interface KafkaCall<Request, Response> {
  readonly key: number
  readonly name: string
  readonly versionMin: number
  /** The newest version whose fields this client fills. The server may know only older ones. */
  readonly versionMax: number
  write(writer: KafkaWriter, request: Request, version: number): void
  read(reader: KafkaReader, version: number): Response
}

function call<Request, Response>(
  key: number,
  write: KafkaCall<Request, Response>['write'],
  read: KafkaCall<Request, Response>['read'],
  versionMax: number = Number.POSITIVE_INFINITY,
): KafkaCall<Request, Response> {
  const api = apis.get(key)
  if (api === undefined) throw new RangeError(`unknown API ${key}`)
  const { name, versionMin } = api
  return { key, name, versionMin, versionMax: Math.min(versionMax, api.versionMax), write, read }
}

interface Calls {
  readonly describeAcls: KafkaCall<DescribeAclsRequest, DescribeAclsResponse>
  readonly deleteAcls: KafkaCall<DeleteAclsRequest, DeleteAclsResponse>
  readonly createAcls: KafkaCall<CreateAclsRequest, CreateAclsResponse>
  readonly saslHandshake: KafkaCall<SaslHandshakeRequest, SaslHandshakeResponse>
  readonly saslAuthenticate: KafkaCall<SaslAuthenticateRequest, SaslAuthenticateResponse>
  readonly metadata: KafkaCall<MetadataRequest, MetadataResponse>
  readonly produce: KafkaCall<ProduceRequest, ProduceResponse>
  readonly fetch: KafkaCall<FetchRequest, FetchResponse>
  readonly fetchById: KafkaCall<FetchRequest, FetchResponse>
  readonly listOffsets: KafkaCall<ListOffsetsRequest, ListOffsetsResponse>
  readonly initProducerId: KafkaCall<InitProducerIdRequest, InitProducerIdResponse>
  readonly produceInTransaction: KafkaCall<ProduceRequest, ProduceResponse>
  readonly addOffsetsToTxn: KafkaCall<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>
  readonly addPartitionsToTxn: KafkaCall<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>
  readonly endTxn: KafkaCall<EndTxnRequest, EndTxnResponse>
  readonly txnOffsetCommit: KafkaCall<TxnOffsetCommitRequest, TxnOffsetCommitResponse>
  readonly createTopics: KafkaCall<CreateTopicsRequest, CreateTopicsResponse>
  readonly deleteTopics: KafkaCall<DeleteTopicsRequest, DeleteTopicsResponse>
  readonly createPartitions: KafkaCall<CreatePartitionsRequest, CreatePartitionsResponse>
  readonly describeConfigs: KafkaCall<DescribeConfigsRequest, DescribeConfigsResponse>
  readonly alterConfigs: KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>
  readonly findCoordinator: KafkaCall<FindCoordinatorRequest, FindCoordinatorResponse>
  readonly listGroups: KafkaCall<ListGroupsRequest, ListGroupsResponse>
  readonly describeGroups: KafkaCall<DescribeGroupsRequest, DescribeGroupsResponse>
  readonly consumerGroupDescribe: KafkaCall<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>
  readonly deleteGroups: KafkaCall<DeleteGroupsRequest, DeleteGroupsResponse>
  readonly joinGroup: KafkaCall<JoinGroupRequest, JoinGroupResponse>
  readonly syncGroup: KafkaCall<SyncGroupRequest, SyncGroupResponse>
  readonly heartbeat: KafkaCall<HeartbeatRequest, HeartbeatResponse>
  readonly leaveGroup: KafkaCall<LeaveGroupRequest, LeaveGroupResponse>
  readonly offsetFetch: KafkaCall<OffsetFetchRequest, OffsetFetchResponse>
  readonly offsetDelete: KafkaCall<OffsetDeleteRequest, OffsetDeleteResponse>
  readonly offsetCommit: KafkaCall<OffsetCommitRequest, OffsetCommitResponse>
  readonly deleteRecords: KafkaCall<DeleteRecordsRequest, DeleteRecordsResponse>
  readonly shareGroupHeartbeat: KafkaCall<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>
  readonly shareGroupDescribe: KafkaCall<ShareGroupDescribeRequest, ShareGroupDescribeResponse>
  readonly shareFetch: KafkaCall<ShareFetchRequest, ShareFetchResponse>
  readonly shareAcknowledge: KafkaCall<ShareAcknowledgeRequest, ShareAcknowledgeResponse>
  readonly describeShareGroupOffsets: KafkaCall<
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsResponse
  >
  readonly alterShareGroupOffsets: KafkaCall<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>
}

/**
 * The requests that this client sends. Some are limited to a version, because later ones name topics by id, or have one request
 * for several groups.
 */
export const calls: Calls = {
  describeAcls: call(apiKeys.describeAcls, writeDescribeAclsRequest, readDescribeAclsResponse),
  deleteAcls: call(apiKeys.deleteAcls, writeDeleteAclsRequest, readDeleteAclsResponse),
  createAcls: call(apiKeys.createAcls, writeCreateAclsRequest, readCreateAclsResponse),
  saslHandshake: call(apiKeys.saslHandshake, writeSaslHandshakeRequest, readSaslHandshakeResponse),
  saslAuthenticate: call(
    apiKeys.saslAuthenticate,
    writeSaslAuthenticateRequest,
    readSaslAuthenticateResponse,
  ),
  metadata: call(apiKeys.metadata, writeMetadataRequest, readMetadataResponse),
  produce: call(apiKeys.produce, writeProduceRequest, readProduceResponse, 12),
  fetch: call(apiKeys.fetch, writeFetchRequest, readFetchResponse, 12),
  // With a server that lacks version 13, it falls back to the names.
  fetchById: call(apiKeys.fetch, writeFetchRequest, readFetchResponse, 13),
  listOffsets: call(apiKeys.listOffsets, writeListOffsetsRequest, readListOffsetsResponse),
  initProducerId: call(apiKeys.initProducerId, writeInitProducerIdRequest, readInitProducerIdResponse, 5),
  // Later versions belong to the second protocol for transactions (KIP-890), which servers before Kafka 4.0 lack.
  produceInTransaction: call(apiKeys.produce, writeProduceRequest, readProduceResponse, 11),
  addPartitionsToTxn: call(
    apiKeys.addPartitionsToTxn,
    writeAddPartitionsToTxnRequest,
    readAddPartitionsToTxnResponse,
    3,
  ),
  addOffsetsToTxn: call(apiKeys.addOffsetsToTxn, writeAddOffsetsToTxnRequest, readAddOffsetsToTxnResponse, 3),
  endTxn: call(apiKeys.endTxn, writeEndTxnRequest, readEndTxnResponse, 3),
  // Earlier versions do not name the member, so nothing would fence it.
  txnOffsetCommit: {
    ...call(apiKeys.txnOffsetCommit, writeTxnOffsetCommitRequest, readTxnOffsetCommitResponse, 3),
    versionMin: 3,
  },
  createTopics: call(apiKeys.createTopics, writeCreateTopicsRequest, readCreateTopicsResponse),
  deleteTopics: call(apiKeys.deleteTopics, writeDeleteTopicsRequest, readDeleteTopicsResponse, 5),
  createPartitions: call(
    apiKeys.createPartitions,
    writeCreatePartitionsRequest,
    readCreatePartitionsResponse,
  ),
  describeConfigs: call(apiKeys.describeConfigs, writeDescribeConfigsRequest, readDescribeConfigsResponse),
  alterConfigs: call(
    apiKeys.incrementalAlterConfigs,
    writeIncrementalAlterConfigsRequest,
    readIncrementalAlterConfigsResponse,
  ),
  findCoordinator: call(apiKeys.findCoordinator, writeFindCoordinatorRequest, readFindCoordinatorResponse, 3),
  listGroups: call(apiKeys.listGroups, writeListGroupsRequest, readListGroupsResponse),
  describeGroups: call(apiKeys.describeGroups, writeDescribeGroupsRequest, readDescribeGroupsResponse),
  consumerGroupDescribe: call(
    apiKeys.consumerGroupDescribe,
    writeConsumerGroupDescribeRequest,
    readConsumerGroupDescribeResponse,
  ),
  deleteGroups: call(apiKeys.deleteGroups, writeDeleteGroupsRequest, readDeleteGroupsResponse),
  joinGroup: call(apiKeys.joinGroup, writeJoinGroupRequest, readJoinGroupResponse),
  syncGroup: call(apiKeys.syncGroup, writeSyncGroupRequest, readSyncGroupResponse),
  heartbeat: call(apiKeys.heartbeat, writeHeartbeatRequest, readHeartbeatResponse),
  leaveGroup: call(apiKeys.leaveGroup, writeLeaveGroupRequest, readLeaveGroupResponse, 2),
  offsetFetch: call(apiKeys.offsetFetch, writeOffsetFetchRequest, readOffsetFetchResponse, 7),
  offsetDelete: call(apiKeys.offsetDelete, writeOffsetDeleteRequest, readOffsetDeleteResponse),
  offsetCommit: call(apiKeys.offsetCommit, writeOffsetCommitRequest, readOffsetCommitResponse, 9),
  deleteRecords: call(apiKeys.deleteRecords, writeDeleteRecordsRequest, readDeleteRecordsResponse),
  shareGroupHeartbeat: call(
    apiKeys.shareGroupHeartbeat,
    writeShareGroupHeartbeatRequest,
    readShareGroupHeartbeatResponse,
  ),
  shareGroupDescribe: call(
    apiKeys.shareGroupDescribe,
    writeShareGroupDescribeRequest,
    readShareGroupDescribeResponse,
  ),
  shareFetch: call(apiKeys.shareFetch, writeShareFetchRequest, readShareFetchResponse),
  shareAcknowledge: call(
    apiKeys.shareAcknowledge,
    writeShareAcknowledgeRequest,
    readShareAcknowledgeResponse,
  ),
  describeShareGroupOffsets: call(
    apiKeys.describeShareGroupOffsets,
    writeDescribeShareGroupOffsetsRequest,
    readDescribeShareGroupOffsetsResponse,
  ),
  alterShareGroupOffsets: call(
    apiKeys.alterShareGroupOffsets,
    writeAlterShareGroupOffsetsRequest,
    readAlterShareGroupOffsetsResponse,
  ),
}
