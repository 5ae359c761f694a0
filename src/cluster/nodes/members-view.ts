import type { NodeId } from '../../base/util/index.ts'
import type { GossipMember } from '../liveness/index.ts'
import type { NodeTable } from './node-table.ts'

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

const unseen = { state: 'unknown', stateSeconds: 0, suspicionHundredths: 0, startedMs: 0, entries: [] }

/** Data members come last, with name and URLs, and also if gossip has not heard of them. */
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
    .filter(({ role }) => role === 'data')
    .map(({ id, name, peerUrls, clientUrls }) => {
      const member = seen.find((other) => other.id === id) ?? { id, ...unseen }
      const own = [
        { name: 'name', value: name },
        { name: 'peers', value: peerUrls.join() },
        ...(clientUrls.length > 0 ? [{ name: 'clients', value: clientUrls.join() }] : []),
      ]
      return { ...member, entries: [...member.entries, ...own] }
    })
  const others = seen.filter(({ id }) => data.every((member) => member.id !== id))
  return { coordinator, members: [...others, ...data] }
}
