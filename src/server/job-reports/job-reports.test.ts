import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import { decodeDescribeQueuesResponse, type QueueInfo } from '../../etcd/codec/index.ts'
import { limitTexts, previewOf, scheduleReportsOf, summaryOf } from './index.ts'
import { dataText } from './jobs.ts'

/** A queue with a schedule, whose fields all have their defaults. */
const [blank = assert.fail()] = decodeDescribeQueuesResponse(Uint8Array.of(0x0a, 3, 0x82, 0x01, 0)).queues
const queueWith = (fields: Partial<QueueInfo>): QueueInfo => ({ ...blank, ...fields })

test('a queue is stalled if something is due and it has no worker, and a pause comes first', () => {
  const stateOf = (fields: Partial<QueueInfo>): string => summaryOf(queueWith(fields)).state
  for (const due of [{ waiting: 1 }, { overdue: 1 }, { hasDueSchedule: true }]) {
    assert.equal(stateOf(due), 'stalled')
    assert.equal(stateOf({ ...due, workers: 1 }), 'running')
    assert.equal(stateOf({ ...due, isPaused: true }), 'paused')
  }
  assert.equal(stateOf({ delayed: 1, sleeping: 1, dead: 1 }), 'running')
})

test('a period has the largest unit that divides it', () => {
  const schedules = [86_400_000, 172_800_000, 5_400_000, 1_000, 1_500].map((everyMs, at) => ({
    ...(blank.schedules[0] ?? assert.fail()),
    name: `${at}`,
    everyMs,
  }))
  assert.deepEqual(
    scheduleReportsOf(queueWith({ schedules })).map(({ timing }) => timing),
    ['every day', 'every 2 days', 'every 90 minutes', 'every second', 'every 1500 ms'],
  )
  const keys = { inOrder: true, concurrency: 0, rate: { count: 3, perMs: 60_000 } }
  assert.deepEqual(limitTexts({ queue: 'q', isPaused: false, concurrency: 0, rate: undefined, keys }), [
    ['Each key', 'in order, 3 per minute'],
  ])
})

test('a beginning that is cut within a character stays text', () => {
  const bytes = utf8Encode('a😀')
  for (const length of [1, 2, 3, 4]) assert.equal(dataText(bytes.subarray(0, length), true), 'a…')
  assert.equal(dataText(bytes.subarray(0, 2)), '0x61f0')
  assert.equal(previewOf(`${'a'.repeat(199)}😀`), `${'a'.repeat(199)}…`)
})
