import type { NodeId } from '../../base/util/index.ts'
import type { Liveness } from '../../cluster/liveness/index.ts'
import type { ClusterNode, NodeTable } from '../../cluster/nodes/index.ts'

export interface IsolationOptions {
  readonly self: NodeId
  readonly nodes: Pick<NodeTable, 'all' | 'get'>
  readonly liveness: Pick<Liveness, 'isInContact' | 'mayRun' | 'updateWitnessed' | 'voters'>
}

/**
 * Whether a data node or a role process is cut off: it reaches no other member's replicas of one of its roles.
 *
 * Members that are down do not count, because the node is then the best that clients have. A voter is never cut off in this
 * sense: it proves contact by a linearizable read.
 */
export class Isolation {
  readonly #options: IsolationOptions

  constructor(options: IsolationOptions) {
    this.#options = options
  }

  /** Why the node cannot serve Kafka and Redis clients, if so. These need the other replicas of its groups, but not the core. */
  get problem(): string | undefined {
    const { self, nodes, liveness } = this.#options
    const reachesNone = (): boolean =>
      !nodes.all().some(({ id, roles }) => roles.length > 0 && liveness.isInContact(id))
    if (liveness.voters?.isLost === true && reachesNone()) return 'this data node reaches no other node'
    const running = this.#unreached().filter(({ id, partOf }) => liveness.mayRun(partOf ?? id))
    if (running.length === 0) return undefined
    const names = running.map(({ name }) => name).sort()
    return `it is cut off from ${names.join(', ')}: open their peer ports, and ${nodes.get(self)?.peerUrls.join(', ')}`
  }

  /** Called twice a second. */
  check(): void {
    this.#options.liveness.updateWitnessed(this.#unreached().length > 0)
  }

  /** Returns the other members' processes for each of this node's roles in which it reaches none of them. */
  #unreached(): readonly ClusterNode[] {
    const { self, nodes, liveness } = this.#options
    const own = nodes.get(self)
    if (own === undefined || liveness.voters === undefined) return []
    const others = nodes.all().filter(({ id, partOf }) => (partOf ?? id) !== (own.partOf ?? self))
    const unreached = (own.isRetired ? own.roles : own.heldRoles).flatMap((role) => {
      const holders = others.filter(({ heldRoles }) => heldRoles.includes(role))
      return holders.some(({ id }) => liveness.isInContact(id)) ? [] : holders
    })
    return [...new Set(unreached)]
  }
}
