import * as codec from '../../codec/index.ts'
import { apiKeys } from '../../codec/index.ts'
import { forbidden } from '../access/index.ts'
import { electLeaders } from './elections.ts'
import { guardWhole } from './guard.ts'
import { alterReplicaLogDirs } from './log-dirs.ts'
import { alterPartitionReassignments, listPartitionReassignments } from './reassignments.ts'
import { api, type ServedApi } from './served-api.ts'

/** The APIs that move replicas and leaders. As in Kafka, they need permissions for the cluster, and none for the topics. */
export const replicaApis: readonly ServedApi[] = [
  api(
    apiKeys.alterPartitionReassignments,
    codec.readAlterPartitionReassignmentsRequest,
    guardWhole(alterPartitionReassignments, (call) => forbidden(call, 'alter', 'cluster')),
    codec.writeAlterPartitionReassignmentsResponse,
  ),
  api(
    apiKeys.listPartitionReassignments,
    codec.readListPartitionReassignmentsRequest,
    guardWhole(listPartitionReassignments, (call) => forbidden(call, 'describe', 'cluster')),
    codec.writeListPartitionReassignmentsResponse,
  ),
  api(
    apiKeys.alterReplicaLogDirs,
    codec.readAlterReplicaLogDirsRequest,
    guardWhole(alterReplicaLogDirs, (call) => forbidden(call, 'alter', 'cluster')),
    codec.writeAlterReplicaLogDirsResponse,
  ),
  api(
    apiKeys.electLeaders,
    codec.readElectLeadersRequest,
    guardWhole(electLeaders, (call) => forbidden(call, 'alter', 'cluster')),
    codec.writeElectLeadersResponse,
  ),
]
