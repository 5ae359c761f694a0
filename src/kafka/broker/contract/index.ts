/**
 * kafka/broker/contract: what callers see of the broker. All other parts are written against it.
 *
 * Files in reading order: `contract` is the interface. `record-check` says which produced batches it accepts.
 */
export {
  type AddOffsets,
  type Append,
  type Assignments,
  type BacklogStore,
  type Broker,
  type BrokerAddress,
  type Configuration,
  type CoordinatorMap,
  type FoundRecord,
  type GroupStore,
  groupOf,
  type JoinTransaction,
  type NewTopic,
  type OffsetsOfGroup,
  type PartitionLeader,
  type PartitionReplicas,
  partitionName,
  type ReassignmentStore,
  type ReplicaReads,
  type ShareProgress,
  type ShareStore,
  type Topic,
  type TopicConfiguration,
  type TransactionStore,
  topicIdOf,
} from './contract.ts'
export {
  type AcceptedRecords,
  checkRecords,
  type RecordRules,
  type RefusedRecords,
  stepsPerSlice,
} from './record-check.ts'
