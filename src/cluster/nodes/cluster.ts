import { formatId, type NodeId, QuorateError } from '../../base/util/index.ts'
import { GossipMember } from '../liveness/index.ts'
import { type NodeRpc, rpcKinds } from '../rpc/index.ts'
import type { MembersView } from '../../etcd/server/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import type { ServerConfig } from '../../server/main/config.ts'
import type { DataMember } from './data-members.ts'
import type { ServerEnvironment } from '../../server/main/environment.ts'
import { quorateVersion } from '../../server/main/version.ts'

/** Members that are known at the same time, with those that ended. */
const membersMax = 1_000
const questionHead = Uint8Array.of(1, rpcKinds.gossip)

interface GossipParts {
  readonly group: Group<unknown>
  readonly rpc: NodeRpc
  /** Who disappears from this list was removed. */
  readonly members: { readonly listed: readonly NodeId[] }
}

/**
 * All members watch each other by gossip. Their messages are questions of group 0, so they are as safe as the
 * connections between members, and the address of a member is its id. docs/internals/formats/gossip-message.md has the bytes.
 */
export function createGossipMember(
  { dataDirectory, zone, redisSplitRule }: Pick<ServerConfig, 'dataDirectory' | 'zone' | 'redisSplitRule'>,
  environment: Pick<ServerEnvironment, 'disk' | 'time' | 'entropy' | 'logger'>,
  { group, rpc, members }: GossipParts,
): GossipMember {
  const listed = (): readonly NodeId[] => members.listed
  const member = new GossipMember({
    ...environment,
    dataDirectory,
    cluster: group.clusterId,
    id: group.nodeId,
    address: formatId(group.nodeId),
    // Only one side names a coordinator, also if all serve clients.
    splitRule: redisSplitRule === 'keep-all' ? 'keep-majority' : redisSplitRule,
    membersMax,
    seeds: () => listed().map(formatId),
    listed,
    ask: async (address, message, timeoutMs) => {
      const question = new Uint8Array(questionHead.length + message.length)
      question.set(questionHead)
      question.set(message, questionHead.length)
      return await group.askReplica(idOf(address), question, { timeoutMs, isSentOnce: true })
    },
  })
  rpc.handle(rpcKinds.gossip, (question) => member.answer(question.subarray(questionHead.length)))
  member.tell('version', quorateVersion)
  if (zone !== '') member.tell('zone', zone)
  return member
}

function idOf(address: string): NodeId {
  if (!/^[0-9a-f]{16}$/.test(address))
    throw new QuorateError('address-invalid', 'this is not the id of a member')
  return BigInt(`0x${address}`)
}

/** The report of the gossip for clients of the API. It also has data members of whom this member has not heard. */
export function membersViewOf(gossip: GossipMember, dataMembers: readonly DataMember[]): MembersView {
  const { coordinator, members } = gossip.report()
  const seen = members.map(({ id, status, statusMs, startedMs, phi, entries }) => ({
    id,
    state: status as string,
    stateSeconds: Math.floor(statusMs / 1_000),
    suspicionHundredths: Math.round(phi * 100),
    startedMs: startedMs ?? 0,
    entries: [...entries].map(([name, value]) => ({ name, value })),
  }))
  const unseen = { state: 'unknown', stateSeconds: 0, suspicionHundredths: 0, startedMs: 0, entries: [] }
  const kept = dataMembers.map(({ id, name, peerUrls }) => {
    const member = seen.find((other) => other.id === id) ?? { id, ...unseen }
    const entries = [
      ...member.entries,
      { name: 'name', value: name },
      { name: 'peers', value: peerUrls.join() },
    ]
    return { ...member, entries }
  })
  return {
    coordinator,
    members: [...seen.filter(({ id }) => kept.every((other) => other.id !== id)), ...kept],
  }
}
