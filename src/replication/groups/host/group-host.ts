import {
  type Logger,
  type Maybe,
  type Protocol,
  type Time,
  type Timer,
  wholeSliceMs,
} from '../../../base/io/index.ts'
import type { NodeId } from '../../../base/util/index.ts'
import type { RaftView } from '../../raft/index.ts'
import { memoryShareOf } from '../contract/index.ts'
import type { PeerMessage } from '../wire/index.ts'
import { ApplyPauses } from './apply-pauses.ts'
import type { Quorum } from './contact-watch.ts'
import { MovePace } from './move-pace.ts'
import { RecentWrites } from './recent-writes.ts'

/** A group, as the host uses it. */
export interface HostedGroup {
  /** The number of the group. Group 0 replicates the member list, and the node stops if it fails. */
  readonly number: number
  /** Time between two ticks: a multiple of the host's. */
  readonly tickMs: number
  /** What its next snapshot will cost, in bytes written. */
  readonly snapshotCost?: number
  readonly raftView?: Pick<RaftView, 'configuration'>
  /** Handles everything that waits. Never throws: a group reports its failure itself. */
  runTurn(): void
  tick(): void
  receive(from: NodeId, message: PeerMessage): void
  /** A message was lost with its connection. */
  peerLost(id: NodeId): void
  /** No connection to this peer is left. */
  peerDisconnected(id: NodeId): void
  /** No connection is left, and a new one failed. */
  peerDown(id: NodeId): void
  /** Called when the disk has proved to be an old copy, so that the replica may have lost entries. */
  forget?(): void
  stop(): Promise<void>
}

export interface MeasuredDisk {
  /** Producers are refused for lack of space. */
  readonly isShort: boolean
  /** Producers are throttled or refused for lack of space. */
  readonly isTight: boolean
  /** The free space of the file system, whatever the budget of the node. */
  readonly freeBytes: number
  /** The free space that the replicas of each protocol leave for deletions, while the other voters have room. */
  readonly keptBytes: Readonly<Record<Protocol, number>>
  /** The other nodes that are alive and have more free space than `keptBytes`. */
  readonly peersWithRoom: readonly NodeId[]
  /** The other nodes that are alive and have no more than that. */
  readonly peersWithoutRoom: readonly NodeId[]
}

/** The severity of each node: how much worse than a healthy node it would lead. 0: no worse. */
export interface DegradedNodes {
  /** The severity of this node. It hands its leaderships to nodes with a lower one. */
  readonly ownSeverity: number
  severityOf(id: NodeId): number
}

/** `shortenLog` does nothing unless the log has grown by this much. Less is not worth further snapshots. */
const shortenedBytesMin = 1024 * 1024

/**
 * Gives ticks, turns, messages and lost peers to all groups of a node.
 *
 * The groups share one timer and one run queue, so that many idle groups cost the event loop little more than one.
 */
export class GroupHost {
  readonly disk: DiskCondition
  readonly pauses: ApplyPauses
  readonly pace: MovePace
  /** The sum of `snapshotCost` over all groups, as of the last tick. */
  snapshotCost = 0
  /** Bytes of the entries that all groups have applied since the start. They approximate the growth of the journal. */
  appliedBytes = 0
  /** The disk of this node is an old copy. Groups that start now may have lost entries. */
  isOldCopy = false
  /** The part of its usual caches that each group may use; see `memoryShareOf`. */
  memoryShare = 1
  degradedNodes: DegradedNodes = { ownSeverity: 0, severityOf: () => 0 }
  /** How often the groups were asked to release their log. */
  shortenings = 0
  /** Called before the groups get their ticks. */
  onTick: (() => void) | undefined
  #bytesAtShortening: number = Number.NEGATIVE_INFINITY
  readonly #time: Time
  readonly #maybe: Maybe | undefined
  readonly #tickMs: number
  readonly #groups = new Map<number, HostedGroup>()
  /** Group 0, if it has requested a turn. It runs before the others, because it has the leases and the members. */
  #dueCore: HostedGroup | undefined
  /** The others that have requested a turn, in that order. Each is in the queue once. */
  readonly #due: HostedGroup[] = []
  #isRunDue = false
  #ticker: Timer | undefined
  #ticks = 0

  constructor(options: {
    readonly time: Time
    readonly logger: Logger
    readonly maybe?: Maybe | undefined
    readonly tickMs: number
    readonly electionTicks: number
  }) {
    this.disk = new DiskCondition(options.logger)
    this.pauses = new ApplyPauses(options)
    this.pace = new MovePace(options.time)
    this.#time = options.time
    this.#maybe = options.maybe
    this.#tickMs = options.tickMs
  }

  *quorums(): Iterable<Quorum> {
    for (const { number, raftView } of this.#groups.values())
      yield { group: number, voters: raftView?.configuration.voters ?? [] }
  }

  /** Asks the groups to release their log, unless it has hardly grown since the last time. */
  shortenLog(): void {
    if (this.appliedBytes - this.#bytesAtShortening < shortenedBytesMin) return
    this.#bytesAtShortening = this.appliedBytes
    this.shortenings++
  }

  /** The group gets ticks and messages from now on. */
  add(group: HostedGroup): void {
    this.#groups.set(group.number, group)
    this.memoryShare = memoryShareOf(this.#groups.size - 1)
    if (this.#ticker === undefined) this.#startTicker()
  }

  /** The group has ended. */
  remove(group: HostedGroup): void {
    this.#groups.delete(group.number)
    this.memoryShare = memoryShareOf(this.#groups.size - 1)
    this.disk.forget(group.number)
    if (this.#groups.size > 0) return
    this.#ticker?.cancel()
    this.#ticker = undefined
  }

  /** Queues a turn of the group. The group must not call this again until that turn begins. */
  schedule(group: HostedGroup): void {
    if (group.number === 0) this.#dueCore = group
    else this.#due.push(group)
    this.#scheduleRun()
  }

  receive(from: NodeId, number: number, message: PeerMessage): void {
    this.#groups.get(number)?.receive(from, message)
  }

  foundOldCopy(): void {
    this.isOldCopy = true
    for (const group of this.#groups.values()) group.forget?.()
  }

  peerLost(id: NodeId): void {
    for (const group of this.#groups.values()) group.peerLost(id)
  }

  peerDisconnected(id: NodeId): void {
    for (const group of this.#groups.values()) group.peerDisconnected(id)
  }

  peerDown(id: NodeId): void {
    for (const group of this.#groups.values()) group.peerDown(id)
  }

  #startTicker(): void {
    this.#ticker = this.#time.startTimer(this.#tickMs, () => {
      this.#startTicker()
      this.#ticks++
      this.pauses.tick()
      this.onTick?.()
      this.snapshotCost = 0
      for (const group of this.#groups.values()) {
        this.snapshotCost += group.snapshotCost ?? 0
        if (this.#ticks % Math.round(group.tickMs / this.#tickMs) === 0) group.tick()
      }
    })
  }

  #scheduleRun(): void {
    if (this.#isRunDue) return
    this.#isRunDue = true
    const time = this.#time
    const turn = this.#maybe?.('turn-late') ? time.yieldTurn().then(() => time.yieldTurn()) : time.yieldTurn()
    void turn.then(() => this.#run())
  }

  #run(): void {
    this.#isRunDue = false
    // A group that requests another turn during its own gets it in the next run.
    const left = this.#due.length
    const core = this.#dueCore
    this.#dueCore = undefined
    core?.runTurn()
    const untilMs = left > 1 ? this.#time.monotonicMs() + wholeSliceMs : 0
    for (let i = 0; i < left && (i === 0 || this.#time.monotonicMs() <= untilMs); i++)
      this.#due.shift()?.runTurn()
    if (this.#due.length > 0) this.#scheduleRun()
  }
}

/**
 * The condition of the disk that all groups of a node share. A group that finds the disk full or hung reports it for all groups.
 * Until it reports the end, none of them leads. While the disk is full, none accepts commands. A replica that is
 * only out of space (see `SpaceWatch`) does not affect the others.
 */
export class DiskCondition {
  /** The last measurement of the disk. Undefined if nobody measures it. */
  measured: MeasuredDisk | undefined
  /** The last write of any group took at least this long. `DiskWatch` measures it in ticks. */
  lastWriteMs = 0
  readonly recentWrites: RecentWrites = new RecentWrites()
  readonly #logger: Logger
  /** The groups that currently report each problem. */
  readonly #full = new Set<number>()
  readonly #outOfSpace = new Set<number>()
  readonly #hung = new Set<number>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  get isFull(): boolean {
    return this.#full.size > 0
  }

  /** A replica stores nothing more, because the disk has refused it or is about to. */
  get hasStoppedReplica(): boolean {
    return this.isFull || this.#outOfSpace.size > 0
  }

  get isHung(): boolean {
    return this.#hung.size > 0
  }

  reportFull(group: number, isFull: boolean): void {
    this.#reportStopped(this.#full, group, isFull)
  }

  reportOutOfSpace(group: number, isOutOfSpace: boolean): void {
    this.#reportStopped(this.#outOfSpace, group, isOutOfSpace)
  }

  /** `facts` are added to the log line. */
  reportHung(group: number, isHung: boolean, facts: Readonly<Record<string, number>>): void {
    const before = this.isHung
    report(this.#hung, group, isHung)
    if (this.isHung === before) return
    this.#logger.log(isHung ? 'error' : 'info', isHung ? 'disk-hung' : 'disk-answers', facts)
  }

  /** Drops the reports of a group that has ended. */
  forget(group: number): void {
    this.#full.delete(group)
    this.#outOfSpace.delete(group)
    this.#hung.delete(group)
  }

  #reportStopped(groups: Set<number>, group: number, isStopped: boolean): void {
    const before = this.hasStoppedReplica
    report(groups, group, isStopped)
    if (this.hasStoppedReplica === before) return
    this.#logger.log(isStopped ? 'error' : 'info', isStopped ? 'disk-full' : 'disk-has-space', {})
  }
}

function report(groups: Set<number>, group: number, hasProblem: boolean): void {
  if (hasProblem) groups.add(group)
  else groups.delete(group)
}
