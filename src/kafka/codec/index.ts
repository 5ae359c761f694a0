/**
 * kafka/codec: the messages of the Kafka protocol. The server reads requests and writes responses; clients do the reverse.
 *
 * Terms
 * - An *API* is a kind of request with its response, such as Produce. It has a key and versions.
 * - A *flexible* version has variable-length sizes and *tagged fields*: optional ones at the end of each struct.
 * - A *record batch* is what producers send, the log stores and consumers receive.
 * - A *frame* is a message with its size in front, as it is sent.
 *
 * How a server uses it
 * - Request: `reader = new KafkaReader(bytes after the size)`, `header = readRequestHeader(reader)`, check the version with
 *   `apis`, then for example `readProduceRequest(reader, header.apiVersion)`.
 * - Response: `writer.begin()`, `writeResponseHeader(writer, header)`, then for example `writeProduceResponse(writer, response,
 *   header.apiVersion)`. `writer.finish()` returns the bytes to send.
 * - `reader.readSlice` and `writer.writeInSlices` do the same with pauses, for messages that may have many elements.
 *
 * Invariants
 * 1. The only error of a reader is `frame-malformed`, with the name of the field. A reader never reads outside of its input,
 *    and checks each length before it allocates. A message has at most 200,000 array elements.
 * 2. A field that a version lacks has its default when it is read. A writer leaves it out; a request whose meaning would
 *    change is refused with `invalid-argument`.
 * 3. Unknown tagged fields and bytes after a message are ignored, as in Kafka.
 * 4. Every int64 is a number: offsets, ids and times are far below 2^53. A larger value loses precision.
 * 5. Byte fields are read as views of the input. Record batches are written by reference: do not change them until sent.
 * 6. No record beyond `record-limits` becomes an object.
 *
 * Files in reading order: messages.txt (the table of all messages), one generated file for each of its sections, reader,
 * writer, header, record-batch, record-limits, record-cursor, partitioner, error-codes, acl-numbers.
 * tools/generate-kafka-codec.ts generates. With `--compare JAR` it checks the table against Kafka's own definitions in a jar of
 * org.apache.kafka:kafka-clients.
 *
 * Sources: the protocol guide of Apache Kafka 4.2, and the message definitions of 3.9 and 4.2.
 */

export { aclNumbers, nameOfNumber } from './acl-numbers.ts'
export type { CreateAclsRequestCreation, DescribeAclsResponseResource } from './acls.ts'
export { type Api, apiKeys, apis } from './apis.ts'
export type {
  AcknowledgementBatch,
  CurrentLeader,
  DescribedAssignment,
  NodeEndpoint,
  QuotaEntity,
} from './common.ts'
export type {
  DescribeConfigsRequestResource,
  DescribeConfigsResponseConfig,
  DescribeConfigsResponseResource,
  IncrementalAlterConfigsRequestConfig,
} from './configs.ts'
export { errorCodes } from './error-codes.ts'
export type {
  FetchRequestPartition,
  FetchRequestTopic,
  FetchResponseAbortedTransaction,
  FetchResponsePartition,
} from './fetch.ts'
export type { FindCoordinatorResponseCoordinator, JoinGroupResponseMember } from './group.ts'
export type {
  DescribeGroupsResponseGroup,
  DescribeGroupsResponseMember,
  ListGroupsResponseGroup,
} from './group-admin.ts'
export {
  type RequestHeader,
  readRequestHeader,
  readResponseHeader,
  writeRequestHeader,
  writeResponseHeader,
} from './header.ts'
export type { MetadataRequestTopic, MetadataResponsePartition, MetadataResponseTopic } from './metadata.ts'
export type {
  OffsetCommitRequestPartition,
  OffsetFetchRequestTopic,
  OffsetFetchResponsePartition,
  OffsetFetchResponseTopic,
} from './offsets.ts'
export { partitionOfKey } from './partitioner.ts'
export type {
  CreatePartitionsRequestTopic,
  DeleteRecordsRequestPartition,
  DeleteRecordsResponsePartition,
  DescribeLogDirsResponseTopic,
} from './partitions.ts'
export type {
  ListOffsetsRequestPartition,
  ListOffsetsResponsePartition,
  OffsetForLeaderEpochRequestPartition,
  OffsetForLeaderEpochResponsePartition,
  ProduceRequestPartition,
  ProduceResponsePartition,
  ProduceResponseRecordError,
} from './produce.ts'
export type {
  AlterClientQuotasRequestEntry,
  AlterClientQuotasRequestOperation,
  AlterClientQuotasResponseEntry,
  DescribeClientQuotasRequestComponent,
} from './quotas.ts'
export { elementsPerSlice, KafkaReader } from './reader.ts'
export type {
  AlterPartitionReassignmentsRequestPartition,
  AlterPartitionReassignmentsRequestTopic,
  ListPartitionReassignmentsResponsePartition,
} from './reassignments.ts'
export {
  type BatchHeader,
  type BatchOptions,
  baseOffsetOf,
  batchFormat,
  batchFormatOf,
  batchHeaderBytes,
  batchSize,
  checkProducedBatch,
  compressionCodec,
  copyRecord,
  emptyBatch,
  isChecksumRight,
  type KafkaRecord,
  lastOffsetOf,
  maxTimestampOf,
  type NewRecord,
  type ProduceLimits,
  RecordDecoder,
  type RecordHeader,
  readBatchHeader,
  readMarker,
  readRecords,
  setLogAppendTime,
  setMaxTimestamp,
  splitBatches,
  stampBatch,
  type TransactionMarker,
  withoutTransaction,
  withRecords,
  writeBatch,
  writeBatchHeader,
  writeMarker,
} from './record-batch.ts'
export { RecordCursor } from './record-cursor.ts'
export { headersMax, headersProblem } from './record-limits.ts'
export { type RecordParts, RecordsWriter } from './records-writer.ts'
export type { AlterUserScramCredentialsRequestUpsertion } from './scram.ts'
export type { ShareFetchRequestTopic, ShareFetchResponsePartition } from './share-fetch.ts'
export type {
  DescribeShareGroupOffsetsRequestGroup,
  DescribeShareGroupOffsetsResponseGroup,
  DescribeShareGroupOffsetsResponsePartition,
} from './share-offsets.ts'
export type {
  CreateTopicsRequestTopic,
  CreateTopicsResponseTopic,
  DeleteTopicsResponseTopic,
} from './topics.ts'
export type {
  DescribeProducersResponsePartition,
  DescribeTransactionsResponseTopic,
  DescribeTransactionsResponseTransaction,
} from './transaction-admin.ts'
export { zeroUuid } from './uuid.ts'
export { type Frame, KafkaWriter } from './writer.ts'

// The exports below are generated from messages.txt by tools/generate-kafka-codec.ts.

export {
  type CreateAclsRequest,
  type CreateAclsResponse,
  type DeleteAclsRequest,
  type DeleteAclsResponse,
  type DescribeAclsRequest,
  type DescribeAclsResponse,
  readCreateAclsRequest,
  readCreateAclsResponse,
  readDeleteAclsRequest,
  readDeleteAclsResponse,
  readDescribeAclsRequest,
  readDescribeAclsResponse,
  writeCreateAclsRequest,
  writeCreateAclsResponse,
  writeDeleteAclsRequest,
  writeDeleteAclsResponse,
  writeDescribeAclsRequest,
  writeDescribeAclsResponse,
} from './acls.ts'
export {
  type DescribeClusterRequest,
  type DescribeClusterResponse,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  readDescribeClusterRequest,
  readDescribeClusterResponse,
  readDescribeTopicPartitionsRequest,
  readDescribeTopicPartitionsResponse,
  writeDescribeClusterRequest,
  writeDescribeClusterResponse,
  writeDescribeTopicPartitionsRequest,
  writeDescribeTopicPartitionsResponse,
} from './cluster.ts'
export {
  type AlterConfigsRequest,
  type AlterConfigsResponse,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
  type IncrementalAlterConfigsRequest,
  type IncrementalAlterConfigsResponse,
  type ListConfigResourcesRequest,
  type ListConfigResourcesResponse,
  readAlterConfigsRequest,
  readAlterConfigsResponse,
  readDescribeConfigsRequest,
  readDescribeConfigsResponse,
  readIncrementalAlterConfigsRequest,
  readIncrementalAlterConfigsResponse,
  readListConfigResourcesRequest,
  readListConfigResourcesResponse,
  writeAlterConfigsRequest,
  writeAlterConfigsResponse,
  writeDescribeConfigsRequest,
  writeDescribeConfigsResponse,
  writeIncrementalAlterConfigsRequest,
  writeIncrementalAlterConfigsResponse,
  writeListConfigResourcesRequest,
  writeListConfigResourcesResponse,
} from './configs.ts'
export {
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  readConsumerGroupDescribeRequest,
  readConsumerGroupDescribeResponse,
  readConsumerGroupHeartbeatRequest,
  readConsumerGroupHeartbeatResponse,
  writeConsumerGroupDescribeRequest,
  writeConsumerGroupDescribeResponse,
  writeConsumerGroupHeartbeatRequest,
  writeConsumerGroupHeartbeatResponse,
} from './consumer-group.ts'
export {
  type ElectLeadersRequest,
  type ElectLeadersResponse,
  readElectLeadersRequest,
  readElectLeadersResponse,
  writeElectLeadersRequest,
  writeElectLeadersResponse,
} from './elections.ts'
export {
  type FetchRequest,
  type FetchResponse,
  readFetchRequest,
  readFetchResponse,
  writeFetchRequest,
  writeFetchResponse,
} from './fetch.ts'
export {
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type JoinGroupRequest,
  type JoinGroupResponse,
  type LeaveGroupRequest,
  type LeaveGroupResponse,
  readFindCoordinatorRequest,
  readFindCoordinatorResponse,
  readHeartbeatRequest,
  readHeartbeatResponse,
  readJoinGroupRequest,
  readJoinGroupResponse,
  readLeaveGroupRequest,
  readLeaveGroupResponse,
  readSyncGroupRequest,
  readSyncGroupResponse,
  type SyncGroupRequest,
  type SyncGroupResponse,
  writeFindCoordinatorRequest,
  writeFindCoordinatorResponse,
  writeHeartbeatRequest,
  writeHeartbeatResponse,
  writeJoinGroupRequest,
  writeJoinGroupResponse,
  writeLeaveGroupRequest,
  writeLeaveGroupResponse,
  writeSyncGroupRequest,
  writeSyncGroupResponse,
} from './group.ts'
export {
  type DeleteGroupsRequest,
  type DeleteGroupsResponse,
  type DescribeGroupsRequest,
  type DescribeGroupsResponse,
  type ListGroupsRequest,
  type ListGroupsResponse,
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  readDeleteGroupsRequest,
  readDeleteGroupsResponse,
  readDescribeGroupsRequest,
  readDescribeGroupsResponse,
  readListGroupsRequest,
  readListGroupsResponse,
  readOffsetDeleteRequest,
  readOffsetDeleteResponse,
  writeDeleteGroupsRequest,
  writeDeleteGroupsResponse,
  writeDescribeGroupsRequest,
  writeDescribeGroupsResponse,
  writeListGroupsRequest,
  writeListGroupsResponse,
  writeOffsetDeleteRequest,
  writeOffsetDeleteResponse,
} from './group-admin.ts'
export {
  type AlterReplicaLogDirsRequest,
  type AlterReplicaLogDirsResponse,
  readAlterReplicaLogDirsRequest,
  readAlterReplicaLogDirsResponse,
  writeAlterReplicaLogDirsRequest,
  writeAlterReplicaLogDirsResponse,
} from './log-dirs.ts'
export {
  type ApiVersionsRequest,
  type ApiVersionsResponse,
  type MetadataRequest,
  type MetadataResponse,
  readApiVersionsRequest,
  readApiVersionsResponse,
  readMetadataRequest,
  readMetadataResponse,
  writeApiVersionsRequest,
  writeApiVersionsResponse,
  writeMetadataRequest,
  writeMetadataResponse,
} from './metadata.ts'
export {
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
  readOffsetCommitRequest,
  readOffsetCommitResponse,
  readOffsetFetchRequest,
  readOffsetFetchResponse,
  writeOffsetCommitRequest,
  writeOffsetCommitResponse,
  writeOffsetFetchRequest,
  writeOffsetFetchResponse,
} from './offsets.ts'
export {
  type CreatePartitionsRequest,
  type CreatePartitionsResponse,
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
  readCreatePartitionsRequest,
  readCreatePartitionsResponse,
  readDeleteRecordsRequest,
  readDeleteRecordsResponse,
  readDescribeLogDirsRequest,
  readDescribeLogDirsResponse,
  writeCreatePartitionsRequest,
  writeCreatePartitionsResponse,
  writeDeleteRecordsRequest,
  writeDeleteRecordsResponse,
  writeDescribeLogDirsRequest,
  writeDescribeLogDirsResponse,
} from './partitions.ts'
export {
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
  type ProduceRequest,
  type ProduceResponse,
  readListOffsetsRequest,
  readListOffsetsResponse,
  readOffsetForLeaderEpochRequest,
  readOffsetForLeaderEpochResponse,
  readProduceRequest,
  readProduceResponse,
  writeListOffsetsRequest,
  writeListOffsetsResponse,
  writeOffsetForLeaderEpochRequest,
  writeOffsetForLeaderEpochResponse,
  writeProduceRequest,
  writeProduceResponse,
} from './produce.ts'
export {
  type AlterClientQuotasRequest,
  type AlterClientQuotasResponse,
  type DescribeClientQuotasRequest,
  type DescribeClientQuotasResponse,
  readAlterClientQuotasRequest,
  readAlterClientQuotasResponse,
  readDescribeClientQuotasRequest,
  readDescribeClientQuotasResponse,
  writeAlterClientQuotasRequest,
  writeAlterClientQuotasResponse,
  writeDescribeClientQuotasRequest,
  writeDescribeClientQuotasResponse,
} from './quotas.ts'
export {
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionReassignmentsResponse,
  type ListPartitionReassignmentsRequest,
  type ListPartitionReassignmentsResponse,
  readAlterPartitionReassignmentsRequest,
  readAlterPartitionReassignmentsResponse,
  readListPartitionReassignmentsRequest,
  readListPartitionReassignmentsResponse,
  writeAlterPartitionReassignmentsRequest,
  writeAlterPartitionReassignmentsResponse,
  writeListPartitionReassignmentsRequest,
  writeListPartitionReassignmentsResponse,
} from './reassignments.ts'
export {
  readSaslAuthenticateRequest,
  readSaslAuthenticateResponse,
  readSaslHandshakeRequest,
  readSaslHandshakeResponse,
  type SaslAuthenticateRequest,
  type SaslAuthenticateResponse,
  type SaslHandshakeRequest,
  type SaslHandshakeResponse,
  writeSaslAuthenticateRequest,
  writeSaslAuthenticateResponse,
  writeSaslHandshakeRequest,
  writeSaslHandshakeResponse,
} from './sasl.ts'
export {
  type AlterUserScramCredentialsRequest,
  type AlterUserScramCredentialsResponse,
  type DescribeUserScramCredentialsRequest,
  type DescribeUserScramCredentialsResponse,
  readAlterUserScramCredentialsRequest,
  readAlterUserScramCredentialsResponse,
  readDescribeUserScramCredentialsRequest,
  readDescribeUserScramCredentialsResponse,
  writeAlterUserScramCredentialsRequest,
  writeAlterUserScramCredentialsResponse,
  writeDescribeUserScramCredentialsRequest,
  writeDescribeUserScramCredentialsResponse,
} from './scram.ts'
export {
  readShareAcknowledgeRequest,
  readShareAcknowledgeResponse,
  readShareFetchRequest,
  readShareFetchResponse,
  type ShareAcknowledgeRequest,
  type ShareAcknowledgeResponse,
  type ShareFetchRequest,
  type ShareFetchResponse,
  writeShareAcknowledgeRequest,
  writeShareAcknowledgeResponse,
  writeShareFetchRequest,
  writeShareFetchResponse,
} from './share-fetch.ts'
export {
  readShareGroupDescribeRequest,
  readShareGroupDescribeResponse,
  readShareGroupHeartbeatRequest,
  readShareGroupHeartbeatResponse,
  type ShareGroupDescribeRequest,
  type ShareGroupDescribeResponse,
  type ShareGroupHeartbeatRequest,
  type ShareGroupHeartbeatResponse,
  writeShareGroupDescribeRequest,
  writeShareGroupDescribeResponse,
  writeShareGroupHeartbeatRequest,
  writeShareGroupHeartbeatResponse,
} from './share-group.ts'
export {
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsResponse,
  type DeleteShareGroupOffsetsRequest,
  type DeleteShareGroupOffsetsResponse,
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsResponse,
  readAlterShareGroupOffsetsRequest,
  readAlterShareGroupOffsetsResponse,
  readDeleteShareGroupOffsetsRequest,
  readDeleteShareGroupOffsetsResponse,
  readDescribeShareGroupOffsetsRequest,
  readDescribeShareGroupOffsetsResponse,
  writeAlterShareGroupOffsetsRequest,
  writeAlterShareGroupOffsetsResponse,
  writeDeleteShareGroupOffsetsRequest,
  writeDeleteShareGroupOffsetsResponse,
  writeDescribeShareGroupOffsetsRequest,
  writeDescribeShareGroupOffsetsResponse,
} from './share-offsets.ts'
export {
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  readCreateTopicsRequest,
  readCreateTopicsResponse,
  readDeleteTopicsRequest,
  readDeleteTopicsResponse,
  writeCreateTopicsRequest,
  writeCreateTopicsResponse,
  writeDeleteTopicsRequest,
  writeDeleteTopicsResponse,
} from './topics.ts'
export {
  type DescribeProducersRequest,
  type DescribeProducersResponse,
  type DescribeTransactionsRequest,
  type DescribeTransactionsResponse,
  type ListTransactionsRequest,
  type ListTransactionsResponse,
  readDescribeProducersRequest,
  readDescribeProducersResponse,
  readDescribeTransactionsRequest,
  readDescribeTransactionsResponse,
  readListTransactionsRequest,
  readListTransactionsResponse,
  writeDescribeProducersRequest,
  writeDescribeProducersResponse,
  writeDescribeTransactionsRequest,
  writeDescribeTransactionsResponse,
  writeListTransactionsRequest,
  writeListTransactionsResponse,
} from './transaction-admin.ts'
export {
  type AddOffsetsToTxnRequest,
  type AddOffsetsToTxnResponse,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type EndTxnRequest,
  type EndTxnResponse,
  type InitProducerIdRequest,
  type InitProducerIdResponse,
  readAddOffsetsToTxnRequest,
  readAddOffsetsToTxnResponse,
  readAddPartitionsToTxnRequest,
  readAddPartitionsToTxnResponse,
  readEndTxnRequest,
  readEndTxnResponse,
  readInitProducerIdRequest,
  readInitProducerIdResponse,
  readTxnOffsetCommitRequest,
  readTxnOffsetCommitResponse,
  type TxnOffsetCommitRequest,
  type TxnOffsetCommitResponse,
  writeAddOffsetsToTxnRequest,
  writeAddOffsetsToTxnResponse,
  writeAddPartitionsToTxnRequest,
  writeAddPartitionsToTxnResponse,
  writeEndTxnRequest,
  writeEndTxnResponse,
  writeInitProducerIdRequest,
  writeInitProducerIdResponse,
  writeTxnOffsetCommitRequest,
  writeTxnOffsetCommitResponse,
} from './transactions.ts'
