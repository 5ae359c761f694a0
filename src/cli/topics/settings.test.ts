import assert from 'node:assert/strict'
import { test } from 'node:test'
import { settingsOf } from './settings.ts'

const values = (...texts: string[]): string[] => [...settingsOf(texts).values()]

test('the name of a setting says which units it takes', () => {
  assert.deepEqual(values('retention.ms=7d', 'retention.bytes=1GiB'), ['604800000', '1073741824'])
  assert.deepEqual(values('segment.ms=5m', 'segment.bytes=5m', 'other=5m'), ['300000', '5000000', '5m'])
  assert.deepEqual(values('a.ms=-1', 'b.ms=9223372036854775807'), ['-1', '9223372036854775807'])
})

test('a wrong unit, a fraction of a millisecond and a negative duration are refused', () => {
  for (const text of ['retention.ms=1GiB', 'retention.bytes=7d', 'retention.ms=1us', 'retention.ms=-1ms'])
    assert.throws(() => values(text), /must be a whole number of/, text)
})
