import assert from 'node:assert/strict'
import { equalBytes, isQuorateError, type SeededRandom } from '../../../src/base/util/index.ts'
import { stampBatch } from '../../../src/kafka/codec/index.ts'
import type { PartitionFiles } from '../../../src/kafka/segments/partition-files.ts'
import {
  type EventCommand,
  EventLog,
  encodeEventCommand,
  type PartitionName,
} from '../../../src/kafka/state/index.ts'
import { createBatch } from './batches.ts'

const partitionsMax = 4
const term = 1

interface Snapshot {
  readonly index: number
  readonly chunks: readonly Uint8Array[]
}

/**
 * A partition Raft group whose process ends again and again. Its commands and its newest snapshot survive, and state and files
 * must follow from them. Commits to the files, snapshots and reads happen as in a node.
 */
export class EventLogLife {
  readonly random: SeededRandom
  readonly #batchBytesMax: number
  readonly #commands: EventCommand[] = []
  readonly #partitions: PartitionName[] = []
  /** By partition and offset. */
  readonly #batches = new Map<string, Uint8Array>()
  #partitionCount = 0
  #snapshot: Snapshot | undefined
  /** Is saved when the files contain what it refers to. */
  #nextSnapshot: Snapshot | undefined
  #log: EventLog = this.#newLog()

  constructor(random: SeededRandom, batchBytesMax: number) {
    this.random = random
    this.#batchBytesMax = batchBytesMax
  }

  /** A new process loads the snapshot, applies the rest of the log, and commits to the files in between. */
  async restart(
    files: PartitionFiles,
    tolerateFull: (commit: () => Promise<void>) => Promise<void>,
  ): Promise<void> {
    this.#log = this.#newLog()
    this.#nextSnapshot = undefined
    if (this.#snapshot !== undefined) {
      const restore = this.#log.beginRestore()
      for (const chunk of this.#snapshot.chunks) restore.write(chunk)
      restore.finish()
    }
    while (this.#log.appliedIndex < this.#commands.length) {
      if (this.random.chance(0.2)) await this.commit(files, tolerateFull)
      this.#applyNext()
    }
    await this.commit(files, tolerateFull)
  }

  /** Adds some commands to the log and applies them. */
  work(): void {
    for (let count = this.random.between(1, 8); count > 0; count--) {
      this.#commands.push(this.#draw())
      this.#applyNext()
    }
  }

  async commit(
    files: PartitionFiles,
    tolerateFull: (commit: () => Promise<void>) => Promise<void>,
  ): Promise<void> {
    const taken = this.#log.takeBatch()
    if (taken === undefined) return
    await this.#whileAlive(tolerateFull(() => files.commit(taken.batch)))
    this.#log.flushed()
    const next = this.#nextSnapshot
    if (next === undefined || next.index > taken.appliedIndex) return
    this.#snapshot = next
    this.#nextSnapshot = undefined
  }

  takeSnapshot(): void {
    const source = this.#log.openSnapshot()
    const chunks: Uint8Array[] = []
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next())
      chunks.push(new Uint8Array(chunk))
    source.done()
    this.#nextSnapshot ??= { index: source.appliedIndex, chunks }
  }

  /** Reads all partitions from start to end. */
  async checkAll(files: PartitionFiles): Promise<void> {
    for (const name of this.#partitions) {
      const { startOffset, endOffset } = this.#log.partition(name) ?? { startOffset: 0, endOffset: 0 }
      for (let offset = startOffset; offset < endOffset;) offset = await this.#read(files, name, offset)
    }
  }

  /** Reads somewhere, while commands are applied and committed. */
  async checkOne(files: PartitionFiles): Promise<void> {
    const name = this.random.pick(this.#partitions)
    const { startOffset, endOffset } = this.#log.partition(name) ?? { startOffset: 0, endOffset: 0 }
    if (startOffset === endOffset) return
    const offset = this.random.between(startOffset, endOffset)
    try {
      await this.#read(files, name, offset)
    } catch (error) {
      const start = this.#log.partition(name)?.startOffset ?? Number.POSITIVE_INFINITY
      if (!isQuorateError(error, 'offset-out-of-range') || start <= offset) throw error
    }
  }

  /** Checks the batches at `offset` and returns the offset after them. Each batch has one record. */
  async #read(files: PartitionFiles, name: PartitionName, offset: number): Promise<number> {
    const bytesMax = this.random.between(1, 6 * this.#batchBytesMax)
    const segments = this.#log.partition(name)?.segments ?? []
    const isInMemory = this.random.chance(0.5)
    const recent =
      isInMemory || offset >= files.endOffset(name) ? this.#log.readRecent(name, offset, bytesMax) : undefined
    const batches = recent ?? (await this.#whileAlive(files.read(name, segments, offset, bytesMax)))
    assert.ok(batches.length > 0, `${name} has offset ${offset}`)
    let next = offset
    for (const batch of batches) {
      const expected = this.#batches.get(`${name}/${next}`)
      assert.ok(
        expected !== undefined && equalBytes(batch, expected),
        `${name} has the batch of offset ${next}`,
      )
      next++
    }
    return next
  }

  /** Never resolves if the process has ended meanwhile. */
  async #whileAlive<T>(operation: Promise<T>): Promise<T> {
    const log = this.#log
    try {
      return await operation
    } finally {
      if (log !== this.#log) await new Promise(() => undefined)
    }
  }

  #newLog(): EventLog {
    return new EventLog({ recentBytesMax: 2_000, appended: () => undefined })
  }

  #applyNext(): void {
    const index = this.#log.appliedIndex + 1
    const command = this.#commands[index - 1] as EventCommand
    const result = this.#log.apply({ index, term, timeMs: 0, command: encodeEventCommand(command) })
    if (command.kind !== 'append' || result.kind !== 'appended') return
    for (const [i, { partition, batch }] of command.appends.entries()) {
      const offset = result.results[i]?.baseOffset ?? -1
      this.#batches.set(`${partition}/${offset}`, stampBatch(batch, offset, term))
    }
  }

  #draw(): EventCommand {
    const { random } = this
    const names = this.#partitions
    if (names.length === 0 || (names.length < partitionsMax && random.chance(0.05))) {
      names.push(`${String(this.#partitionCount++).padStart(32, '0')}-0`)
    }
    const partition = random.pick(names)
    const { startOffset, endOffset } = this.#log.partition(partition) ?? { startOffset: 0, endOffset: 0 }
    if (names.length > 1 && random.chance(0.02)) {
      names.splice(names.indexOf(partition), 1)
      return { kind: 'drop', partitions: [partition] }
    }
    if (random.chance(0.05)) {
      return { kind: 'trim', trims: [{ partition, startOffset: random.between(startOffset, endOffset + 1) }] }
    }
    const batch = createBatch(this.#commands.length, { size: random.between(61, this.#batchBytesMax) })
    return { kind: 'append', appends: [{ partition, batch, segmentBytesMax: 6 * this.#batchBytesMax }] }
  }
}
