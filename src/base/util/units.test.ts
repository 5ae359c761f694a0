import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readDurationMs, readSize } from './units.ts'

test('durations have units from nanoseconds to weeks, and add up', () => {
  const texts = ['7d', '1w1d', '1h30m', '1h 30m', '2 s', '1.1s', '500ms', '-1m', '0']
  const ms = [604_800_000, 691_200_000, 5_400_000, 5_400_000, 2_000, 1_100, 500, -60_000, 0]
  assert.deepEqual(texts.map(readDurationMs), ms)
  for (const text of ['', '7', '1M', '1y', '7days', 'd', '1,5h', '1 000s'])
    assert.equal(readDurationMs(text), undefined, text)
})

test('sizes have decimal and binary units', () => {
  const texts = ['1GiB', '1gb', '1.5 Mi', '4.35MB', '12', '1.9B']
  assert.deepEqual(texts.map(readSize), [2 ** 30, 1e9, 1_572_864, 4_350_000, 12, 1])
  for (const text of ['', '-1', '1iB', '1,5GB', 'GiB']) assert.equal(readSize(text), undefined, text)
})
