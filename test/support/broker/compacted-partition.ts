import assert from 'node:assert/strict'
import { present, type SeededRandom, utf8Encode } from '../../../src/base/util/index.ts'
import {
  type KafkaRecord,
  lastOffsetOf,
  type NewRecord,
  readBatchHeader,
  readRecords,
  writeBatch,
} from '../../../src/kafka/codec/index.ts'
import { noCompression } from '../../../src/kafka/compression/index.ts'
import { type CompactionSettings, planCompaction } from '../../../src/kafka/segments/compaction-plan.ts'
import {
  type CompactionResult,
  PartitionCompaction,
} from '../../../src/kafka/segments/partition-compaction.ts'
import type { PartitionFiles } from '../../../src/kafka/segments/partition-files.ts'
import {
  type EventCommand,
  EventLog,
  encodeEventCommand,
  type PartitionState,
} from '../../../src/kafka/state/index.ts'

export const partitionName: string = `${'0c'.repeat(16)}-0`
const term = 1

export const kafkaDefaults: CompactionSettings = {
  dirtyRatioMin: 0.5,
  lagMsMin: 0,
  lagMsMax: Number.POSITIVE_INFINITY,
  deleteRetentionMs: 86_400_000,
}

export interface AppendOptions {
  /** Number of the transaction and of its producer. */
  readonly transaction?: number | undefined
  /** The batch begins a segment. */
  readonly newSegment?: boolean
}

interface Snapshot {
  readonly index: number
  readonly chunks: readonly Uint8Array[]
}

/**
 * A partition Raft group with one partition. Its process can end at any time: the commands and the newest snapshot survive, and
 * the rest follows from them and the files.
 */
export class CompactedPartition {
  timeMs = 0
  log: EventLog = newLog()
  readonly #commands: { readonly command: EventCommand; readonly timeMs: number }[] = []
  #snapshot: Snapshot | undefined

  /** Another member of the group, with the first entries of the same log. */
  follower(entries: number = this.#commands.length): CompactedPartition {
    const follower = new CompactedPartition()
    follower.follow(this, entries)
    return follower
  }

  /** Applies the entries of another member that this one lacks. */
  follow(other: CompactedPartition, entries: number = other.#commands.length): void {
    this.#commands.push(...other.#commands.slice(this.#commands.length, entries))
    while (this.log.appliedIndex < entries) this.#applyNext()
  }

  /** Replaces the state by the snapshot of another member. The next commit then says what the files must have. */
  install(other: CompactedPartition): void {
    other.takeSnapshot()
    this.#snapshot = other.#snapshot
    this.#commands.splice(0, Infinity, ...other.#commands)
    this.timeMs = other.timeMs
    this.#restore()
  }

  get state(): PartitionState {
    return present(this.log.partition(partitionName), 'something was appended')
  }

  append(records: readonly NewRecord[], options: AppendOptions = {}): number {
    const { transaction, newSegment = false } = options
    const producer = transaction === undefined ? {} : { producerId: transaction, producerEpoch: 0 }
    const isTransactional = transaction !== undefined
    // Producers begin with 0 in a new partition, and are then known by their numbers.
    const baseSequence = isTransactional ? this.#nextSequence(transaction) : -1
    const batch = writeBatch(records, { timestamp: this.timeMs, ...producer, baseSequence, isTransactional })
    const segmentBytesMax = newSegment ? 0 : Number.MAX_SAFE_INTEGER
    const result = this.apply({
      kind: 'append',
      appends: [{ partition: partitionName, batch, segmentBytesMax, transaction }],
    })
    assert.ok(result.kind === 'appended')
    assert.equal(result.results[0]?.errorCode, 0)
    return present(result.results[0], 'one batch has one result').baseOffset
  }

  #nextSequence(producerId: number): number {
    const known = this.log.producers(partitionName).find(({ id }) => id === producerId)
    return (known?.lastSequence ?? -1) + 1
  }

  end(transaction: number, isCommitted: boolean): void {
    const producer = { id: transaction, epoch: 0 }
    const mark = { partition: partitionName, transaction, isCommitted, producer, coordinatorEpoch: 1 }
    this.apply({ kind: 'mark', marks: [mark] })
  }

  apply(command: EventCommand): ReturnType<EventLog['apply']> {
    this.#commands.push({ command, timeMs: this.timeMs })
    return this.#applyNext()
  }

  #applyNext(): ReturnType<EventLog['apply']> {
    const index = this.log.appliedIndex + 1
    const { command, timeMs } = present(this.#commands[index - 1], 'the log has the entry')
    return this.log.apply({ index, term, timeMs, command: encodeEventCommand(command) })
  }

  /** A new process loads the snapshot and applies the rest of the log. It may write files at any point of that. */
  async restart(files: PartitionFiles, random: SeededRandom): Promise<void> {
    this.#restore()
    while (this.log.appliedIndex < this.#commands.length) {
      if (random.chance(0.2)) await this.commit(files)
      this.#applyNext()
    }
    await this.commit(files)
  }

  #restore(): void {
    this.log = newLog()
    const restore = this.#snapshot === undefined ? undefined : this.log.beginRestore()
    for (const chunk of this.#snapshot?.chunks ?? []) restore?.write(chunk)
    restore?.finish()
  }

  async commit(files: PartitionFiles): Promise<void> {
    const taken = this.log.takeBatch()
    if (taken === undefined) return
    await files.commit(taken.batch)
    this.log.flushed()
  }

  /** The files must have everything that was applied. */
  takeSnapshot(): void {
    const source = this.log.openSnapshot()
    const chunks: Uint8Array[] = []
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk.slice())
    source.done()
    this.#snapshot = { index: source.appliedIndex, chunks }
  }

  /** Undefined: nothing is due. */
  async compact(
    files: PartitionFiles,
    settings: Partial<CompactionSettings> & { readonly keysMax?: number } = {},
  ): Promise<CompactionResult | undefined> {
    const { state, log } = this
    const stored = files.closedSegment.bind(files, partitionName)
    const plan = planCompaction(state, stored, { ...kafkaDefaults, ...settings }, this.timeMs)
    if (!plan.isDue) return undefined
    const tools = {
      files,
      entropy: { fill: (target: Uint8Array) => target.fill(7) },
      compression: noCompression,
      keysMax: settings.keysMax ?? 1_000,
      startOffset: () => log.partition(partitionName)?.startOffset ?? 0,
      abortedTransactions: (offset: number, end: number) =>
        log.abortedTransactions(partitionName, offset, end),
      pace: { step: () => Promise.resolve() },
    }
    return await new PartitionCompaction(tools, partitionName, plan, state.clockMs ?? 0).run()
  }

  /** All batches from `offset` on, from the files. `bytesMax` is that of each read. */
  async read(files: PartitionFiles, offset: number, bytesMax = 1_000): Promise<Uint8Array[]> {
    const { segments, endOffset } = this.state
    const batches: Uint8Array[] = []
    for (let next = offset; next < endOffset;) {
      const found = await files.read(partitionName, segments, next, bytesMax)
      assert.ok(found.length > 0, `there are batches at ${next}`)
      for (const batch of found) {
        assert.ok(lastOffsetOf(batch) >= next, 'a read does not go back')
        next = lastOffsetOf(batch) + 1
        batches.push(batch)
      }
    }
    return batches
  }
}

/** The records of uncompressed batches that clients show. */
export function recordsOf(batches: readonly Uint8Array[]): KafkaRecord[] {
  return batches.flatMap((batch) => (readBatchHeader(batch).isControl ? [] : readRecords(batch)))
}

/** `a=1` is a record, `a` a tombstone and `=1` a record without a key. */
export function recordFrom(text: string): NewRecord {
  const [key = '', value] = text.split('=')
  return {
    key: key === '' ? undefined : utf8Encode(key),
    value: value === undefined ? undefined : utf8Encode(value),
  }
}

function newLog(): EventLog {
  return new EventLog({ recentBytesMax: 0, appended: () => undefined })
}
