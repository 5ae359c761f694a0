import { formatId, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type GrpcCall, GrpcError, type GrpcMethod, grpcStatus } from '../../net/grpc/index.ts'
import {
  type AlarmMember,
  alarmAction,
  alarmType,
  decodeAlarmRequest,
  decodeDowngradeRequest,
  decodeHashKVRequest,
  decodeMoveLeaderRequest,
  downgradeAction,
  encodeAlarmResponse,
  encodeHashKVResponse,
  encodeHashResponse,
  encodeHeaderResponse,
  encodeStatusResponse,
} from '../codec/index.ts'
import { everyKey, plainRange } from '../mvcc/index.ts'
import { hashOfState, KeyHash } from './key-hash.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import { requireRoot } from './method-rules.ts'
import {
  headerAt,
  inSlices,
  isLearner,
  localRules,
  readRules,
  streaming,
  unary,
  waitOptions,
  writeRules,
} from './methods.ts'
import type { Alarm, EtcdNode } from './node.ts'
import { otherProblems } from './problems.ts'
import { streamSnapshot } from './snapshot-stream.ts'

/** etcdserverpb.Maintenance. Most methods concern only the member that receives the call. */
export function maintenanceService(node: EtcdNode, monitor: LeaderMonitor): [string, GrpcMethod][] {
  const service = '/etcdserverpb.Maintenance'
  return [
    [`${service}/Status`, unary(node, localRules, () => status(node))],
    [`${service}/Alarm`, unary(node, writeRules, (bytes, call) => alarm(node, bytes, call))],
    [`${service}/Defragment`, unary(node, readRules, (_, call) => defragment(node, call))],
    [`${service}/Hash`, unary(node, readRules, (_, call) => hash(node, call))],
    [`${service}/HashKV`, unary(node, readRules, (bytes, call) => hashKv(node, bytes, call))],
    [
      `${service}/Snapshot`,
      streaming(node, localRules, monitor, (stream, fail) => streamSnapshot(node, stream, fail)),
    ],
    [`${service}/MoveLeader`, unary(node, writeRules, (bytes, call) => moveLeader(node, bytes, call))],
    [`${service}/Downgrade`, unary(node, writeRules, (bytes) => downgrade(bytes))],
  ]
}

function status(node: EtcdNode): Uint8Array {
  const { group, core, maintenance, options } = node
  const state = group.status()
  const sizes = maintenance.sizes()
  const errors = maintenance
    .alarms()
    .map((raised) => `memberID:${raised.memberId} alarm:${alarmName(raised)} `)
  if (state.leader === 0n) errors.unshift('etcdserver: no leader')
  return encodeStatusResponse({
    header: headerAt(node, core.revision),
    version: options.version,
    dbSize: sizes.total,
    leader: state.leader,
    raftIndex: state.commitIndex,
    raftTerm: state.term,
    raftAppliedIndex: state.appliedIndex,
    errors: [...errors, ...otherProblems(state.problems)],
    dbSizeInUse: sizes.inUse,
    isLearner: isLearner(node),
    storageVersion: options.storageVersion,
    dbSizeQuota: sizes.quota,
    downgradeInfo: { enabled: false, targetVersion: '' },
  })
}

/**
 * A member raises its alarms itself (full disk, corrupt state), and they end when the cause is gone. So clients cannot raise
 * an alarm. Disarming checks whether the cause is gone: the response has the alarms that ended, as in etcd, and an active
 * alarm makes the call fail.
 */
async function alarm(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const request = decodeAlarmRequest(bytes)
  if (request.action !== alarmAction.get) await requireRoot(node, call)
  const activeAlarms = ({ memberId, alarm: type }: AlarmMember = request): AlarmMember[] =>
    node.maintenance
      .alarms()
      .map(alarmMessage)
      .filter((one) => memberId === 0n || memberId === one.memberId)
      .filter((one) => type === alarmType.none || type === one.alarm)
  const response = (alarms: AlarmMember[]): Uint8Array =>
    encodeAlarmResponse({ header: headerAt(node, node.core.revision), alarms })
  switch (request.action) {
    case alarmAction.get:
      // As in etcd, the list has the alarms of all members, whatever member the request names.
      return response(activeAlarms({ ...request, memberId: 0n }))
    case alarmAction.activate:
      throw new QuorateError('unimplemented', 'only the member itself can raise an alarm')
    case alarmAction.deactivate: {
      const before = activeAlarms()
      if (before.length > 0) await node.maintenance.settleAlarms?.()
      const [active] = activeAlarms()
      if (active === undefined) return response(before)
      throw new GrpcError(grpcStatus.failedPrecondition, activeAlarmText(active))
    }
    default:
      throw unknownMethod()
  }
}

function activeAlarmText({ memberId, alarm: type }: AlarmMember): string {
  const member = `member ${formatId(memberId)}`
  return type === alarmType.noSpace
    ? `quorate: ${member} still has no space; free space on its disk, or compact if it has a quota, and the alarm ends by itself`
    : `quorate: the state of ${member} is still corrupt; the alarm ends by itself when the leader has replaced the state`
}

function alarmMessage(raised: Alarm): AlarmMember {
  return {
    memberId: raised.memberId,
    alarm: raised.kind === 'noSpace' ? alarmType.noSpace : alarmType.corrupt,
  }
}

function alarmName(raised: Alarm): string {
  return raised.kind === 'noSpace' ? 'NOSPACE' : 'CORRUPT'
}

async function defragment(node: EtcdNode, call: GrpcCall): Promise<Uint8Array> {
  await node.maintenance.defragment(waitOptions(node, call).timeoutMs)
  return encodeHeaderResponse({ header: undefined })
}

/** Serves Hash. It covers all stored versions, so a compaction changes the hash. */
function hash(node: EtcdNode, call: GrpcCall): Uint8Array | Promise<Uint8Array> {
  const header = headerAt(node, node.core.revision)
  return inSlices(bulkTurns(node), call, node.core.hash(0), (result) =>
    encodeHashResponse({ header, hash: hashOfState(result.hash) }),
  )
}

function hashKv(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Uint8Array | Promise<Uint8Array> {
  const { revision, compactRevision } = node.core
  const asked = Math.max(decodeHashKVRequest(bytes).revision, 0)
  const hashRevision = asked > 0 ? asked : revision
  const header = headerAt(node, revision)
  const keys = new KeyHash()
  // The revision filter matches every key. It makes the range read the store and not the cached chunks.
  const range = { ...plainRange(everyKey), revision: hashRevision, modRevisionMin: 1 }
  return inSlices(bulkTurns(node), call, node.core.range(range, keys), () =>
    encodeHashKVResponse({
      header,
      hash: keys.value,
      // etcd returns -1 before the first compaction.
      compactRevision: compactRevision === 0 ? -1 : compactRevision,
      hashRevision,
    }),
  )
}

/** Hashing reads the whole store, so it runs with the lowest priority. */
function bulkTurns({ time }: EtcdNode): Parameters<typeof inSlices>[0] {
  return { yieldTurn: () => time.yieldBulkTurn() }
}

async function moveLeader(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const { targetId } = decodeMoveLeaderRequest(bytes)
  try {
    await node.group.transferLeadership(targetId, waitOptions(node, call))
  } catch (error) {
    if (!isQuorateError(error, 'not-leader')) throw error
    const outcome = new Map([['quorate-outcome', 'none']])
    throw new GrpcError(grpcStatus.failedPrecondition, 'etcdserver: not leader', outcome)
  }
  return encodeHeaderResponse({ header: undefined })
}

/** No earlier version of Quorate can read this data, so every target version is invalid. */
function downgrade(bytes: Uint8Array): Uint8Array {
  const { action, version } = decodeDowngradeRequest(bytes)
  if (action === downgradeAction.cancel) {
    throw new GrpcError(grpcStatus.failedPrecondition, 'etcdserver: no inflight downgrade job')
  }
  if (action !== downgradeAction.validate && action !== downgradeAction.enable) throw unknownMethod()
  const text = /^v?\d+\.\d+(\.\d+)?$/.test(version)
    ? 'etcdserver: invalid downgrade target version'
    : 'etcdserver: wrong downgrade target version format'
  throw new GrpcError(grpcStatus.invalidArgument, text)
}

function unknownMethod(): GrpcError {
  return new GrpcError(grpcStatus.unknown, 'etcdserver: unknown method')
}
