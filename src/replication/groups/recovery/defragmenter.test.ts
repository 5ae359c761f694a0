import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError } from '../../../base/util/index.ts'
import { Defragmenter } from './defragmenter.ts'

const mebibyte = 1024 * 1024

/** Polls every second for ten minutes. Returns the seconds at which a defragmentation began, and the warnings. */
async function run(
  mebibytesAt: (second: number) => [total: number, used: number],
  disk: 'ample' | 'tight' | 'short',
) {
  const [starts, warnings]: [number[], number[]] = [[], []]
  let second = 0
  const store = {
    sizeBytes() {
      const [total, used] = mebibytesAt(second)
      return { total: total * mebibyte, used: used * mebibyte, jobs: 0 }
    },
    defragment() {
      starts.push(second)
      return Promise.reject(new QuorateError('disk-full', 'the copy does not fit'))
    },
  }
  const time = { monotonicMs: () => 1_000 * second }
  const defragmenter = new Defragmenter(store, { time, logger: { log: () => void warnings.push(second) } })
  for (; second < 600; second++)
    await Promise.resolve(defragmenter.poll({ isShort: disk === 'short', isTight: disk !== 'ample' })).then()
  return { starts, warnings }
}

test('a store is defragmented when half of it has been free for five minutes', async () => {
  assert.deepEqual((await run(() => [200, 100], 'ample')).starts, [300])
  assert.deepEqual((await run(() => [199, 100], 'ample')).starts, [])
  assert.deepEqual((await run(() => [60, 1], 'ample')).starts, [], 'too little to gain')
  const refilled = await run((second) => [200, second % 200 === 0 ? 150 : 50], 'ample')
  assert.deepEqual(refilled.starts, [])
})

test('on a short disk, a fifth and five seconds are enough, and a lasting failure is logged once a minute', async () => {
  const { starts, warnings } = await run(() => [125, 100], 'short')
  assert.deepEqual(starts.slice(0, 2), [5, 11])
  assert.equal(warnings.length, 10)
  assert.deepEqual((await run(() => [124, 100], 'short')).starts, [])
})

test('while producers are throttled, half of the store must be free, for five seconds', async () => {
  assert.equal((await run(() => [60, 1], 'tight')).starts[0], 5)
  assert.deepEqual((await run(() => [199, 100], 'tight')).starts, [])
})
