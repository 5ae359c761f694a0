import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import { StateCondition } from './state-condition.ts'

function createCondition(mark: () => Promise<void> = () => Promise.resolve()) {
  const calls: string[] = []
  const timers: (() => void)[] = []
  const time: Time = {
    monotonicMs: () => 0,
    wallMs: () => 0,
    startTimer: (_delayMs, callback) => {
      timers.push(callback)
      return { cancel: () => undefined }
    },
    yieldTurn: () => Promise.resolve(),
    yieldBulkTurn: () => Promise.resolve(),
  }
  const record = (text: string): void => {
    calls.push(text)
  }
  const condition = new StateCondition({
    time,
    markStateLost: async () => {
      await mark()
      record('marked')
    },
    clearStateLost: async () => record('cleared'),
    failed: (error) => record(`failed: ${String(error)}`),
  })
  const lose = (leastIndex: number): void => condition.lose(leastIndex, async () => record('discarded'))
  return { condition, lose, calls, timers }
}

test('a new state is requested only after the mark is durable, and the mark is cleared only with the new state', async () => {
  const { condition, lose, calls } = createCondition()
  lose(7)
  assert.deepEqual(
    [condition.phase, condition.needsState, condition.leastIndex, condition.lossCount],
    ['lost', false, 7, 1],
  )
  await condition.marked()
  assert.deepEqual([condition.needsState, calls], [true, ['discarded', 'marked']])
  condition.beginInstall()
  assert.deepEqual([condition.phase, condition.isInstalling], ['lost', true])
  await condition.repaired()
  assert.deepEqual([condition.phase, condition.needsState, calls.at(-1)], ['serving', false, 'cleared'])
  assert.equal(condition.isOnProbation, true)
  condition.confirmed()
  assert.equal(condition.isOnProbation, false)
})

test('a snapshot for a replica that is behind replaces its state without a loss', () => {
  const { condition, calls } = createCondition()
  condition.beginInstall()
  assert.deepEqual([condition.phase, condition.isInstalling], ['replacing', true])
  condition.replaced()
  assert.deepEqual([condition.phase, condition.isOnProbation, calls], ['serving', false, []])
})

test('a state that was lost before the start is already marked', () => {
  const { condition, calls } = createCondition()
  condition.resumeLost(3)
  assert.deepEqual([condition.needsState, condition.leastIndex, calls], [true, 3, []])
})

test('while the disk is full, marking is retried, and a stop does not wait for it', async () => {
  let isFull = true
  const full = async (): Promise<void> => {
    if (isFull) throw new QuorateError('disk-full', 'full')
  }
  const first = createCondition(full)
  first.lose(7)
  await new Promise(setImmediate)
  assert.deepEqual([first.condition.needsState, first.timers.length], [false, 1])
  isFull = false
  first.timers.shift()?.()
  await first.condition.marked()
  assert.equal(first.condition.needsState, true)
  isFull = true
  const second = createCondition(full)
  second.lose(7)
  await new Promise(setImmediate)
  const stopped = second.condition.stop()
  second.timers.shift()?.()
  await stopped
  assert.equal(second.condition.needsState, false)
})

test('a stop right after the loss still writes the mark', async () => {
  const { condition, lose, calls } = createCondition()
  lose(7)
  await condition.stop()
  assert.deepEqual(calls, ['discarded', 'marked'])
})
