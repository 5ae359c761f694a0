import type { Logger, Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { type DegradationCause, decodeCauses, Episodes, severityOf } from './degradation-rules.ts'
import { Isolation } from './isolation.ts'
import { SlowDisk } from './slow-disk.ts'

interface DegradationOptions {
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'log' | 'avoidAsLeaders'>
  readonly cluster: Pick<Cluster, 'gossip' | 'nodes' | 'liveness'>
  readonly time: Time
  readonly logger: Logger
}

const gossipKey = 'sick'

/** Tracks whether this node is degraded, and which others are. */
export class Degradation {
  readonly isolation: Isolation
  /** What the budget has found. */
  shortages: readonly DegradationCause[] = []
  /** The settled causes for which this node hands over, if another is less degraded. */
  causes: readonly DegradationCause[] = []
  readonly #options: DegradationOptions
  readonly #self: NodeId
  readonly #disk: SlowDisk
  readonly #episodes = new Episodes()
  /** What the processes of each live member have announced. */
  #byMember: ReadonlyMap<NodeId, readonly DegradationCause[]> = new Map()
  readonly #logged = new Set<DegradationCause>()

  constructor(options: DegradationOptions) {
    const { node, cluster } = options
    this.#options = options
    this.#self = node.group.nodeId
    this.#disk = new SlowDisk(node.log)
    this.isolation = new Isolation({ ...cluster, self: this.#self })
  }

  /** This very process has been cut off for some seconds. */
  get isIsolated(): boolean {
    return this.causes.includes('cut-off') && this.isolation.problem !== undefined
  }

  get isDiskHung(): boolean {
    return this.#disk.isHung
  }

  /**
   * Whether this node's disk is slow, while a majority of the members with each of its roles have fast ones. That cannot hold for
   * all nodes at once.
   */
  get isSlowerThanOthers(): boolean {
    if (!this.causes.includes('slow-disk')) return false
    const { nodes } = this.#options.cluster
    const { role, roles = [] } = nodes.get(this.#self) ?? {}
    const voters = nodes.all().flatMap((node) => (node.role === 'voter' ? node.id : []))
    const alike = [...(role === 'voter' ? [voters] : []), ...roles.map((own) => nodes.membersWith(own))]
    const isFast = (id: NodeId): boolean => this.#byMember.get(id)?.includes('slow-disk') === false
    return alike.length > 0 && alike.every((members) => 2 * members.filter(isFast).length > members.length)
  }

  /** Called twice a second. */
  check(): void {
    const { node, cluster, time } = this.#options
    const { gossip, nodes } = cluster
    const self = this.#self
    const announced = new Map([...gossip.heard(gossipKey)].map(([id, text]) => [id, decodeCauses(text)]))
    this.causes = this.#episodes.update(this.#findCauses(announced), time.monotonicMs())
    const own = this.#episodes.announced
    if (own.join() !== (gossip.told(gossipKey) ?? '')) {
      gossip.tell(gossipKey, own.join())
      // Gossip alone can take longer than a cause takes to settle. Others would hand over to this node meanwhile.
      gossip.push()
    }
    this.#log(own)

    const byMember = new Map<NodeId, readonly DegradationCause[]>()
    for (const [id, causes] of announced.set(self, own)) {
      const member = nodes.memberOf(id)
      byMember.set(member, [...(byMember.get(member) ?? []), ...causes])
    }
    this.#byMember = byMember
    node.avoidAsLeaders({
      ownSeverity: severityOf(this.causes),
      severityOf: (id) => severityOf(byMember.get(nodes.memberOf(id)) ?? []),
    })
  }

  #findCauses(announced: ReadonlyMap<NodeId, readonly DegradationCause[]>): readonly DegradationCause[] {
    this.#disk.check()
    this.isolation.check()
    // A main process counts as cut off if one of its role processes is. It would otherwise keep leading the groups that cannot
    // move there, at ports that were meant for minutes.
    const [, ...roleProcesses] = this.#options.cluster.nodes.processesOf(this.#self)
    const isCutOff =
      this.isolation.problem !== undefined ||
      roleProcesses.some((id) => announced.get(id)?.includes('cut-off'))
    return [
      ...this.shortages,
      ...(this.#disk.isSlow ? (['slow-disk'] as const) : []),
      ...(isCutOff ? (['cut-off'] as const) : []),
    ]
  }

  /** One line when a cause has settled, and one when the node may lead again. */
  #log(announced: readonly DegradationCause[]): void {
    const { logger } = this.#options
    for (const cause of this.causes) {
      if (!this.#logged.has(cause)) logger.log('warn', 'node-sick', { cause })
      this.#logged.add(cause)
    }
    for (const cause of this.#logged) {
      if (announced.includes(cause)) continue
      this.#logged.delete(cause)
      logger.log('info', 'sickness-over', { cause })
    }
  }
}
