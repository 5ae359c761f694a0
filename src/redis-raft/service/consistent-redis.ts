import { emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import type { PlacementServices } from '../../cluster/placement/index.ts'
import { emptyCodec, groupCallTags, type Method, type NodeRpc, rpcKinds } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import {
  type Batch,
  type Client,
  type ConsistentDatabases,
  type ConsistentStore,
  executeOn,
  type Frozen,
  Request,
} from '../../redis/server/index.ts'
import type { Group, QuorateNode } from '../../replication/groups/index.ts'
import { ClientStore } from './client-store.ts'
import { createGroup, firstVoters, groupEntryName, redisGroupNumber } from './group-entry.ts'
import { readMessage, turnAway, writeMessage } from './messages.ts'
import { RedisGroup, type RedisGroupOptions } from './redis-group.ts'
import { withStreamEnds } from './stream-ends.ts'

interface ConsistentRedisOptions
  extends Omit<RedisGroupOptions, 'number' | 'open'>,
    Pick<PlacementServices, 'replicas' | 'calls'> {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'all' | 'list' | 'listMembers' | 'clusterVersion'>
  readonly rpc: NodeRpc
  /** True if this node has no replica of group 0. */
  readonly isOutsideCore: boolean
}

/** Asks the leader of a Redis group to take the settings of the catalog into its log. */
export const learnRedisSettings: Method<'leader', void, void> = {
  kind: rpcKinds.groupCall,
  tag: groupCallTags.redisSettings,
  target: 'leader',
  idempotency: 'idempotent',
  request: emptyCodec,
  response: emptyCodec,
}

const createMsMax = 5_000

/** The consistent databases on one node. Until a client uses one, there is no group, no data and no timer. */
export class ConsistentRedis implements ConsistentDatabases {
  /** The group of these databases. */
  readonly routes: RedisGroup
  /** The groups that receive RPCs on this node, by group number. */
  readonly groups: Map<number, RedisGroup> = new Map()
  readonly #options: ConsistentRedisOptions
  readonly #stopListening: () => void
  #opening: Promise<void> | undefined

  constructor(options: ConsistentRedisOptions) {
    const { catalog, rpc, calls, replicas, server } = options
    this.#options = options
    const routes = new RedisGroup({ ...options, number: redisGroupNumber, open: () => this.open() })
    this.routes = routes
    this.groups.set(redisGroupNumber, routes)
    rpc.handle(rpcKinds.redisCall, (bytes) => this.#handle(bytes))
    calls.serve(learnRedisSettings, async (_, { group, timeoutMs }) => {
      await this.#groupAt(group).learnSettings(timeoutMs)
    })
    replicas.host({
      role: 'redis',
      groups: () => {
        const voters = firstVoters(catalog)
        return voters === undefined ? [] : [{ number: redisGroupNumber, voters }]
      },
      start: (shape) => {
        if (server.admin.limits.consistent === undefined)
          server.admin.measure('consistent', routes.replica.measured)
        return routes.start(shape)
      },
      dropped: async () => routes.dropped(),
    })
    this.#stopListening = catalog.onChange((names) => {
      if (names === undefined || names.has(groupEntryName)) void this.start()
    })
  }

  /** This node's replica of the Raft group, or undefined if it has none. */
  get group(): Group<void> | undefined {
    return this.routes.group
  }

  /** Whether a client has ever used these databases, as far as this node knows. */
  get exists(): boolean {
    return this.#options.catalog.get(groupEntryName) !== undefined || this.routes.location.term > 0
  }

  /** Whether this node applies all changes of these databases, or will from their first use. */
  get hasReplica(): boolean {
    const { routes } = this
    if (routes.group !== undefined || routes.failure !== undefined) return routes.hasReplica
    return !this.exists && !this.#options.isOutsideCore
  }

  /** The lowest number among these databases. */
  get firstDatabase(): number {
    return this.#options.server.state.firstConsistent
  }

  /** Descriptions of failures, for operators. */
  get problems(): readonly string[] {
    const { failure } = this.routes
    return failure === undefined ? [] : [`the consistent Redis databases have stopped: ${failure}`]
  }

  /** Starts this node's replica if the catalog puts one here. It never rejects: `problems` has the cause. */
  async start(): Promise<void> {
    const { catalog, replicas } = this.#options
    if (this.group === undefined && catalog.get(groupEntryName) !== undefined) await replicas.update()
  }

  /** Creates the group if it does not exist. Errors: those of `Catalog.update`. */
  open(): Promise<void> {
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined
    })
    return this.#opening
  }

  storeFor(client: Client): ConsistentStore {
    return withStreamEnds(new ClientStore(this.routes, client), () => this.group?.isOnlyVoter !== true)
  }

  /**
   * Runs requests for this node itself, with all permissions, and returns their replies, including errors. With `isTransaction`,
   * they run as one transaction, whose only reply is a list.
   */
  async run(
    databaseNumber: number,
    requests: readonly (readonly string[])[],
    isTransaction = false,
  ): Promise<readonly Reply[]> {
    const { server } = this.#options
    const client = server.proxyClient(0, '', server.loginOf(undefined, true))
    client.databaseNumber = databaseNumber
    client.isInternal = true
    const store = this.storeFor(client)
    const parsed = requests.map((args) => new Request(args))
    const batches: readonly Batch[] = isTransaction ? [{ requests: parsed, isTransaction }] : parsed
    const replies: Reply[] = []
    while (replies.length < batches.length)
      for (const reply of await executeOn(store, batches.slice(replies.length), 'structured'))
        replies.push(reply)
    return replies
  }

  async freeze(): Promise<Frozen | undefined> {
    const { node, isOutsideCore } = this.#options
    if (isOutsideCore) await this.open()
    else if (!this.exists) {
      await node.group.readBarrier({ timeoutMs: createMsMax })
      if (!this.exists) return undefined
    }
    await this.start()
    return this.routes.freeze()
  }

  stop(): void {
    this.#stopListening()
    this.routes.stop()
  }

  async #open(): Promise<void> {
    const { node, catalog, isOutsideCore } = this.#options
    if (isOutsideCore) return this.exists ? undefined : this.#openAtCore()
    if (firstVoters(catalog) === undefined)
      await createGroup(catalog, () => node.lastingVoters ?? node.raft.configuration.voters, createMsMax)
    if (this.routes.failure === undefined) await this.start()
  }

  /** Asks one core node after the other to create the group, until one succeeds. */
  async #openAtCore(): Promise<void> {
    const { nodes, rpc } = this.#options
    const message = { group: redisGroupNumber, node: this.routes.self, run: 0, term: 0, number: 0 }
    for (const { id, role } of nodes.all()) {
      if (role === 'data') continue
      try {
        await rpc.call(id, writeMessage({ ...message, type: 'open' }), { timeoutMs: createMsMax })
        return
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
    }
  }

  #handle(bytes: Uint8Array): Uint8Array | Promise<Uint8Array> {
    const message = readMessage(bytes)
    if (message.type === 'open') return this.open().then(() => emptyBytes)
    const isCall = message.call !== undefined || message.calls !== undefined
    return isCall && !this.groups.has(message.group)
      ? turnAway(message)
      : this.#groupAt(message.group).handle(message)
  }

  #groupAt(number: number): RedisGroup {
    const group = this.groups.get(number)
    if (group !== undefined) return group
    throw new QuorateError('not-leader', 'this node does not have that Redis data')
  }
}
