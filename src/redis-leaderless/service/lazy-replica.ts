import {
  type Entropy,
  type Logger,
  type NodeBudget,
  randomU32,
  randomU64,
  sleep,
  type Time,
} from '../../base/io/index.ts'
import { type NodeId, QuorateError, SeededRandom } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { Liveness } from '../../cluster/liveness/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type NodeRpc, rpcKinds } from '../../cluster/rpc/index.ts'
import type { RedisServer } from '../../redis/server/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { type BackupPart, collectRedisData, UpdateFollower } from '../backup/index.ts'
import {
  fixedPlacement,
  placementInCatalog,
  readRequest,
  requestDrain,
  writeDrainResponse,
} from '../rebalance/index.ts'
import {
  openRedisData,
  type RedisCopies,
  type RedisData,
  type RedisDataOptions,
  redisRpcKinds,
} from './redis-data.ts'

export interface ReplicaConfig {
  readonly redisCopies: RedisCopies
  /** How far the clocks of two nodes may differ. Default: 0, for no clock-bound wait. */
  readonly clockErrorMs?: number
  readonly zone: string
  /** The rule for which side of a network partition serves clients. Default: `keep-all`. */
  readonly redisSplitRule?: string
}

interface LazyReplicaOptions extends ReplicaConfig, Pick<RedisDataOptions, 'inFront'> {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'listMembers' | 'memberOf' | 'get'>
  readonly liveness: Liveness
  readonly rpc: NodeRpc
  readonly server: RedisServer
  readonly isOutsideCore: boolean
  /**
   * True in a role process. The member's replica is in the main process, so this one stays empty and has no peers. Default:
   * false.
   */
  readonly isRoleProcess?: boolean
  /** True if an earlier process of this node has opened the replica. */
  readonly hasOldLog: boolean
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly budget?: NodeBudget | undefined
  /**
   * Called before the replica opens, and so before anything is written. Resolves with whether it opens with its writes frozen.
   */
  beforeOpening(): Promise<boolean>
  opened(data: RedisData): void
}

/** A drain waits this long for a node that is starting. */
const startMsMax = 2_000

/**
 * This node's replica of the always-writable database. A node without an address for clients opens it on the first RPC. The other
 * nodes need that: without this replica, the GC watermark would not advance, and Paxos could lack a majority.
 */
export class LazyReplica {
  /** The promise of the open replica. Undefined until something has needed it. */
  opening: Promise<RedisData> | undefined
  data: RedisData | undefined
  readonly #options: LazyReplicaOptions
  readonly #members: Members

  constructor(options: LazyReplicaOptions) {
    const { node, nodes, rpc, isRoleProcess } = options
    const self = node.group.nodeId
    const alone = { ids: [self], removed: [] }
    this.#options = options
    this.#members = {
      self,
      list: () => (isRoleProcess ? alone : nodes.listMembers()),
      ask: rpc.call.bind(rpc),
    }
  }

  /** Errors: those of `LocalStore.open`. */
  open(): Promise<RedisData> {
    if (this.opening === undefined) {
      this.opening = this.#open()
      this.opening.catch((error) => this.#logFailure(error))
    }
    return this.opening
  }

  handleRpcs(): void {
    for (const kind of redisRpcKinds) this.#options.rpc.handle(kind, (bytes) => this.#handle(kind, bytes))
  }

  async #handle(kind: number, bytes: Uint8Array): Promise<Uint8Array> {
    const request = kind === rpcKinds.placement ? readRequest(bytes) : undefined
    if (request === 'ping') {
      // A ping fails if the replica has failed to open, so the node is removed without a drain. It succeeds while a slow open
      // lasts.
      await Promise.race([this.opening, undefined])
      return writeDrainResponse(false)
    }
    const hasData = this.opening !== undefined || this.#options.hasOldLog
    const { isRoleProcess } = this.#options
    if (request === 'leave' && (!hasData || isRoleProcess)) return writeDrainResponse(true)
    if (isRoleProcess) throw new QuorateError('unimplemented', 'a role process has no always-writable data')
    return (await this.open()).handle(bytes)
  }

  /** The data of the whole cluster: see `collectRedisData`. */
  collect(): AsyncIterable<BackupPart> {
    return collectRedisData(this.#backedUpMembers(), this.#options.time, () => this.#newScanId())
  }

  follow(): UpdateFollower {
    return new UpdateFollower(this.#backedUpMembers(), this.#options.time, () => this.#newScanId())
  }

  #backedUpMembers(): Members {
    const { nodes } = this.#options
    return {
      ...this.#members,
      self: nodes.memberOf(this.#members.self),
      list: () => nodes.listMembers(),
    }
  }

  #newScanId(): number {
    return Number(BigInt.asUintN(53, randomU64(this.#options.entropy)))
  }

  stop(): void {
    this.opening?.then(
      (data) => data.stop(),
      () => undefined,
    )
  }

  async #open(): Promise<RedisData> {
    const {
      node,
      catalog,
      liveness,
      server,
      isOutsideCore,
      isRoleProcess,
      entropy,
      redisSplitRule = 'keep-all',
    } = this.#options
    const random = new SeededRandom(randomU32(entropy))
    const { group, hasJoined } = node
    this.data = await openRedisData({
      ...this.#options,
      hasJoined: hasJoined && !isRoleProcess,
      isFrozen: await this.#options.beforeOpening(),
      copies: this.#options.redisCopies,
      members: this.#members,
      placement: isRoleProcess
        ? fixedPlacement
        : Object.assign(placementInCatalog(catalog, isOutsideCore ? undefined : group), {
            isDraining: (id: NodeId) => this.#options.nodes.get(id)?.isDraining === true,
          }),
      isCutOff: redisSplitRule === 'keep-all' || isRoleProcess ? undefined : () => liveness.isCutOff,
      random: () => random.unit(),
      failed: (error) => {
        this.#logFailure(error)
        void server.stop()
      },
    })
    this.#options.opened(this.data)
    return this.data
  }

  #logFailure(error: unknown): void {
    this.#options.logger.log('error', 'redis-data-failed', { cause: String(error) })
  }
}

/** See `requestDrain`. */
export function drain(rpc: NodeRpc, member: NodeId): ReturnType<typeof requestDrain> {
  return requestDrain({ ask: rpc.call.bind(rpc) }, member)
}

/**
 * Answers drain requests until `handleRpcs` is called, for a node with data on its disk. Without a handler the node would count
 * as down, and be removed without a drain.
 */
export function deferDrain(rpc: NodeRpc, time: Time): void {
  const started = rpc.handleProvisionally(rpcKinds.placement, async (bytes): Promise<Uint8Array> => {
    const request = readRequest(bytes)
    if (request === 'status') throw new QuorateError('unimplemented', 'this node is still starting')
    if (request === 'ping') return writeDrainResponse(false)
    const handle = await Promise.race([started, sleep(time, startMsMax)])
    return typeof handle === 'function' ? handle(bytes) : writeDrainResponse(false)
  })
}
