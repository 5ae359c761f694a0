import { QuorateError } from '../../../base/util/index.ts'
import { slotCount, slotOf } from '../../../redis/structures/index.ts'
import type { RedisDatabase } from '../part-plans/index.ts'

/** A Redis command with its arguments. The strings have a character for each byte. */
export type Command = readonly string[]

interface RedisLink {
  /** Returns the replies: a status as a string, an error reply as an `Error`. Error: `connection-lost`. */
  send(commands: readonly Command[]): Promise<readonly unknown[]>
  close(): void
}

interface RedisNode {
  readonly host: string
  readonly port: number
}

/** Connects and logs in. Without a node, each call takes another one of the cluster. Error: `connection-lost`. */
export type ConnectRedis = (node: RedisNode | undefined) => Promise<RedisLink>

interface Primary extends RedisNode {
  readonly first: number
  readonly last: number
}

/** The Redis error codes after which a later attempt or another node may succeed. */
const passingCodes =
  'MOVED ASK TRYAGAIN CLUSTERDOWN OUTCOMEUNKNOWN LOADING NOREPLICAS NOQUORUM CONTENTION OVERLOADED BUSY'
const passingError = new RegExp(
  `^(?:ERR It has run on only some shards of this node: )?(?:${passingCodes.replaceAll(' ', '|')}) `,
)
const slotsCommand: Command = ['CLUSTER', 'SLOTS']

/** Sends commands to one database, without retries. After an error it connects anew. Error of all methods: `connection-lost`. */
export class RedisCalls {
  readonly #connect: ConnectRedis
  readonly #database: RedisDatabase
  readonly #links = new Map<string, Promise<RedisLink>>()
  #primaries: readonly Primary[] | undefined

  constructor(connect: ConnectRedis, database: RedisDatabase) {
    this.#connect = connect
    this.#database = database
  }

  /**
   * Returns the replies. Each command goes to the node of its first key, and commands on one key keep their order. Transient
   * errors are thrown, and other errors are among the replies.
   */
  send(commands: readonly Command[]): Promise<readonly unknown[]> {
    return this.#closingOnError(async () => {
      if (this.#database !== 'cluster') return await this.#sendTo(undefined, commands)
      this.#primaries ??= await this.#readPrimaries()
      const primaries = this.#primaries
      const byNode = Map.groupBy(commands.entries(), ([, command]) => {
        const slot = slotOf(command[command[0] === 'EVAL' ? 3 : 1] ?? '')
        return nameOf(primaries.find(({ first, last }) => first <= slot && slot <= last))
      })
      const replies: unknown[] = []
      const sending = Array.from(byNode, async ([name, own]) => {
        const node = primaries.find((each) => nameOf(each) === name)
        const received = await this.#sendTo(
          node,
          own.map(([, command]) => command),
        )
        for (const [at, [place]] of own.entries()) replies[place] = received[at]
      })
      await Promise.all(sending)
      return replies
    })
  }

  /** Like `send`, with the errors of `required`. A RESTORE whose key exists is no error. */
  async run(commands: readonly Command[]): Promise<readonly unknown[]> {
    const replies = await this.send(commands)
    return replies.map((reply, at) => (isBusyKey(reply) ? reply : required(reply, commands[at]?.[0] ?? '')))
  }

  /** Sends commands without a key to each node that has a share of the database, and returns the replies of each. */
  sendToEach(commands: readonly Command[]): Promise<readonly (readonly unknown[])[]> {
    return this.#closingOnError(async () => {
      if (this.#database !== 'cluster') return [await this.#sendTo(undefined, commands)]
      const primaries = await this.#readPrimaries()
      const nodes = new Map(primaries.map((node) => [nameOf(node), node]))
      const sending = Array.from(nodes.values(), async (node) => {
        // A node runs the commands on the shards that it believes it leads. Unless all nodes agree, a shard may be missed.
        const [before, ...replies] = await this.#sendTo(node, [slotsCommand, ...commands, slotsCommand])
        const views = [before, replies.pop()].map((view) => JSON.stringify(primariesIn(view)))
        if (views.every((view) => view === JSON.stringify(primaries))) return replies
        throw new QuorateError('connection-lost', 'the shards of Redis Cluster keep moving')
      })
      return await Promise.all(sending)
    })
  }

  close(): void {
    for (const link of this.#links.values()) link.then((open) => open.close()).catch(() => undefined)
    this.#links.clear()
    this.#primaries = undefined
  }

  async #closingOnError<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work()
    } catch (error) {
      this.close()
      throw error
    }
  }

  async #readPrimaries(): Promise<readonly Primary[]> {
    const primaries = primariesIn((await this.#sendTo(undefined, [slotsCommand]))[0])
    if (primaries.reduce((sum, { first, last }) => sum + last + 1 - first, 0) === slotCount) return primaries
    throw new QuorateError('connection-lost', 'a shard of Redis Cluster has no leader')
  }

  async #sendTo(node: RedisNode | undefined, commands: readonly Command[]): Promise<readonly unknown[]> {
    const link = this.#links.get(nameOf(node)) ?? this.#open(node)
    this.#links.set(nameOf(node), link)
    const replies = await (await link).send(commands)
    const passing = replies.find((reply) => reply instanceof Error && passingError.test(reply.message))
    if (passing instanceof Error) throw new QuorateError('connection-lost', passing.message)
    return replies
  }

  /** Connects, and awaits the reply to SELECT: if that were refused, a pipelined command would run in database 0. */
  async #open(node: RedisNode | undefined): Promise<RedisLink> {
    const link = await this.#connect(node)
    if (this.#database === 'cluster' || this.#database === 0) return link
    try {
      required((await link.send([['SELECT', `${this.#database}`]]))[0], 'SELECT')
      return link
    } catch (error) {
      link.close()
      throw error
    }
  }
}

/** Returns the reply, or throws it if it is an error: `connection-lost`, `permission-denied`, `invalid-argument`. */
export function required(reply: unknown, command: string): unknown {
  if (!(reply instanceof Error)) return reply
  const { message } = reply
  const refusal = /^NO(?:PERM|AUTH)/.test(message) ? 'permission-denied' : 'invalid-argument'
  throw new QuorateError(
    passingError.test(message) ? 'connection-lost' : refusal,
    `Redis has refused ${command}: ${message.replace(/\.$/, '')}${remedyOf(message)}`,
  )
}

export function isBusyKey(reply: unknown): boolean {
  return reply instanceof Error && reply.message.startsWith('BUSYKEY')
}

function remedyOf(refusal: string): string {
  if (refusal.startsWith('OOM '))
    return '. Make room first: delete other keys, or raise maxmemory or --memory-budget'
  return refusal.startsWith('MISCONF The disk')
    ? '. Make room first: delete other data, or enlarge the disks'
    : ''
}

function primariesIn(reply: unknown): readonly Primary[] {
  const ranges = required(reply, 'CLUSTER SLOTS') as [number, number, [string, number]][]
  return ranges.map(([first, last, [host, port]]) => ({ first, last, host, port }))
}

function nameOf(node: RedisNode | undefined): string {
  return node === undefined ? '' : `${node.host} ${node.port}`
}
