import type { NodeId } from '../../base/util/index.ts'
import type { Endpoint } from '../slots/index.ts'

/** What one node knows of the cluster. */
export interface SentinelFacts {
  /** The name by which clients ask for the master. */
  readonly name: string
  readonly self: NodeId
  /**
   * The leader of the consistent databases. `unused`: they have no group yet. `lost`: no leader is known, or it is out of reach.
   */
  readonly leader: NodeId | 'unused' | 'lost'
  readonly term: number
  /** The nodes with a replica of these databases. */
  readonly voters: readonly NodeId[]
  /** Whether database 0 is always writable, so that a node can serve it without a leader. */
  readonly isAlwaysWritable: boolean
  /** The Redis addresses of the nodes, and their Sentinel addresses. */
  readonly servers: readonly Endpoint[]
  readonly sentinels: readonly Endpoint[]
  readonly nowMs: number
}

export interface SentinelView extends Pick<SentinelFacts, 'name' | 'self' | 'term'> {
  /** `electing`: a request for the master should wait. `down`: its client should ask another node. */
  readonly state: 'up' | 'electing' | 'down'
  /** The master. If the state is not `up`, this is the last master, marked as down, or undefined if there never was one. */
  readonly master: Endpoint | undefined
  readonly replicas: readonly Endpoint[]
  /** The other nodes with a Sentinel port. */
  readonly sentinels: readonly Endpoint[]
  readonly quorum: number
  /** The time at which the leader was lost. Undefined while it is not lost. */
  readonly lostMs: number | undefined
}

/** How long a lost leader counts as an election. A node that has no leader for longer is probably cut off from the majority. */
const electionMsMax = 2_000

export function viewOf(facts: SentinelFacts, before: SentinelView | undefined): SentinelView {
  const { name, self, leader, term, voters, nowMs } = facts
  const lostMs = leader === 'lost' ? (before?.lostMs ?? nowMs) : undefined
  const isElecting = lostMs !== undefined && nowMs - lostMs < electionMsMax
  const servers = inOrder(facts.servers)
  const holders = servers.filter(({ id }) => voters.length === 0 || voters.includes(id))
  const canServe = leader !== 'lost' || (facts.isAlwaysWritable && !isElecting)
  const candidates = [...servers.filter(({ id }) => id === leader), ...holders, ...servers]
  const chosen = canServe ? candidates.find(({ isUp }) => isUp) : undefined
  const master = chosen ?? (before?.master && { ...before.master, isUp: false })
  return {
    name,
    self,
    term,
    state: chosen !== undefined ? 'up' : isElecting ? 'electing' : 'down',
    master,
    replicas: holders.filter(({ id }) => id !== master?.id),
    sentinels: inOrder(facts.sentinels).filter(({ id }) => id !== self),
    quorum: Math.floor(voters.length / 2) + 1,
    lostMs,
  }
}

/** Returns `host:port`, which Sentinel also uses as the name of a replica. */
export function placeOf({ host, port }: Endpoint): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

function inOrder(nodes: readonly Endpoint[]): readonly Endpoint[] {
  return nodes.toSorted((one, other) => Number(one.id - other.id))
}
