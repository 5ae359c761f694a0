import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError } from '../../../base/util/index.ts'
import { Defragmenter } from './defragmenter.ts'

const mebibyte = 1024 * 1024

/** Polls every second for ten minutes. Returns the seconds at which a defragmentation began, and the warnings. */
async function run(mebibytesAt: (second: number) => [total: number, used: number], isDiskShort: boolean) {
  const [starts, warnings]: [number[], number[]] = [[], []]
  let second = 0
  const store = {
    sizeBytes() {
      const [total, used] = mebibytesAt(second)
      return { total: total * mebibyte, used: used * mebibyte }
    },
    defragment() {
      starts.push(second)
      return Promise.reject(new QuorateError('disk-full', 'the copy does not fit'))
    },
  }
  const time = { monotonicMs: () => 1_000 * second }
  const defragmenter = new Defragmenter(store, { time, logger: { log: () => void warnings.push(second) } })
  for (; second < 600; second++) await Promise.resolve(defragmenter.poll(isDiskShort)).then()
  return { starts, warnings }
}

test('a store is defragmented when half of it has been free for five minutes', async () => {
  assert.deepEqual((await run(() => [200, 100], false)).starts, [300])
  assert.deepEqual((await run(() => [199, 100], false)).starts, [])
  assert.deepEqual((await run(() => [60, 1], false)).starts, [], 'too little to gain')
  const refilled = await run((second) => [200, second % 200 === 0 ? 150 : 50], false)
  assert.deepEqual(refilled.starts, [])
})

test('on a short disk, a fifth and five seconds are enough, and a lasting failure is logged once a minute', async () => {
  const { starts, warnings } = await run(() => [125, 100], true)
  assert.deepEqual(starts.slice(0, 2), [5, 11])
  assert.equal(warnings.length, 10)
  assert.deepEqual((await run(() => [124, 100], true)).starts, [])
})
