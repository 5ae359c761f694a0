// Random commands. The state machine is compared with a simple model, and with a second one that restarts from a snapshot.
import assert from 'node:assert/strict'
import test from 'node:test'
import { offsetsOf, recordBatch } from '../../../test/support/events/batches.ts'
import { MemoryFiles } from '../../../test/support/events/memory-files.ts'
import { ByteReader, concatBytes, hexFromBytes, SeededRandom } from '../../base/util/index.ts'
import {
  type Append,
  type AppendResult,
  type DeliverCommand,
  type EventCommand,
  EventLog,
  encodeEventCommand,
} from './index.ts'

const seeds = Array.from({ length: 30 }, (_, i) => i + 1)
const entriesPerSeed = 300
const hourMs = 3_600_000
const dayMs = 24 * hourMs
const partitions = ['a-0', 'a-1', 'b-0']
const groups = ['billing', 'mail']

interface Entry {
  readonly index: number
  readonly term: number
  readonly timeMs: number
  readonly command: Uint8Array
}

for (const seed of seeds) {
  test(`seed ${seed}: the state machine does what the model does, also after a restart`, () => {
    const random = new SeededRandom(seed)
    const model = new Model()
    const entries: Entry[] = []
    const steady = new Replica()
    let term = 1
    let timeMs = 1_000_000
    for (let index = 1; index <= entriesPerSeed; index++) {
      if (random.chance(0.02)) term++
      // In every second seed, producers are idle for so long that they expire.
      const stepMs = random.between(0, seed % 2 === 0 ? 2 * hourMs : 20_000)
      timeMs += random.chance(0.05) ? -stepMs : stepMs
      model.time(timeMs)
      const command = randomCommand(random, model)
      const entry = { index, term, timeMs, command: encodeEventCommand(command) }
      entries.push(entry)
      const result = steady.apply(entry, random)
      if (command.kind === 'append' || command.kind === 'deliver') {
        assert.equal(result.kind, 'appended')
        const appends = command.kind === 'append' || model.deliver(command) ? command.appends : []
        assert.deepEqual(
          result.results,
          appends.map((append) => model.append(append)),
        )
      }
      if (command.kind === 'trim')
        for (const trim of command.trims) model.trim(trim.partition, trim.startOffset)
      if (command.kind === 'drop') model.drop(command.partitions)
    }
    steady.flush()
    model.check(steady)
    for (let restarts = 0; restarts < 4; restarts++) compareRestarted(random, entries, steady)
  })
}

/** Applies the same entries with a restart in between. Its snapshot is read while later entries are applied. */
function compareRestarted(random: SeededRandom, entries: readonly Entry[], steady: Replica): void {
  const snapshotAt = random.between(0, entries.length)
  const crashAt = random.between(snapshotAt, entries.length + 1)
  const readFrom = random.between(snapshotAt, crashAt + 1)
  const before = new Replica()
  for (const entry of entries.slice(0, snapshotAt)) before.apply(entry, random)
  const state = itemsOf(readAll(before.log.openSnapshot()))
  const source = before.log.openSnapshot()
  const chunks: Uint8Array[] = []
  for (const entry of entries.slice(snapshotAt, crashAt)) {
    before.apply(entry, random)
    const chunk = entry.index > readFrom && random.chance(0.2) ? source.next() : undefined
    if (chunk !== undefined) chunks.push(chunk)
  }
  chunks.push(...readAll(source))
  assert.deepEqual(itemsOf(chunks), state, 'a snapshot has the state as of its index')
  // A snapshot is saved only when the files have everything up to its index.
  if (before.flushedIndex < snapshotAt) before.flush()

  const after = new Replica(before.files.copy())
  after.restore(chunks)
  assert.equal(after.log.appliedIndex, snapshotAt)
  for (const entry of entries.slice(snapshotAt)) after.apply(entry, random)
  after.flush()
  const place = `snapshot at ${snapshotAt}, restart at ${crashAt}`
  assert.equal(after.log.digest, steady.log.digest, place)
  const [afterItems, steadyItems] = [after, steady].map(({ log }) => itemsOf(readAll(log.openSnapshot())))
  assert.deepEqual(afterItems, steadyItems, place)
  assert.deepEqual(after.files.partitions, steady.files.partitions, place)
}

class Replica {
  readonly log = new EventLog({ recentBytesMax: 2_000, appended: () => undefined })
  readonly files: MemoryFiles
  flushedIndex = -1
  /** A commit to the files that is under way, with the ends of the partitions that it contains. */
  #taken: { taken: NonNullable<ReturnType<EventLog['takeBatch']>>; ends: number[] } | undefined
  #ends = partitions.map(() => 0)

  constructor(files = new MemoryFiles()) {
    this.files = files
  }

  apply(entry: Entry, random: SeededRandom): ReturnType<EventLog['apply']> {
    const result = this.log.apply(entry)
    if (random.chance(0.2)) this.#commit()
    if (random.chance(0.2)) this.#take()
    if (random.chance(0.1)) this.log.maintain()
    for (const [i, partition] of partitions.entries()) {
      const offset = Math.max(this.#ends[i] ?? 0, this.log.partition(partition)?.startOffset ?? 0)
      assert.ok(this.log.readRecent(partition, offset, 1), 'what the files lack is in memory')
    }
    return result
  }

  restore(chunks: readonly Uint8Array[]): void {
    const sink = this.log.beginRestore()
    for (const chunk of chunks) sink.write(chunk)
    sink.finish()
    this.#ends = this.#endsNow()
  }

  flush(): void {
    this.#commit()
    this.#take()
    this.#commit()
  }

  #endsNow(): number[] {
    return partitions.map((partition) => this.log.partition(partition)?.endOffset ?? 0)
  }

  #take(): void {
    const taken = this.log.takeBatch()
    if (taken !== undefined) this.#taken = { taken, ends: this.#endsNow() }
  }

  #commit(): void {
    if (this.#taken === undefined) return
    const { taken, ends } = this.#taken
    this.files.commit(taken.batch)
    this.log.flushed()
    this.flushedIndex = taken.appliedIndex
    this.#ends = ends
    this.#taken = undefined
  }
}

function readAll(source: ReturnType<EventLog['openSnapshot']>): Uint8Array[] {
  const chunks: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  source.done()
  return chunks
}

/** The items of a snapshot in a defined order. */
function itemsOf(chunks: readonly Uint8Array[]): string[] {
  const reader = new ByteReader(concatBytes(chunks))
  const items: string[] = []
  while (reader.remaining > 0) items.push(hexFromBytes(reader.raw(reader.u32())))
  return items.sort()
}

// ---- model ------------------------------------------------------------------------------------------------

interface ModelBatch {
  readonly producerId: number
  readonly epoch: number
  readonly sequence: number
  readonly records: number
  readonly baseOffset: number
  readonly content: number
  readonly clockMs: number
}

/** Keeps every batch for ever. */
class Model {
  readonly #batches = new Map<string, ModelBatch[]>()
  readonly #starts = new Map<string, number>()
  readonly #dropped = new Map<string, number>()
  lastDelivery = ''
  /** Sum of the times between commands. */
  #clockMs = 0
  #lastTimeMs = 0

  time(timeMs: number): void {
    this.#clockMs += Math.min(Math.max(timeMs - this.#lastTimeMs, 0), hourMs / 6)
    this.#lastTimeMs = timeMs
  }

  batches(partition: string): readonly ModelBatch[] {
    return this.#batches.get(partition) ?? []
  }

  endOffset(partition: string): number {
    const last = this.batches(partition).at(-1)
    return last === undefined ? 0 : last.baseOffset + last.records
  }

  append({ partition, batch }: Append): AppendResult {
    const view = new DataView(batch.buffer)
    const sent = {
      producerId: Number(view.getBigInt64(43)),
      epoch: view.getInt16(51),
      sequence: view.getInt32(53),
      records: view.getInt32(57),
      content: view.getUint32(17),
      clockMs: this.#clockMs,
    }
    const startOffset = this.#starts.get(partition) ?? 0
    if (this.#dropped.has(partition)) return { errorCode: 3, baseOffset: -1, startOffset }
    const errorCode = sent.producerId === -1 ? 0 : this.#check(partition, sent)
    if (typeof errorCode !== 'number') return { errorCode: 0, baseOffset: errorCode.baseOffset, startOffset }
    if (errorCode !== 0) return { errorCode, baseOffset: -1, startOffset }
    const baseOffset = this.endOffset(partition)
    this.#batches.set(partition, [...this.batches(partition), { ...sent, baseOffset }])
    return { errorCode, baseOffset, startOffset }
  }

  /** Returns an error code, or the batch that this one duplicates. */
  #check(partition: string, sent: Omit<ModelBatch, 'baseOffset'>): number | ModelBatch {
    const all = this.batches(partition).filter(({ producerId }) => producerId === sent.producerId)
    const last = all.at(-1)
    if (last === undefined || sent.clockMs - last.clockMs >= dayMs)
      return sent.sequence === 0 || sent.producerId <= this.#forgotten(partition, sent.clockMs) ? 0 : 59
    const forgotten = all.findLastIndex(
      ({ clockMs }, i) => clockMs - (all[i - 1]?.clockMs ?? clockMs) >= dayMs,
    )
    const earlier = all.slice(Math.max(forgotten, 0))
    if (sent.epoch !== last.epoch) {
      if (sent.epoch < last.epoch) return 47
      return sent.sequence === 0 ? 0 : 45
    }
    if (sent.sequence === last.sequence + last.records) return 0
    const known = earlier.filter(({ epoch }) => epoch === sent.epoch).slice(-5)
    return known.find(({ sequence, records }) => sequence === sent.sequence && records === sent.records) ?? 45
  }

  /** The largest id of a producer that ever had no batch for a day. */
  #forgotten(partition: string, nowMs: number): number {
    const nextMs = new Map<number, number>()
    let forgotten = -1
    for (const { producerId, clockMs } of this.batches(partition).toReversed()) {
      if ((nextMs.get(producerId) ?? nowMs) - clockMs >= dayMs) forgotten = Math.max(forgotten, producerId)
      nextMs.set(producerId, clockMs)
    }
    return forgotten
  }

  trim(partition: string, startOffset: number): void {
    if (startOffset <= this.endOffset(partition))
      this.#starts.set(partition, Math.max(startOffset, this.#starts.get(partition) ?? 0))
  }

  /** Whether it is the turn of the delivery. */
  deliver({ previous, name }: DeliverCommand): boolean {
    if (previous !== this.lastDelivery) return false
    this.lastDelivery = name
    return true
  }

  drop(names: readonly string[]): void {
    for (const [name, clockMs] of this.#dropped)
      if (this.#clockMs - clockMs >= dayMs) this.#dropped.delete(name)
    for (const name of names) {
      this.#batches.delete(name)
      this.#starts.delete(name)
      if (!this.#dropped.has(name)) this.#dropped.set(name, this.#clockMs)
    }
  }

  /** Compares everything that consumers can read, in memory and in the files. */
  check({ log, files }: Replica): void {
    for (const partition of partitions) {
      const expected = this.batches(partition)
      const state = log.partition(partition)
      assert.deepEqual(
        [state?.startOffset ?? 0, state?.endOffset ?? 0],
        [this.#starts.get(partition) ?? 0, this.endOffset(partition)],
      )
      const segments = state?.segments ?? []
      assert.deepEqual(
        [...(files.partitions.get(partition) ?? [])].map(([baseOffset, { length }]) => [baseOffset, length]),
        segments.map(({ baseOffset, bytes }) => [baseOffset, bytes]),
      )
      const stored = segments.flatMap(({ baseOffset }) =>
        split(files.partitions.get(partition)?.get(baseOffset) ?? assert.fail('the file exists')),
      )
      const first = segments[0]?.baseOffset ?? this.endOffset(partition)
      assert.ok(first <= (state?.startOffset ?? 0))
      const readable = expected.filter(({ baseOffset }) => baseOffset >= first)
      assert.deepEqual(
        stored.map(describe),
        readable.map(({ baseOffset, content }) => `${baseOffset} ${content}`),
      )
      for (const { baseOffset, records } of readable) {
        const recent = log.readRecent(partition, baseOffset + records - 1, 1)
        if (recent !== undefined)
          assert.deepEqual(recent.map(offsetsOf), [{ baseOffset, endOffset: baseOffset + records }])
      }
    }
  }
}

function split(bytes: Uint8Array): Uint8Array[] {
  const batches: Uint8Array[] = []
  for (let at = 0; at < bytes.length;) {
    const size = 12 + new DataView(bytes.buffer, bytes.byteOffset + at).getInt32(8)
    batches.push(bytes.subarray(at, at + size))
    at += size
  }
  return batches
}

/** Offset and checksum of a stored batch. */
function describe(batch: Uint8Array): string {
  return `${offsetsOf(batch).baseOffset} ${new DataView(batch.buffer, batch.byteOffset).getUint32(17)}`
}

// ---- commands ---------------------------------------------------------------------------------------------

function randomCommand(random: SeededRandom, model: Model): EventCommand {
  const partition = random.pick(partitions)
  const group = random.pick(groups)
  const kind = random.between(0, 100)
  if (kind < 75) {
    const appends = Array.from({ length: random.between(1, 4) }, () => randomAppend(random, model))
    if (kind < 60) return { kind: 'append', appends }
    const name = String.fromCharCode((model.lastDelivery.codePointAt(0) ?? 0x20) + random.between(1, 4))
    return { kind: 'deliver', previous: random.chance(0.7) ? model.lastDelivery : ' ', name, appends }
  }
  if (kind < 82) {
    const startOffset = random.between(0, model.endOffset(partition) + 2)
    return { kind: 'trim', trims: [{ partition, startOffset }] }
  }
  if (kind < 83 && random.chance(0.2)) return { kind: 'drop', partitions: [partition] }
  if (kind < 90) {
    const offsets = [
      { partition, offset: random.between(0, 100), leaderEpoch: random.between(-1, 3), metadata: 'é' },
    ]
    return { kind: 'commitOffsets', group, offsets }
  }
  if (kind < 93)
    return { kind: 'deleteOffsets', group, partitions: random.chance(0.3) ? undefined : [partition] }
  if (kind < 94) return { kind: 'expireOffsets', group, unusedMs: random.between(0, 1_000_000) }
  if (kind < 97) {
    const state = random.chance(0.3)
      ? undefined
      : new Uint8Array(random.between(0, 100_000)).fill(random.between(0, 256))
    return { kind: 'saveGroup', group, state }
  }
  return { kind: 'reserveProducerIds', count: random.between(1, 100) }
}

/** Continues a producer, retries one of its batches, or sends something that does not fit. */
function randomAppend(random: SeededRandom, model: Model): Append {
  const partition = random.pick(partitions)
  const bytes = random.between(61, 400)
  const content = random.between(0, 256)
  const rest = { partition, segmentBytesMax: 1_000, segmentMsMax: random.chance(0.5) ? 100_000 : undefined }
  if (random.chance(0.2))
    return { ...rest, batch: recordBatch({ records: random.between(1, 5), bytes, content }) }
  const producerId = random.between(1_000, 1_003)
  const earlier = model.batches(partition).filter((batch) => batch.producerId === producerId)
  const last = earlier.at(-1)
  const repeated = random.chance(0.3) ? random.pick([last, ...earlier.slice(-7)]) : undefined
  const { epoch = 0 } = last ?? {}
  const isNewEpoch = random.chance(0.05)
  const next = last === undefined ? 0 : last.sequence + last.records
  const batch = recordBatch({
    records: repeated?.records ?? random.between(1, 5),
    bytes,
    content,
    producerId,
    producerEpoch: repeated?.epoch ?? (isNewEpoch ? epoch + 1 : epoch),
    sequence:
      repeated?.sequence ?? (isNewEpoch && random.chance(0.8) ? 0 : next + (random.chance(0.1) ? 1 : 0)),
  })
  return { ...rest, batch }
}
