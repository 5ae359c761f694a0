import { sleep } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, isQuorateError, type LeaseId, QuorateError } from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import type { CallOptions } from '../../replication/groups/index.ts'
import { encodeCommand } from '../mvcc/index.ts'
import type { EtcdNode } from './node.ts'

/**
 * Only the leader knows the remaining time of leases. Any member can ask it, and it responds without a log entry. Examples of
 * the format are in docs/internals/formats/peers.md.
 *
 *   request   u8 version = 1 | u8 kind (1 renew, 2 remaining) | varint count | count x u64 lease id
 *   response  count x varint: 0 for an unknown lease, else 1 + whole seconds left
 */

export const leasesPerRpcMax = 1024

const version = 1
export type LeaseRpc = 'renew' | 'remaining'
const kinds: Readonly<Record<LeaseRpc, number>> = {
  renew: rpcKinds.renewLeases,
  remaining: rpcKinds.remainingLeases,
}

export type LeaseNode = Pick<EtcdNode, 'group' | 'core' | 'time'>

/** Delay between two attempts while the leader changes. */
const retryDelayMs = 50

/**
 * Returns the seconds left of each lease, or undefined if the leader does not know it. `renew` first restarts the full TTL.
 * Retries while there is no leader. Error: `timeout`.
 */
export async function askAboutLeases(
  node: LeaseNode,
  request: LeaseRpc,
  leases: readonly LeaseId[],
  options: CallOptions,
): Promise<(number | undefined)[]> {
  const { group, time } = node
  const encoded = encodeRequest(request, leases)
  const endMs = time.monotonicMs() + options.timeoutMs
  for (;;) {
    const left = { timeoutMs: Math.max(endMs - time.monotonicMs(), 1) }
    try {
      const response = group.isSettledLeader
        ? await handleLeaseRpc(node, encoded, left)
        : await group.askLeader(encoded, left)
      return decodeResponse(response, leases.length)
    } catch (error) {
      const isRetryable = isQuorateError(
        error,
        'not-leader',
        'no-leader',
        'leader-changed',
        'connect-failed',
        'connection-lost',
      )
      if (!isRetryable) throw error
      if (time.monotonicMs() + retryDelayMs >= endMs) throw new QuorateError('timeout', error.message)
    }
    await sleep(time, retryDelayMs)
  }
}

/**
 * Runs on the leader. The quorum round begins after the request has arrived. So a leader that has been replaced renews
 * nothing. The round also waits until all committed entries are applied, so a lease that is missing here does not exist.
 */
export async function handleLeaseRpc(
  node: LeaseNode,
  bytes: Uint8Array,
  options: CallOptions,
): Promise<Uint8Array> {
  const { kind, leases } = decodeRequest(bytes)
  await node.group.confirmLeadership(options)
  const { term } = node.group
  const response = lookUp(node, kind, leases)
  if (kind === 'renew') await resetCheckpoints(node, leases, { ...options, term })
  const writer = new ByteWriter(leases.length * 3)
  for (const seconds of response) writer.varint(seconds === undefined ? 0 : seconds + 1)
  return writer.copy()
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

function lookUp(node: LeaseNode, kind: LeaseRpc, leases: readonly LeaseId[]): (number | undefined)[] {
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

function encodeRequest(request: LeaseRpc, leases: readonly LeaseId[]): Uint8Array {
  const writer = new ByteWriter(4 + 8 * leases.length)
  writer.u8(version)
  writer.u8(kinds[request])
  writer.varint(leases.length)
  for (const id of leases) writer.u64(id)
  return writer.copy()
}

function decodeRequest(bytes: Uint8Array): { kind: LeaseRpc; leases: LeaseId[] } {
  const reader = new ByteReader(bytes)
  const given = reader.u8()
  if (given !== version) throw new QuorateError('format-unsupported', `lease question of version ${given}`)
  const number = reader.u8()
  const kind = number === kinds.renew ? 'renew' : number === kinds.remaining ? 'remaining' : undefined
  const count = reader.varint()
  if (kind === undefined || count > leasesPerRpcMax || reader.remaining !== 8 * count) {
    throw new QuorateError('frame-malformed', 'a lease question has an unknown kind or a wrong length')
  }
  const leases: LeaseId[] = []
  for (let i = 0; i < count; i++) leases.push(reader.u64())
  return { kind, leases }
}

function decodeResponse(bytes: Uint8Array, count: number): (number | undefined)[] {
  const reader = new ByteReader(bytes)
  const response: (number | undefined)[] = []
  for (let i = 0; i < count; i++) {
    const seconds = reader.varint()
    response.push(seconds === 0 ? undefined : seconds - 1)
  }
  reader.finish('the answer to a lease question')
  return response
}
