import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, present, utf8Encode } from '../../base/util/index.ts'
import { errorCodes, readBatchHeader, readMarker, writeBatch } from '../codec/index.ts'
import { type Append, EventLog, type EventResult, encodeEventCommand, RestoredLog } from './index.ts'

const partition = 'a-0'
const undecided = { after: 100, open: new Set([7]) }
const saved = { name: partition, startOffset: 0, compactedEnd: 0, aborted: [] }

function createLog(): EventLog {
  return new EventLog({ recentBytesMax: 100_000, appended: () => undefined })
}

function apply(log: EventLog, command: Parameters<typeof encodeEventCommand>[0]): EventResult {
  return log.apply({ index: log.appliedIndex + 1, term: 3, timeMs: 1, command: encodeEventCommand(command) })
}

/** Appends a batch with two records. Returns the response for it. */
function append(
  log: EventLog,
  producer: { id: number; sequence: number },
  transaction?: number,
): { readonly errorCode: number; readonly baseOffset: number } {
  const value = utf8Encode('value')
  const batch = writeBatch([{ value }, { value }], {
    timestamp: 50,
    producerId: producer.id,
    producerEpoch: 0,
    baseSequence: producer.sequence,
    isTransactional: transaction !== undefined,
  })
  const one: Append = { partition, batch, segmentBytesMax: 200, transaction }
  const result = apply(log, { kind: 'append', appends: [one] })
  return present(result.kind === 'appended' ? result.results[0] : undefined, 'an append has a result')
}

function end(log: EventLog, id: number, transaction: number, isCommitted: boolean): void {
  const mark = { partition, transaction, isCommitted, producer: { id, epoch: 0 }, coordinatorEpoch: 1 }
  apply(log, { kind: 'mark', marks: [mark] })
}

/** Restores what `log` has, without the batches that `isLeftOut` names by their offsets. */
function restore(log: EventLog, startOffset = 0, isLeftOut: (offset: number) => boolean = () => false) {
  const state = present(log.partition(partition), 'the partition has records')
  const aborted = [...log.abortedTransactions(partition, 0, state.endOffset)]
  const builder = new RestoredLog()
  const endOffset = state.endOffset
  const target = builder.addPartition({ ...saved, startOffset, endOffset, aborted }, undecided, 200)
  builder.addOffset('g', { partition, offset: 3, leaderEpoch: 2, metadata: 'm' })
  const batches = present(log.readRecent(partition, 0, 1e6), 'all batches are in memory')
  const files = new Map<number, number>()
  const stored: Uint8Array[] = []
  const kept = batches.filter((batch) => !isLeftOut(readBatchHeader(batch).baseOffset))
  for (const { segment, position, batches: written } of [
    ...kept.flatMap((batch) => target.add(batch)),
    ...target.finish(),
  ]) {
    assert.equal(position, files.get(segment) ?? 0, 'the files have no gaps')
    for (const batch of written) files.set(segment, (files.get(segment) ?? 0) + batch.length)
    stored.push(...written)
  }
  const restored = createLog()
  const reader = restored.beginRestore()
  const place = { index: 200, term: 4, digest: 0, nextProducerId: 5_000, lastTransaction: 200 }
  for (const chunk of builder.chunks(place)) reader.write(chunk)
  reader.finish()
  const after = present(restored.partition(partition), 'the partition is restored')
  assert.deepEqual(
    after.segments.map(({ baseOffset, bytes }) => [baseOffset, bytes]),
    [...files],
  )
  return { restored, stored, after }
}

test('a restored partition has the same offsets, epochs and producers', () => {
  const log = createLog()
  for (const sequence of [0, 2, 4]) append(log, { id: 1, sequence })
  const { restored, after } = restore(log, 3)
  assert.deepEqual([after.startOffset, after.endOffset, after.stableOffset], [3, 6, 6])
  assert.deepEqual(after.epochs, [{ epoch: 3, startOffset: 3 }])
  assert.equal(restored.committedOffset('g', partition)?.offset, 3)
  // The client retries its last batch, because it got no response from the old cluster.
  assert.equal(append(restored, { id: 1, sequence: 4 }).baseOffset, 4)
  assert.deepEqual(restored.partition(partition)?.endOffset, 6)
  assert.equal(append(restored, { id: 1, sequence: 6 }).baseOffset, 6)
  assert.equal(append(restored, { id: 1, sequence: 10 }).errorCode, errorCodes.outOfOrderSequenceNumber)
})

test('of the transactions, only those that were decided stay committed', () => {
  const log = createLog()
  append(log, { id: 1, sequence: 0 }, 5)
  append(log, { id: 2, sequence: 0 }, 7)
  append(log, { id: 3, sequence: 0 }, 101)
  append(log, { id: 4, sequence: 0 }, 6)
  append(log, { id: 5, sequence: 0 }, 102)
  end(log, 1, 5, true)
  end(log, 2, 7, true)
  end(log, 3, 101, true)
  end(log, 4, 6, false)
  const { restored, stored, after } = restore(log)
  const markers = stored.flatMap((batch) =>
    readBatchHeader(batch).isControl ? (readMarker(batch) ?? []) : [],
  )
  assert.deepEqual(
    markers.map(({ producerId, isCommitted }) => [producerId, isCommitted]),
    [
      [1, true],
      [2, false],
      [3, false],
      [4, false],
      [5, false],
    ],
  )
  const aborted = restored.abortedTransactions(partition, 0, after.endOffset)
  assert.deepEqual(
    aborted.map(({ producerId, firstOffset, lastOffset }) => [producerId, firstOffset, lastOffset]),
    [
      [2, 2, 11],
      [3, 4, 12],
      [4, 6, 13],
      [5, 8, 14],
    ],
  )
  assert.equal(after.stableOffset, after.endOffset)
  assert.equal(append(restored, { id: 5_000, sequence: 0 }, 201).errorCode, errorCodes.none)
})

test('a committed transaction whose marker was compacted away stays, and so do the offsets of missing batches', () => {
  const log = createLog()
  append(log, { id: 1, sequence: 0 }, 5)
  end(log, 1, 5, true)
  append(log, { id: 2, sequence: 0 })
  append(log, { id: 2, sequence: 2 })
  const endOffset = 7
  const builder = new RestoredLog()
  const target = builder.addPartition({ ...saved, endOffset, compactedEnd: 5 }, undecided, 1_000)
  const batches = present(log.readRecent(partition, 0, 1e6), 'all batches are in memory')
  const [first, , , last] = batches
  const stored = [present(first, 'a batch'), present(last, 'a batch')].flatMap((batch) => target.add(batch))
  stored.push(...target.finish())
  const ranges = stored.flatMap((each) => each.batches.map((batch) => readBatchHeader(batch)))
  assert.deepEqual(
    ranges.map(({ baseOffset, lastOffset, recordCount }) => [baseOffset, lastOffset, recordCount]),
    [
      [0, 1, 2],
      [2, 4, 0],
      [5, 6, 2],
    ],
  )
  // The restored partition is not compacted, and is saved and restored again.
  const again = builder.addPartition({ ...saved, name: 'b-0', endOffset }, undecided, 1_000)
  for (const batch of stored.flatMap((each) => each.batches)) again.add(batch)
  assert.deepEqual(again.finish(), [], 'no marker aborts the transaction')
})

test('a partition begins where it did, also if its first records were compacted away', () => {
  const log = createLog()
  for (const sequence of [0, 2, 4, 6]) append(log, { id: 1, sequence })
  const { after, stored } = restore(log, 1, (offset) => offset < 4)
  assert.deepEqual([after.startOffset, after.endOffset], [1, 8])
  assert.deepEqual(
    stored
      .map((batch) => readBatchHeader(batch))
      .map(({ baseOffset, lastOffset }) => [baseOffset, lastOffset]),
    [
      [1, 3],
      [4, 5],
      [6, 7],
    ],
  )
})

test('a running group takes saved batches only at its end, and its snapshot has their aborted transactions', () => {
  const source = createLog()
  append(source, { id: 1, sequence: 0 })
  append(source, { id: 2, sequence: 0 }, 5)
  end(source, 2, 5, false)
  const [, second, marker] = present(source.readRecent(partition, 0, 1e6), 'all batches are in memory')
  const aborted = [...source.abortedTransactions(partition, 0, 5)]
  const log = createLog()
  const write = (after: number, batches = emptyBytes): EventResult =>
    apply(log, { kind: 'restore', partition, after, startOffset: 3, segmentBytesMax: 200, aborted, batches })
  const results = [write(0, marker), write(0, second), write(0, second), write(4, second), write(4, marker)]
  assert.deepEqual(
    results.map((result) => result.kind === 'restored' && result.endOffset),
    [0, 4, 4, 4, 5],
  )
  const [snapshot, copy] = [log.openSnapshot(), createLog()]
  const reader = copy.beginRestore()
  for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next()) reader.write(chunk)
  reader.finish()
  assert.equal(copy.partition(partition)?.startOffset, 3)
  assert.deepEqual(copy.abortedTransactions(partition, 3, 5), [
    { producerId: 2, firstOffset: 2, lastOffset: 4 },
  ])
})
