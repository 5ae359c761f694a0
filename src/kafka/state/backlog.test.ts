import assert from 'node:assert/strict'
import test from 'node:test'
import { startOfLast, unreadBytes } from './backlog.ts'

const segment = { maxTimestamp: 0, appendedMs: 0 }
/** Ten records of 10 bytes, ten of 100 bytes, and an empty rest. */
const state = {
  startOffset: 5,
  stableOffset: 20,
  segments: [
    { ...segment, baseOffset: 0, endOffset: 10, bytes: 100 },
    { ...segment, baseOffset: 10, endOffset: 20, bytes: 1_000 },
  ],
}

test('the unread bytes of a consumer are those after its offset', () => {
  assert.deepEqual(
    [20, 19, 10, 8, 5].map((offset) => unreadBytes(state, offset)),
    [0, 100, 1_000, 1_020, 1_050],
  )
  assert.equal(unreadBytes(state, 0), 1_050, 'deleted records cannot be read')
  assert.equal(unreadBytes({ ...state, stableOffset: 15 }, 10), 500, 'an open transaction does not count')
  assert.equal(unreadBytes({ startOffset: 0, stableOffset: 0, segments: [] }, 0), 0)
})

test('the last bytes begin where exactly as many are unread', () => {
  for (const bytesMax of [0, 100, 450, 1_000, 1_020, 1_050, 5_000]) {
    const start = startOfLast(bytesMax, state)
    assert.ok(unreadBytes(state, start) <= bytesMax, `${bytesMax} from ${start} on`)
    assert.ok(
      start === state.startOffset || unreadBytes(state, start - 1) > bytesMax,
      `${start} is the first`,
    )
  }
  const open = { ...state, stableOffset: 15 }
  assert.equal(startOfLast(300, open), 12)
  assert.equal(startOfLast(0, open), 15)
})
