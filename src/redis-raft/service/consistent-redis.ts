import { type Logger, type NodeBudget, sleep, type Time, type Timer } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type NodeRpc, rpcKinds } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Dataset } from '../../redis/dataset/index.ts'
import {
  type Batch,
  type ConsistentDatabases,
  type ConsistentStore,
  type Frozen,
  type RedisServer,
  Request,
} from '../../redis/server/index.ts'
import { type Group, groupProblems, type QuorateNode } from '../../replication/groups/index.ts'
import { type LogListener, lagBehind, RedisMachine } from '../log/index.ts'
import { type CallingClient, ClientStore, type Routes } from './client-store.ts'
import { FollowerReads } from './follower-reads.ts'
import { ForwardedCalls } from './forwarded-calls.ts'
import { Forwarder } from './forwarder.ts'
import { freeze } from './freeze.ts'
import { createGroup, firstVoters, groupEntryName, redisGroupNumber } from './group-entry.ts'
import { Leadership } from './leadership.ts'
import { readMessage, writeStatus, writeTarget } from './messages.ts'
import { readImage } from './read-image.ts'
import { Replica } from './replica.ts'
import { withStreamEnds } from './stream-ends.ts'

interface ConsistentRedisOptions {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'all'>
  readonly rpc: NodeRpc
  readonly server: RedisServer
  /** It has no replica, and forwards all calls. */
  readonly isDataMember: boolean
  /** Database 0 is consistent too. */
  hasDatabaseZero(): boolean
  readonly budget?: NodeBudget | undefined
  readonly time: Time
  readonly logger: Logger
  /** A number in [0, 1). */
  readonly random: () => number
  /** The size of a log entry, without its head. */
  readonly partBytesMax?: number | undefined
}

/** This node's replica of the group. */
interface Running {
  readonly group: Group<void>
  readonly machine: RedisMachine
  readonly replica: Replica
  readonly reads: FollowerReads
}

/** Small enough that its checksum and copies do not hold up the event loop. */
const partBytesDefault = 1024 * 1024
/** Entries are large, so the size of the log decides when a snapshot replaces it. */
const snapshotCount = 16
const tickMs = 100
const stallTicks = 25
const createMsMax = 5_000
/** All members of a new cluster have published their versions by then. */
const versionWaitMs = 3_000
const startRetryMs = 5_000
/** The first with consistent databases. Older members would never start their group. */
const clusterVersion = 4

/** The consistent databases on one node. Until a client uses one, there is no group, no data and no timer. */
export class ConsistentRedis implements ConsistentDatabases, Routes {
  readonly self: NodeId
  readonly time: Time
  readonly forwarder: Forwarder
  /** They hear what this node's replica applies. */
  readonly listeners: Set<Partial<LogListener>> = new Set()
  changeCount = 0
  isStalled = false
  readonly #options: ConsistentRedisOptions
  readonly #stopListening: () => void
  readonly #fences = new Map<number, number>()
  #running: Running | undefined
  #leading: { readonly leadership: Leadership; readonly calls: ForwardedCalls } | undefined
  #starting: Promise<void> | undefined
  #opening: Promise<void> | undefined
  /** Why this node's replica does not run, although the group exists. */
  #failure: string | undefined
  #change: PromiseWithResolvers<undefined> | undefined
  #ticker: Timer | undefined
  /** This replica was up to date at some time since the start. Before, it could show a cache as empty. */
  #hasCaughtUp = false
  #lagMs = 0
  #fullDiskTicks = 0
  #isStopped = false

  constructor(options: ConsistentRedisOptions) {
    const { node, nodes, catalog, rpc, time, random } = options
    this.#options = options
    this.self = node.group.nodeId
    this.time = time
    this.forwarder = new Forwarder({
      self: this.self,
      run: Math.floor(random() * Number.MAX_SAFE_INTEGER),
      rpc,
      time,
      group: () => this.group,
      replicas: () => nodes.all().flatMap(({ id, role }) => (role === 'data' || id === this.self ? [] : id)),
      isReachable: (id) => node.unreachableMs(id) === 0,
    })
    rpc.handle(rpcKinds.redisCall, (bytes) => this.#handle(bytes))
    this.#stopListening = catalog.onChange((names) => {
      if (names === undefined || names.has(groupEntryName)) void this.start()
    })
  }

  /** Undefined while this node has no replica. */
  get group(): Group<void> | undefined {
    return this.#running?.group
  }

  /** The data of that replica. On a leader it has uncommitted changes, and on a follower it may be behind. */
  get dataset(): Dataset | undefined {
    return this.#running?.replica.dataset
  }

  /** For operators. */
  get problems(): readonly string[] {
    return this.#failure === undefined
      ? []
      : [`the consistent Redis databases have stopped: ${this.#failure}`]
  }

  /** Starts this node's replica if the catalog names the group. It never rejects: `problems` has the cause. */
  start(): Promise<void> {
    const voters = this.#options.isDataMember ? undefined : firstVoters(this.#options.catalog)
    if (voters !== undefined && !this.#isStopped) this.#starting ??= this.#startGroup(voters)
    return this.#starting ?? Promise.resolve()
  }

  /** Creates the group if it does not exist. Errors: `cluster-version-too-low`, and those of `Catalog.update`. */
  open(): Promise<void> {
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined
    })
    return this.#opening
  }

  isConsistent(databaseNumber: number): boolean {
    return databaseNumber !== 0 || this.#options.hasDatabaseZero()
  }

  storeFor(client: CallingClient): ConsistentStore {
    return withStreamEnds(new ClientStore(this, client), () => this.group?.isOnlyVoter !== true)
  }

  /** Runs requests for this node itself, with all permissions. Errors are replies. With `isTransaction`, there is one, a list. */
  async run(
    databaseNumber: number,
    requests: readonly (readonly string[])[],
    isTransaction = false,
  ): Promise<readonly Reply[]> {
    const store = this.storeFor({
      ...{ databaseNumber, version: 2, name: '', isReadOnly: false, isInternal: true, hasLeft: false },
      login: this.#options.server.loginOf(undefined, true),
      gone: new AbortController().signal,
      link: { id: 0, remote: '' },
    })
    const parsed = requests.map((args) => new Request(args))
    const batches: readonly Batch[] = isTransaction
      ? [{ requests: parsed, isTransaction }]
      : parsed.map((request) => ({ requests: [request], isTransaction }))
    const replies: Reply[] = []
    while (replies.length < batches.length)
      for (const reply of await store.execute(batches.slice(replies.length), 'structured'))
        replies.push(reply)
    return replies
  }

  /** The data at one committed moment: see `readImage`. Errors: its own, and `no-leader` without a replica on this node. */
  async *image(): AsyncGenerator<Uint8Array, void, void> {
    await this.start()
    if (this.#running === undefined)
      throw new QuorateError('no-leader', 'this node has no replica of the consistent Redis databases')
    yield* readImage(this.#running, this.time)
  }

  async freeze(): Promise<Frozen | undefined> {
    const { node, catalog, isDataMember } = this.#options
    if (!isDataMember) {
      await node.group.readBarrier({ timeoutMs: createMsMax })
      if (firstVoters(catalog) === undefined) return undefined
      await this.start()
    }
    if (this.#running === undefined)
      throw new QuorateError(
        'no-leader',
        'This member has no replica of the consistent databases. Connect to a voter',
      )
    const { dataset } = this.#running.replica
    return freeze({ ...this.#running, dataset, leadership: () => this.leadership(), time: this.time })
  }

  leadership(): Leadership | undefined {
    if (this.#leading?.leadership.isCurrent === true) return this.#leading.leadership
    if (this.#running === undefined || this.#isStopped || this.isStalled) return undefined
    const { group, machine } = this.#running
    if (!group.isSettledLeader || machine.appliedTerm !== group.term || !machine.isAtRest) return undefined
    return this.#lead(this.#running)
  }

  followerReads(): FollowerReads | undefined {
    return this.#hasCaughtUp || this.isStalled ? this.#running?.reads : undefined
  }

  async whenChanged(since: number): Promise<Reply | undefined> {
    if (this.#isStopped) return { error: 'CLUSTERDOWN This node is shutting down. Nothing was changed.' }
    if (since !== this.changeCount) return undefined
    if (this.#running === undefined) {
      const hadTarget = this.forwarder.target() !== undefined
      const refusal = await this.open().catch(refusalOf)
      if (refusal !== undefined || since !== this.changeCount) return refusal ?? undefined
      if (!hadTarget && this.forwarder.target() !== undefined) return undefined
    }
    this.#change ??= Promise.withResolvers()
    this.#startTicker()
    return this.#change.promise
  }

  /** The group itself stops with the node. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#stopListening()
    this.#ticker?.cancel()
    this.#leading?.leadership.end()
    this.forwarder.stop()
    this.#changed()
    await this.#starting
  }

  async #open(): Promise<void> {
    const { node, catalog, isDataMember, time } = this.#options
    if (isDataMember || this.#failure !== undefined) return this.forwarder.locate()
    const endMs = time.monotonicMs() + versionWaitMs
    while (firstVoters(catalog) === undefined) {
      try {
        await node.raiseClusterVersion(clusterVersion, { timeoutMs: createMsMax })
        await createGroup(catalog, () => node.lastingVoters ?? node.raft.configuration.voters, createMsMax)
      } catch (error) {
        if (!isQuorateError(error, 'cluster-version-too-low') || time.monotonicMs() >= endMs) throw error
        await sleep(time, tickMs)
      }
    }
    await this.start()
  }

  async #startGroup(voters: readonly NodeId[]): Promise<void> {
    const { node, server, time, logger } = this.#options
    const replica = new Replica({
      ...this.#options,
      changed: (database, key) => this.#leading?.leadership.server.blocking.changed(database, key),
    })
    server.admin.measure('consistent', replica.measured)
    let machine = new RedisMachine(replica.dataset, this.#listener())
    try {
      const group = await node.startGroup<void, never>({
        group: redisGroupNumber,
        voters,
        createMachine: () => {
          replica.dataset.clear()
          machine = new RedisMachine(replica.dataset, this.#listener())
          return machine
        },
        // A new group needs no election timeout. Later, the leader stays where it is.
        preferredLeader: () => (this.group?.term === 0 ? voters[0] : undefined),
        limits: { snapshotCount },
        failed: (error) => this.#failed(error),
      })
      this.#running = {
        group,
        machine,
        replica,
        reads: new FollowerReads({ replica, machine, server, time }),
      }
      this.#failure = undefined
      this.#startTicker()
      this.#changed()
      void this.#catchUp()
    } catch (error) {
      if (isQuorateError(error, 'stopped')) return
      this.#failure = String(error)
      logger.log('error', 'redis-group-not-started', { cause: this.#failure })
      if (!isQuorateError(error, 'disk-full')) return
      time.startTimer(startRetryMs, () => {
        this.#starting = undefined
        void this.start()
      })
    }
  }

  async #catchUp(): Promise<void> {
    while (!this.#isStopped && !(await this.forwarder.catchUp())) await sleep(this.time, tickMs)
    this.#hasCaughtUp = true
  }

  /** From now on this node forwards, like one without a replica. */
  #failed(error: unknown): void {
    this.#failure = String(error)
    this.#running?.machine.rollBack(false)
    this.#running = undefined
    this.forwarder.skipped()
  }

  #listener(): LogListener {
    const { forwarder, listeners, time } = this
    return {
      termBegan: (term) => {
        forwarder.termBegan(term)
        this.#changed()
        for (const listener of listeners) listener.termBegan?.(term)
      },
      skipped: () => {
        forwarder.skipped()
        for (const listener of listeners) listener.skipped?.()
      },
      notice: (notice) => {
        for (const listener of listeners) listener.notice?.(notice)
      },
      result: (result) => forwarder.logged(result),
      applied: (timeMs) => {
        this.#lagMs = lagBehind(time.wallMs(), timeMs)
        if (this.#running?.machine.isAtRest === true) this.#running.replica.begin(timeMs, false)
        for (const listener of listeners) listener.applied?.(timeMs)
      },
    }
  }

  #lead(running: Running): Leadership {
    const { node, partBytesMax = partBytesDefault } = this.#options
    const lagMs = running.group.isOnlyVoter ? 0 : this.#lagMs
    const leadership = new Leadership({ ...this.#options, ...running, partBytesMax, lagMs })
    const isReachable = (id: NodeId): boolean => node.unreachableMs(id) === 0
    this.#leading?.calls.end()
    this.#leading = {
      leadership,
      calls: new ForwardedCalls({ ...this.#options, leadership, isReachable, fences: this.#fences }),
    }
    running.machine.speculation = leadership
    return leadership
  }

  #handle(bytes: Uint8Array): Uint8Array | Promise<Uint8Array> {
    const message = readMessage(bytes)
    if (message.type === 'locate') {
      if (this.#options.isDataMember || this.#failure !== undefined)
        throw new QuorateError('no-leader', 'this node has no replica of the consistent Redis databases')
      return this.open().then(() => writeTarget(this.group ?? { leader: noNode, term: 0 }))
    }
    const calls = this.leadership()?.term === message.term ? this.#leading?.calls : undefined
    return calls?.handle(message) ?? writeStatus(message.type === 'call' ? 'retry' : 'elsewhere')
  }

  /** An only voter cannot hand over when its disk is full. It drops its uncommitted effects, so that reads need not wait. */
  #watchDisk({ group, machine }: Running): void {
    if (!this.isStalled && !(group.isOnlyVoter && (machine.speculation?.unitCount ?? 0) > 0)) {
      this.#fullDiskTicks = 0
      return
    }
    const { problems, lastIndex, queues } = group.status()
    const isFull = problems.includes(groupProblems.diskFull)
    this.#fullDiskTicks = isFull ? this.#fullDiskTicks + 1 : 0
    // The next leadership of this term must see the fate of all that the last one has proposed.
    if (this.isStalled)
      this.isStalled = isFull || machine.appliedIndex < lastIndex || queues.waiting?.size !== 0
    else if (this.#fullDiskTicks >= stallTicks) {
      this.isStalled = true
      machine.rollBack(false)
    }
  }

  #changed(): void {
    this.changeCount++
    this.#wake()
  }

  #wake(): void {
    this.#change?.resolve(undefined)
    this.#change = undefined
  }

  #startTicker(): void {
    if (this.#ticker !== undefined || this.#isStopped) return
    this.#ticker = this.time.startTimer(tickMs, () => {
      this.#ticker = undefined
      if (this.#running !== undefined) {
        this.#startTicker()
        this.#watchDisk(this.#running)
      }
      this.leadership()
      this.#leading?.leadership.tick()
      this.#leading?.calls.tick()
      if (this.#leading?.leadership.isEnded === true) this.#leading.calls.end()
      this.#wake()
    })
  }
}

/** Undefined if a later attempt may succeed. */
function refusalOf(error: unknown): Reply | undefined {
  if (!isQuorateError(error)) throw error
  if (error.code === 'disk-full') return { error: `MISCONF ${error.message}` }
  if (error.code !== 'cluster-version-too-low') return undefined
  return { error: `ERR Consistent databases need this release on all members: ${error.message}` }
}
