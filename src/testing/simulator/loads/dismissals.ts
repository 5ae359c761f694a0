import { emptyBytes, SeededRandom } from '../../../base/util/index.ts'
import type { Acl } from '../../../cluster/auth/index.ts'
import {
  encodeAuthNameRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserChangePasswordRequest,
  encodeAuthUserGrantRoleRequest,
  encodeAuthUserRevokeRoleRequest,
} from '../../../etcd/codec/index.ts'
import type { AccessHistory, Protocol } from '../checkers/index.ts'
import { type ClusterNode, rootPassword, runsOtherCluster, type SimulatedCluster } from '../cluster/index.ts'
import type { AccessChanges } from './access-changes.ts'
import { type GuestClients, guestsName, type Login } from './guest-clients.ts'

/** The role that may write the key `guestsName`. */
export const writerRole = 'writer'

/** The changes that take a permission away, and the protocols in which they do. Roles say nothing about topics. */
const protocolsOf = {
  UserDelete: ['etcd', 'kafka', 'redis'],
  UserChangePassword: ['etcd', 'kafka', 'redis'],
  UserRevokeRole: ['etcd', 'redis'],
  CreateAcls: ['kafka'],
} as const satisfies Record<string, readonly Protocol[]>
type Dismissal = keyof typeof protocolsOf

const dismissalStream = 0xd15a
const employedMsMax = 1_000
const cutOffChance = 0.4
/** How long a node is cut off. It is longer than a change of permissions waits for a node. */
const cutOffMs = 5_000
/** A change that is acknowledged within this time has not given up on any node, even by a fast clock. */
const confirmedMsMax = 2_500

/** The rule for the topic of the guests. */
export function guestRule(user: string, permission: Acl['permission']): Acl {
  const topic = { resource: 'topic', pattern: 'literal', name: guestsName } as const
  return { ...topic, principal: `User:${user}`, host: '*', operation: 'write', permission }
}

/**
 * Creates one user after the other, lets it write at all nodes in all protocols, and takes its permission away. The user then
 * tries to write everywhere again, at the moment of the acknowledgement. Before some dismissals, a node is cut off.
 */
export class Dismissals {
  readonly history: AccessHistory = { prohibitions: [], writes: [] }
  readonly #cluster: SimulatedCluster
  readonly #changes: AccessChanges
  readonly #guests: GuestClients
  readonly #random: SeededRandom

  constructor(cluster: SimulatedCluster, changes: AccessChanges, guests: GuestClients, seed: number) {
    this.#cluster = cluster
    this.#changes = changes
    this.#guests = guests
    this.#random = new SeededRandom(seed ^ dismissalStream)
  }

  /** Runs the rounds. Call it once access control is on. A cluster whose members are all back has at least one round. */
  async run(): Promise<void> {
    const [cluster, changes] = [this.#cluster, this.#changes]
    const isOver = (): boolean => changes.isLate || (changes.isEnding && cluster.hasAbsentMember)
    do {
      if (isOver()) return
    } while (!(await this.#enableEverywhere()))
    // Kafka is left out, because the load of the topic is anonymous.
    this.#prohibit(undefined, 'AuthEnable', ['etcd', 'redis'])
    for (let round = 1; !isOver() && (round === 1 || !changes.isEnding); round++)
      await this.#round({ name: `writer ${round}`, password: 'first' })
  }

  /** Switches access control on, and resolves with whether every node has confirmed that. One that is cut off may not know. */
  async #enableEverywhere(): Promise<boolean> {
    const { scheduler } = this.#cluster
    const startMs = scheduler.now
    const { isAcknowledged } = await this.#changes.call('AuthEnable', emptyBytes)
    return isAcknowledged && scheduler.now - startMs < confirmedMsMax
  }

  async #round(login: Login): Promise<void> {
    const { scheduler, topics } = this.#cluster
    const user = encodeAuthUserAddRequest({ ...login, options: undefined, hashedPassword: '' })
    const role = encodeAuthUserGrantRoleRequest({ user: login.name, role: writerRole })
    const added = await this.#changes.call('UserAdd', user, 'user-exists')
    const granted = await this.#changes.call('UserGrantRole', role)
    await scheduler.wait(employedMsMax * this.#random.unit())
    // A write makes each node renew the lease under which it trusts its copy of the permissions.
    this.#writeEverywhere(login)
    await scheduler.wait(10 * this.#cluster.options.networkDelayMs)
    this.#sometimesCutOff()
    const kinds = Object.keys(protocolsOf) as Dismissal[]
    const dismissal = this.#random.pick(kinds.filter((kind) => kind !== 'CreateAcls' || topics !== undefined))
    const isAcknowledged = await this.#dismiss(dismissal, login.name)
    if (!isAcknowledged || !added.isFinal || !granted.isFinal) return
    this.#cluster.mark('user dismissed')
    this.#prohibit(login, dismissal, protocolsOf[dismissal])
  }

  async #dismiss(dismissal: Dismissal, name: string): Promise<boolean> {
    if (dismissal === 'CreateAcls')
      return await this.#changes.createRules({ name: 'root', password: rootPassword }, [
        guestRule(name, 'deny'),
      ])
    const [message, doneCode] = (
      {
        UserDelete: [encodeAuthNameRequest({ name }), 'user-not-found'],
        UserChangePassword: [
          encodeAuthUserChangePasswordRequest({ name, password: 'second', hashedPassword: '' }),
        ],
        UserRevokeRole: [encodeAuthUserRevokeRoleRequest({ name, role: writerRole }), 'role-not-granted'],
      } as const
    )[dismissal]
    return (await this.#changes.call(dismissal, message, doneCode)).isAcknowledged
  }

  #prohibit(login: Login | undefined, change: string, protocols: readonly Protocol[]): void {
    const acknowledgedAt = this.#cluster.scheduler.now
    this.history.prohibitions.push({ user: login?.name, protocols, change, acknowledgedAt })
    this.#writeEverywhere(login)
  }

  /** Tries a write at each node, without waiting for the responses: a node that is cut off holds a write for seconds. */
  #writeEverywhere(login: Login | undefined): void {
    const { scheduler, options } = this.#cluster
    const sentAt = scheduler.now
    for (const node of this.#members()) {
      const database = options.consistentRedis ? this.#random.between(0, 2) : 0
      for (const protocol of this.#guests.protocolsAt(node)) {
        void this.#guests.write(protocol, node, login, database).then((isAccepted) => {
          // The cluster no longer waits for a node that it has removed, and takes no data from it.
          if (!isAccepted || node.membership?.isRemoved !== false) return
          this.#cluster.mark(`guest wrote in ${protocol}`)
          this.history.writes.push({ user: login?.name, protocol, node: node.name, sentAt })
        })
      }
    }
  }

  /** Sometimes cuts a node off before the change, because the nemesis seldom strikes at that moment and for that long. */
  #sometimesCutOff(): void {
    const { scheduler, network, options, nodes } = this.#cluster
    const spared = options.nodes === 1 ? nodes[0] : undefined
    const candidates = this.#members().filter((node) => node !== spared)
    const mayCut = options.faults.includes('partition') && scheduler.now < options.chaosMs
    if (!mayCut || candidates.length === 0 || this.#changes.avoided !== undefined) return
    if (!this.#random.chance(cutOffChance)) return
    const node = this.#random.pick(candidates)
    const others = nodes.filter((other) => other !== node).map(({ name }) => name)
    network.partition([node.name], others, 'both')
    this.#changes.avoided = node
    this.#cluster.mark('cut off before a dismissal')
    scheduler.after(Math.min(cutOffMs, options.chaosMs - scheduler.now), () => {
      this.#changes.avoided = undefined
      // The end of the faults heals the network, and may leave a node cut off for good.
      if (scheduler.now >= options.chaosMs) return
      for (const other of others) {
        network.unblock(node.name, other)
        network.unblock(other, node.name)
      }
    })
  }

  #members(): readonly ClusterNode[] {
    return this.#cluster.nodes.filter(
      (node) =>
        node.life?.server !== undefined && node.membership?.isRemoved === false && !runsOtherCluster(node),
    )
  }
}
