import { sleep, type Time, type Timer } from '../../base/io/index.ts'
import { type NodeId, noNode, type Steps } from '../../base/util/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import type { GroupDirectory } from '../../cluster/placement/index.ts'
import { type NodeRpc, serve } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { systemDatabase } from '../../redis/dataset/index.ts'
import {
  type Channels,
  isError,
  type Message,
  noticeKinds,
  type RedisServer,
  type SharedChannels,
} from '../../redis/server/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { ConsistentRedis } from '../service/index.ts'
import { PendingSubscriptions } from './pending-subscriptions.ts'
import { Registrar } from './registrar.ts'
import { registerSubscriptions } from './registration.ts'
import { Registry } from './registry.ts'

interface ClusterChannelsOptions {
  readonly consistent: ConsistentRedis
  readonly server: RedisServer
  readonly node: Pick<QuorateNode<unknown>, 'unreachableMs'>
  readonly nodes: Pick<NodeTable, 'list'>
  readonly rpc: NodeRpc
  readonly time: Time
  readonly directory: Pick<GroupDirectory, 'onChange'>
  /** A number in [0, 1). */
  readonly random: () => number
}

const tickMs = 100
/** A node without a leader tells its tracking clients again to drop their caches after this many ticks. */
const ticksPerReminder = 10
/** The subscribers of a node that has been unreachable for this long are not counted as receivers. */
const goneMs = 1_000
/** A new leader waits up to `settleMsMax` for the registrations of reachable nodes, and checks every `settleLookMs`. */
const [settleMsMax, settleLookMs] = [200, 5]
/** The longest wait of a request for an earlier subscription. It covers an election. */
const subscribingMsMax = 5_000
/**
 * A subscription with more than `smallNamesMax` names is slow by itself. It holds up other clients for at most `largeMsMax`, so
 * it is sure to get messages only from its confirmation on.
 */
const [smallNamesMax, largeMsMax] = [1_000, 500]
/** The longest wait of an ending subscription for its last messages. It covers an election. The end needs no majority. */
const lastMessagesMsMax = 3_000
const noMajority: Reply = { error: 'CLUSTERDOWN No majority of the nodes is reachable from this one.' }

/** Connects the subscribers and the tracking clients of this node with the log. */
export class ClusterChannels implements SharedChannels {
  readonly pending: PendingSubscriptions
  readonly #options: ClusterChannelsOptions
  readonly #registrar: Registrar
  #registry = new Registry(0)
  /** The term of the entries that are being applied. */
  #appliedTerm = 0
  /** The log may still bring messages from before the start of this process. */
  #isReplaying = true
  #ticker: Timer | undefined
  #tickCount = 0
  #hadLeader = false
  /** True once this node has had a replica. Its clients may then track keys whose changes only a replica sees. */
  #hadReplica = false
  #isStopped = false

  constructor(options: ClusterChannelsOptions) {
    const { consistent, server, rpc, time, random, directory } = options
    const run = Math.floor(random() * Number.MAX_SAFE_INTEGER)
    this.#options = options
    this.pending = new PendingSubscriptions(() => server.admin.settings.current.keyspaceEvents !== '')
    this.#registrar = new Registrar({
      self: consistent.routes.self,
      run,
      channels: server.channels,
      rpc,
      time,
    })
    server.channels.changed = (kind, name) => this.#registrar.changed(kind, name)
    serve(rpc, registerSubscriptions, (registration) => {
      const isLeader = consistent.group?.leader === consistent.routes.self
      return isLeader && this.#currentRegistry().accept(registration)
    })
    directory.onChange(() => {
      if (consistent.routes.location.term > 0) this.#follow()
    })
    consistent.routes.listeners.add({
      termBegan: (term) => {
        this.#appliedTerm = term
        server.tracking.writer = undefined
        this.#follow()
        if (this.#isReplaying) time.startTimer(0, () => this.#tick())
      },
      skipped: () => {
        server.dropConsistentSubscribers()
        server.tracking.changed(undefined)
      },
      notice: ({ kind, strings }) => this.#apply(kind, strings),
    })
  }

  /** Call it when this node's replica has started, if the group exists. */
  start(): void {
    this.#isReplaying = this.#options.consistent.group !== undefined
    if (this.#isReplaying) this.#follow()
  }

  stop(): void {
    this.#isStopped = true
    this.#ticker?.cancel()
    this.#registrar.follow({ leader: noNode, term: 0 })
  }

  get hasReplica(): boolean {
    return this.#options.consistent.hasReplica
  }

  get hasLeader(): boolean {
    const { consistent, node } = this.#options
    const { leader } = consistent.routes.location
    return leader !== noNode && node.unreachableMs(leader) === 0
  }

  others(): readonly Channels[] {
    const registry = this.#currentRegistry()
    return this.#otherNodes()
      .filter((id) => this.#options.node.unreachableMs(id) < goneMs)
      .flatMap((id) => registry.channelsOf(id) ?? [])
  }

  whenCounted(): Promise<void> | undefined {
    const registry = this.#currentRegistry()
    if (registry.isSettled) return undefined
    registry.settling ??= this.#settle(registry)
    return registry.isSettled ? undefined : registry.settling
  }

  async #settle(registry: Registry): Promise<void> {
    const { node, time } = this.#options
    const isAwaited = (id: NodeId): boolean => !registry.isComplete(id) && node.unreachableMs(id) === 0
    const endMs = time.monotonicMs() + settleMsMax
    while (this.#otherNodes().some(isAwaited) && time.monotonicMs() < endMs) await sleep(time, settleLookMs)
    registry.isSettled = true
  }

  /** Whether a message may have a subscriber on another node. Unreachable nodes count: they may return and apply the entry. */
  *mayReach(message: Message): Steps<boolean> {
    const registry = this.#currentRegistry()
    for (const id of this.#otherNodes()) {
      const channels = registry.isComplete(id) ? registry.channelsOf(id) : undefined
      if (channels === undefined || (yield* channels.reach(message)) > 0) return true
    }
    return false
  }

  async catchUp(waitMs: number): Promise<Reply | undefined> {
    const { consistent, time } = this.#options
    // Without a replica, the group may not exist yet. Any request creates it, and a read is always safe to retry.
    const [reply = null] = consistent.routes.hasReplica ? [] : await consistent.run(1, [['DBSIZE']])
    if (isError(reply)) return reply
    const endMs = time.monotonicMs() + waitMs
    while (!(await consistent.routes.catchUp(endMs - time.monotonicMs()))) {
      if (time.monotonicMs() + tickMs >= endMs) return noMajority
      await sleep(time, tickMs)
    }
    this.#isReplaying = false
    this.#follow()
    return undefined
  }

  async whenRegistered(waitMs: number): Promise<boolean> {
    if (this.#isReplaying || !this.#options.consistent.routes.listen()) await this.catchUp(waitMs)
    this.#follow()
    return this.#registrar.whenRegistered(waitMs)
  }

  subscribing(ended: Promise<unknown>, count: number): () => boolean {
    const isSmall = count <= smallNamesMax
    // A failure concerns only the client that subscribes.
    const settled = Promise.allSettled([ended]).then(() => true)
    let wasOvertaken = (): boolean => false
    const awaited = this.#atMost(isSmall ? subscribingMsMax : largeMsMax, settled).then((isInTime) => {
      if (!isInTime && isSmall) wasOvertaken = this.pending.addLate(settled)
    })
    this.pending.add(awaited)
    return () => wasOvertaken()
  }

  deliverCounted(): Promise<boolean> {
    return this.#atMost(lastMessagesMsMax, this.#deliverCounted())
  }

  async #deliverCounted(): Promise<boolean> {
    if (!(await this.whenRegistered(lastMessagesMsMax))) return false
    // The leader counts a message before its commit. It replies to a read when all that it has executed is committed.
    const [reply = null] = await this.#options.consistent.run(systemDatabase, [['EXISTS', '']])
    return (await this.catchUp(lastMessagesMsMax)) === undefined && !isError(reply)
  }

  /** Resolves with the result of `work`, or with false after `ms`. */
  async #atMost(ms: number, work: Promise<boolean>): Promise<boolean> {
    const { promise: timeout, resolve } = Promise.withResolvers<boolean>()
    const timer = this.#options.time.startTimer(ms, () => resolve(false))
    return await Promise.race([work, timeout]).finally(() => timer.cancel())
  }

  #apply(kind: number, strings: readonly string[]): void {
    const { consistent, server } = this.#options
    const { group, self, hasReplica } = consistent.routes
    const isOwn = group?.leader === self && group.term === this.#appliedTerm
    const [first = '', second = ''] = strings
    if (kind === noticeKinds.message || kind === noticeKinds.shardMessage) {
      // A replay brings old messages, which are dropped. A node without a replica gets none: its tail begins at the end of the
      // log.
      if (!this.#isReplaying || !hasReplica) server.deliver(first, second, kind === noticeKinds.shardMessage)
    }
    // The leader has told its own clients when it ran the commands.
    if (isOwn || !hasReplica) return
    if (kind === noticeKinds.writerBegins)
      server.tracking.writer = { id: Number(first), mode: 'consistent', removed: [] }
    else if (kind === noticeKinds.writerEnds) server.tracking.endWriter(strings)
    else if (kind === noticeKinds.scriptReads) server.tracking.scriptHasRead(Number(first), strings.slice(1))
  }

  #otherNodes(): readonly NodeId[] {
    const { nodes, consistent } = this.#options
    return nodes.list().ids.filter((id) => id !== consistent.routes.self)
  }

  #currentRegistry(): Registry {
    const term = this.#options.consistent.group?.term ?? 0
    if (this.#registry.term !== term) this.#registry = new Registry(term)
    return this.#registry
  }

  /** Points the registrar at the current leader, at once and after each tick. */
  #follow(): void {
    if (this.#isStopped) return
    const { consistent, time } = this.#options
    this.#registrar.follow(consistent.routes.location)
    this.#ticker ??= time.startTimer(tickMs, () => {
      this.#ticker = undefined
      this.#tick()
      this.#follow()
    })
  }

  #tick(): void {
    if (this.#isStopped) return
    const { consistent, server } = this.#options
    const isReminder = ++this.#tickCount % ticksPerReminder === 0
    const { hasLeader, hasReplica } = this
    // This call frees the registry of a term that is over.
    this.#currentRegistry()
    if (server.channels.hasSubscribers) consistent.routes.listen()
    this.#hadReplica ||= hasReplica
    if (hasLeader && hasReplica) {
      if (this.#isReplaying) void this.catchUp(tickMs)
    } else if (this.#hadReplica && (this.#hadLeader || isReminder)) server.tracking.loseTouch()
    this.#hadLeader = hasLeader && hasReplica
  }
}
