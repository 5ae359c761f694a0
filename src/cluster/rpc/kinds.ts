/**
 * The numbers are in the messages between nodes, so they never change. A gap may be a number of an older release, so a new kind
 * follows the highest. The first three go to the leader of group 0.
 */
export const rpcKinds = {
  renewLeases: 1,
  remainingLeases: 2,
  alarms: 3,
  report: 4,
  sharedData: 5,
  paxos: 6,
  gossip: 7,
  memberAddress: 8,
  placement: 9,
  forwardedBatch: 10,
  redisBackup: 11,
  redisCall: 13,
  subscriptions: 14,
  redisAdmin: 20,
  redisMode: 21,
  leaders: 22,
  groupCall: 23,
  feed: 24,
  describeNode: 25,
  etcdCall: 26,
  catalogOffer: 27,
  coreSpace: 28,
  accessCount: 29,
  replicaReport: 30,
  controller: 31,
  checkup: 32,
  topicBackup: 42,
  shardAdmin: 38,
  shardMessages: 39,
  shardAddress: 40,
  redisAddress: 43,
  sentinelAddress: 44,
  processHealth: 45,
  processReport: 46,
  replicaCheck: 47,
  clusterVersion: 48,
  contacts: 52,
} as const
export type RpcKind = (typeof rpcKinds)[keyof typeof rpcKinds]

/** The tags of the kind `groupCall`. They never change either. */
export const groupCallTags = { partitionGroup: 1, transferLeadership: 3, redisSettings: 4 } as const
