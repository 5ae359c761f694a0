import assert from 'node:assert/strict'
import test from 'node:test'
import { shortfallOf, trialConfigOf } from './trial.ts'

test('a trial notices missing keys, queues, partitions and records', () => {
  const saved = { keyCount: 2, queueCount: 1, ends: { a: 5, b: 0 }, redisKeyCount: 0 }
  assert.equal(shortfallOf(saved, { ...saved, ends: { a: 6, b: 0 } }), undefined)
  assert.equal(shortfallOf(saved, { ...saved, keyCount: 1 }), 'has 1 keys instead of 2')
  assert.equal(shortfallOf(saved, { ...saved, queueCount: 0 }), 'has 0 job queues instead of 1')
  assert.match(shortfallOf(saved, { ...saved, ends: { a: 4, b: 0 } }) ?? '', /a up to offset 5/)
  assert.match(shortfallOf(saved, { ...saved, ends: { a: 5 } }) ?? '', /partition b/)
})

test('the node of a trial has no address', () => {
  assert.doesNotMatch(JSON.stringify(trialConfigOf('data')), /"port":\d/)
})
