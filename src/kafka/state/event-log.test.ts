import assert from 'node:assert/strict'
import test from 'node:test'
import { recordBatch } from '../../../test/support/events/batches.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { StateMachine } from '../../replication/groups/index.ts'
import {
  type EventCommand,
  EventLog,
  type EventResult,
  encodeEventCommand,
  type FileChanges,
} from './index.ts'

function create(): EventLog {
  return new EventLog({ recentBytesMax: 10_000, appended: () => undefined })
}

function apply(log: StateMachine<EventResult>, command: EventCommand): EventResult {
  return log.apply({ index: log.appliedIndex + 1, term: 1, timeMs: 1, command: encodeEventCommand(command) })
}

function append(log: EventLog, sequence: { producerId: number; sequence: number }): number {
  const batch = recordBatch({ records: 1, producerEpoch: 0, ...sequence })
  const result = apply(log, {
    kind: 'append',
    appends: [{ partition: 'a-0', batch, segmentBytesMax: 1_000 }],
  })
  return result.kind === 'appended' ? (result.results[0]?.errorCode ?? -1) : -1
}

function createPartitions(log: EventLog, length: number): void {
  const batch = recordBatch({ records: 1 })
  const appends = Array.from({ length }, (_, i) => ({ partition: `b-${i}`, batch, segmentBytesMax: 1_000 }))
  apply(log, { kind: 'append', appends })
}

function read(log: EventLog): Uint8Array[] {
  const chunks: Uint8Array[] = []
  const source = log.openSnapshot()
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  source.done()
  return chunks
}

test('each applied entry moves the files forward, one batch of changes at a time', () => {
  const log = create()
  const machine: StateMachine<EventResult, FileChanges> = log
  assert.deepEqual(machine.takeBatch()?.batch, { restored: new Map(), removed: [], appends: [] })
  assert.equal(append(log, { producerId: 1, sequence: 0 }), 0)
  assert.equal(machine.takeBatch(), undefined, 'the first batch is not durable yet')
  assert.deepEqual(machine.pending, { operations: 3, bytes: 100 })
  machine.flushed()
  assert.deepEqual(machine.pending, { operations: 2, bytes: 100 })
  assert.equal(machine.takeBatch()?.appliedIndex, 1)
  machine.flushed()
  assert.deepEqual(machine.pending, { operations: 0, bytes: 0 })
  assert.equal(machine.takeBatch(), undefined, 'nothing was applied')

  machine.applyNothing({ index: 2, term: 2 })
  assert.deepEqual(machine.takeBatch(), {
    batch: { restored: undefined, removed: [], appends: [] },
    appliedIndex: 2,
  })
})

test('a partition remembers a limited number of producers, those with the latest batches', () => {
  const log = create()
  createPartitions(log, 999)
  for (let producerId = 0; producerId <= 1_000; producerId++) {
    assert.equal(append(log, { producerId, sequence: 0 }), 0)
    if (producerId === 500) assert.equal(append(log, { producerId: 0, sequence: 1 }), 0)
  }
  assert.equal(append(log, { producerId: 0, sequence: 9 }), 45, 'used again later')
  assert.equal(append(log, { producerId: 2, sequence: 9 }), 45)
  assert.equal(append(log, { producerId: 1, sequence: 9 }), 0, 'the oldest one is forgotten')
})

test('with many partitions, each one remembers fewer producers', () => {
  const log = create()
  createPartitions(log, 4_999)
  for (let producerId = 0; producerId <= 200; producerId++) append(log, { producerId, sequence: 0 })
  assert.equal(append(log, { producerId: 1, sequence: 9 }), 45)
  assert.equal(append(log, { producerId: 0, sequence: 9 }), 0, 'the oldest one is forgotten')
})

test('chunks of a snapshot have at most 64 KiB, also after a large row', () => {
  const log = create()
  apply(log, { kind: 'saveGroup', group: 'g', state: new Uint8Array(300_000).fill(7) })
  const chunks = read(log)
  assert.ok(chunks.length > 4 && chunks.every(({ length }) => length <= 64 * 1024))
})

test('a damaged snapshot is refused, and leaves an empty state that can be used', () => {
  const log = create()
  append(log, { producerId: 1, sequence: 0 })
  apply(log, { kind: 'saveGroup', group: 'g', state: new Uint8Array(100) })
  const [whole = assert.fail('one chunk')] = read(log)
  for (const chunks of [
    [],
    [whole.subarray(0, 100)],
    [whole.subarray(0, -1)],
    [whole, whole],
    [whole.with(4, 9)],
  ]) {
    const sink = log.beginRestore()
    assert.throws(
      () => {
        for (const chunk of chunks) sink.write(chunk)
        sink.finish()
      },
      (error) => isQuorateError(error, 'data-damaged', 'format-unsupported'),
    )
    assert.deepEqual([log.appliedIndex, log.digest, [...log.partitions()]], [0, 0, []])
    assert.equal(log.takeBatch(), undefined, 'the files stay as they are')
  }
  assert.equal(append(log, { producerId: 1, sequence: 0 }), 0)
  assert.equal(log.takeBatch()?.appliedIndex, 1)
})

test('a snapshot that is being read when another state replaces its own ends with an expected error', () => {
  const log = create()
  append(log, { producerId: 1, sequence: 0 })
  const chunks = read(log)
  const source = log.openSnapshot()
  const sink = log.beginRestore()
  for (const chunk of chunks) sink.write(chunk)
  sink.finish()
  assert.throws(
    () => source.next(),
    (error) => isQuorateError(error, 'leader-changed'),
  )
  source.done()
  assert.deepEqual(read(log), chunks)
})
