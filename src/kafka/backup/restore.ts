import type { Disk, DiskFile } from '../../base/io/index.ts'
import { bytesFromHex, crc32c, type NodeId, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { segmentPath } from '../segments/index.ts'
import {
  RestoredLog,
  type SavedPartition,
  type SegmentAppend,
  type UndecidedTransactions,
} from '../state/index.ts'
import type { Advance, TopicBackup } from './backup-directory.ts'
import { readBatches } from './batch-files.ts'
import type { HeadRow, PartitionGroupRow, PartitionRow } from './rows.ts'

/** A partition group of the new cluster: its state after the last entry of a log that is not there. */
export interface RestoredGroup {
  readonly group: number
  readonly index: number
  readonly term: number
  readonly chunks: Iterable<Uint8Array>
}

/** The first group gets all consumer groups and transactions, whichever group coordinated them before. */
const firstGroup = 1
/** Kafka's default for `segment.bytes`. */
const segmentBytesDefault = 1024 * 1024 * 1024
/** New producers get ids after the next multiple of this, because producers of the old cluster may still run. */
const producerIdStep = 2 ** 32
const writeBytes = 4 * 1024 * 1024

/** The entries that the catalog of the new cluster needs for its topics. `voters` are its members. */
export function restoredCatalog(
  { rows }: TopicBackup,
  voters: readonly NodeId[],
): readonly { readonly name: string; readonly value: Uint8Array }[] {
  const ids = voters.map((id) => id.toString(16))
  return rows.flatMap((row) => {
    if (row.kind === 'catalog') return [{ name: row.name, value: utf8Encode(row.value) }]
    if (row.kind !== 'eventGroup') return []
    return [{ name: `event-group/${row.number}`, value: utf8Encode(JSON.stringify({ voters: ids })) }]
  })
}

/**
 * Writes the partition files below `directory`, one partition group after the other, and returns the state of each. All
 * members get the same. Errors: `data-damaged`, those of the disk.
 */
export async function* restoreTopics(
  disk: Disk,
  backup: TopicBackup,
  directory: string,
  advance: Advance,
): AsyncGenerator<RestoredGroup, void, void> {
  const [head] = backup.rows
  if (head?.kind !== 'head') throw new QuorateError('data-damaged', 'the backup of topics has no head')
  const groups = backup.rows.filter((row): row is PartitionGroupRow => row.kind === 'eventGroup')
  // The number of a transaction is the index of the entry that began it, in the log of the first group. Numbers with a slot are
  // not restored.
  const lastTransaction = groups.find(({ number }) => number === firstGroup)?.index ?? 0
  for (const { number: group, index, term } of groups) {
    const log = await restoreGroup(disk, backup, { group, directory: `${directory}/${group}` }, advance)
    const nextProducerId = (Math.floor(head.producerId / producerIdStep) + 1) * producerIdStep
    const digest = crc32c(utf8Encode(`${head.cluster} ${group} ${index}`))
    const place = { index, term: term + 1, digest, nextProducerId, lastTransaction }
    yield { group, index, term: place.term, chunks: log.chunks(place) }
  }
}

async function restoreGroup(
  disk: Disk,
  { directory: source, rows }: TopicBackup,
  { group, directory }: { readonly group: number; readonly directory: string },
  advance: Advance,
): Promise<RestoredLog> {
  const segmentBytes = segmentSizes(rows)
  const undecided = undecidedIn(rows[0] as HeadRow)
  const log = new RestoredLog()
  await disk.makeDirectory(directory)
  const own = new Set<string>()
  for (const row of rows) {
    if (row.kind !== 'partition' || row.eventGroup !== group) continue
    own.add(row.name)
    // A partition without any record has no state.
    if (row.end === 0) continue
    const saved = savedPartitionOf(row)
    const topic = row.name.slice(0, row.name.indexOf('-'))
    const partition = log.addPartition(saved, undecided, segmentBytes.get(topic) ?? segmentBytesDefault)
    const files = new SegmentWriter(disk, directory, row)
    try {
      for (const file of row.files ?? []) {
        for await (const batches of readBatches(disk, `${source}/${row.name}`, file)) {
          for (const batch of batches) await files.write(partition.add(batch))
          advance(batches.reduce((sum, { length }) => sum + length, 0))
        }
      }
      await files.write(partition.finish())
    } finally {
      await files.close()
    }
  }
  for (const row of rows) {
    if (row.kind === 'offset' && group === firstGroup) log.addOffset(row.group, row)
    else if (row.kind === 'group' && group === firstGroup) log.addGroup(row.group, bytesFromHex(row.state))
    else if (row.kind === 'share' && own.has(row.partition))
      log.addShare({ ...row, state: bytesFromHex(row.state) })
  }
  await disk.syncDirectory(directory)
  return log
}

export function savedPartitionOf({ name, start, end, compactedEnd, aborted }: PartitionRow): SavedPartition {
  return {
    name,
    startOffset: start,
    endOffset: end,
    compactedEnd,
    aborted: aborted.map(([producerId, firstOffset, lastOffset]) => ({
      producerId,
      firstOffset,
      lastOffset,
    })),
  }
}

export function undecidedIn({ undecided }: HeadRow): UndecidedTransactions {
  return { ...undecided, open: new Set(undecided.open) }
}

/** Returns `segment.bytes` of the topics that set it, by topic id. */
function segmentSizes(rows: TopicBackup['rows']): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>()
  for (const row of rows) {
    if (row.kind !== 'catalog' || !row.name.startsWith('topic/')) continue
    const { id, configuration }: { id: string; configuration?: Record<string, string> } = JSON.parse(
      row.value,
    )
    const size = Number(configuration?.['segment.bytes'])
    if (size > 0) sizes.set(id, size)
  }
  return sizes
}

/** Writes the segments of a partition, in large steps. */
class SegmentWriter {
  readonly #disk: Disk
  readonly #directory: string
  readonly #partition: PartitionRow
  #file: DiskFile | undefined
  #segment = -1
  #position = 0
  #parts: Uint8Array[] = []
  #bytes = 0

  constructor(disk: Disk, directory: string, partition: PartitionRow) {
    this.#disk = disk
    this.#directory = directory
    this.#partition = partition
  }

  async write(appends: readonly SegmentAppend[]): Promise<void> {
    for (const { segment, position, batches } of appends) {
      if (segment !== this.#segment) await this.#begin(segment)
      if (this.#parts.length === 0) this.#position = position
      for (const batch of batches) {
        this.#parts.push(batch)
        this.#bytes += batch.length
      }
      if (this.#bytes >= writeBytes) await this.#flush()
    }
  }

  /** Completes the present segment, and resolves when everything is durable. */
  async close(): Promise<void> {
    const file = this.#file
    if (file === undefined) return
    await this.#flush()
    this.#file = undefined
    await file.sync()
    await file.close()
    await this.#disk.syncDirectory(`${this.#directory}/${this.#partition.name}`)
  }

  async #begin(segment: number): Promise<void> {
    await this.close()
    await this.#disk.makeDirectory(`${this.#directory}/${this.#partition.name}`)
    this.#segment = segment
    this.#file = await this.#disk.open(segmentPath(this.#directory, this.#partition.name, segment), {
      create: true,
    })
  }

  async #flush(): Promise<void> {
    if (this.#parts.length > 0) await this.#file?.write(this.#position, this.#parts)
    this.#parts = []
    this.#bytes = 0
  }
}
