import { type AccessHistory, checkAccess, type Violation } from '../checkers/index.ts'
import { errorOf, type RedisConnection } from '../clients/index.ts'
import type { ClusterNode } from '../cluster/index.ts'
import { type OperatorCalls, patienceMs, retryMs, unlessLost } from './operator-calls.ts'

const closedPromise = 'a subscriber whose login has ended is disconnected without a further message'

const user = 'changed'
const pauseMsMax = 800
const probeMs = 2_000
/** After the faults, every node has the last change within this time. */
const settleMs = 10_000

/**
 * Creates a user, changes its password, deletes it and creates it again under the same name, while it writes and subscribes. The
 * history names a login by its password, which is never used twice. It begins when access control is on.
 */
export class UserOperator {
  readonly history: AccessHistory = { prohibitions: [], writes: [] }
  readonly #calls: OperatorCalls
  readonly #subscribers: {
    readonly password: string
    readonly node: ClusterNode
    readonly connection: RedisConnection
  }[] = []
  readonly #open: Violation[] = []

  constructor(calls: OperatorCalls) {
    this.#calls = calls
  }

  get violations(): readonly Violation[] {
    return [...checkAccess(this.history), ...this.#open]
  }

  async run(isStopped: () => boolean): Promise<void> {
    const { cluster, random } = this.#calls
    const { scheduler } = cluster
    const isEnabled = (): boolean => this.#calls.pick(({ access }) => access.control.isEnabled) !== undefined
    while (!isStopped() && !isEnabled()) await scheduler.wait(retryMs)
    // The last password that was acknowledged. After a change without an acknowledgement, it stays as it is.
    let current: string | undefined
    for (let count = 1; !isStopped(); count++) {
      const password = current !== undefined && random.chance(0.4) ? undefined : `password${count}`
      const change =
        password === undefined
          ? ['DELUSER', user]
          : ['SETUSER', user, 'resetpass', `>${password}`, 'on', '~*', '&*', '+@all']
      const reply = await this.#calls.withRedis((connection) =>
        connection.call(['ACL', ...change], patienceMs),
      )
      if (reply !== undefined && errorOf(reply) === undefined) {
        if (current !== undefined) this.#prohibit(current, change.join(' '))
        current = password
        if (current !== undefined) this.#use(current)
      }
      await scheduler.wait(pauseMsMax * random.unit())
    }
  }

  /** Checks that subscribers with an ended login were disconnected. One that is not replies to PING, if only with an error. */
  async finish(): Promise<void> {
    const ended = new Set(this.history.prohibitions.map((prohibition) => prohibition.user))
    const doubtful = () =>
      this.#subscribers.filter(({ password, connection }) => ended.has(password) && !connection.isClosed)
    if (doubtful().length > 0) await this.#calls.cluster.scheduler.wait(settleMs)
    for (const { password, node, connection } of doubtful()) {
      if ((await unlessLost(connection.call(['PING'], probeMs))) !== undefined && isMember(node))
        this.#open.push({ promise: closedPromise, facts: `${password} at ${node.name}` })
    }
    for (const { connection } of this.#subscribers) connection.close('the client ends')
  }

  #prohibit(password: string, change: string): void {
    const acknowledgedAt = this.#calls.cluster.scheduler.now
    this.history.prohibitions.push({ user: password, protocols: ['redis'], change, acknowledgedAt })
    for (const node of this.#calls.serving()) void unlessLost(this.#write(node, password))
  }

  /** Writes and subscribes at each node, without waiting: a node that is cut off holds a request for seconds. */
  #use(password: string): void {
    for (const node of this.#calls.serving()) {
      void unlessLost(this.#write(node, password))
      void unlessLost(this.#subscribe(node, password))
    }
  }

  async #write(node: ClusterNode, password: string): Promise<void> {
    const sentAt = this.#calls.cluster.scheduler.now
    const connection = await this.#logIn(node, password)
    const reply = await connection?.call(['DEL', user], patienceMs)
    connection?.close('the client ends')
    if (reply === 0 && isMember(node))
      this.history.writes.push({ user: password, protocol: 'redis', node: node.name, sentAt })
  }

  async #subscribe(node: ClusterNode, password: string): Promise<void> {
    const connection = await this.#logIn(node, password)
    if (connection === undefined) return
    if (Array.isArray(await connection.call(['SUBSCRIBE', user], probeMs)))
      this.#subscribers.push({ password, node, connection })
    else connection.close('the client ends')
  }

  async #logIn(node: ClusterNode, password: string): Promise<RedisConnection | undefined> {
    const connection = await this.#calls.connectToRedis(node)
    if (connection === undefined) return undefined
    if (errorOf(await connection.call(['AUTH', user, password], probeMs)) === undefined) return connection
    connection.close('the login has failed')
    return undefined
  }
}

/** Whether the node is still a member. The cluster neither tells nor waits for a node that it has removed. */
function isMember({ membership }: ClusterNode): boolean {
  return membership?.isRemoved === false
}
