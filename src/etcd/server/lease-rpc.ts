import {
  type ByteReader,
  type ByteWriter,
  isQuorateError,
  type LeaseId,
  QuorateError,
} from '../../base/util/index.ts'
import {
  binaryCodec,
  callWithRetries,
  type Method,
  type Registry,
  type Route,
  type RpcKind,
  rpcKinds,
  type Send,
  serve,
} from '../../cluster/rpc/index.ts'
import type { CallOptions } from '../../replication/groups/index.ts'
import { encodeCommand } from '../mvcc/index.ts'
import type { EtcdNode } from './node.ts'

/**
 * Only the leader knows the remaining time of leases. Any member can ask it, and it responds without a log entry. Examples of
 * the format are in docs/internals/formats/peers.md.
 *
 *   request   varint count | count x u64 lease id
 *   response  count x varint: 0 for an unknown lease, else 1 + whole seconds left
 */

export const leasesPerRpcMax = 1024

export type LeaseRpc = 'renew' | 'remaining'

/** The seconds left of each lease, or undefined if the leader does not know it. */
type SecondsLeft = (number | undefined)[]

const methods: Readonly<Record<LeaseRpc, Method<'core-leader', readonly LeaseId[], SecondsLeft>>> = {
  renew: leaseMethod(rpcKinds.renewLeases),
  remaining: leaseMethod(rpcKinds.remainingLeases),
}

export type LeaseNode = Pick<EtcdNode, 'group' | 'core' | 'time'>

/** Delay between two attempts while the leader changes. */
const retryMs = 50

/**
 * Returns the seconds left of each lease, or undefined if the leader does not know it. `renew` first restarts the full TTL.
 * Retries while there is no leader. Errors: `timeout`, `stopped`.
 */
export async function askAboutLeases(
  node: LeaseNode,
  request: LeaseRpc,
  leases: readonly LeaseId[],
  options: CallOptions,
): Promise<SecondsLeft> {
  const { group, time } = node
  const method = methods[request]
  let isStopped = false
  const sendToLeader: Send = async (bytes, { timeoutMs }) => {
    if (!group.isSettledLeader) return await group.askLeader(bytes, { timeoutMs })
    return method.response.encode(await respond(node, request, leases, { timeoutMs }))
  }
  const route: Route<'core-leader'> = {
    target: 'core-leader',
    name: 'the leader',
    time,
    retryMs,
    send: (bytes, sendOptions) =>
      sendToLeader(bytes, sendOptions).catch((error: unknown) => {
        isStopped = isQuorateError(error, 'stopped')
        throw error
      }),
    isStopped: () => isStopped,
  }
  const seconds = await callWithRetries(route, method, leases, { timeoutMs: options.timeoutMs })
  if (seconds.length !== leases.length)
    throw new QuorateError('frame-malformed', 'a lease response has a wrong length')
  return seconds
}

/** Registers the handlers that the leader runs for other members, with its own time limit. */
export function serveLeases(registry: Registry, node: LeaseNode, options: CallOptions): void {
  for (const kind of ['renew', 'remaining'] as const)
    serve(registry, methods[kind], (leases) => respond(node, kind, leases, options))
}

/**
 * Runs on the leader. The quorum round begins after the request has arrived. So a leader that has been replaced renews
 * nothing. The round also waits until all committed entries are applied, so a lease that is missing here does not exist.
 */
async function respond(
  node: LeaseNode,
  kind: LeaseRpc,
  leases: readonly LeaseId[],
  options: CallOptions,
): Promise<SecondsLeft> {
  await node.group.confirmLeadership(options)
  const { term } = node.group
  const response = lookUp(node, kind, leases)
  if (kind === 'renew') await resetCheckpoints(node, leases, { ...options, term })
  return response
}

/**
 * A new leader starts each lease with the remaining time of its last checkpoint. A renewal must survive a change of the
 * leader, so it is confirmed only after the log has reset the checkpoints. If the entry was committed in another term, the
 * next leader may have started with the old checkpoint. Then the renewal fails and is retried there.
 */
async function resetCheckpoints(
  node: LeaseNode,
  leases: readonly LeaseId[],
  { timeoutMs, term }: CallOptions & { readonly term: number },
): Promise<void> {
  const checkpointed = leases.filter((id) => node.core.isCheckpointed(id))
  if (checkpointed.length === 0) return
  const write = {
    kind: 'leaseCheckpoint',
    leases: checkpointed.map((id) => ({ id, remainingSeconds: 0 })),
  } as const
  const command = encodeCommand({ session: undefined, write })
  const proposed = await node.group.propose(command, { timeoutMs }).catch((error: unknown) => {
    if (!isQuorateError(error, 'outcome-unknown', 'leader-wait-timeout')) throw error
    return undefined
  })
  if (proposed?.term !== term)
    throw new QuorateError('leader-changed', 'the renewal was not committed by this leader')
}

function lookUp(node: LeaseNode, kind: LeaseRpc, leases: readonly LeaseId[]): SecondsLeft {
  if (!node.group.isSettledLeader)
    throw new QuorateError('leader-changed', 'another member is the leader now')
  const nowMs = node.time.monotonicMs()
  if (kind === 'remaining') return leases.map((id) => remaining(node, id, nowMs))
  return leases.map((id) => node.core.renewLease(id, nowMs) || undefined)
}

/**
 * Returns the seconds left of a lease, or undefined if it does not exist. Throws `not-leader` between the election and the start
 * of the lease clocks, when the leader does not know them.
 */
function remaining(node: LeaseNode, id: LeaseId, nowMs: number): number | undefined {
  const lease = node.core.leaseTimes(id, nowMs)
  if (lease !== undefined && lease.remainingSeconds === undefined)
    throw new QuorateError('not-leader', 'the lease clocks have not started yet')
  return lease?.remainingSeconds
}

function leaseMethod(kind: RpcKind): Method<'core-leader', readonly LeaseId[], SecondsLeft> {
  return {
    kind,
    target: 'core-leader',
    idempotency: 'safe',
    request: binaryCodec(writeLeases, readLeases),
    response: binaryCodec(writeSeconds, readSeconds),
  }
}

function writeLeases(writer: ByteWriter, leases: readonly LeaseId[]): void {
  writer.varint(leases.length)
  for (const id of leases) writer.u64(id)
}

function readLeases(reader: ByteReader): readonly LeaseId[] {
  const count = reader.varint()
  if (count > leasesPerRpcMax || reader.remaining !== 8 * count)
    throw new QuorateError('frame-malformed', 'a lease request has a wrong length')
  return Array.from({ length: count }, () => reader.u64())
}

function writeSeconds(writer: ByteWriter, all: SecondsLeft): void {
  for (const seconds of all) writer.varint(seconds === undefined ? 0 : seconds + 1)
}

function readSeconds(reader: ByteReader): SecondsLeft {
  const all: SecondsLeft = []
  while (reader.remaining > 0) {
    const seconds = reader.varint()
    all.push(seconds === 0 ? undefined : seconds - 1)
  }
  return all
}
