import {
  type Disk,
  type Entropy,
  type Logger,
  type NodeBudget,
  randomU32,
  type Time,
} from '../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode, SeededRandom } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../cluster/controller/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import { callNode, serve } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { databaseCount } from '../../redis/commands/index.ts'
import type { Client, ConsistentStore, RedisServer } from '../../redis/server/index.ts'
import { LazyReplica, type ReplicaConfig } from '../../redis-leaderless/service/index.ts'
import { ClusterChannels } from '../../redis-raft/pubsub/index.ts'
import { ConsistentRedis, groupEntryName } from '../../redis-raft/service/index.ts'
import { ShardedRedis } from '../../redis-raft/sharded/index.ts'
import { type GroupStatus, groupProblems, type QuorateNode, setMark } from '../../replication/groups/index.ts'
import { alwaysWritableFlagOf, type RedisMode } from '../redis-mode/index.ts'
import { type BackupMessage, backUpRedis } from './backup.ts'
import { Converter } from './converter.ts'
import { FencedStore } from './fenced-store.ts'
import { withFlushAll } from './flush-all.ts'
import { askAboutMode, recordMsMax } from './mode-calls.ts'
import { ModeKeeper, readMarks, type StartMarks } from './mode-keeper.ts'
import {
  catchUpShards,
  failuresOfShards,
  problemsOfShards,
  type ShardsStatus,
  statusOfShards,
} from './shard-status.ts'

interface DatabasesOptions extends ReplicaConfig, Omit<Cluster, 'ready' | 'stop'> {
  /** This node's `--redis-mode`. */
  readonly redisMode?: RedisMode | undefined
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly controller: Pick<PlacementControl, 'newGroups'>
  readonly server: RedisServer
  /** The server of the sharded database. */
  readonly clusterServer: RedisServer
  readonly isOutsideCore: boolean
  readonly isRoleProcess: boolean
  /** The role processes of this member. */
  readonly processes?: readonly string[] | undefined
  readonly disk: Disk
  readonly dataDirectory: string
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly budget?: NodeBudget | undefined
  readonly partBytesMax: number | undefined
  /** Runs FLUSHDB as a client of database 0. */
  flushDatabaseZero(): Promise<Reply>
}

export interface DatabasesStatus {
  /** The mode of database 0. */
  readonly mode: RedisMode
  /** The cluster may be new, and no majority has recorded the mode yet. Requests for database 0 wait. */
  readonly isUndecided?: boolean
  /** What a conversion does or waits for, on the nodes that ask for one or are paused by it. */
  readonly conversion?: string | undefined
  /** The pipelines that this node has sent to the leader of the consistent databases, since its start. */
  readonly forwardedCalls: number
  /** Undefined until a client has used the sharded database. */
  readonly shards?: ShardsStatus | undefined
  /** This node's replica of the consistent databases. */
  readonly group?: Pick<GroupStatus, 'role' | 'term' | 'lastIndex' | 'commitIndex' | 'appliedIndex'> & {
    readonly leader: NodeId
    /** The term of the last entry. With `lastIndex`, it shows which member has the newest log. */
    readonly lastTerm: number | undefined
    /** The number of keys in each database from 0 to 15. */
    readonly keys: readonly number[]
    /** An estimate of the memory of all databases. */
    readonly bytes: number
    /** The memory of the search indexes, and the changed keys that they have not read yet. */
    readonly indexBytes: number
    readonly indexBacklog: number
  }
}

const readyMsMax = 2_000
/** How long FLUSHALL waits to learn whether the consistent databases are in use. */
const firstUseMsMax = 2_000

/** The databases of one node in both modes, and the conversion between them. */
export class Databases {
  readonly consistent: ConsistentRedis
  readonly sharded: ShardedRedis
  readonly replica: LazyReplica
  readonly #options: DatabasesOptions
  readonly #channels: ClusterChannels
  readonly #keeper: ModeKeeper
  readonly #converter: Converter
  readonly #hasOldLog: boolean

  /** Errors: those of `readMarks`. */
  static async open(options: DatabasesOptions): Promise<Databases> {
    return new Databases(options, await readMarks(options))
  }

  private constructor(options: DatabasesOptions, marks: StartMarks) {
    const { node, server, entropy, time } = options
    const random = new SeededRandom(randomU32(entropy))
    this.#options = options
    this.#hasOldLog = !marks.isNew
    const flushOthers = (): Promise<Reply | undefined> => this.#flushConsistent()
    this.replica = new LazyReplica({
      ...options,
      hasOldLog: this.#hasOldLog,
      inFront: (store, { client }) => new FencedStore({ keeper, time, flushOthers }, client, store),
      beforeOpening: () => keeper.keepFence(),
      opened: () => this.#flipIfConsistent(),
    })
    const keeper: ModeKeeper = new ModeKeeper(
      {
        ...options,
        replica: this.replica,
        convert: (mayPassOn) => this.#convert(mayPassOn),
        catchUp: () => this.#catchUp(recordMsMax),
        copiedBytes: () =>
          this.consistent.hasReplica ? (this.consistent.routes.dataset?.counts(0).bytes ?? 0) : undefined,
      },
      marks,
    )
    this.#keeper = keeper
    this.consistent = new ConsistentRedis({
      ...options,
      files: { disk: options.disk, directory: `${options.dataDirectory}/redis-graphs` },
      random: () => random.unit(),
    })
    this.sharded = new ShardedRedis({
      ...options,
      server: options.clusterServer,
      groups: this.consistent.groups,
      random: () => random.unit(),
    })
    this.#channels = new ClusterChannels({
      ...options,
      consistent: this.consistent,
      random: () => random.unit(),
    })
    server.shareChannels(this.#channels)
    this.#converter = new Converter({
      ...options,
      collect: () => this.replica.collect(),
      failed: (error) => node.fail(error),
    })
    this.#flipIfConsistent()
    // This listener comes first, so that the others find the server in the new mode.
    keeper.listeners.add(() => this.#flipIfConsistent())
    keeper.listeners.add(() => this.#markIfConsistent())
    server.attach({
      leaderMemory: this.consistent.routes,
      freeze: () => this.consistent.freeze(),
      run: (...args) => this.consistent.run(...args),
      storeFor: (client) => this.#storeFor(client),
    })
  }

  /** Begins to handle the RPCs of other nodes, and to settle the mode. */
  start(): void {
    const { rpc } = this.#options
    this.replica.handleRpcs()
    serve(rpc, askAboutMode, (request) => this.#keeper.respond(request))
    // The old replica is opened to retire it. No RPC will open it, and the log of a group that does not run is never released.
    if (this.#hasOldLog && this.#keeper.isConsistent) void this.replica.open()
    this.#markIfConsistent()
    this.#keeper.start()
    this.#channels.start()
  }

  stop(): void {
    this.#keeper.stop()
    this.#channels.stop()
    this.replica.stop()
    this.consistent.stop()
    this.sharded.stop()
  }

  /** Whether this node is new, and replies to the clients of database 0 with `LOADING`. */
  get isLoading(): boolean {
    return this.replica.data?.isLoading() === true
  }

  /** Whether this node is loading, or holds all requests for database 0 although the cluster has its mode. */
  get isStarting(): boolean {
    const { isConsistent, isUndecided, fence } = this.#keeper
    return this.isLoading || (!isConsistent && !isUndecided && fence === 'all')
  }

  /**
   * Resolves when a new cluster has its mode, unless it has no leader, and at the latest after `timeoutMs`. An only member also
   * waits for its conversion, because its first clients would choose their features by the old mode.
   */
  async awaitMode(timeoutMs: number): Promise<void> {
    const { node, isOutsideCore } = this.#options
    if (!isOutsideCore && node.group.status().leader === noNode) return
    await this.#keeper.until(() => !this.#keeper.isUndecided && !this.#keeper.convertsAlone, timeoutMs)
  }

  /** Why this node's replica of the consistent databases could not take over, if there is a reason. */
  async checkReplica(): Promise<string | undefined> {
    try {
      await Promise.all([this.#catchUp(readyMsMax), catchUpShards(this.sharded, readyMsMax)])
      return this.consistent.problems[0] ?? failuresOfShards(this.sharded)[0]
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return `the consistent Redis databases are not up to date here: ${error.message}`
    }
  }

  /** Resolves when a node may be added without freezing lists and streams. Error: `cluster-unhealthy`. */
  beforeGrowth(): Promise<void> {
    return this.#keeper.beforeGrowth()
  }

  /** See `backUpRedis`. */
  backUp(acceptsImage: boolean, offline: readonly number[] = []): AsyncIterable<BackupMessage> {
    const { consistent, sharded, replica } = this
    return backUpRedis(
      { ...this.#options, consistent, sharded, collect: () => replica.collect() },
      acceptsImage,
      offline,
    )
  }

  status(): DatabasesStatus {
    const { group, dataset, forwarder } = this.consistent.routes
    const mode = this.#keeper.isConsistent ? 'consistent' : 'always-writable'
    const status = {
      mode,
      ...(this.#keeper.isUndecided && { isUndecided: true }),
      conversion: this.#keeper.conversion,
      forwardedCalls: forwarder.count,
      shards: statusOfShards(this.sharded, this.#options.clusterServer),
    } as const
    if (group === undefined || dataset === undefined) return status
    const { role, term, leader, lastTerm, lastIndex, commitIndex, appliedIndex } = group.status()
    const keys = Array.from({ length: databaseCount }, (_, number) => dataset.counts(number).keys)
    const bytes = dataset.usedBytes
    const indexes = this.consistent.routes.indexWork?.indexes
    const ofIndexes = { indexBytes: indexes?.bytes ?? 0, indexBacklog: indexes?.backlogCount ?? 0 }
    const log = { lastTerm, lastIndex, commitIndex, appliedIndex }
    return { ...status, group: { role, term, leader, ...log, keys, bytes, ...ofIndexes } }
  }

  /** The problems of the Redis data, as texts for operators with the next steps. */
  get problems(): readonly string[] {
    const { contradiction } = this.#keeper
    // Problems of the disk are left out, because group 0 reports them.
    const ofGroup = (this.consistent.hasReplica ? this.consistent.group : undefined)
      ?.status()
      .problems.filter(
        (text) => text === groupProblems.noLeader || text.startsWith(groupProblems.corruptPrefix),
      )
    return [
      ...(this.replica.data?.problems() ?? []),
      ...(contradiction === undefined ? [] : [contradiction]),
      ...this.consistent.problems,
      ...(ofGroup ?? []).map((text) => `the consistent Redis databases: ${text}`),
      ...problemsOfShards(this.sharded),
    ]
  }

  /** Warnings for operators. Unlike `problems`, they say nothing about the health of the node. */
  get warnings(): readonly string[] {
    const { conversion, isConsistent } = this.#keeper
    const ignored = alwaysWritableFlagOf(this.#options)
    if (isConsistent)
      return ignored === undefined ? [] : [`${ignored} has no effect, because Redis database 0 is consistent`]
    return [...(conversion === undefined ? [] : [conversion]), ...(this.replica.data?.warnings() ?? [])]
  }

  async #catchUp(timeoutMs: number): Promise<void> {
    await this.consistent.start()
    if (this.consistent.hasReplica) await this.consistent.group?.readBarrier({ timeoutMs })
  }

  #storeFor(client: Client): ConsistentStore {
    const store = this.#channels.pending.before(this.consistent.storeFor(client))
    const keeper = this.#keeper
    if (keeper.isConsistent) return store
    return withFlushAll(store, () => (keeper.isConsistent ? undefined : this.#options.flushDatabaseZero()))
  }

  /** Runs FLUSHALL in the consistent databases, and returns its reply. Undefined if no client has used them. */
  async #flushConsistent(): Promise<Reply | undefined> {
    const { consistent } = this
    if (!consistent.exists) {
      try {
        // Their first use may have been acknowledged at another node.
        const catalog = await this.#options.catalog.confirm(firstUseMsMax)
        if (catalog.get(groupEntryName) === undefined) return undefined
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (!consistent.exists)
          return { error: 'no majority of the voters says whether databases 1 to 15 are in use' }
      }
    }
    const [reply = null] = await consistent.run(1, [['FLUSHALL']])
    return reply
  }

  /**
   * Asks the leader for a conversion, and returns its progress. A request is passed on only once, so that it cannot circle
   * between nodes that disagree about the leader.
   */
  async #convert(mayPassOn: boolean): Promise<string> {
    const { consistent } = this
    await consistent.open()
    const leadership = consistent.routes.leadership()
    if (leadership !== undefined) return this.#converter.request(leadership)
    const { leader } = consistent.routes.location
    if (!mayPassOn || leader === noNode || leader === consistent.routes.self)
      return 'waits for a leader of the consistent databases'
    return (await callNode(this.#options.rpc, leader, askAboutMode, 'attempt', recordMsMax)).progress ?? ''
  }

  /** Leaves a mark for the supervisor's next start. If that fails, the Redis port merely stays in the main process. */
  #markIfConsistent(): void {
    const { processes = [], disk, dataDirectory, node } = this.#options
    if (processes.length === 0 || !this.#keeper.isConsistent || this.#keeper.isStopped) return
    setMark(disk, dataDirectory, 'redis-consistent').catch((error: unknown) => {
      if (!isQuorateError(error)) node.fail(error)
    })
  }

  /** Gives database 0 to the consistent mode, and retires the old data. */
  #flipIfConsistent(): void {
    const { node, logger, server } = this.#options
    if (!this.#keeper.isConsistent) return
    server.convert()
    this.replica.data?.retire().then(
      (hadData) => {
        if (!hadData) return
        node.shortenLog()
        logger.log('info', 'redis-old-data-dropped', {})
      },
      (error) => node.fail(error),
    )
  }
}
