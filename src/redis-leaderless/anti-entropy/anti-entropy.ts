import { type Logger, type NodeBudget, sleep, type Time, type Timer } from '../../base/io/index.ts'
import { type NodeId, QuorateError } from '../../base/util/index.ts'
import { type Timestamp, timestampAt } from '../../redis/clocks/index.ts'
import { type RegisterName, slotCount, slotOf, type Update } from '../../redis/crdt/index.ts'
import { isSharded, type MemberIds, type Placement, Replicas, type SlotReplicas } from '../ring/index.ts'
import type { LocalReplica, Members } from './contract.ts'
import { digestsOf, digestsOfRegisters, LongTask, type SlotRanges } from './digests.ts'
import { callMember, Link } from './link.ts'
import { isBacklogTooLarge, lacksMemoryFor } from './memory-rules.ts'
import {
  type Header,
  type KeyDigest,
  type Published,
  type Refusal,
  type Request,
  RequestWriter,
  type Response,
  readRequest,
  writeResponse,
} from './messages.ts'
import { describeProblem, participantsOf } from './problems.ts'
import { countOf, isQuorum, type Quorum } from './quorum.ts'
import { epochOf, type Progress, watermarkOf } from './watermark.ts'

export interface AntiEntropyOptions {
  readonly own: LocalReplica
  readonly members: Members
  readonly time: Time
  readonly logger: Logger
  readonly budget?: NodeBudget | undefined
  /** A number in [0, 1). */
  readonly random: () => number
  /** Called for a Pub/Sub message that a client of another node has published. */
  readonly published: (message: Published) => void
  /** Called when replication has stopped for good. */
  readonly failed: (error: unknown) => void
}

const tickMs = 1_000
/** An idle node makes a mark durable at this interval, because the GC watermark waits for it. */
const markMs = 5_000
/** A peer that has been behind for this long is reported to the operator. */
const awayMs = 5 * 60_000
/** A write waits at most this long for the peers to catch up, because it must not depend on them. */
const backlogWaitMsMax = 1_000
/** The most attempts of a quorum read to get a response with a current GC watermark and epoch. */
const fetchesMax = 5
/** The pause before a retry when a peer has another placement. Nodes learn a new one within about a second. */
const epochPauseMs = 400
/** The most register digests in one response. The caller sends the registers beyond them without a comparison. */
const digestsMax = 1024 * 1024
/** A message above 64 MiB closes the connection between two nodes, which Raft also uses. */
const responseBytesMax = 32 * 1024 * 1024

/** The view of the cluster that follows from a member list and a placement. */
interface Cluster {
  readonly list: MemberIds
  readonly placement: Placement
  /** The nodes that take part in replication. */
  readonly members: readonly NodeId[]
  readonly epoch: number
  readonly replicas: Replicas
}

/** A caller that waits for its writes to be replicated. */
interface Waiting {
  readonly isReached: () => boolean
  readonly timer: Timer
  readonly end: () => void
}

/** Replicates this node's CRDTs to its peers, and serves their requests. */
export class AntiEntropy {
  readonly #options: AntiEntropyOptions
  readonly #links = new Map<NodeId, Link>()
  /** The last progress that each peer has reported. */
  readonly #progress = new Map<NodeId, Progress>()
  /** The last `changes` request of each peer, to detect duplicates. */
  readonly #lastNumbers = new Map<NodeId, { readonly run: number; readonly number: number }>()
  readonly #waiting = new Set<Waiting>()
  /** Peers whose clocks are too far ahead. */
  readonly #ahead = new Set<NodeId>()
  readonly #lastWriteAtStart: Timestamp
  #logged: readonly string[] = []
  #known: Cluster | undefined
  /** The epoch for which the links were set up. */
  #followed: number | undefined
  /**
   * This node may hold hints up to this timestamp: data of slots of which it is no replica. They were written before the
   * placement changed, or while no replica was reachable. Undefined if it holds none.
   */
  #hintsThrough: Timestamp | undefined
  #isDropping = false
  #watermark: Timestamp = 0
  #timer: Timer | undefined

  constructor(options: AntiEntropyOptions) {
    this.#options = options
    this.#lastWriteAtStart = options.own.lastWrite
    this.#tick()
  }

  /** Whether no other node replicates the data. */
  get isAlone(): boolean {
    return this.#cluster().members.length < 2
  }

  /** Identifies the current members, the removed ones and the placement. */
  get epoch(): number {
    return this.#cluster().epoch
  }

  /** Whether some keys are stored only on other nodes. */
  get isSharded(): boolean {
    return isSharded(this.#options.own.placement) && !this.isAlone
  }

  /** Whether this node is a serving replica of the key, and so has all of the key's data, including this node's own writes. */
  serves(key: string): boolean {
    return this.replicas.serves(this.#options.members.self, slotOf(key))
  }

  get replicas(): Replicas {
    return this.#cluster().replicas
  }

  /** Whether a peer has the data that this node held for it when the epoch began, and the local writes up to `timestamp`. */
  isReplicatedTo(member: NodeId, timestamp: Timestamp = 1): boolean {
    return (this.#links.get(member)?.ackedIn(this.epoch) ?? 0) >= timestamp
  }

  /** Whether all replicas have the data that this node held when the epoch began. */
  get isSynced(): boolean {
    return this.#acked > 0
  }

  /** Whether clients have written here since the start, and no peer has confirmed the last write. */
  get hasUnreplicatedWrites(): boolean {
    const { lastWrite } = this.#options.own
    return !this.isAlone && lastWrite > this.#lastWriteAtStart && this.#replicaCountOf(lastWrite) < 2
  }

  /** Starts anti-entropy with all peers. Pass the result to `isReplicatedTo` to learn which of them have all local data. */
  syncAll(): Timestamp {
    this.#followMembers()
    for (const link of this.#links.values()) link.compareNow()
    return this.#options.own.mark()
  }

  /** Messages for operators, each with its remedy. */
  get problems(): readonly string[] {
    const { members, time } = this.#options
    const { ids } = members.list()
    const awaySinceMs = time.monotonicMs() - awayMs
    const found = ids
      .filter((id) => !participantsOf(ids).includes(id))
      .map((id) => describeProblem('twin', id))
    for (const [id, link] of this.#links) {
      if (this.#ahead.has(id)) found.push(describeProblem('ahead', id))
      else if (link.isRefused) found.push(describeProblem('behind', id))
      else if (link.upToDateMs < awaySinceMs) found.push(describeProblem('away', id))
    }
    return found
  }

  /** Queues a register that a local client has changed for its replicas. `bytes` is the size of the change. */
  changed(register: RegisterName, bytes = 0): void {
    if (this.#links.size === 0) return
    const { own, members } = this.#options
    const { replicas } = this.#cluster()
    if (!replicas.isSharded) {
      for (const link of this.#links.values()) link.changed(register, bytes)
      return
    }
    const { all } = replicas.of(slotOf(register.key))
    for (const id of all) this.#links.get(id)?.changed(register, bytes)
    if (!all.includes(members.self)) this.#hintsThrough = own.mark()
  }

  /** Forwards a Pub/Sub message to all peers. */
  publish(message: Published): void {
    for (const link of this.#links.values()) link.publish(message)
  }

  /**
   * Resolves with the number of nodes, including this one, that have all local writes so far: as soon as it reaches `count`, or
   * after `timeoutMs`. With sharding, the number is a lower bound for each write.
   */
  async waitForReplicas(count: number, timeoutMs: number): Promise<number> {
    const timestamp = this.#options.own.lastWrite
    await this.#until(() => this.#replicaCountOf(timestamp) >= count, timeoutMs)
    return this.#replicaCountOf(timestamp)
  }

  /**
   * Applies backpressure. Returns undefined if the local writes on their way to the peers fit into the peers' memory, and
   * otherwise a promise that resolves when they do, or after `backlogWaitMsMax`.
   */
  waitForBacklog(): Promise<unknown> | undefined {
    return this.#links.size > 0 && this.#isBacklogTooLarge()
      ? this.#until(() => !this.#isBacklogTooLarge(), backlogWaitMsMax)
      : undefined
  }

  #isBacklogTooLarge(): boolean {
    let bytes = 0
    for (const link of this.#links.values()) bytes = Math.max(bytes, link.backlogBytes)
    return isBacklogTooLarge(bytes, this.#links.size + 1, this.#options.budget)
  }

  #replicaCountOf(timestamp: Timestamp): number {
    const missing = [...this.#links.keys()].filter((id) => !this.isReplicatedTo(id, timestamp)).length
    // Each lagging peer could be a replica of some write.
    return Math.max(1, this.#replicationFactor - missing)
  }

  /** The smallest replication factor of any slot. */
  get #replicationFactor(): number {
    const { now, next = now } = this.#cluster().placement
    return Math.min(
      this.#links.size + 1,
      ...[now, next].flatMap((layout) => (layout === 'all' ? [] : [layout.count])),
    )
  }

  /**
   * Resolves with true once a quorum of the slot's replicas has all local writes so far, and with false after `timeoutMs`.
   * Without a slot, the writes can be in any slot.
   */
  waitForQuorum(slot: number | undefined, quorum: Quorum, timeoutMs: number): Promise<boolean> {
    const timestamp = this.#options.own.lastWrite
    if (slot !== undefined || !this.replicas.isSharded)
      return this.#waitForQuorum(timestamp, slot ?? 0, quorum, timeoutMs)
    return this.#until(
      () => this.#replicaCountOf(timestamp) >= countOf(quorum, this.#replicationFactor),
      timeoutMs,
    )
  }

  #waitForQuorum(timestamp: Timestamp, slot: number, quorum: Quorum, timeoutMs: number): Promise<boolean> {
    const has = (id: NodeId): boolean =>
      id === this.#options.members.self || this.isReplicatedTo(id, timestamp)
    return this.#until(() => isQuorum(quorum, this.replicas.of(slot), has), timeoutMs)
  }

  /**
   * Resolves with true once the receivers have everything that this node has queued for them, including Paxos commits, and with
   * false after `timeoutMs`.
   */
  async deliverTo(receivers: readonly NodeId[], timeoutMs: number): Promise<boolean> {
    const { own, members } = this.#options
    const others = receivers.filter((id) => id !== members.self)
    if (others.length === 0) return true
    this.follow()
    const timestamp = own.mark()
    for (const id of others) this.#links.get(id)?.confirmNow()
    return this.#until(() => others.every((id) => this.isReplicatedTo(id, timestamp)), timeoutMs)
  }

  /** Resolves once `member` has this node's hints, or after `timeoutMs`. */
  async waitForHandoff(member: NodeId, timeoutMs: number): Promise<void> {
    const timestamp = this.#options.own.lastWrite
    await this.#until(
      () => this.#hintsThrough === undefined || this.isReplicatedTo(member, timestamp),
      timeoutMs,
    )
  }

  /**
   * A quorum read with read repair: merges the state of the keys from their replicas, which must be the same for all keys.
   * Resolves with true once a quorum, including this node, has the merged state, so that no later quorum read returns an older
   * one. False: too few replicas responded in time.
   */
  async readRepair(keys: readonly string[], quorum: Quorum, timeoutMs: number): Promise<boolean> {
    const { own, members, time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    const slot = slotOf(keys[0] ?? '')
    if (!this.replicas.stores(members.self, slot)) return false
    let hasDifference = false
    const isMerged = await callQuorum(quorum, this.replicas.of(slot), async (member) => {
      const found = member === members.self ? 'same' : await this.#fetch(member, keys, timeoutMs)
      hasDifference ||= found === 'different'
      return found !== undefined
    })
    if (!isMerged) return false
    if (!hasDifference) return own.durable().then(() => true)
    for (const key of keys) for (const register of own.data.updatesOfKey(key)) this.changed(register)
    return this.#waitForQuorum(own.mark(), slot, quorum, Math.max(0, endMs - time.monotonicMs()))
  }

  /** Merges one peer's state of the keys, and tells whether it differed. Undefined: no usable response in time. */
  async #fetch(
    member: NodeId,
    keys: readonly string[],
    timeoutMs: number,
  ): Promise<'same' | 'different' | undefined> {
    const { own, members, time } = this.#options
    for (let tries = 0; tries < fetchesMax; tries++) {
      const { epoch } = this
      const known = keys.map((key) => ({ key, digest: own.data.digestOfKey(key) }))
      const request = new RequestWriter(this.#header(), { kind: 'keys', keys: known }).bytes()
      const response = await callMember(members, member, request, timeoutMs)
      while (own.isHeld) await own.released()
      // A tombstone that only this node got from a removed peer would be collected before the others have it.
      if (response === undefined || !this.#cluster().members.includes(member)) return undefined
      this.#heard(response.header)
      if (response.refusal === 'epoch') await sleep(time, epochPauseMs)
      // A response from before the current GC watermark could resurrect deleted data.
      if (response.refusal !== 'none' || response.header.watermark < this.#watermark) continue
      if (this.replicas.isSharded && this.epoch !== epoch) continue
      if (!this.#acceptAll(response.updates)) return undefined
      if (lacksMemoryFor(response.updates, this.#options.budget)) return undefined
      own.merge(response.updates)
      return response.numbers[0] === 0 ? 'same' : 'different'
    }
    return undefined
  }

  /** Resolves with true once `isReached` holds, and with false after `timeoutMs`. */
  #until(isReached: () => boolean, timeoutMs: number): Promise<boolean> {
    const { own, time } = this.#options
    if (isReached()) return own.durable().then(() => true)
    return new Promise((resolve) => {
      const end = (): void => {
        this.#waiting.delete(waiting)
        waiting.timer.cancel()
        resolve(isReached())
      }
      const waiting = { isReached, end, timer: time.startTimer(timeoutMs, end) }
      this.#waiting.add(waiting)
    })
  }

  #resolveWaiting(): void {
    for (const { isReached, end } of [...this.#waiting]) if (isReached()) end()
  }

  stop(): void {
    this.#timer?.cancel()
    for (const link of this.#links.values()) link.stop()
  }

  #tick(): void {
    const { own, time } = this.#options
    this.#timer = time.startTimer(tickMs, () => this.#tick())
    this.follow()
    this.#logProblems()
    const isMarkDue = this.#links.size > 0 && own.durableMark < timestampAt(time.wallMs() - markMs)
    // An empty node needs no mark, except with sharding, where it still holds back the GC watermark of the others.
    if (isMarkDue && (!own.data.isEmpty || this.replicas.isSharded)) own.keepMark()
    this.#dropHints().catch(this.#options.failed)
    this.#advanceWatermark()
  }

  /** Reacts at once to a change of the members or the placement. Otherwise the next tick does. */
  follow(): void {
    const { epoch } = this
    if (epoch !== this.#followed) this.syncAll()
    this.#followed = epoch
  }

  #logProblems(): void {
    const problems = this.problems
    for (const cause of problems) {
      if (!this.#logged.includes(cause)) this.#options.logger.log('warn', 'shared-data-problem', { cause })
    }
    this.#logged = problems
  }

  #cluster(): Cluster {
    const { own, members } = this.#options
    const list = members.list()
    const { placement } = own
    if (this.#known?.list !== list || this.#known.placement !== placement) {
      const replicas = new Replicas(placement, list)
      const epoch = epochOf(list.ids, list.removed, placement.version || undefined)
      this.#known = { list, placement, members: participantsOf(list.ids), epoch, replicas }
      this.#hintsThrough = replicas.isSharded ? own.mark() : undefined
    }
    return this.#known
  }

  #stores(member: NodeId, slot: number): boolean {
    return this.replicas.stores(member, slot)
  }

  get #isMember(): boolean {
    return this.#cluster().members.includes(this.#options.members.self)
  }

  #followMembers(): void {
    const { members, own, time, random, failed } = this.#options
    const ids = this.#isMember ? this.#cluster().members : []
    for (const [id, link] of this.#links) {
      if (ids.includes(id)) continue
      link.stop()
      this.#links.delete(id)
      this.#progress.delete(id)
      this.#lastNumbers.delete(id)
      this.#ahead.delete(id)
    }
    for (const member of ids) {
      if (member === members.self || this.#links.has(member)) continue
      const link = new Link({
        member,
        own,
        members,
        time,
        random,
        header: () => this.#header(),
        heard: (header) => this.#heard(header),
        acked: () => this.#resolveWaiting(),
        stores: (slot) => this.#stores(member, slot),
      })
      this.#links.set(member, link)
      link.run().catch(failed)
    }
  }

  #header(): Header {
    const { own, members } = this.#options
    return {
      from: members.self,
      run: own.run,
      epoch: this.#cluster().epoch,
      stable: this.#stable,
      clock: own.mark(),
      watermark: this.#watermark,
    }
  }

  /** All local writes up to this timestamp are durable on all their replicas. */
  get #stable(): Timestamp {
    const { own, members } = this.#options
    if (this.#cluster().members.every((id) => id === members.self)) return own.mark()
    // A node gets no tombstones for its hints, so the GC watermark must wait until the hints are dropped.
    return this.#hintsThrough === undefined ? Math.min(own.durableMark, this.#acked) : 0
  }

  /** All peers have acknowledged their share of the local writes up to this timestamp. */
  get #acked(): Timestamp {
    const { members, epoch } = this.#cluster()
    const others = members.filter((id) => id !== this.#options.members.self)
    return Math.min(...others.map((id) => this.#links.get(id)?.ackedIn(epoch) ?? 0))
  }

  /** Completes hinted handoff: deletes the hints once every replica has them. */
  async #dropHints(): Promise<void> {
    const { own, members, time } = this.#options
    const cluster = this.#cluster()
    const last = this.#hintsThrough
    if (last === undefined || this.#isDropping || this.#acked <= last) return
    this.#isDropping = true
    const task = new LongTask(time)
    for (let slot = 0; slot < slotCount; slot++) {
      // The placement has changed, or a client has written a new hint.
      if (this.#cluster() !== cluster || this.#hintsThrough !== last) break
      if (own.data.digestOf(slot) === 0 || this.#stores(members.self, slot)) continue
      own.drop(slot)
      await task.yieldIfDue()
    }
    // Until the drop is durable, a crash brings the hints back.
    await own.durable()
    this.#isDropping = false
    if (this.#hintsThrough === last) this.#hintsThrough = undefined
  }

  #heard({ from, epoch, stable, watermark }: Header): void {
    if (!this.#links.has(from)) return
    this.#progress.set(from, { epoch, stable })
    this.#collectTombstonesBefore(watermark)
  }

  #advanceWatermark(): void {
    const { members } = this.#options
    // A node that has not joined yet knows no peers.
    if (!this.#isMember) return
    const { members: all, epoch } = this.#cluster()
    const stable = this.#stable
    const progress = new Map(this.#progress).set(members.self, { epoch, stable })
    this.#collectTombstonesBefore(watermarkOf(all, epoch, progress))
  }

  #collectTombstonesBefore(watermark: Timestamp): void {
    if (watermark <= this.#watermark) return
    this.#watermark = watermark
    this.#options.own.collectTombstonesBefore(watermark)
  }

  /** Serves a peer. Errors: `frame-malformed`, `format-unsupported`, `request-too-large`, `disk-full`, `overloaded`. */
  async handle(bytes: Uint8Array): Promise<Uint8Array> {
    const { own } = this.#options
    while (own.isHeld) await own.released()
    // With a full disk, the peers' changes would pile up in memory.
    if (own.isDiskFull) throw new QuorateError('disk-full', 'the disk of this member is full')
    const { header, request } = readRequest(bytes)
    const refusal = this.#refusalOf(header, request)
    if (refusal !== 'none') return writeResponse(this.#header(), { refusal })
    let response: Partial<Response> = {}
    if (request.kind === 'digests') response = { numbers: await this.#digests(request, header.from) }
    else if (request.kind === 'registers') response = { numbers: await this.#registersOf(request.slots) }
    else if (request.kind === 'keys') response = this.#keysOf(request.keys)
    else {
      // The peer keeps the updates, and sends them again.
      if (lacksMemoryFor(request.updates, this.#options.budget))
        throw new QuorateError('overloaded', 'the memory of this member is full')
      own.merge(request.updates)
      this.#deliver(header, request)
    }
    const written = writeResponse(this.#header(), response)
    if (written.length > responseBytesMax)
      throw new QuorateError('request-too-large', 'a key is too large to be sent at once')
    // The response waits for the disk, because the peer relies on it even if this node crashes.
    await own.durable()
    return written
  }

  #refusalOf(header: Header, request: Request): Refusal {
    const { own, members } = this.#options
    if (!this.#cluster().members.includes(header.from) || header.from === members.self) return 'stranger'
    if (!own.accept(header.clock)) {
      this.#ahead.add(header.from)
      return 'clock'
    }
    this.#ahead.delete(header.from)
    this.#heard(header)
    const { replicas, epoch } = this.#cluster()
    // With different epochs, the two nodes would compare different slots, and an old request could resurrect data that was
    // deleted before this node became a replica.
    if (replicas.isSharded && header.epoch !== epoch) return 'epoch'
    if (!('published' in request)) return 'none'
    if (request.receiver !== own.run) return 'run'
    if (header.watermark < this.#watermark) return 'watermark'
    return this.#acceptAll(request.updates) ? 'none' : 'clock'
  }

  /** Returns false if a timestamp is too far ahead. */
  #acceptAll(updates: readonly Update[]): boolean {
    const { own } = this.#options
    return updates.every(({ register }) => register.seen.every(({ through }) => own.accept(through)))
  }

  #digests(ranges: SlotRanges, caller: NodeId): Promise<readonly number[]> {
    const { own, time, members } = this.#options
    if (ranges.firstSlot + ranges.count * ranges.size > slotCount) {
      throw new QuorateError('frame-malformed', 'a request names slots that do not exist')
    }
    const isCommon = (slot: number): boolean => this.#stores(caller, slot) && this.#stores(members.self, slot)
    return digestsOf(own.data, ranges, time, ranges.size === 1 ? () => true : isCommon)
  }

  #registersOf(slots: readonly number[]): Promise<readonly number[]> {
    const { own, time } = this.#options
    if (slots.some((slot) => slot >= slotCount)) {
      throw new QuorateError('frame-malformed', 'a request names a slot that does not exist')
    }
    return digestsOfRegisters(own.data, slots, digestsMax, time)
  }

  #keysOf(keys: readonly KeyDigest[]): Partial<Response> {
    const { data } = this.#options.own
    const differing = keys.filter(({ key, digest }) => data.digestOfKey(key) !== digest)
    const updates = differing.flatMap(({ key }) => [...data.updatesOfKey(key)])
    return { numbers: [differing.length], updates }
  }

  /** Delivers the Pub/Sub messages of a request once, even if the request arrives twice. */
  #deliver({ from, run }: Header, { number, published }: Extract<Request, { number: number }>): void {
    const last = this.#lastNumbers.get(from)
    if (last?.run === run && number <= last.number) return
    this.#lastNumbers.set(from, { run, number })
    for (const message of published) this.#options.published(message)
  }
}

/** Calls all replicas. Resolves with true once a quorum has responded, and with false once that is impossible. */
function callQuorum(
  quorum: Quorum,
  replicas: SlotReplicas,
  ask: (member: NodeId) => Promise<boolean>,
): Promise<boolean> {
  const results = new Map<NodeId, boolean>()
  return new Promise((resolve, reject) => {
    for (const member of replicas.all) {
      ask(member).then((hasResponded) => {
        results.set(member, hasResponded)
        if (isQuorum(quorum, replicas, (id) => results.get(id) === true)) resolve(true)
        else if (!isQuorum(quorum, replicas, (id) => results.get(id) !== false)) resolve(false)
      }, reject)
    }
  })
}
