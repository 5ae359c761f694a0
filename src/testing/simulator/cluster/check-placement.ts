import { cancelledReason } from '../../../cluster/controller/index.ts'
import type { RaftView } from '../../../replication/raft/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import type { Violation } from '../checkers/index.ts'
import { topicName } from '../clients/index.ts'
import type { ClusterNode } from './cluster-node.ts'
import type { PlacedServers } from './placed-servers.ts'

export const placementPromises = {
  copies: 'placement: a group never has fewer voters than wanted',
  leader: 'placement: a term of a group has one leader',
  history: 'placement: all replicas of a group commit the same entries',
  epoch: "placement: a partition's leader epoch does not fall with a split",
  rest: 'placement: the cluster comes to rest after the faults',
} as const

/** Partition files and snapshots, with the number of their group. */
const groupFiles = /\/topics\/(\d+)\/|\/snapshots\/([0-9a-f]{8})-/

/** Watches the replicas of the placed groups. */
export class PlacementChecker {
  readonly violations: Violation[] = []
  readonly #servers: PlacedServers
  readonly #copies: number
  readonly #leaders = new Map<string, string>()
  readonly #chains = new Map<string, number>()
  /** The lowest and the highest leader epoch that any node has shown for a partition, by the group that held it. */
  readonly #epochs = new Map<number, Map<number, { lowest: number; highest: number }>>()

  constructor(servers: PlacedServers, copies: number) {
    this.#servers = servers
    this.#copies = copies
  }

  observe(node: ClusterNode): void {
    for (const { number, group } of this.#servers.at(node)?.cluster.replicas.all ?? [])
      if (group.raftView !== undefined) this.check(node.name, number, group.raftView)
    const broker = this.#servers.at(node)?.broker
    const topic = broker?.topic(topicName)
    if (broker === undefined || topic === undefined) return
    for (const [partition, group] of topic.partitions.entries()) {
      const { broker: leader, epoch } = broker.leaderOf(topic, partition)
      if (leader !== undefined) this.#checkEpoch(partition, group, epoch)
    }
  }

  /** Checks that the epochs of a partition's groups do not overlap after a split: clients take the highest for the newest. */
  #checkEpoch(partition: number, group: number, epoch: number): void {
    const shown = this.#epochs.get(partition) ?? new Map<number, { lowest: number; highest: number }>()
    const { lowest = epoch, highest = epoch } = shown.get(group) ?? {}
    const own = { lowest: Math.min(lowest, epoch), highest: Math.max(highest, epoch) }
    this.#epochs.set(partition, shown.set(group, own))
    for (const [other, range] of shown) {
      if (other !== group && range.lowest <= own.highest && own.lowest <= range.highest)
        this.#report(
          placementPromises.epoch,
          `groups ${other} and ${group} overlap in partition ${partition}`,
        )
    }
  }

  check(
    name: string,
    group: number,
    raft: Pick<RaftView, 'role' | 'term' | 'commitIndex' | 'configuration' | 'endAt'>,
  ): void {
    const { role, term, commitIndex, configuration } = raft
    const chain = raft.endAt(commitIndex)?.chain
    if (chain !== undefined && isOther(this.#chains, `${group} ${commitIndex}`, chain))
      this.#report(placementPromises.history, `${name} differs at ${commitIndex} of group ${group}`)
    if (role !== 'leader') return
    if (isOther(this.#leaders, `${group} ${term}`, name))
      this.#report(placementPromises.leader, `${name} is the second in term ${term} of group ${group}`)
    const count = configuration.voters.length
    if (count < this.#copies) this.#report(placementPromises.copies, `group ${group} has ${count} at ${name}`)
  }

  /** Describes what keeps these nodes from being at rest, or returns undefined if they are. */
  unrest(nodes: readonly ClusterNode[]): string | undefined {
    for (const node of nodes) {
      const wired = this.#servers.at(node)
      const problem = wired === undefined ? 'does not run' : (unrestAt(wired) ?? leftOversAt(wired, node))
      if (problem !== undefined) return `${node.name} ${problem}`
    }
    return undefined
  }

  #report(promise: string, facts: string): void {
    if (this.violations.every((known) => known.promise !== promise)) this.violations.push({ promise, facts })
  }
}

function unrestAt({
  cluster: { placements, replicas, directory, nodes },
  node,
}: WiredNode): string | undefined {
  const self = node.group.nodeId
  for (const { named } of replicas.named)
    if (placements.get(named.number) === undefined) return `has no placement for group ${named.number}`
  for (const { number, epoch, voters, former, split, reason } of placements.all()) {
    const replica = replicas.get(number)?.group
    if (former !== undefined || split !== undefined) return `sees group ${number} move or split`
    if (!voters.includes(directory.locate(number).leader)) return `knows no leader of group ${number}`
    if (!voters.includes(self)) continue
    // A node may have been removed since the drain began. After a cancellation, the planner leaves the group alone.
    const hasSpace = nodes.all().filter(({ isDraining }) => !isDraining).length >= voters.length
    if (hasSpace && reason !== cancelledReason && nodes.get(self)?.isDraining === true)
      return `is drained, and has group ${number}`
    const own = replica?.replicas
    const isSame = own?.voters.length === voters.length && own.voters.every((id) => voters.includes(id))
    if (!isSame || own.epoch !== epoch || own.learners.length > 0)
      return `lacks epoch ${epoch} of group ${number}`
  }
  return undefined
}

function leftOversAt({ cluster, node }: WiredNode, { machine }: ClusterNode): string | undefined {
  const isForeign = (group: number): boolean =>
    cluster.placements.get(group)?.voters.includes(node.group.nodeId) === false
  const stored = node.storedGroups.find(isForeign)
  if (stored !== undefined) return `still has group ${stored}`
  const left = machine.disk.paths('cached').find((path) => {
    const [, decimal, hex = '0'] = groupFiles.exec(path) ?? []
    return isForeign(decimal === undefined ? Number.parseInt(hex, 16) : Number(decimal))
  })
  return left && `still has ${left}`
}

/** Whether the value differs from the first one for this key, which it records. */
function isOther<Value>(known: Map<string, Value>, key: string, value: Value): boolean {
  if (!known.has(key)) known.set(key, value)
  return known.get(key) !== value
}
