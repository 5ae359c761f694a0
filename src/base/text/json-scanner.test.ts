import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../util/index.ts'
import { isJsonText } from './json-scanner.ts'

function parses(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

test('the check agrees with JSON.parse on every text that is one edit away from a sample', () => {
  const samples = [
    ' {"a" : [1, -0.5e+10, 2E-3, true, false, null, {}, [ ]],\r\n\t"\\u00e9\\n\\"é": {"b": {"c": [[0]]}}} ',
    '"text"',
    '10',
    '[]',
    '',
  ]
  const edits = ['', ...'{}[]:,"\\/01-+.eEuna \t\n\f\u0000\u007f\u00a0\ufeff']
  for (const sample of samples) {
    for (let at = 0; at <= sample.length; at++) {
      const ends = [sample.slice(at), sample.slice(at + 1), '']
      for (const text of edits.flatMap((edit) => ends.map((end) => sample.slice(0, at) + edit + end)))
        assert.equal(isJsonText(utf8Encode(text)), parses(text), JSON.stringify(text))
    }
  }
})

test('the depth has no limit', () => {
  const nested = (closed: number): Uint8Array =>
    utf8Encode(`${'[{"a":'.repeat(50_000)}1${'}]'.repeat(closed)}`)
  assert.deepEqual([49_999, 50_000, 50_001].map(nested).map(isJsonText), [false, true, false])
})
