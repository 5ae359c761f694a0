import type { Time } from '../../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  formatId,
  hexFromBytes,
  type NodeId,
  QuorateError,
  utf8Encode,
} from '../../../base/util/index.ts'
import { arrayOf, objectOf } from '../../../cluster/catalog/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../../../cluster/rpc/index.ts'
import type { BackupRow, PartitionRow } from '../../backup/index.ts'
import { lastOffsetOf } from '../../codec/index.ts'
import type { PartitionName } from '../../state/index.ts'
import type { Ask, AskPartitions, GroupAccess, PartitionGroup, Replica } from '../partitions/index.ts'
import type { IncrementHolds } from './increment-holds.ts'

export interface BackupSourceOptions {
  readonly self: NodeId
  readonly time: Pick<Time, 'monotonicMs'>
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  readonly groups: GroupAccess
  readonly holds: IncrementHolds
  /** Whether this node makes a backup that pauses compaction. */
  isOpen(): boolean
  replicas(): Iterable<PartitionGroup>
  /** Whether a backup needs the records that are deleted while it runs. */
  needsPin(name: PartitionName): boolean
  /** The compaction that runs at the moment. */
  compaction(): Promise<void> | undefined
}

export interface BackupRange {
  readonly offset: number
  readonly end: number
  readonly bytesMax: number
}

export interface BackupPart {
  /** The backup leaves out the records before this offset. */
  readonly start: number
  readonly next: number
  readonly batches: readonly Uint8Array[]
}

/** A time without compaction on one node. */
export interface Pause {
  readonly node: string
  readonly sinceMs: number
}

export interface SavedPartition {
  /** Its `isCompacted` does not consider the policy of the topic. */
  readonly row: PartitionRow
  readonly shares: readonly BackupRow[]
  /** The numbers of its compacted files. Each compaction of a segment gives its file another one. */
  readonly files: readonly number[]
}

/** The node that makes the backup, in hex, and the id of an increment. An increment does not pause compaction. */
type Requester = { readonly from: string; readonly increment?: string | undefined }

/** Deliveries with a name after `keysPlace` are newer than the saved keys. */
type PartitionsQuestion = Requester & { readonly keysPlace?: string | undefined }

/** An increment reads only records that are not compacted. Other backups read only the compacted `files` that they know. */
export interface ReadCondition {
  readonly files: readonly unknown[]
  readonly increment: string | undefined
}

/** Another node keeps compaction paused for this time after its last request, because it may have died. */
export const pauseMs = 30_000
const readTimeoutMs = 10_000

/**
 * The replicas that backups read, on this node and on others.
 *
 * Shape of a request: JSON with `name`, the range and the condition, or at most `increment` to prolong the pause or the holds.
 * Shape of a response: `varint start | varint next | sized batch*`.
 */
export class BackupSource {
  /** Pauses compaction on the node that `partitions` would ask. */
  readonly pause: Ask<Requester, Pause>
  /** With everything that was acknowledged before. It lacks partitions whose late deliveries the replica does not know. */
  readonly partitions: AskPartitions<PartitionsQuestion, { pause: Pause; partitions: SavedPartition[] }>
  readonly position: Ask<null, { readonly index: number; readonly term: number }>
  readonly #options: BackupSourceOptions
  #pause = { sinceMs: 0, untilMs: -Infinity }

  constructor(options: BackupSourceOptions) {
    const { groups, rpc } = options
    this.#options = options
    this.pause = groups.define('pause', async (_, { from }) => {
      const pause = this.#pauseFor({ from })
      await options.compaction()
      return pause
    })
    this.partitions = groups.defineForPartitions('partitionRows', async (replica, question, timeoutMs) => {
      await replica.catchUp(timeoutMs)
      const group = this.#withFiles(replica)
      for (const name of question.partitions) this.#keep(group, name, question.increment)
      const { deliveries, lastDelivery } = group.log
      const late = deliveries.offsetsAfter(question.keysPlace ?? lastDelivery, lastDelivery)
      const partitions = late
        ? question.partitions.map((name) => savedPartition(group, name, late.get(name)))
        : []
      return { pause: this.#pauseFor(question), partitions }
    })
    this.position = groups.define('position', async (replica, _, timeoutMs) => {
      await replica.catchUp(timeoutMs)
      const { log } = this.#withFiles(replica)
      return { index: log.appliedIndex, term: log.appliedTerm }
    })
    rpc.handle(rpcKinds.topicBackup, (request) => this.#serve(request))
  }

  /** A backup on another node reads from this one. */
  get isPaused(): boolean {
    return this.#options.time.monotonicMs() < this.#pause.untilMs
  }

  /** Errors: those of `NodeRpc.call`. */
  async prolong(node: NodeId, increment: string | undefined): Promise<void> {
    if (node !== this.#options.self) await this.#call(node, { increment })
    else if (increment !== undefined) this.#options.holds.prolong(increment)
  }

  /**
   * Errors: those of `PartitionGroup.read` and `NodeRpc.call`; `leader-changed` if the node fails the condition, or does not
   * have all records up to `end`.
   */
  async read(
    node: NodeId,
    name: PartitionName,
    range: BackupRange,
    condition: ReadCondition,
  ): Promise<BackupPart> {
    if (node === this.#options.self) return await this.#readHere(name, range, condition)
    const reader = new ByteReader(await this.#call(node, { name, ...range, ...condition }))
    const [start, next] = [reader.varint(), reader.varint()]
    const batches: Uint8Array[] = []
    while (reader.remaining > 0) batches.push(reader.sized())
    return { start, next, batches }
  }

  #call(node: NodeId, body: object): Promise<Uint8Array> {
    const request = requestOf(rpcKinds.topicBackup, utf8Encode(JSON.stringify(body)))
    return this.#options.rpc.call(node, request, { timeoutMs: readTimeoutMs })
  }

  async #serve(request: Uint8Array): Promise<Uint8Array> {
    const { name, offset, end, bytesMax, files, increment: id } = objectOf(request.subarray(rpcHeaderBytes))
    const increment = typeof id === 'string' ? id : undefined
    this.#pauseFor({ from: '', increment })
    const writer = new ByteWriter(16)
    if (typeof name !== 'string') {
      await this.prolong(this.#options.self, increment)
      return writer.view()
    }
    const range = { offset: Number(offset), end: Number(end), bytesMax: Number(bytesMax) }
    const { start, next, batches } = await this.#readHere(name, range, { files: arrayOf(files), increment })
    writer.varint(start)
    writer.varint(next)
    for (const batch of batches) writer.sized(batch)
    return writer.view()
  }

  /** Each increment replaces the pin of the last one, unless another backup shares it. */
  #keep(group: PartitionGroup, name: PartitionName, increment: string | undefined): void {
    const { holds, isOpen, needsPin } = this.#options
    const isNew = increment !== undefined && holds.hold(name, increment, group.partition(name).endOffset)
    if (isNew && !isOpen() && !this.isPaused) group.log.unpin(name)
    if (needsPin(name)) group.log.pin(name)
  }

  /** The node that makes a backup pauses until that is closed. */
  #pauseFor({ from, increment }: Requester): Pause {
    const node = formatId(this.#options.self)
    if (from === node || increment !== undefined) return { node, sinceMs: 0 }
    const nowMs = this.#options.time.monotonicMs()
    this.#pause = { sinceMs: this.isPaused ? this.#pause.sinceMs : nowMs, untilMs: nowMs + pauseMs }
    return { node, sinceMs: this.#pause.sinceMs }
  }

  #withFiles({ log }: Replica): PartitionGroup {
    // A replica is empty while a snapshot replaces its state.
    for (const group of this.#options.replicas()) if (group.log === log && log.appliedIndex > 0) return group
    throw new QuorateError('leader-changed', 'this member is receiving topics from another one')
  }

  async #readHere(
    name: PartitionName,
    { offset, end, bytesMax }: BackupRange,
    condition: ReadCondition,
  ): Promise<BackupPart> {
    for (const group of this.#options.replicas()) {
      const state = group.log.partition(name)
      if (state === undefined) continue
      if (end > state.endOffset) throw incomplete(name)
      const pinned = await group.readPinned(name, offset, bytesMax)
      const start = pinned === undefined ? state.startOffset : 0
      const first = Math.max(offset, start)
      if (first >= end) return { start, next: end, batches: [] }
      const batches = pinned ?? (await group.read(name, first, bytesMax))
      // The state is that of a new snapshot or of a split, and the files are still the old ones.
      if (batches.length === 0 || group.log.partition(name) === undefined) throw incomplete(name)
      if (!isMet(condition, group, name, first))
        throw new QuorateError('leader-changed', `${name} has got other files since the backup began`)
      const next = batches.map((batch) => lastOffsetOf(batch) + 1)
      const count = next.findIndex((after) => after > end)
      const kept = count === -1 ? batches : batches.slice(0, count)
      return { start, next: next[kept.length - 1] ?? end, batches: kept }
    }
    throw incomplete(name)
  }
}

function incomplete(name: PartitionName): QuorateError {
  return new QuorateError('leader-changed', `this member does not have all records of ${name} at the moment`)
}

function isMet(
  { files, increment }: ReadCondition,
  group: PartitionGroup,
  name: PartitionName,
  offset: number,
): boolean {
  if (increment !== undefined) return group.files.compactedEnd(name) <= offset
  const known = new Set(files)
  return compactedFiles(group, name).every((file) => known.has(file))
}

function compactedFiles({ files, log }: PartitionGroup, name: PartitionName): readonly number[] {
  if (files.compactedEnd(name) === 0) return []
  const segments = log.partition(name)?.segments ?? []
  return segments.flatMap((segment) => files.closedSegment(name, segment)?.file || [])
}

function savedPartition(
  group: PartitionGroup,
  name: PartitionName,
  late: PartitionRow['late'],
): SavedPartition {
  const { startOffset: start, endOffset: end, epochs } = group.partition(name)
  const compactedEnd = group.files.compactedEnd(name)
  const aborted = [
    ...(group.log.pins.get(name)?.aborted ?? []),
    ...group.log.abortedTransactions(name, start, end),
  ]
  const row: PartitionRow = {
    kind: 'partition',
    name,
    eventGroup: group.number,
    start,
    end,
    compactedEnd,
    isCompacted: compactedEnd > 0,
    epochs: epochs.map(({ epoch, startOffset }) => [epoch, startOffset]),
    aborted: aborted.map(({ producerId, firstOffset, lastOffset }) => [producerId, firstOffset, lastOffset]),
    ...(late && { late }),
  }
  const shares = Array.from(
    group.log.sharesIn(name),
    ({ group: share, version, state }): BackupRow => ({
      kind: 'share',
      partition: name,
      group: share,
      version,
      state: hexFromBytes(state),
    }),
  )
  return { row, shares, files: compactedFiles(group, name) }
}
