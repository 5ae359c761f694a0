import assert from 'node:assert/strict'
import test from 'node:test'
import { PendingChanges } from './file-changes.ts'
import { Partition } from './partition.ts'
import { PartitionTransactions } from './partition-transactions.ts'
import { PinnedRecords, pinnedCountMax } from './pinned-records.ts'

const batch = {
  bytes: 100,
  recordCount: 10,
  maxTimestamp: 0,
  epoch: 1,
  clockMs: 0,
  segmentBytesMax: 100,
  segmentMsMax: undefined,
}

function pinned(): { pins: PinnedRecords; changes: PendingChanges; partition: Partition } {
  const [pins, changes] = [new PinnedRecords(), new PendingChanges(new Map())]
  pins.pin('t-0', 0, changes)
  return { pins, changes, partition: new Partition('t-0', 0) }
}

test('a pin keeps the aborted transactions of its records, also when another backup begins', () => {
  const { pins, changes, partition } = pinned()
  const aborted = [3, 5].map((lastOffset) => ({ producerId: lastOffset, firstOffset: 1, lastOffset }))
  partition.append(batch)
  partition.transactions = new PartitionTransactions()
  partition.transactions.restore({ open: new Map(), ended: new Map(), forgotten: 0, aborted })
  pins.trim(partition, 5)
  pins.pin('t-0', 5, changes)
  assert.deepEqual(pins.get('t-0'), { startOffset: 0, segments: [], aborted: aborted.slice(0, 1) })
})

test('a full pin keeps its oldest segments, until the next backup replaces it', () => {
  const { pins, changes, partition } = pinned()
  const appendAndTrim = (): number => pins.trim(partition, partition.append(batch).endOffset).length
  for (let i = 0; i < pinnedCountMax; i++) assert.equal(appendAndTrim(), 0)
  assert.equal(appendAndTrim(), 1)
  assert.equal(pins.bytes, pinnedCountMax * batch.bytes)
  pins.pin('t-0', partition.startOffset, changes)
  assert.equal(changes.take()?.removed[0]?.segments?.length, pinnedCountMax)
  assert.equal(appendAndTrim(), 0)
})
