import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { QuorateError } from '../util/index.ts'
import { forEachParallel } from './index.ts'

test('each item gets one call, and no more than the limit run at a time', async () => {
  const begun: number[] = []
  let [running, runningMax] = [0, 0]
  await forEachParallel([1, 2, 3, 4, 5], 2, async (item) => {
    begun.push(item)
    runningMax = Math.max(runningMax, ++running)
    await nextTurn()
    running--
  })
  assert.deepEqual([begun, running, runningMax], [[1, 2, 3, 4, 5], 0, 2])
})

test('after an error no call begins, and those under way learn of it and end first', async () => {
  const events: string[] = []
  const all = forEachParallel(['fails', 'slow', 'late'], 2, async (item, hasFailed) => {
    if (item === 'fails') throw new Error('broken')
    await nextTurn()
    events.push(`${item} sees ${hasFailed()}`)
  })
  await assert.rejects(all, /broken/)
  assert.deepEqual(events, ['slow sees true'])
})

test('a full disk does not hide a later error', async () => {
  const full = new QuorateError('disk-full', 'no space')
  const failWith = (errors: readonly Error[]): Promise<void> =>
    forEachParallel(errors, 2, (error) => Promise.reject(error))
  await assert.rejects(failWith([full, new Error('broken')]), /broken/)
  await assert.rejects(failWith([full, full]), { code: 'disk-full' })
})
