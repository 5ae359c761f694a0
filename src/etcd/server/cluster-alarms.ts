import type { Time } from '../../base/io/index.ts'
import {
  type ByteReader,
  type ByteWriter,
  compareIds,
  isQuorateError,
  type NodeId,
  noNode,
  QuorateError,
} from '../../base/util/index.ts'
import { binaryCodec, callOnce, type Method, rpcKinds } from '../../cluster/rpc/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import type { Alarm, MemberAlarms } from './node.ts'

export interface ClusterAlarmsOptions {
  readonly group: Pick<Group<unknown>, 'nodeId' | 'leader' | 'askLeader' | 'members'>
  readonly time: Pick<Time, 'monotonicMs'>
  /** The current alarms of this member. */
  own(): readonly Alarm['kind'][]
}

/** A report that is older than this is ignored, because the member's alarms may have changed since. */
const reportLifeMs = 5_000
const bits = { noSpace: 1, corrupt: 2 } as const satisfies Record<Alarm['kind'], number>
const kinds: readonly Alarm['kind'][] = ['noSpace', 'corrupt']
const reportBytes = 9

export const exchangeAlarms: Method<'core-leader', MemberAlarms, readonly MemberAlarms[]> = {
  kind: rpcKinds.alarms,
  target: 'core-leader',
  idempotency: 'safe',
  request: binaryCodec(writeMember, readRequest),
  response: binaryCodec(writeResponse, readResponse),
}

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
 *   request   u64 member | u8 alarms (1 no space, 2 corrupt)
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
      const own = { id: group.nodeId, alarms: maskOf(this.#own()) }
      this.#storeAll(
        await callOnce((bytes) => group.askLeader(bytes, { timeoutMs }), exchangeAlarms, own, timeoutMs),
      )
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
  }

  /** Runs on the leader: stores the alarms of a member and returns those of all. */
  respond({ id, alarms }: MemberAlarms): readonly MemberAlarms[] {
    if (id !== this.#options.group.nodeId) this.#store(id, alarms)
    const byMember = Map.groupBy(this.list(), ({ memberId }) => memberId)
    return Array.from(byMember, ([member, all]) => ({ id: member, alarms: maskOf(all) }))
  }

  #own(): Alarm[] {
    const { group, own } = this.#options
    return own().map((kind) => ({ memberId: group.nodeId, kind }))
  }

  #storeAll(reports: readonly MemberAlarms[]): void {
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

function writeMember(writer: ByteWriter, { id, alarms }: MemberAlarms): void {
  writer.u64(id)
  writer.u8(alarms)
}

function readRequest(reader: ByteReader): MemberAlarms {
  const report = { id: reader.u64(), alarms: reader.u8() }
  reader.finish('an alarm question')
  return report
}

function writeResponse(writer: ByteWriter, members: readonly MemberAlarms[]): void {
  writer.varint(members.length)
  for (const member of members) writeMember(writer, member)
}

function readResponse(reader: ByteReader): readonly MemberAlarms[] {
  const count = reader.varint()
  if (reader.remaining !== count * reportBytes) {
    throw new QuorateError('frame-malformed', 'an alarm answer has a wrong length')
  }
  return Array.from({ length: count }, () => ({ id: reader.u64(), alarms: reader.u8() }))
}
