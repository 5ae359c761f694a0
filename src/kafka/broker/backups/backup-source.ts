import {
  type ByteReader,
  type ByteWriter,
  formatId,
  hexFromBytes,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'
import { arrayOf, objectOf } from '../../../cluster/catalog/index.ts'
import {
  binaryCodec,
  callNode,
  encodeJson,
  type Method,
  type NodeRpc,
  rpcKinds,
  serve,
} from '../../../cluster/rpc/index.ts'
import type { BackupRow, PartitionRow } from '../../backup/index.ts'
import { lastOffsetOf } from '../../codec/index.ts'
import type { PartitionName } from '../../state/index.ts'
import type { Ask, AskPartitions, GroupAccess, PartitionGroup, Replica } from '../partitions/index.ts'
import type { Reader, ReplicaHolds } from './replica-holds.ts'

export interface BackupSourceOptions {
  readonly self: NodeId
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  readonly groups: GroupAccess
  readonly holds: Pick<ReplicaHolds, 'protect' | 'prolong' | 'ask'>
  replicas(): Iterable<PartitionGroup>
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

/** The node that was asked, in hex. It is sent as the field `pause`. */
interface Responder {
  readonly node: string
}

export interface SavedPartition {
  /** The row of the partition. Its `isCompacted` only says whether a segment is compacted, whatever the policy of the topic. */
  readonly row: PartitionRow
  readonly shares: readonly BackupRow[]
  /** The numbers of its compacted files. Each compaction of a segment gives its file another one. */
  readonly files: readonly number[]
  readonly bounds: ReplicaBounds
}

interface ReplicaBounds {
  /** The row has the aborted transactions from here on. */
  readonly knownStart: number
  /** No replica compacts beyond this offset unless it has applied a later command. */
  readonly compactableEnd: number
  /** Before this offset, no two records have the same key. */
  readonly cleanEnd: number
  /** Tombstones before this offset may be missing. */
  readonly tombstonesEnd: number
}

/** `from` is the node that makes the backup, in hex. Deliveries with a name after `keysPlace` are newer than the saved keys. */
type PartitionsRequest = Reader & { readonly from: string; readonly keysPlace?: string | undefined }

/**
 * What a read demands of compaction. An increment reads only records that are not compacted. Other backups read only those
 * compacted files whose numbers are in `files`.
 */
interface ReadCondition extends Reader {
  readonly files: readonly unknown[]
}

/** A read of a partition. Without one, the request only prolongs the local hold of its reader. */
type ReadRequest = Reader | (ReadCondition & BackupRange & { readonly name: PartitionName })

/** The request is JSON. The response is `varint start | varint next | sized batch*`, or empty if nothing was read. */
const readForBackup: Method<'node', ReadRequest, BackupPart | undefined> = {
  kind: rpcKinds.topicBackup,
  target: 'node',
  idempotency: 'safe',
  request: { encode: encodeJson, decode: decodeReadRequest },
  response: binaryCodec(writePart, readPart),
}

const readTimeoutMs = 10_000

/** The replicas that backups read, on this node and on others. */
export class BackupSource {
  /**
   * Describes partitions with everything that was acknowledged before the call, and makes sure that a hold protects the replica
   * from then on. A replica that does not know the offsets of the deliveries after `keysPlace` returns no partitions.
   */
  readonly partitions: AskPartitions<PartitionsRequest, { pause: Responder; partitions: SavedPartition[] }>
  readonly position: Ask<null, { readonly index: number; readonly term: number }>
  readonly #options: BackupSourceOptions

  constructor(options: BackupSourceOptions) {
    const { groups, rpc, holds } = options
    const node = formatId(options.self)
    this.#options = options
    this.partitions = groups.defineForPartitions(
      'partitionRows',
      async (replica, request, timeoutMs) => {
        await replica.catchUp(timeoutMs)
        const group = this.#withFiles(replica)
        holds.protect(group, request)
        const { deliveries, lastDelivery } = group.log
        const late = deliveries.offsetsAfter(request.keysPlace ?? lastDelivery, lastDelivery)
        const partitions = late
          ? request.partitions.map((name) => savedPartition(group, name, late.get(name)))
          : []
        return { pause: { node }, partitions }
      },
      'readable',
    )
    this.position = groups.define(
      'position',
      async (replica, _, timeoutMs) => {
        await replica.catchUp(timeoutMs)
        const { log } = this.#withFiles(replica)
        return { index: log.appliedIndex, term: log.appliedTerm }
      },
      'readable',
    )
    serve(rpc, readForBackup, (request) => {
      holds.prolong(request)
      return 'name' in request ? this.#readHere(request.name, request, request) : undefined
    })
  }

  /** Prolongs the local hold on that node, if there is one. Errors: those of `callNode`. */
  async prolong(node: NodeId, reader: Reader): Promise<void> {
    if (node === this.#options.self) this.#options.holds.prolong(reader)
    else await callNode(this.#options.rpc, node, readForBackup, reader, readTimeoutMs)
  }

  /**
   * Reads batches from the replica on `node`. Errors: those of `PartitionGroup.read` and `callNode`; `leader-changed` if the
   * node fails the condition, or does not have all records up to `end`.
   */
  async read(
    node: NodeId,
    name: PartitionName,
    range: BackupRange,
    condition: ReadCondition,
  ): Promise<BackupPart> {
    if (node === this.#options.self) return await this.#readHere(name, range, condition)
    const request = { name, ...range, ...condition }
    const part = await callNode(this.#options.rpc, node, readForBackup, request, readTimeoutMs)
    if (part === undefined) throw new QuorateError('frame-malformed', 'the response to a read is empty')
    return part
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
      const held = await group.readHeld(name, offset, bytesMax)
      const start = held === undefined ? state.startOffset : 0
      const first = Math.max(offset, start)
      if (first >= end) return { start, next: end, batches: [] }
      const batches = held ?? (await group.read(name, first, bytesMax))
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

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined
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
  return log.storedSegments(name).flatMap((segment) => files.closedSegment(name, segment)?.file || [])
}

function boundsOf(group: PartitionGroup, name: PartitionName): ReplicaBounds {
  const { files, log } = group
  const { startOffset, stableOffset, segments } = group.partition(name)
  const compactedEnd = files.compactedEnd(name)
  let [cleanEnd, tombstonesEnd] = [compactedEnd, 0]
  for (const segment of log.storedSegments(name)) {
    if (segment.baseOffset >= compactedEnd) break
    const compaction = files.closedSegment(name, segment)?.compaction
    cleanEnd = Math.min(cleanEnd, compaction?.cleanEnd ?? 0)
    tombstonesEnd = Math.max(tombstonesEnd, compaction?.tombstonesEnd ?? 0)
  }
  const lastClosed = segments.slice(0, -1).findLast(({ endOffset }) => endOffset <= stableOffset)
  const compactableEnd = Math.max(lastClosed?.endOffset ?? 0, compactedEnd)
  const knownStart = log.holds.recordsOf(name)?.startOffset ?? startOffset
  return { knownStart, compactableEnd, cleanEnd, tombstonesEnd }
}

function savedPartition(
  group: PartitionGroup,
  name: PartitionName,
  late: PartitionRow['late'],
): SavedPartition {
  const { startOffset: start, endOffset: end, epochs } = group.partition(name)
  const compactedEnd = group.files.compactedEnd(name)
  const aborted = [
    ...(group.log.holds.recordsOf(name)?.aborted ?? []),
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
  return { row, shares, files: compactedFiles(group, name), bounds: boundsOf(group, name) }
}

function decodeReadRequest(bytes: Uint8Array): ReadRequest {
  const { name, offset, end, bytesMax, files, hold, increment } = objectOf(bytes)
  const reader = { hold: textOf(hold), increment: textOf(increment) }
  if (typeof name !== 'string') return reader
  const range = { offset: Number(offset), end: Number(end), bytesMax: Number(bytesMax) }
  return { ...reader, ...range, name, files: arrayOf(files) }
}

function writePart(writer: ByteWriter, part: BackupPart | undefined): void {
  if (part === undefined) return
  writer.varint(part.start)
  writer.varint(part.next)
  for (const batch of part.batches) writer.sized(batch)
}

function readPart(reader: ByteReader): BackupPart | undefined {
  if (reader.remaining === 0) return undefined
  const [start, next] = [reader.varint(), reader.varint()]
  const batches: Uint8Array[] = []
  while (reader.remaining > 0) batches.push(reader.sized())
  return { start, next, batches }
}
