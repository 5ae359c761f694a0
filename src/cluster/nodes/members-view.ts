import type { NodeId } from '../../base/util/index.ts'
import type { GossipMember } from '../liveness/index.ts'
import type { ClusterNode, NodeTable } from './node-table.ts'

/** The gossip state of all nodes, for the API and `/status`. */
interface MembersView {
  readonly coordinator: NodeId
  readonly members: {
    readonly id: NodeId
    readonly state: string
    readonly stateSeconds: number
    readonly suspicionHundredths: number
    readonly startedMs: number
    readonly entries: { readonly name: string; readonly value: string }[]
  }[]
}

type SeenMember = MembersView['members'][number]

/** The gossip entries with the addresses for clients. */
const protocols = ['kafka', 'redis']
/** The gossip entry in which a role process publishes its name. It tells the process from a member even after its removal. */
export const processEntry = 'process'
const unseen = { state: 'unknown', stateSeconds: 0, suspicionHundredths: 0, startedMs: 0, entries: [] }

/**
 * Returns the gossip state of all members. Data members come last, with name and URLs, even if gossip has not heard of them. Role
 * processes appear only in the entries of their member.
 */
export function membersViewOf(gossip: GossipMember, nodes: NodeTable): MembersView {
  const { coordinator, members } = gossip.report()
  const seen = members.map(({ id, status, statusMs, startedMs, phi, entries }) => ({
    id,
    state: status,
    stateSeconds: Math.floor(statusMs / 1_000),
    suspicionHundredths: Math.round(phi * 100),
    startedMs: startedMs ?? 0,
    entries: [...entries].map(([name, value]) => ({ name, value })),
  }))
  const data = nodes
    .all()
    .filter(({ role, partOf }) => role === 'data' && partOf === undefined)
    .map(({ id, name, peerUrls, clientUrls }) => {
      const member = seen.find((other) => other.id === id) ?? { id, ...unseen }
      const own = [
        { name: 'name', value: name },
        { name: 'peers', value: peerUrls.join() },
        ...(clientUrls.length > 0 ? [{ name: 'clients', value: clientUrls.join() }] : []),
      ]
      return { ...member, entries: [...member.entries, ...own] }
    })
  const others = seen.filter(
    ({ id, entries }) => !entries.some(({ name }) => name === processEntry) && nodes.get(id)?.role !== 'data',
  )
  const byMember = Map.groupBy(nodes.all(), ({ partOf }) => partOf)
  const whole = [...others, ...data].map((member) =>
    withProcesses(member, nodes.get(member.id)?.processes ?? [], byMember.get(member.id) ?? [], seen),
  )
  return { coordinator, members: whole }
}

/** Adds the entry `processes`, such as `kafka-1=alive,redis-1=failed`, and the addresses that these serve for the member. */
function withProcesses(
  member: SeenMember,
  wanted: readonly string[],
  listed: readonly ClusterNode[],
  seen: readonly SeenMember[],
): SeenMember {
  const names = [...new Set([...wanted, ...listed.flatMap(({ process }) => process ?? [])])]
  if (names.length === 0) return member
  const seenOf = (name: string): Omit<SeenMember, 'id'> => {
    const id = listed.find(({ process }) => process === name)?.id
    return seen.find((other) => other.id === id) ?? unseen
  }
  const addressOf = (protocol: string): string => {
    const told = [...wanted.filter((name) => name.startsWith(protocol)).map(seenOf), member].map(
      ({ entries }) => entries.find(({ name }) => name === protocol)?.value ?? 'starting',
    )
    // The first process of a role has the configured port, so the address of another one must not be shown while it starts.
    return told.find((value) => value !== 'none') ?? 'none'
  }
  const entries = [
    ...member.entries.filter(({ name }) => !protocols.includes(name)),
    ...protocols.map((name) => ({ name, value: addressOf(name) })),
    { name: 'processes', value: names.map((name) => `${name}=${seenOf(name).state}`).join() },
  ]
  return { ...member, entries }
}
