import type { NodeId } from '../../base/util/index.ts'
import type { CoreCalls } from '../../cluster/feed/index.ts'
import type { Liveness } from '../../cluster/liveness/index.ts'
import type { ClusterNode, NodeTable } from '../../cluster/nodes/index.ts'

export interface IsolationOptions {
  readonly self: NodeId
  readonly nodes: Pick<NodeTable, 'all' | 'get'>
  readonly liveness: Pick<Liveness, 'isInContact' | 'contactsOf'>
  /** The connection to the core, which only a data node or a role process has. A voter proves contact by a linearizable read. */
  readonly coreCalls: Pick<CoreCalls, 'isLost'> | undefined
}

/**
 * Whether a data node or a role process is cut off: it reaches no other member's replicas of one of its roles.
 *
 * If those members are down, the node is the best that clients have. So it asks a witness whether they run: its main process, or
 * else a voter.
 */
export class Isolation {
  readonly #options: IsolationOptions
  /** The nodes that the witness reaches. Undefined until it has been asked about the current loss of contact. */
  #witnessed: ReadonlySet<NodeId> | undefined
  #isAsking = false

  constructor(options: IsolationOptions) {
    this.#options = options
  }

  /** Why the node cannot serve Kafka and Redis clients, if so. These need the other replicas of its groups, but not the core. */
  get problem(): string | undefined {
    const { self, nodes, coreCalls, liveness } = this.#options
    const reachesNone = (): boolean =>
      !nodes.all().some(({ id, roles }) => roles.length > 0 && liveness.isInContact(id))
    if (coreCalls?.isLost === true && reachesNone()) return 'this data node reaches no other node'
    const running = this.#unreached().filter(({ id, partOf }) => this.#witnessed?.has(partOf ?? id) !== false)
    if (running.length === 0) return undefined
    const names = running.map(({ name }) => name).sort()
    return `it is cut off from ${names.join(', ')}: open their peer ports, and ${nodes.get(self)?.peerUrls.join(', ')}`
  }

  /** Called twice a second. */
  check(): void {
    if (this.#unreached().length === 0) this.#witnessed = undefined
    else if (!this.#isAsking) void this.#askWitness()
  }

  /** Returns the other members' processes for each of this node's roles in which it reaches none of them. */
  #unreached(): readonly ClusterNode[] {
    const { self, nodes, coreCalls, liveness } = this.#options
    const own = nodes.get(self)
    if (own === undefined || coreCalls === undefined) return []
    const others = nodes.all().filter(({ id, partOf }) => (partOf ?? id) !== (own.partOf ?? self))
    const unreached = (own.isRetired ? own.roles : own.heldRoles).flatMap((role) => {
      const holders = others.filter(({ heldRoles }) => heldRoles.includes(role))
      return holders.some(({ id }) => liveness.isInContact(id)) ? [] : holders
    })
    return [...new Set(unreached)]
  }

  async #askWitness(): Promise<void> {
    const { self, nodes, liveness } = this.#options
    const witness =
      nodes.get(self)?.partOf ??
      nodes.all().find(({ id, role }) => role === 'voter' && liveness.isInContact(id))?.id
    this.#isAsking = true
    this.#witnessed = new Set(witness === undefined ? [] : await liveness.contactsOf(witness))
    this.#isAsking = false
  }
}
