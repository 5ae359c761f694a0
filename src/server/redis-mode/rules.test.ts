import assert from 'node:assert/strict'
import test from 'node:test'
import { isQuorateError, utf8Encode } from '../../base/util/index.ts'
import { decodeModeRequest, decodeModeResponse } from './messages.ts'
import { decodeModeRecord } from './record.ts'
import { contradictionOf, convertsBeforeGrowth, fenceAtStart, mayLiftFence, obstacleOf } from './rules.ts'

test('a node starts fenced if it was fenced, has just joined, or is new and told to be consistent', () => {
  const old = { flag: undefined, hasMark: false, isNew: false, hasJoined: true }
  assert.equal(fenceAtStart(old), 'none')
  assert.equal(fenceAtStart({ ...old, flag: 'consistent' }), 'none', 'it serves during a rolling upgrade')
  assert.equal(fenceAtStart({ ...old, isNew: true, hasJoined: false }), 'none')
  assert.equal(fenceAtStart({ ...old, hasMark: true }), 'all')
  assert.equal(fenceAtStart({ ...old, isNew: true }), 'all')
  assert.equal(fenceAtStart({ ...old, isNew: true, hasJoined: false, flag: 'consistent' }), 'all')
})

test('a fence is lifted only between attempts, and never for an empty node that is told to be consistent', () => {
  const node = { flag: undefined, isEmpty: true }
  assert.equal(mayLiftFence({}, node), true)
  assert.equal(mayLiftFence({ mode: 'always-writable' }, node), true)
  assert.equal(mayLiftFence({ mode: 'always-writable', isConverting: true }, node), false)
  assert.equal(mayLiftFence({ mode: 'consistent' }, node), false)
  assert.equal(mayLiftFence({}, { flag: 'consistent', isEmpty: true }), false)
  assert.equal(mayLiftFence({}, { flag: 'consistent', isEmpty: false }), true)
})

test('only the way back to always writable contradicts the record', () => {
  assert.match(contradictionOf('always-writable', { mode: 'consistent' }) ?? '', /cannot be converted back/)
  assert.equal(contradictionOf('always-writable', { isConverting: true }), undefined)
  assert.equal(contradictionOf('consistent', { mode: 'always-writable' }), undefined)
  assert.equal(contradictionOf(undefined, { mode: 'consistent' }), undefined)
})

test('the obstacle names every node that keeps an attempt from beginning', () => {
  const ready = [['n1', { flag: 'consistent' }] as const, ['n2', {}] as const]
  assert.equal(obstacleOf(ready), undefined)
  assert.equal(
    obstacleOf([
      ...ready,
      ['n3', 'is down'],
      ['n4', { flag: 'always-writable' }],
      ['n5', { isLoading: true }],
    ]),
    'member n3 is down; member n4 runs with --redis-mode always-writable; member n5 is new and still copies the data',
  )
})

test('a single node with queues is converted before it grows, unless the operator has chosen otherwise', () => {
  const node = { flag: undefined, isAlone: true, usesQueues: true }
  assert.equal(convertsBeforeGrowth({}, node), true)
  assert.equal(convertsBeforeGrowth({}, { ...node, usesQueues: false }), false)
  assert.equal(convertsBeforeGrowth({}, { ...node, isAlone: false }), false)
  assert.equal(convertsBeforeGrowth({}, { ...node, flag: 'always-writable' }), false)
  assert.equal(convertsBeforeGrowth({ mode: 'always-writable' }, node), false)
  assert.equal(convertsBeforeGrowth({ mode: 'consistent' }, node), false)
})

test('the record has these bytes, and a damaged message is refused', () => {
  assert.deepEqual(decodeModeRecord(undefined), {})
  assert.deepEqual(decodeModeRecord(utf8Encode('{"mode":"consistent"}')), { mode: 'consistent' })
  assert.equal(decodeModeRequest(utf8Encode('"seal"')), 'seal')
  const isMalformed = (error: unknown): boolean => isQuorateError(error, 'frame-malformed')
  assert.throws(() => decodeModeRequest(utf8Encode('"other"')), isMalformed)
  assert.throws(() => decodeModeResponse(utf8Encode('{')), isMalformed)
})
