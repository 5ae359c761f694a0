import * as codec from '../../codec/index.ts'
import { type ApiVersionsRequest, type ApiVersionsResponse, apiKeys, errorCodes } from '../../codec/index.ts'
import { forbidden } from '../access/index.ts'
import { createAcls, deleteAcls, describeAcls } from './acl-admin.ts'
import { describeCluster, describeTopicPartitions, metadata } from './cluster.ts'
import * as configurations from './configurations.ts'
import * as epochGroups from './epoch-groups.ts'
import { fetchBatches } from './fetch.ts'
import * as groupAdmin from './group-admin.ts'
import {
  describeRefusal,
  memberRefusal,
  ofGroup,
  ofTransaction,
  subscriptionRefusal,
} from './group-guards.ts'
import * as groupOffsets from './group-offsets.ts'
import * as groups from './groups.ts'
import { type GuardedHandler, guardEach, guardTwice, guardWhole, open, withoutRepeats } from './guard.ts'
import { describeLogDirs } from './log-dirs.ts'
import { topicNames, withNewTopics } from './new-topics.ts'
import * as partitions from './partitions.ts'
import { produce } from './produce.ts'
import * as quotaAdmin from './quota-admin.ts'
import { fetchNothing, withConsumerQuota, withProducerQuota } from './quotas.ts'
import { replicaApis } from './replica-apis.ts'
import { saslAuthenticate, saslHandshake } from './sasl.ts'
import { alterUserScramCredentials, describeUserScramCredentials } from './scram-admin.ts'
import { api, groupApi, type Served, type ServedApi } from './served-api.ts'
import { shareAcknowledge } from './share-acknowledge.ts'
import { shareFetch } from './share-fetch.ts'
import * as shareOffsets from './share-offsets.ts'
import * as topics from './topics.ts'
import * as transactionAdmin from './transaction-admin.ts'
import * as transactions from './transactions.ts'

const apiVersions: GuardedHandler<ApiVersionsRequest, ApiVersionsResponse> = open({
  async handle() {
    return apiVersionsResponse(errorCodes.none)
  },
  fail: (_, { errorCode }) => apiVersionsResponse(errorCode),
})

/** The feature that makes clients use the newer protocol of transactions (KIP-890). */
const transactionFeature = { name: 'transaction.version', minVersionLevel: 2, maxVersionLevel: 2 }

/** ShareFetch under the consumer quota. A member that has to wait gets no records, but can still acknowledge some. */
const limitedShareFetch = withConsumerQuota(shareFetch, (call, request) =>
  shareFetch.handle(call, { ...request, maxRecords: 0 }),
)

/**
 * The permission that each request needs. The rules are Kafka's. While there is no access control, every client may do
 * everything.
 */
const guarded = {
  // ---- logins: before them, nobody has a permission
  saslHandshake: open(saslHandshake),
  saslAuthenticate: open(saslAuthenticate),

  // ---- records
  produce: guardWhole(
    guardEach(withProducerQuota(produce), 'topicData', 'responses', (call, { name }) =>
      forbidden(call, 'write', 'topic', name),
    ),
    (call, { transactionalId }) =>
      transactionalId === undefined
        ? undefined
        : forbidden(call, 'write', 'transactional-id', transactionalId),
  ),
  /** The handler checks `read` for each topic itself, because a client may name topics by their ids. */
  fetch: open(withConsumerQuota(fetchBatches, fetchNothing)),
  listOffsets: guardEach(partitions.listOffsets, 'topics', 'topics', (call, { name }) =>
    forbidden(call, 'describe', 'topic', name),
  ),
  offsetForLeaderEpoch: guardEach(partitions.offsetForLeaderEpoch, 'topics', 'topics', (call, { topic }) =>
    forbidden(call, 'describe', 'topic', topic),
  ),
  deleteRecords: guardEach(partitions.deleteRecords, 'topics', 'topics', (call, { name }) =>
    forbidden(call, 'delete', 'topic', name),
  ),

  // ---- transactions
  initProducerId: guardWhole(transactions.initProducerId, (call, { transactionalId }) => {
    if (transactionalId !== undefined) return forbidden(call, 'write', 'transactional-id', transactionalId)
    // Java's producers are idempotent by default, so write permission for any topic is enough to get a producer id.
    return call.permissions.allowsAny('write', 'topic')
      ? undefined
      : forbidden(call, 'idempotent-write', 'cluster')
  }),
  /** All partitions join or none, so the handler needs to know for which topics the client lacks `write`. */
  addPartitionsToTxn: ofTransaction(transactions.addPartitionsToTxn),
  addOffsetsToTxn: ofTransaction(ofGroup(transactions.addOffsetsToTxn)),
  txnOffsetCommit: ofTransaction(
    ofGroup(
      guardEach(transactions.txnOffsetCommit, 'topics', 'topics', (call, { name }) =>
        forbidden(call, 'read', 'topic', name),
      ),
    ),
  ),
  endTxn: ofTransaction(transactions.endTxn),
  /** The handler leaves out the transactions that the client may not describe. */
  listTransactions: open(transactionAdmin.listTransactions),
  describeTransactions: withoutRepeats(
    guardEach(
      transactionAdmin.describeTransactions,
      'transactionalIds',
      'transactionStates',
      (call, transactionalId) => forbidden(call, 'describe', 'transactional-id', transactionalId),
    ),
    'transactionalIds',
  ),
  describeProducers: guardEach(transactionAdmin.describeProducers, 'topics', 'topics', (call, { name }) =>
    forbidden(call, 'read', 'topic', name),
  ),

  // ---- the cluster and its topics
  /** Every client may see the brokers. The handler checks `describe` for topics, and `create` for new ones. */
  metadata: open(metadata),
  describeCluster: open(describeCluster),
  describeTopicPartitions: open(describeTopicPartitions),
  describeLogDirs: guardWhole(describeLogDirs, (call) => forbidden(call, 'describe', 'cluster')),
  createTopics: guardEach(topics.createTopics, 'topics', 'topics', (call, { name }) =>
    topics.creationRefusal(call, name),
  ),
  /** The handler checks `delete` itself, because a client may name topics by their ids. */
  deleteTopics: open(topics.deleteTopics),
  createPartitions: guardEach(topics.createPartitions, 'topics', 'results', (call, { name }) =>
    forbidden(call, 'alter', 'topic', name),
  ),

  // ---- configurations and quotas
  describeConfigs: guardEach(configurations.describeConfigs, 'resources', 'results', (call, resource) =>
    configurations.configurationRefusal(call, 'describe-configs', resource),
  ),
  alterConfigs: guardEach(configurations.alterConfigs, 'resources', 'responses', (call, resource) =>
    configurations.configurationRefusal(call, 'alter-configs', resource),
  ),
  incrementalAlterConfigs: guardEach(
    configurations.incrementalAlterConfigs,
    'resources',
    'responses',
    (call, resource) => configurations.configurationRefusal(call, 'alter-configs', resource),
  ),
  listConfigResources: guardWhole(configurations.listConfigResources, (call) =>
    forbidden(call, 'describe-configs', 'cluster'),
  ),
  describeClientQuotas: guardWhole(quotaAdmin.describeClientQuotas, (call) =>
    forbidden(call, 'describe-configs', 'cluster'),
  ),
  alterClientQuotas: guardWhole(quotaAdmin.alterClientQuotas, (call) =>
    forbidden(call, 'alter-configs', 'cluster'),
  ),

  // ---- groups
  findCoordinator: guardWhole(
    guardEach(groups.findCoordinator, 'coordinatorKeys', 'coordinators', (call, key, { keyType }) =>
      groups.coordinatorRefusal(call, keyType, key),
    ),
    // Older versions have one key and no list.
    (call, { key, keyType }) =>
      call.version < 4 ? groups.coordinatorRefusal(call, keyType, key) : undefined,
  ),
  joinGroup: guardTwice(groups.joinGroup, memberRefusal),
  syncGroup: guardTwice(groups.syncGroup, memberRefusal),
  heartbeat: ofGroup(groups.heartbeat),
  leaveGroup: ofGroup(groups.leaveGroup),
  consumerGroupHeartbeat: ofGroup(
    guardWhole(
      epochGroups.consumerGroupHeartbeat,
      (call, { subscribedTopicNames, subscribedTopicRegex = '' }) =>
        // A pattern needs the permission for all topics: the group matches it once for all members, and cannot leave topics out
        // for one.
        subscriptionRefusal(call, [
          ...(subscribedTopicNames ?? []),
          ...(subscribedTopicRegex === '' ? [] : ['*']),
        ]),
    ),
  ),
  shareGroupHeartbeat: ofGroup(
    guardWhole(epochGroups.shareGroupHeartbeat, (call, { subscribedTopicNames }) =>
      subscriptionRefusal(call, subscribedTopicNames ?? []),
    ),
  ),
  consumerGroupDescribe: withoutRepeats(
    guardEach(epochGroups.consumerGroupDescribe, 'groupIds', 'groups', describeRefusal),
    'groupIds',
  ),
  shareGroupDescribe: withoutRepeats(
    guardEach(epochGroups.shareGroupDescribe, 'groupIds', 'groups', describeRefusal),
    'groupIds',
  ),
  describeGroups: withoutRepeats(
    guardEach(groupAdmin.describeGroups, 'groups', 'groups', describeRefusal),
    'groups',
  ),
  /** The handler leaves out the groups that the client may not describe. */
  listGroups: open(groupAdmin.listGroups),
  deleteGroups: guardEach(groupAdmin.deleteGroups, 'groupsNames', 'results', (call, group) =>
    forbidden(call, 'delete', 'group', group),
  ),

  // ---- offsets of groups
  offsetCommit: ofGroup(
    guardEach(groupOffsets.offsetCommit, 'topics', 'topics', (call, { name }) =>
      forbidden(call, 'read', 'topic', name),
    ),
  ),
  /** The handler leaves out the topics that the client may not describe, or refuses them if the client has named them. */
  offsetFetch: guardWhole(
    guardEach(groupOffsets.offsetFetch, 'groups', 'groups', (call, { groupId }) =>
      describeRefusal(call, groupId),
    ),
    // Older versions have one group and no list.
    (call, { groupId }) => (call.version < 8 ? describeRefusal(call, groupId) : undefined),
  ),
  offsetDelete: guardWhole(
    guardEach(groupOffsets.offsetDelete, 'topics', 'topics', (call, { name }) =>
      forbidden(call, 'read', 'topic', name),
    ),
    (call, { groupId }) => forbidden(call, 'delete', 'group', groupId),
  ),

  // ---- records and offsets of share groups. The handlers refuse topics
  shareFetch: ofGroup(limitedShareFetch),
  shareAcknowledge: ofGroup(shareAcknowledge),
  describeShareGroupOffsets: guardEach(
    shareOffsets.describeShareGroupOffsets,
    'groups',
    'groups',
    (call, { groupId }) => describeRefusal(call, groupId),
  ),
  alterShareGroupOffsets: ofGroup(shareOffsets.alterShareGroupOffsets),
  deleteShareGroupOffsets: guardWhole(shareOffsets.deleteShareGroupOffsets, (call, { groupId }) =>
    forbidden(call, 'delete', 'group', groupId),
  ),

  // ---- users and rules
  describeAcls: guardWhole(describeAcls, (call) => forbidden(call, 'describe', 'cluster')),
  createAcls: guardWhole(createAcls, (call) => forbidden(call, 'alter', 'cluster')),
  deleteAcls: guardWhole(deleteAcls, (call) => forbidden(call, 'alter', 'cluster')),
  describeUserScramCredentials: guardWhole(describeUserScramCredentials, (call) =>
    forbidden(call, 'describe', 'cluster'),
  ),
  alterUserScramCredentials: guardWhole(alterUserScramCredentials, (call) =>
    forbidden(call, 'alter', 'cluster'),
  ),
}

/** All served APIs, by key. docs/reference/compatibility/kafka.md has the same list. */
export const servedApis: ReadonlyMap<number, ServedApi> = new Map(
  [
    api(apiKeys.apiVersions, codec.readApiVersionsRequest, apiVersions, codec.writeApiVersionsResponse),
    api(
      apiKeys.saslHandshake,
      codec.readSaslHandshakeRequest,
      guarded.saslHandshake,
      codec.writeSaslHandshakeResponse,
    ),
    api(
      apiKeys.saslAuthenticate,
      codec.readSaslAuthenticateRequest,
      guarded.saslAuthenticate,
      codec.writeSaslAuthenticateResponse,
    ),
    api(
      apiKeys.describeAcls,
      codec.readDescribeAclsRequest,
      guarded.describeAcls,
      codec.writeDescribeAclsResponse,
    ),
    api(apiKeys.createAcls, codec.readCreateAclsRequest, guarded.createAcls, codec.writeCreateAclsResponse),
    api(apiKeys.deleteAcls, codec.readDeleteAclsRequest, guarded.deleteAcls, codec.writeDeleteAclsResponse),
    api(
      apiKeys.describeUserScramCredentials,
      codec.readDescribeUserScramCredentialsRequest,
      guarded.describeUserScramCredentials,
      codec.writeDescribeUserScramCredentialsResponse,
    ),
    api(
      apiKeys.alterUserScramCredentials,
      codec.readAlterUserScramCredentialsRequest,
      guarded.alterUserScramCredentials,
      codec.writeAlterUserScramCredentialsResponse,
    ),

    api(
      apiKeys.produce,
      codec.readProduceRequest,
      withNewTopics(guarded.produce, ({ topicData }) => topicData.map(({ name }) => name)),
      codec.writeProduceResponse,
    ),
    api(
      apiKeys.fetch,
      codec.readFetchRequest,
      withNewTopics(guarded.fetch, ({ topics }) => topics.map(({ topic }) => topic)),
      codec.writeFetchResponse,
    ),
    api(
      apiKeys.listOffsets,
      codec.readListOffsetsRequest,
      withNewTopics(guarded.listOffsets, topicNames),
      codec.writeListOffsetsResponse,
    ),
    api(
      apiKeys.offsetForLeaderEpoch,
      codec.readOffsetForLeaderEpochRequest,
      guarded.offsetForLeaderEpoch,
      codec.writeOffsetForLeaderEpochResponse,
    ),
    groupApi(
      apiKeys.initProducerId,
      codec.readInitProducerIdRequest,
      guarded.initProducerId,
      codec.writeInitProducerIdResponse,
    ),
    groupApi(
      apiKeys.addPartitionsToTxn,
      codec.readAddPartitionsToTxnRequest,
      guarded.addPartitionsToTxn,
      codec.writeAddPartitionsToTxnResponse,
    ),
    groupApi(
      apiKeys.addOffsetsToTxn,
      codec.readAddOffsetsToTxnRequest,
      guarded.addOffsetsToTxn,
      codec.writeAddOffsetsToTxnResponse,
    ),
    groupApi(
      apiKeys.txnOffsetCommit,
      codec.readTxnOffsetCommitRequest,
      guarded.txnOffsetCommit,
      codec.writeTxnOffsetCommitResponse,
    ),
    groupApi(apiKeys.endTxn, codec.readEndTxnRequest, guarded.endTxn, codec.writeEndTxnResponse),
    groupApi(
      apiKeys.listTransactions,
      codec.readListTransactionsRequest,
      guarded.listTransactions,
      codec.writeListTransactionsResponse,
    ),
    groupApi(
      apiKeys.describeTransactions,
      codec.readDescribeTransactionsRequest,
      guarded.describeTransactions,
      codec.writeDescribeTransactionsResponse,
    ),
    api(
      apiKeys.describeProducers,
      codec.readDescribeProducersRequest,
      guarded.describeProducers,
      codec.writeDescribeProducersResponse,
    ),

    api(
      apiKeys.metadata,
      codec.readMetadataRequest,
      withNewTopics(guarded.metadata, topicNames),
      codec.writeMetadataResponse,
    ),
    api(
      apiKeys.describeCluster,
      codec.readDescribeClusterRequest,
      guarded.describeCluster,
      codec.writeDescribeClusterResponse,
    ),
    api(
      apiKeys.describeTopicPartitions,
      codec.readDescribeTopicPartitionsRequest,
      withNewTopics(guarded.describeTopicPartitions, topicNames),
      codec.writeDescribeTopicPartitionsResponse,
    ),

    api(
      apiKeys.describeLogDirs,
      codec.readDescribeLogDirsRequest,
      guarded.describeLogDirs,
      codec.writeDescribeLogDirsResponse,
    ),

    api(
      apiKeys.createTopics,
      codec.readCreateTopicsRequest,
      guarded.createTopics,
      codec.writeCreateTopicsResponse,
    ),
    api(
      apiKeys.deleteTopics,
      codec.readDeleteTopicsRequest,
      guarded.deleteTopics,
      codec.writeDeleteTopicsResponse,
    ),
    api(
      apiKeys.createPartitions,
      codec.readCreatePartitionsRequest,
      withNewTopics(guarded.createPartitions, topicNames),
      codec.writeCreatePartitionsResponse,
    ),
    api(
      apiKeys.deleteRecords,
      codec.readDeleteRecordsRequest,
      withNewTopics(guarded.deleteRecords, topicNames),
      codec.writeDeleteRecordsResponse,
    ),
    ...replicaApis,
    api(
      apiKeys.describeConfigs,
      codec.readDescribeConfigsRequest,
      guarded.describeConfigs,
      codec.writeDescribeConfigsResponse,
    ),
    api(
      apiKeys.alterConfigs,
      codec.readAlterConfigsRequest,
      guarded.alterConfigs,
      codec.writeAlterConfigsResponse,
    ),
    api(
      apiKeys.incrementalAlterConfigs,
      codec.readIncrementalAlterConfigsRequest,
      guarded.incrementalAlterConfigs,
      codec.writeIncrementalAlterConfigsResponse,
    ),
    api(
      apiKeys.listConfigResources,
      codec.readListConfigResourcesRequest,
      guarded.listConfigResources,
      codec.writeListConfigResourcesResponse,
    ),
    api(
      apiKeys.describeClientQuotas,
      codec.readDescribeClientQuotasRequest,
      guarded.describeClientQuotas,
      codec.writeDescribeClientQuotasResponse,
    ),
    api(
      apiKeys.alterClientQuotas,
      codec.readAlterClientQuotasRequest,
      guarded.alterClientQuotas,
      codec.writeAlterClientQuotasResponse,
    ),

    groupApi(
      apiKeys.findCoordinator,
      codec.readFindCoordinatorRequest,
      guarded.findCoordinator,
      codec.writeFindCoordinatorResponse,
    ),
    groupApi(apiKeys.joinGroup, codec.readJoinGroupRequest, guarded.joinGroup, codec.writeJoinGroupResponse),
    groupApi(apiKeys.syncGroup, codec.readSyncGroupRequest, guarded.syncGroup, codec.writeSyncGroupResponse),
    groupApi(apiKeys.heartbeat, codec.readHeartbeatRequest, guarded.heartbeat, codec.writeHeartbeatResponse),
    groupApi(
      apiKeys.leaveGroup,
      codec.readLeaveGroupRequest,
      guarded.leaveGroup,
      codec.writeLeaveGroupResponse,
    ),
    groupApi(
      apiKeys.consumerGroupHeartbeat,
      codec.readConsumerGroupHeartbeatRequest,
      guarded.consumerGroupHeartbeat,
      codec.writeConsumerGroupHeartbeatResponse,
    ),
    groupApi(
      apiKeys.consumerGroupDescribe,
      codec.readConsumerGroupDescribeRequest,
      guarded.consumerGroupDescribe,
      codec.writeConsumerGroupDescribeResponse,
    ),
    groupApi(
      apiKeys.offsetCommit,
      codec.readOffsetCommitRequest,
      withNewTopics(guarded.offsetCommit, topicNames),
      codec.writeOffsetCommitResponse,
    ),
    groupApi(
      apiKeys.offsetFetch,
      codec.readOffsetFetchRequest,
      guarded.offsetFetch,
      codec.writeOffsetFetchResponse,
    ),
    groupApi(
      apiKeys.offsetDelete,
      codec.readOffsetDeleteRequest,
      guarded.offsetDelete,
      codec.writeOffsetDeleteResponse,
    ),
    groupApi(
      apiKeys.listGroups,
      codec.readListGroupsRequest,
      guarded.listGroups,
      codec.writeListGroupsResponse,
    ),
    groupApi(
      apiKeys.describeGroups,
      codec.readDescribeGroupsRequest,
      guarded.describeGroups,
      codec.writeDescribeGroupsResponse,
    ),
    groupApi(
      apiKeys.deleteGroups,
      codec.readDeleteGroupsRequest,
      guarded.deleteGroups,
      codec.writeDeleteGroupsResponse,
    ),

    groupApi(
      apiKeys.shareGroupHeartbeat,
      codec.readShareGroupHeartbeatRequest,
      guarded.shareGroupHeartbeat,
      codec.writeShareGroupHeartbeatResponse,
    ),
    groupApi(
      apiKeys.shareGroupDescribe,
      codec.readShareGroupDescribeRequest,
      guarded.shareGroupDescribe,
      codec.writeShareGroupDescribeResponse,
    ),
    api(apiKeys.shareFetch, codec.readShareFetchRequest, guarded.shareFetch, codec.writeShareFetchResponse),
    api(
      apiKeys.shareAcknowledge,
      codec.readShareAcknowledgeRequest,
      guarded.shareAcknowledge,
      codec.writeShareAcknowledgeResponse,
    ),
    groupApi(
      apiKeys.describeShareGroupOffsets,
      codec.readDescribeShareGroupOffsetsRequest,
      guarded.describeShareGroupOffsets,
      codec.writeDescribeShareGroupOffsetsResponse,
    ),
    groupApi(
      apiKeys.alterShareGroupOffsets,
      codec.readAlterShareGroupOffsetsRequest,
      guarded.alterShareGroupOffsets,
      codec.writeAlterShareGroupOffsetsResponse,
    ),
    groupApi(
      apiKeys.deleteShareGroupOffsets,
      codec.readDeleteShareGroupOffsetsRequest,
      guarded.deleteShareGroupOffsets,
      codec.writeDeleteShareGroupOffsetsResponse,
    ),
  ].map((served) => [served.key, served]),
)

/** The requests that a client may send before it has authenticated. */
export const loginApis: ReadonlySet<number> = new Set([
  apiKeys.apiVersions,
  apiKeys.saslHandshake,
  apiKeys.saslAuthenticate,
])

/**
 * Produce is served from version 3 on. It is advertised from 0 on, as Kafka does: older versions of librdkafka look for the
 * versions in which compression began, and would not compress.
 */
const advertisedVersionMin: ReadonlyMap<number, number> = new Map([[apiKeys.produce, 0]])

function apiVersionsResponse(errorCode: number): ApiVersionsResponse {
  // A client that asked in an unknown version only needs to know which versions this request has.
  const listed = [...servedApis.values()].filter(
    ({ key }) => errorCode === errorCodes.none || key === apiKeys.apiVersions,
  )
  return {
    errorCode,
    apiKeys: listed
      .sort((left, right) => left.key - right.key)
      .map(({ key, versionMin, versionMax }) => ({
        apiKey: key,
        minVersion: advertisedVersionMin.get(key) ?? versionMin,
        maxVersion: versionMax,
      })),
    throttleTimeMs: 0,
    supportedFeatures: [{ name: transactionFeature.name, minVersion: 0, maxVersion: 2 }],
    finalizedFeaturesEpoch: 0,
    finalizedFeatures: [transactionFeature],
    zkMigrationReady: false,
  }
}

/**
 * The response to ApiVersions in a version that this server does not know. It has the shape of version 0, which all clients can
 * read.
 */
export const unknownApiVersions: Served = {
  response: apiVersionsResponse(errorCodes.unsupportedVersion),
  write(writer) {
    codec.writeApiVersionsResponse(writer, apiVersionsResponse(errorCodes.unsupportedVersion), 0)
  },
}
