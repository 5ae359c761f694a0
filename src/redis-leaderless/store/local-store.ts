import { type Logger, type NodeBudget, sleep, type Time } from '../../base/io/index.ts'
import { assert, finish, isQuorateError, present, QuorateError, type Steps } from '../../base/util/index.ts'
import { HybridClock, mergeSeen, type Timestamp, timestampAt, wallTimeOf } from '../../redis/clocks/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import {
  alwaysWritableStringSizeMax,
  CrdtKeyspace,
  type KeyspaceOwner,
  mayGrow,
  start,
  TooLargeError,
  type Watch,
} from '../../redis/commands/index.ts'
import { CrdtMap, isChanged, slotOf, type Update } from '../../redis/crdt/index.ts'
import { holdsTooMuch, Request } from '../../redis/server/index.ts'
import {
  commandBytesLimit,
  type Group,
  localGroupFirst,
  type QuorateNode,
} from '../../replication/groups/index.ts'
import { type AntiEntropy, actorOf, type LocalReplica } from '../anti-entropy/index.ts'
import type { WriterIdentity } from '../cas/index.ts'
import { type Reply as ProposerReply, SlotAcceptors, type SlotRequest, type Updates } from '../paxos/index.ts'
import { everywhere, type Placement } from '../ring/index.ts'
import {
  CrdtMachine,
  writeDroppedSlot,
  writeEntryHead,
  writeMemberState,
  writePaxosRequest,
  writePlacement,
} from './crdt-machine.ts'
import { LogEntry } from './log-entry.ts'
import { MeasuredReplica } from './measured-replica.ts'
import { diskFull, notSaved, wrongClock } from './refusals.ts'
import { Sweeper } from './sweeper.ts'
import { UnsavedKeys } from './unsaved-keys.ts'
import { Writer } from './writer.ts'

export interface LocalStoreOptions {
  readonly node: Pick<QuorateNode<unknown>, 'startGroup' | 'group'>
  readonly time: Time
  readonly logger: Logger
  /** True if this node has peers, so that anti-entropy will need digests. */
  readonly hasOthers?: boolean
  /** True if the node joined a running cluster. It may replace a lost one, so its acceptors must bootstrap before they vote. */
  readonly hasJoined?: boolean
  readonly budget?: NodeBudget | undefined
  /** A lower limit than the usual one for how far a peer's timestamp may be ahead. */
  readonly leadMsMax?: number | undefined
  /** A number in [0, 1). */
  readonly random: () => number
  /** Reports a fatal error. The store has stopped then. */
  readonly failed: (error: unknown) => void
}

/** The replication to the other nodes. */
export type OtherReplicas = Pick<AntiEntropy, 'changed' | 'isAlone' | 'isSharded' | 'serves'>

/** When an entry has this size, the next transaction begins a new one. A transaction never spans two entries. */
const entryBytesMax = 1024 * 1024
/** Group commit: an entry waits up to `gatherMsMax` for more changes, or until it has `gatheredCountMax`. */
const gatherMsMax = 1
const gatheredCountMax = 128
/** Backpressure begins when this many bytes wait for the disk. */
const waitingBytesMax = 16 * 1024 * 1024
/**
 * The entry count for a snapshot is low, because the 10,000 entries of group 0 could be gigabytes here. The size of the log
 * decides when a snapshot replaces it.
 */
const snapshotCount = 16
const prefetchedCount = 32
const startTimeoutMs = 60_000
/** The largest actor id, as for `actorOf`. */
const actorsMax = 2 ** 31 - 1
const proposeTimeoutMs = 5_000
const heldLookMs = 50
const retryMs = 500
/** After this many attempts on a full disk, clients stop waiting for it. */
const attemptsBeforeStall = 5
const attemptsPerWarning = 20
/** The most that a peer's timestamp may be ahead of this clock. The last write wins, so a wrong clock loses writes. */
const aheadMsMax = 60_000
/** The start of the year 2109. Timestamps cannot represent later times. */
const wallMsEnd = 4_386_441_600_000
const noTime = -1

/** The local replica: CRDTs in memory, and their write-ahead log. */
export class LocalStore implements LocalReplica {
  readonly data: CrdtMap
  readonly measured: MeasuredReplica
  readonly acceptors: SlotAcceptors
  readonly stringSizeMax: number = alwaysWritableStringSizeMax
  /** A random id of this process. */
  readonly run: number
  lastWrite: Timestamp = 0
  durableMark: Timestamp = 0
  isDiskFull = false
  /** True when the disk has been full for a while. A request that would show a change that is not durable is then refused. */
  isStalled = false
  placement: Placement = everywhere
  /** Callbacks that get every update that changes the data. They must not run requests. */
  readonly followers: Set<(update: Update) => void> = new Set()
  /** Callbacks that get the updates that this node must replicate, with the clock before their transaction. */
  readonly recorders: Set<(update: Update, before: Timestamp) => void> = new Set()
  readonly #writer: Writer
  readonly #time: Time
  readonly #logger: Logger
  readonly #keyspace: CrdtKeyspace
  readonly #sweeper: Sweeper
  /** The keyspace's view of this store. `#begin` sets its fields, because V8 is slow with getters in object literals. */
  readonly #owner: KeyspaceOwner & { nowMs: number; isOnlyWriter: boolean }
  /** No write leaves this node before it is durable, so after a crash the clock can continue from the stored timestamps. */
  readonly #clock: HybridClock
  #others: OtherReplicas | undefined
  #group: Group<void> | undefined
  /** Updates for the next entries. The last one is still open. */
  #entries: LogEntry[] = []
  #changeCount = 0
  #waitingBytes = 0
  /** A durable entry, kept for reuse. A new buffer for each entry would cause more full garbage collections. */
  #spareEntry: LogEntry | undefined
  /** The mark in the header of the last entry. */
  #lastMark: Timestamp = 0
  /** The callbacks of `whenDurable` for the next entries. `#written` has those for the entries that are being written. */
  #waiting: (() => void)[] = []
  #written: (() => void)[] = []
  /** The nesting depth of the open transactions. */
  #depth = 0
  /** The bytes that the open transactions have added to the last entry. */
  #openBytes = 0
  /** The clock before the outermost open transaction. */
  #openedAfter: Timestamp = 0
  /** Resolves when the transaction of `hold` has ended. */
  #held: Promise<void> | undefined
  /** True if the disk was full when the transaction began. It is decided once, because a transaction must not fail halfway. */
  #refusesWrites = false
  #keyChanged: (key: string) => void = () => undefined
  #stalled: () => void = () => undefined
  readonly #unsaved = new UnsavedKeys()
  #isWriting = false

  /** Errors: those of `startGroup` and `readBarrier`. */
  static async open(options: LocalStoreOptions): Promise<LocalStore> {
    const store = new LocalStore(options)
    const { node, failed, hasOthers = false } = options
    store.data.keepsDigests = hasOthers
    let machine: CrdtMachine | undefined
    store.#group = await node.startGroup<void, never>({
      group: localGroupFirst,
      voters: [node.group.nodeId],
      createMachine: () => {
        machine = new CrdtMachine(store.#parts)
        return machine
      },
      limits: { commandBytesMax: commandBytesLimit, snapshotCount },
      failed,
    })
    // The barrier passes when this node leads its group, and so has applied its whole log.
    await store.#group.readBarrier({ timeoutMs: startTimeoutMs })
    machine?.endReplay()
    // WAIT also covers the writes from before the restart.
    store.lastWrite = store.#clock.last
    store.#writer.startedAt = store.#clock.last
    return store
  }

  get #parts(): ConstructorParameters<typeof CrdtMachine>[0] {
    const { data, run, acceptors } = this
    const followLog = (): (() => boolean) => this.#followLog()
    return { data, run, acceptors, clock: this.#clock, writer: this.#writer, placed: this, followLog }
  }

  #followLog(): () => boolean {
    let isDurable = this.isDurable
    if (!isDurable) {
      this.whenDurable(() => {
        isDurable = true
      })
    }
    return () => {
      // A snapshot fails instead of waiting on a full disk, because it could hold the space that the log needs.
      if (!isDurable && this.isDiskFull)
        throw new QuorateError('disk-full', 'the log lacks changes that the snapshot has')
      return isDurable
    }
  }

  private constructor({
    node,
    time,
    logger,
    random,
    budget,
    hasJoined = false,
    leadMsMax,
  }: LocalStoreOptions) {
    this.#clock = new HybridClock(Math.min(leadMsMax ?? aheadMsMax, aheadMsMax))
    this.acceptors = new SlotAcceptors(!hasJoined)
    this.#time = time
    this.#logger = logger
    this.run = Math.floor(random() * Number.MAX_SAFE_INTEGER)
    this.data = new CrdtMap(this.run % 2 ** 32)
    this.#writer = new Writer(actorOf(node.group.nodeId), () => 1 + Math.floor(random() * actorsMax))
    this.#owner = {
      nowMs: 0,
      stringSizeMax: alwaysWritableStringSizeMax,
      isOnlyWriter: true,
      random,
      nextWrite: () => {
        this.lastWrite = this.#clock.next(this.#owner.nowMs)
        return { actor: this.#writer.current, timestamp: this.lastWrite }
      },
      keep: (update) => {
        const before = this.#waitingBytes
        this.#keep(update)
        this.#others?.changed(update, this.#waitingBytes - before)
        if (this.recorders.size > 0) for (const record of this.recorders) record(update, this.#openedAfter)
      },
    }
    this.#keyspace = new CrdtKeyspace(this.data, this.#owner)
    this.measured = new MeasuredReplica(this, this.#keyspace, time)
    this.#sweeper = new Sweeper(this.#keyspace, this.data, time)
    this.#keyspace.journal.shareOf = (usualBytes) => budget?.bufferBytesMax(usualBytes) ?? usualBytes
  }

  /** Starts to replicate changes. Until then, this node counts as alone. */
  share(others: OtherReplicas): void {
    this.#others = others
  }

  /** Whether this is the only replica. */
  get isAlone(): boolean {
    return this.#others === undefined || this.#others.isAlone
  }

  /**
   * Returns the wall clock, or `noTime` if timestamps cannot represent it. They then count on from the last one, and no key
   * expires.
   */
  #wallMs(): number {
    const wallMs = this.#time.wallMs()
    return wallMs < wallMsEnd ? wallMs : noTime
  }

  mark(): Timestamp {
    return this.#clock.next(this.#wallMs())
  }

  keepMark(): void {
    if (!this.isDurable) return
    this.#entries.push(this.#newEntry())
    if (!this.#isWriting) void this.#write()
  }

  accept(timestamp: Timestamp): boolean {
    return this.#clock.accept(timestamp, this.#time.wallMs())
  }

  /** Merges the updates of another node. */
  merge(updates: readonly Update[]): void {
    this.#merge(updates)
    if (this.acceptors.isEmpty) return
    for (const slot of new Set(updates.map(({ key }) => slotOf(key)))) this.#commitKnown(slot)
  }

  /**
   * Commits the slot's accepted proposal if the data has all of its updates. The commit itself may never come, because the
   * proposer may be gone. A later attempt could then restore a deleted value after its tombstone was garbage-collected.
   */
  #commitKnown(slot: number): void {
    const { last, isCommitted } = this.acceptors.of(slot)
    if (last === undefined || isCommitted || !last.value.every((update) => this.#hasSeen(update))) return
    this.#handle({ kind: 'commit', slot, proposal: last })
  }

  #hasSeen({ key, part, field, register }: Update): boolean {
    const seen = this.data.key(key)?.register(part, field).seen ?? []
    return mergeSeen(seen, register.seen) === seen
  }

  #merge(updates: readonly Update[]): void {
    for (const [i, update] of updates.entries()) {
      if (i % prefetchedCount === 0) this.data.prefetch(updates.slice(i, i + prefetchedCount))
      this.#writer.learn(update.register.seen)
      // Anti-entropy also brings registers that are older than the local ones.
      if (!isChanged(this.data.merge(update))) continue
      this.#keyspace.watches.touch(update.key)
      this.#keep(update)
    }
  }

  drop(slot: number): void {
    if (!this.data.drop(slot)) return
    this.#writer.dropHintActor()
    this.#keepWith((entry) => writeDroppedSlot(entry, slot))
  }

  /** Logs the placement, so that it is durable before any later change. */
  keepPlacement(placement: Placement): void {
    this.placement = placement
    this.#keepWith((entry) => writePlacement(entry, placement))
  }

  /**
   * Handles the request of a proposer, and merges a committed value. The response may leave when everything so far is durable.
   */
  handleProposer(request: SlotRequest): ProposerReply<Updates> {
    const updates = request.kind === 'commit' ? request.proposal.value : []
    // Merge first: a proposal may count as committed only when the data has it, also if the merge throws.
    this.#merge(updates)
    // This node replicates the updates too: the proposer may fail before all replicas have them, and the GC watermark must not
    // pass a tombstone that is only here.
    this.send(updates)
    return this.#handle(request)
  }

  #handle(request: SlotRequest): ProposerReply<Updates> {
    const { reply } = this.acceptors.handle(request)
    if (reply.kind !== 'refused') this.#keepWith((entry) => writePaxosRequest(entry, request))
    return reply
  }

  adopt(requests: readonly SlotRequest[], updates: Updates): void {
    this.merge(updates)
    for (const request of requests) this.#handle(request)
  }

  complete(): void {
    this.acceptors.isBootstrapped = true
    this.#keepState()
  }

  get identity(): WriterIdentity {
    const writer = this.#writer
    return {
      actor: writer.actor,
      startedAt: writer.startedAt,
      latestOf: (actor) => writer.latestOf(actor),
      confirm: () => writer.confirm(),
      replace: () => {
        writer.replace()
        this.acceptors.isBootstrapped = false
        this.#keepState()
      },
    }
  }

  #keepState(): void {
    this.#keepWith((entry) => writeMemberState(entry, this.acceptors, this.#writer))
  }

  /** Replicates updates to all nodes that lack them. WAIT covers them like local writes. */
  send(updates: Updates): void {
    for (const { register } of updates) for (const { through } of register.seen) this.accept(through)
    for (const record of this.recorders) for (const update of updates) record(update, this.#clock.last)
    if (updates.length > 0) this.lastWrite = this.mark()
    for (const update of updates) this.#others?.changed(update)
  }

  durable(): Promise<void> {
    return this.isDurable ? Promise.resolve() : new Promise((resolve) => this.whenDurable(resolve))
  }

  /**
   * Runs a request. Its reply may leave when `isDurable` is true or `whenDurable` has called back. Errors: `TooLargeError`, only
   * inside `atOnce`, which then undoes everything.
   */
  execute(args: readonly string[]): Reply {
    const run = (): Reply => finish(this.#start(new Request(args)))
    const isInAtOnce = this.#depth > Number(this.isHeld)
    if (isInAtOnce) return run()
    try {
      return this.atOnce(run)
    } catch (error) {
      if (error instanceof TooLargeError) return { error: error.message }
      throw error
    }
  }

  /**
   * Like `execute`, but long work is returned as steps, which must run inside `hold` or `atOnce`. Outside `atOnce` nothing is
   * kept for an undo: a command checks its own limits before it writes.
   */
  start(request: Request): Reply | Steps<Reply> {
    this.#enter()
    try {
      return this.#start(request)
    } finally {
      this.#leave()
    }
  }

  #start(request: Request): Reply | Steps<Reply> {
    const { args, command } = request
    if (this.#owner.nowMs === noTime) return wrongClock
    if (this.#refusesWrites && command.access === 'write') return diskFull
    if (this.isStalled && this.#unsaved.hasAny(request.keys)) return notSaved
    if (this.#keyspace.journal.isTooMuch(this.#openBytes) && mayGrow(args)) return holdsTooMuch
    const others = this.#others
    this.#writer.isHinted =
      others?.isSharded === true && request.keys?.some((key) => !others.serves(key)) === true
    return start(this.#keyspace, args, command.data, request.isProbe ? undefined : this.measured.counts)
  }

  /**
   * Runs several requests as one transaction: they see the same time, and after a power failure all of their changes are there
   * or none. If `run` throws, its changes are undone, and only those: transactions can be nested.
   */
  atOnce<Result>(run: () => Result): Result {
    const { lastWrite } = this
    this.#enter()
    try {
      return this.#keyspace.journal.transact(run)
    } catch (error) {
      // `lastWrite` is reset, because no replica will acknowledge a write that was undone.
      this.lastWrite = lastWrite
      throw error
    } finally {
      this.#leave()
    }
  }

  /**
   * Opens a transaction that lasts over several turns, and returns the function that ends it. Nothing becomes durable until then.
   * It cannot be undone, and the caller must keep other clients out.
   */
  hold(): () => void {
    assert(this.#depth === 0, 'no other transaction is open')
    this.#enter()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#held = promise
    return () => {
      this.#leave()
      this.#held = undefined
      resolve()
    }
  }

  /** Whether the transaction of `hold` is open, so that the data may show only a part of it. */
  get isHeld(): boolean {
    return this.#held !== undefined
  }

  /** Resolves when the transaction of `hold` has ended. Another one may have begun by then. */
  released(): Promise<void> {
    return this.#held ?? Promise.resolve()
  }

  #enter(): void {
    if (this.#depth === 0) this.#begin()
    this.#depth++
  }

  #leave(): void {
    if (--this.#depth === 0) this.#openBytes = 0
  }

  /** `changed` gets each key that a client or a peer changes from now on. It must not run requests. */
  followKeys(changed: (key: string) => void): void {
    this.#keyChanged = changed
  }

  /** `stalled` is called whenever `isStalled` becomes true. */
  followStalls(stalled: () => void): void {
    this.#stalled = stalled
  }

  /**
   * Begins an outermost transaction, and sweeps expired keys if that is due. Requests drive the sweeps, so the store has no timer
   * to stop, and an idle node does not need the memory.
   */
  #begin(): void {
    this.#openedAfter = this.#clock.last
    this.#owner.nowMs = this.#wallMs()
    this.#owner.isOnlyWriter = this.isAlone
    this.#refusesWrites = this.isDiskFull
    if (!this.#sweeper.isDue || this.isDiskFull) return
    // While writes are refused, nothing else collects tombstones.
    this.#collectIfAlone()
    // In a cluster, keys are swept only well before the GC watermark: another node may have extended a TTL while its clock was
    // behind.
    this.#sweeper.sweep(this.isAlone ? this.#owner.nowMs : wallTimeOf(this.data.watermark) - aheadMsMax)
  }

  /** Prefetches the data of the requests. It guesses: most requests name their key first, and then a field if they have one. */
  prefetch(requests: readonly (readonly string[])[]): void {
    this.data.prefetch(requests.map((args) => ({ key: args[1] ?? '', field: args[2] ?? '' })))
  }

  /** Begins a watch without keys. */
  watch(): Watch {
    return this.#keyspace.watches.begin(() => this.#wallMs())
  }

  /** Garbage-collects tombstones from before `watermark`, as `CrdtMap.collectTombstonesBefore` does. Many take several turns. */
  collectTombstonesBefore(watermark: Timestamp): void {
    this.#sweeper.collectTombstonesBefore(watermark)
  }

  /** Collects all tombstones if there are no peers, because no replica can bring a deleted value back then. */
  #collectIfAlone(): void {
    if (this.isAlone) this.collectTombstonesBefore(timestampAt(this.#wallMs()))
  }

  /** Whether all changes so far are durable. */
  get isDurable(): boolean {
    return !this.#isWriting && this.#entries.length === 0
  }

  /**
   * Whether so many changes wait for the disk that requests should wait. Short requests can make very long strings, so more of
   * them could fill the memory.
   */
  get isDiskBehind(): boolean {
    return this.#waitingBytes >= waitingBytesMax && !this.isStalled
  }

  /** Calls back when all changes so far are durable. It never calls back if the store ends before. */
  whenDurable(callback: () => void): void {
    assert(!this.isDurable, 'there is something to wait for')
    const list = this.#entries.length > 0 ? this.#waiting : this.#written
    list.push(callback)
  }

  #keep(update: Update): void {
    this.#keyChanged(update.key)
    this.#unsaved.add(update.key)
    if (this.followers.size > 0) for (const follower of this.followers) follower(update)
    this.#keepWith(update)
  }

  #keepWith(content: Parameters<LogEntry['add']>[0]): void {
    let entry = this.#entries.at(-1)
    if (entry === undefined || (entry.size >= entryBytesMax && this.#openBytes === 0)) {
      entry = this.#newEntry()
      this.#entries.push(entry)
    }
    const before = entry.size
    entry.add(content)
    this.#waitingBytes += entry.size - before
    if (this.#depth > 0) this.#openBytes += entry.size - before
    this.#changeCount++
    if (!this.#isWriting) void this.#write()
  }

  #newEntry(): LogEntry {
    const entry = this.#spareEntry ?? new LogEntry()
    this.#spareEntry = undefined
    entry.reset()
    this.#lastMark = this.#clock.last
    entry.add((writer) => writeEntryHead(writer, this.run, this.#lastMark))
    return entry
  }

  async #write(): Promise<void> {
    this.#isWriting = true
    // The pause lets the rest of the current request join the entry.
    await this.#time.yieldTurn()
    for (let hasMore = true; hasMore;) {
      await this.#gather()
      while (this.isHeld) {
        // Tombstones take more memory than the keys that a long FLUSHALL deletes.
        this.#collectIfAlone()
        await Promise.race([this.#held, sleep(this.#time, heldLookMs)])
      }
      const entries = this.#entries
      this.#entries = []
      this.#changeCount = 0
      this.#waitingBytes = 0
      this.#written = this.#waiting
      this.#waiting = []
      this.#unsaved.writing()
      const mark = this.#lastMark
      for (const entry of entries) {
        for (const part of entry.commands(this.run)) if (!(await this.#propose(part))) return
        // The entry's buffer can be reused, because the log has made its own copy.
        if (entry.size < entryBytesMax) this.#spareEntry = entry
      }
      this.durableMark = mark
      this.#unsaved.saved()
      this.#collectIfAlone()
      const written = this.#written
      this.#written = []
      hasMore = this.#entries.length > 0
      // `#isWriting` is set first, because a callback may run the next request.
      this.#isWriting = hasMore
      for (const callback of written) callback()
    }
  }

  /**
   * Waits briefly for more changes while the entry has few, until a turn brings none. A durable write costs as much CPU time as
   * dozens of requests, and clients send their next request as soon as they have a reply.
   */
  async #gather(): Promise<void> {
    const untilMs = this.#time.monotonicMs() + gatherMsMax
    while (this.#changeCount < gatheredCountMax && this.#time.monotonicMs() < untilMs) {
      const before = this.#changeCount
      await this.#time.yieldTurn()
      if (this.#changeCount === before) return
    }
  }

  /**
   * Resolves with true when the entry is durable, and with false if the node has stopped. The entry may be in the log twice:
   * merging it again changes nothing.
   */
  async #propose(entry: Uint8Array): Promise<boolean> {
    for (let attempt = 1; ; attempt++) {
      try {
        await present(this.#group, 'the group has started').propose(entry, { timeoutMs: proposeTimeoutMs })
        this.isDiskFull = false
        this.isStalled = false
        return true
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') return false
        if (error.code === 'disk-full' && !this.isDiskFull)
          this.#logger.log('warn', 'shared-data-disk-full', {})
        if (error.code !== 'disk-full' && attempt % attemptsPerWarning === 1)
          this.#logger.log('warn', 'shared-data-write-retried', { cause: error.message })
        this.isDiskFull ||= error.code === 'disk-full'
        if (this.isDiskFull && attempt >= attemptsBeforeStall && !this.isStalled) {
          this.isStalled = true
          this.#stalled()
        }
        await sleep(this.#time, retryMs)
      }
    }
  }
}
