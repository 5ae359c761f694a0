import type { Time } from '../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  compareIds,
  isQuorateError,
  type NodeId,
  noNode,
  QuorateError,
} from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import type { Alarm } from './node.ts'

export interface ClusterAlarmsOptions {
  readonly group: Pick<Group<unknown>, 'nodeId' | 'leader' | 'askLeader' | 'members'>
  readonly time: Pick<Time, 'monotonicMs'>
  /** The current alarms of this member. */
  own(): readonly Alarm['kind'][]
}

/** A report that is older than this is ignored, because the member's alarms may have changed since. */
const reportLifeMs = 5_000
const version = 1
const bits = { noSpace: 1, corrupt: 2 } as const satisfies Record<Alarm['kind'], number>
const kinds: readonly Alarm['kind'][] = ['noSpace', 'corrupt']
const reportBytes = 9

interface Report {
  /** Bit set, see `bits`. */
  readonly alarms: number
  readonly receivedMs: number
}

/**
 * The alarms of all members. An alarm is a state that a member detects in itself, and it ends with its cause. So each member
 * reports its alarms to the leader, which responds with those of all members. They are not in the log, because a member with a
 * full disk could not write there. Examples of the format are in docs/internals/formats/peers.md.
 *
 *   request   u8 version = 1 | u8 kind = 3 | u64 member | u8 alarms (1 no space, 2 corrupt)
 *   response  varint count | count x (u64 member | u8 alarms), only members with alarms
 */
export class ClusterAlarms {
  readonly #options: ClusterAlarmsOptions
  /** The last report of each other member that has alarms. */
  readonly #reports = new Map<NodeId, Report>()

  constructor(options: ClusterAlarmsOptions) {
    this.#options = options
  }

  /** The current alarms of this member and the last reports of the others, ordered by member id. */
  list(): readonly Alarm[] {
    const { group, time } = this.#options
    const oldestMs = time.monotonicMs() - reportLifeMs
    const members = new Set(group.members().map(({ id }) => id))
    const others = [...this.#reports]
      .filter(([id, { receivedMs }]) => receivedMs >= oldestMs && members.has(id))
      .flatMap(([id, { alarms }]) => alarmsOf(id, alarms))
    return [...this.#own(), ...others].sort((left, right) => compareIds(left.memberId, right.memberId))
  }

  /**
   * Sends this member's alarms to the leader and stores the response. Returns false without a response: there is no leader, this
   * member is the leader, or the leader has a version without this RPC. The earlier reports stay valid until they expire.
   */
  async exchange(timeoutMs: number): Promise<boolean> {
    const { group } = this.#options
    if (group.leader === noNode || group.leader === group.nodeId) return false
    try {
      const response = await group.askLeader(encodeRequest(group.nodeId, maskOf(this.#own())), { timeoutMs })
      this.#storeAll(decodeResponse(response))
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
  }

  /** Runs on the leader: stores the alarms of a member and returns those of all. */
  respond(request: Uint8Array): Uint8Array {
    const { id, alarms } = decodeRequest(request)
    if (id !== this.#options.group.nodeId) this.#store(id, alarms)
    return encodeResponse(this.list())
  }

  #own(): Alarm[] {
    const { group, own } = this.#options
    return own().map((kind) => ({ memberId: group.nodeId, kind }))
  }

  #storeAll(reports: readonly { readonly id: NodeId; readonly alarms: number }[]): void {
    this.#reports.clear()
    for (const { id, alarms } of reports) if (id !== this.#options.group.nodeId) this.#store(id, alarms)
  }

  #store(id: NodeId, alarms: number): void {
    const { group, time } = this.#options
    const isMember = group.members().some((member) => member.id === id)
    if (alarms === 0 || !isMember) this.#reports.delete(id)
    else this.#reports.set(id, { alarms, receivedMs: time.monotonicMs() })
  }
}

function maskOf(alarms: readonly Alarm[]): number {
  return alarms.reduce((mask, { kind }) => mask | bits[kind], 0)
}

/** Returns the alarms in a bit set. Ignores unknown bits, which later versions may use. */
function alarmsOf(memberId: NodeId, mask: number): Alarm[] {
  return kinds.filter((kind) => (mask & bits[kind]) !== 0).map((kind) => ({ memberId, kind }))
}

function encodeRequest(id: NodeId, alarms: number): Uint8Array {
  const writer = new ByteWriter(2 + reportBytes)
  writer.u8(version)
  writer.u8(rpcKinds.alarms)
  writer.u64(id)
  writer.u8(alarms)
  return writer.copy()
}

function decodeRequest(bytes: Uint8Array): { id: NodeId; alarms: number } {
  const reader = new ByteReader(bytes)
  reader.raw(2)
  const report = { id: reader.u64(), alarms: reader.u8() }
  reader.finish('an alarm question')
  return report
}

function encodeResponse(alarms: readonly Alarm[]): Uint8Array {
  const masks = new Map<NodeId, number>()
  for (const { memberId, kind } of alarms) masks.set(memberId, (masks.get(memberId) ?? 0) | bits[kind])
  const writer = new ByteWriter(5 + reportBytes * masks.size)
  writer.varint(masks.size)
  for (const [id, mask] of masks) {
    writer.u64(id)
    writer.u8(mask)
  }
  return writer.copy()
}

function decodeResponse(bytes: Uint8Array): { id: NodeId; alarms: number }[] {
  const reader = new ByteReader(bytes)
  const count = reader.varint()
  if (reader.remaining !== count * reportBytes) {
    throw new QuorateError('frame-malformed', 'an alarm answer has a wrong length')
  }
  return Array.from({ length: count }, () => ({ id: reader.u64(), alarms: reader.u8() }))
}
