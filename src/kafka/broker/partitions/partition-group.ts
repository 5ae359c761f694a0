import { type Disk, type Logger, sleep, type Time } from '../../../base/io/index.ts'
import {
  assert,
  isQuorateError,
  type NodeId,
  noNode,
  present,
  QuorateError,
} from '../../../base/util/index.ts'
import type { LocalReplica, ReplicaShape } from '../../../cluster/placement/index.ts'
import {
  commandBytesLimit,
  entryHeadBytes,
  type Group,
  type GroupDefinition,
  type QuorateNode,
  SentEntries,
} from '../../../replication/groups/index.ts'
import { type BatchHeader, readBatchHeader } from '../../codec/index.ts'
import {
  discardDeleted,
  FetchedSegments,
  type FindReplicas,
  fetchPartitions,
  isDeletedAt,
  PartitionFiles,
  type PartitionThreads,
  replicaOf,
  segmentParts,
  servePart,
} from '../../segments/index.ts'
import {
  type EventCommand,
  EventLog,
  type EventResult,
  encodeEventCommand,
  type FileChanges,
  type PartitionName,
  type PartitionState,
  type Segment,
  type SpareSlabs,
  slotCount,
} from '../../state/index.ts'
import type { SearchedPartition } from './batch-inspector.ts'
import { slotsOf } from './group-slots.ts'
import type { ReadAhead, ReadSource } from './read-ahead.ts'

export interface PartitionGroupOptions {
  readonly node: Pick<QuorateNode<unknown>, 'startGroup'>
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  /** Directory for the partition files of this group. */
  readonly directory: string
  /** The concurrency limits that the partition files of all groups share. */
  readonly threads: PartitionThreads
  readonly readAhead: ReadAhead
  /** Memory for the last batches of all partitions. */
  readonly recentBytesMax: number
  readonly spareSlabs: SpareSlabs
  appended(partitions: readonly PartitionName[]): void
  /** Called with the names of the settings that may have changed in the group's log. */
  configured(names: Iterable<string>): void
}

/**
 * The changes for the partition files are written in large steps, because the log already made them durable. After a crash, the
 * log since the last snapshot is applied again; it has at most about twice this size.
 */
const limits = {
  commandBytesMax: commandBytesLimit,
  flushOperations: Number.MAX_SAFE_INTEGER,
  flushBytes: 16 * 1024 * 1024,
  flushIntervalMs: 1_000,
  snapshotCount: 1,
  snapshotLogShare: 0,
}
const emptyPartition: PartitionState = {
  startOffset: 0,
  endOffset: 0,
  stableOffset: 0,
  segments: [],
  epochs: [],
}
const ownBufferBytesMin = 2 * 1024
/** The pause before a member asks the leader for a file again. The leader writes its files about once a second. */
const pauseMs = 200
const rpcTimeoutMs = 10_000
/** The timeout of requests for repairs is short: a consumer may be waiting, and another member may have the bytes, too. */
const copyTimeoutMs = 2_000

/** One partition group on this node: the log, the state and the files of its partitions. */
export class PartitionGroup {
  readonly number: number
  readonly #options: PartitionGroupOptions
  readonly #group: Group<EventResult>
  readonly #log: EventLog
  readonly #files: PartitionFiles
  readonly #sentEntries = new SentEntries((index) => this.#group.holdsEntry(index))
  /**
   * The index of the last snapshot whose files were fetched. Until the state has reached it, the files may differ from the state.
   */
  #fetchedIndex = 0

  private constructor(
    options: PartitionGroupOptions,
    number: number,
    group: Group<EventResult>,
    log: EventLog,
    files: PartitionFiles,
  ) {
    this.#options = options
    this.number = number
    this.#group = group
    this.#log = log
    this.#files = files
    const source = {
      appliedIndex: () => log.appliedIndex,
      segments: (partition: PartitionName) => this.storedSegments(partition),
      files,
    }
    group.setRpcHandler((request) => servePart(request, source))
  }

  /** Errors: those of `startGroup`. */
  static async start(
    shape: ReplicaShape & Pick<GroupDefinition<unknown>, 'canServe'>,
    options: PartitionGroupOptions,
  ): Promise<PartitionGroup> {
    const { node, disk, logger, directory, threads, recentBytesMax, spareSlabs, appended, configured } =
      options
    const replicas: FindReplicas = (...segment) =>
      started === undefined ? [] : started.#replicas(...segment)
    const isKept = async (partition: PartitionName, baseOffset: number): Promise<boolean> => {
      if (started === undefined) throw new QuorateError('no-leader', `group ${shape.group} is starting`)
      return await started.#isKept(partition, baseOffset)
    }
    const files = new PartitionFiles({ disk, logger, directory, threads, replicas, isKept })
    const fetched = new FetchedSegments()
    let log: EventLog | undefined
    let started: PartitionGroup | undefined
    const group = await node.startGroup<EventResult, FileChanges>({
      ...shape,
      limits,
      files: {
        commit: (changes) => {
          // Sent entries are also freed here, because a node that has lost its leadership proposes no further entry that would
          // free them.
          if (started !== undefined) started.#sentEntries.free()
          fetched.clear()
          return files.commit(changes)
        },
        complete: (...task) =>
          present(started, 'a started group gets snapshots').#fetchFiles(fetched, ...task),
        discardDeleted: async (lastIndex, isWanted) => {
          if (started !== undefined) await started.#discardDeleted(lastIndex, isWanted)
        },
        parts: () =>
          segmentParts({
            directory,
            files,
            partitions: () => log?.partitions() ?? [],
            segments: (name) => log?.partition(name)?.segments ?? [],
          }),
        close: () => files.close(),
      },
      createMachine: () => {
        log = new EventLog({ recentBytesMax, spareSlabs, appended, configured })
        return log
      },
    })
    started = new PartitionGroup(
      options,
      shape.group,
      group,
      present(log, 'an open group has a state machine'),
      files,
    )
    return started
  }

  get log(): EventLog {
    return this.#log
  }

  get replica(): LocalReplica {
    const log = this.#log
    const firstIndex = log.appliedIndex
    return {
      group: this.#group,
      children: () => log.splits.keys(),
      measure: () => {
        const slots = slotsOf(this).length
        let [bytes, units] = [0, slots]
        for (const name of log.partitions()) {
          units++
          for (const segment of this.compactedPartition(name).segments) bytes += segment.bytes
        }
        return {
          bytes,
          units,
          dutyPercent: (100 * slots) / slotCount,
          operations: log.appliedIndex - firstIndex,
        }
      },
    }
  }

  /** The partition files, only for compaction and its metrics. Records are read with `read`. */
  get files(): PartitionFiles {
    return this.#files
  }

  get term(): number {
    return this.#group.term
  }

  get leader(): NodeId {
    return this.#group.leader
  }

  /**
   * This node leads the group and has applied everything that was acknowledged by earlier leaders. Before that, a partition
   * may seem to end too early, and a consumer would be told that its offset does not exist. The first entry of its own term
   * follows all of theirs.
   */
  get isReady(): boolean {
    return this.#group.isSettledLeader && this.#log.appliedTerm === this.#group.term
  }

  /** Another node leads, and this one has applied everything before that term. Its state is not being replaced. */
  get isFollowing(): boolean {
    const { leader, nodeId, term } = this.#group
    const { appliedTerm, appliedIndex } = this.#log
    return (
      leader !== noNode && leader !== nodeId && appliedTerm === term && appliedIndex >= this.#fetchedIndex
    )
  }

  /** Throws `not-leader` unless `isReady`. */
  requireReady(): void {
    if (!this.isReady)
      throw new QuorateError('not-leader', `this node does not lead partition group ${this.number}`)
  }

  get hasLeader(): boolean {
    return this.#group.leader !== noNode
  }

  /** Resolves when this node has applied everything that was acknowledged before the call, and still leads. */
  async confirm(timeoutMs: number): Promise<void> {
    await this.#group.confirmLeadership({ timeoutMs })
  }

  /** Resolves when this node has applied everything that was acknowledged before the call. */
  async catchUp(timeoutMs: number): Promise<void> {
    await this.#group.readBarrier({ timeoutMs })
  }

  /** Errors: those of `Group.propose`. */
  async propose<Kind extends EventResult['kind']>(
    command: EventCommand,
    kind: Kind,
    timeoutMs: number,
    leaderTerm?: number,
  ): Promise<Extract<EventResult, { kind: Kind }>> {
    const encoded = encodeEventCommand(command, entryHeadBytes)
    // Only a large command is logged in place. The log copies small ones into shared memory, since a buffer of their own would
    // cost more than its content.
    const hasHeadSpace = encoded.length >= ownBufferBytesMin
    const { result, index } = await this.#group.propose(encoded, { timeoutMs, hasHeadSpace, leaderTerm })
    if (hasHeadSpace) this.#sentEntries.applied(index, encoded)
    if (result.kind === 'moved') throw new QuorateError('not-leader', `group ${this.number} has split`)
    assert(result.kind === kind, 'a command has the result of its kind')
    return result as Extract<EventResult, { kind: Kind }>
  }

  /** Proposes a command that only moves the group clock, as if the wall clock showed `timeMs`. */
  async tickAt(timeMs: number, timeoutMs: number): Promise<void> {
    await this.#group.propose(encodeEventCommand({ kind: 'trim', trims: [] }), {
      timeoutMs,
      leaderTerm: this.term,
      timeMs,
    })
  }

  /** Resolves when `isReached` returns true. It is called after entries were applied. Error: `revision-wait-timeout`. */
  async waitApplied(isReached: () => boolean, timeoutMs: number): Promise<void> {
    await this.#group.waitApplied(isReached, { timeoutMs })
  }

  /** Throws `not-leader` if a split has given the partition away. */
  requireOwn(name: PartitionName): void {
    if (this.#log.hasGivenAway(name))
      throw new QuorateError('not-leader', `${name} has left group ${this.number}`)
  }

  /** Returns the state of a partition, which is empty if it has no records yet. Error: that of `requireOwn`. */
  partition(name: PartitionName): PartitionState {
    this.requireOwn(name)
    return this.#log.partition(name) ?? emptyPartition
  }

  /** Returns the segments of a partition, including deleted ones that holds keep. Error: that of `requireOwn`. */
  storedSegments(name: PartitionName): readonly Segment[] {
    this.requireOwn(name)
    return this.#log.storedSegments(name)
  }

  /** Like `partition`, with the sizes and timestamps that compaction has left. */
  compactedPartition(name: PartitionName): PartitionState {
    const state = this.partition(name)
    if (this.#files.compactedEnd(name) === 0) return state
    const segments = state.segments.map((segment) => {
      const stored = this.#files.closedSegment(name, segment)
      if (stored?.compaction === undefined) return segment
      const { bytes, maxTimestamp } = stored.compaction
      return { ...segment, bytes, maxTimestamp }
    })
    return { ...state, segments }
  }

  /** See `Broker.read`. Errors: `offset-out-of-range`, and that of `requireOwn`, also if the files leave during the read. */
  async read(name: PartitionName, offset: number, bytesMax: number): Promise<readonly Uint8Array[]> {
    const { startOffset, endOffset } = this.partition(name)
    if (offset < startOffset || offset > endOffset) {
      const text = `offset ${offset} is not in ${name}, which has ${startOffset} to ${endOffset}`
      throw new QuorateError('offset-out-of-range', text)
    }
    const recent = this.#readRecent(name, offset, bytesMax)
    if (recent !== undefined) return recent
    const reading = this.#options.readAhead.read(this.#filesOf(name), offset, bytesMax)
    return await reading.finally(() => this.requireOwn(name))
  }

  /** Reads records that may be deleted. Undefined if no hold has them. Error `data-damaged`, and that of `requireOwn`. */
  async readHeld(
    name: PartitionName,
    offset: number,
    bytesMax: number,
  ): Promise<readonly Uint8Array[] | undefined> {
    const held = this.#log.holds.recordsOf(name)
    if (held === undefined || offset < held.startOffset) return undefined
    const segments = this.storedSegments(name)
    try {
      return (
        this.#readRecent(name, offset, bytesMax) ?? (await this.#files.read(name, segments, offset, bytesMax))
      )
    } catch (error) {
      if (isQuorateError(error, 'offset-out-of-range')) return undefined
      throw error
    }
  }

  #readRecent(name: PartitionName, offset: number, bytesMax: number): readonly Uint8Array[] | undefined {
    const isCompacted = offset < this.#files.compactedEnd(name)
    return isCompacted ? undefined : this.#log.readRecent(name, offset, bytesMax)
  }

  #filesOf(name: PartitionName): ReadSource {
    const files = this.#files
    return {
      key: `${name} ${this.#fetchedIndex} ${files.compactedEnd(name)}`,
      read: (offset, bytesMax) => files.read(name, this.partition(name).segments, offset, bytesMax),
      has: (offset) => offset < files.endOffset(name) && this.#log.peekRecent(name, offset) === undefined,
    }
  }

  searched(name: PartitionName): SearchedPartition {
    return {
      findBatch: (timestamp, offset) => this.#findBatch(name, timestamp, offset),
      startOffset: () => this.partition(name).startOffset,
    }
  }

  async #findBatch(name: PartitionName, timestamp: number, offset: number): Promise<Uint8Array | undefined> {
    await this.#files.ready()
    const { startOffset, segments } = this.partition(name)
    const first = Math.max(offset, startOffset)
    // The batches in memory are searched first, because they may be written to the files and dropped during the other search.
    const recent = this.#findRecent(name, timestamp, first)
    const inFiles = this.#files.find(name, segments, timestamp, first).finally(() => this.requireOwn(name))
    const found = (await inFiles) ?? recent
    if (found === undefined) return undefined
    const [batch] = await this.read(name, Math.max(found.baseOffset, this.partition(name).startOffset), 1)
    return batch
  }

  /** Searches the batches that are not yet in the files. They stay in memory until they are. */
  #findRecent(name: PartitionName, timestamp: number, first: number): BatchHeader | undefined {
    const { endOffset } = this.partition(name)
    for (let offset = Math.max(first, this.#files.endOffset(name)); offset < endOffset;) {
      const batch = this.#log.peekRecent(name, offset)
      const header = readBatchHeader(present(batch, 'batches that are not in the files are in memory'))
      if (header.maxTimestamp >= timestamp) return header
      offset = header.lastOffset + 1
    }
    return undefined
  }

  /** Whether the partition has this segment after all committed entries. Errors: `no-leader`, `stopped`. */
  async #isKept(name: PartitionName, baseOffset: number): Promise<boolean> {
    try {
      await this.catchUp(copyTimeoutMs)
    } catch (cause) {
      if (!isQuorateError(cause, 'timeout', 'overloaded')) throw cause
      throw new QuorateError('no-leader', `no leader tells whether ${name} still has a missing segment`, {
        cause,
      })
    }
    return this.#log.storedSegments(name).some((segment) => segment.baseOffset === baseOffset)
  }

  // ---- partition files for other members --------------------------------------------------------------------------

  /**
   * Sends a request to the leader, and retries while too many RPCs are pending. Errors: those of `Group.askLeader`, except
   * `overloaded`.
   */
  async #askLeader(request: Uint8Array): Promise<Uint8Array> {
    for (;;) {
      try {
        return await this.#group.askLeader(request, { timeoutMs: rpcTimeoutMs })
      } catch (error) {
        if (!isQuorateError(error, 'overloaded')) throw error
        await sleep(this.#options.time, pauseMs)
      }
    }
  }

  /** `newer` are replicas that the log of this member may not have yet. */
  #replicas(
    partition: PartitionName,
    baseOffset: number,
    newer: readonly NodeId[] = [],
  ): ReturnType<FindReplicas> {
    const { replicas, nodeId } = this.#group
    const others = [...new Set([...replicas.voters, ...replicas.learners, ...newer])].filter(
      (id) => id !== nodeId,
    )
    return others.map((id) =>
      replicaOf(
        (request) => this.#group.askReplica(id, request, { timeoutMs: copyTimeoutMs }),
        partition,
        baseOffset,
      ),
    )
  }

  async #discardDeleted(lastIndex: number, isWanted: () => boolean): Promise<void> {
    const { disk, directory, logger } = this.#options
    const ask = (request: Uint8Array): Promise<Uint8Array> =>
      this.#group.askLeader(request, { timeoutMs: copyTimeoutMs })
    const bytes = await discardDeleted({
      disk,
      directory,
      isWanted,
      isDeleted: (partition, baseOffset) =>
        isDeletedAt(ask, { partition, baseOffset, index: Math.max(lastIndex, this.#fetchedIndex) }),
      discard: (partition, name) => this.#files.discard(partition, name, isWanted),
    })
    if (bytes > 0) logger.log('info', 'deleted-records-discarded', { group: this.number, bytes })
  }

  /** Fetches what a received snapshot refers to. `read` passes the chunks of the snapshot. */
  async #fetchFiles(
    fetched: FetchedSegments,
    read: (visit: (chunk: Uint8Array) => void) => Promise<void>,
    isWanted: () => boolean,
    pace?: (bytes: number) => Promise<void>,
    replicas?: readonly NodeId[],
  ): Promise<void> {
    const { disk, time, directory, logger } = this.#options
    const received = new EventLog({ recentBytesMax: 0, appended: () => undefined })
    const restore = received.beginRestore()
    await read((chunk) => restore.write(chunk))
    restore.finish()
    this.#fetchedIndex = received.appliedIndex
    const wanted = new Map(Array.from(received.partitions(), (name) => [name, received.storedSegments(name)]))
    const startMs = time.monotonicMs()
    await fetchPartitions(
      {
        snapshotIndex: received.appliedIndex,
        disk,
        directory,
        present: (partition, { baseOffset }) => {
          const own = this.storedSegments(partition).find((segment) => segment.baseOffset === baseOffset)
          return own === undefined ? { bytes: 0, cleanEnd: 0 } : this.#files.present(partition, own)
        },
        askLeader: async (request) => {
          const response = await this.#askLeader(request)
          await pace?.(response.length)
          return response
        },
        replicas: (partition, baseOffset) => this.#replicas(partition, baseOffset, replicas),
        fetched,
        isWanted,
        pause: () => sleep(time, pauseMs),
        monotonicMs: () => time.monotonicMs(),
        damaged: (path, cause) => this.#files.noteDamage(path, cause),
      },
      wanted,
    )
    const ms = Math.round(time.monotonicMs() - startMs)
    logger.log('info', 'partition-files-received', { group: this.number, partitions: wanted.size, ms })
  }
}
