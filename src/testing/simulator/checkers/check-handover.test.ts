import assert from 'node:assert/strict'
import test from 'node:test'
import { checkHandover, handoverPromises } from './check-handover.ts'

const spell = {
  cause: 'disk',
  node: 'a',
  fromAt: 0,
  untilAt: 4,
  handoverMsMax: 1,
  returnMsMax: 2,
  electionsMax: { during: 1, after: 1 },
}

/** One letter for each millisecond: the leader. */
function brokenBy(leaders: string): string[] {
  let term = 0
  const seen = [...leaders].map((node, at) => {
    if (node !== leaders[at - 1]) term++
    return { at, group: 1, node, term, isSpread: true }
  })
  return checkHandover(spell, seen).map(({ promise }) => promise)
}

test('the checker of handovers finds one that is late, needless elections, and a group that stays away', () => {
  assert.deepEqual(brokenBy('aabbbba'), [])
  assert.deepEqual(brokenBy('bbbbbbb'), [])
  assert.deepEqual(brokenBy('aaabbba'), [handoverPromises.handsOver])
  assert.deepEqual(brokenBy('aabcbba'), [handoverPromises.rests])
  assert.deepEqual(brokenBy('aabbbab'), [handoverPromises.rests])
  assert.deepEqual(brokenBy('aabbbbba'), [handoverPromises.returns])
})
