import assert from 'node:assert/strict'
import test from 'node:test'
import { countWork } from '../../../test/support/count-work.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { Glob } from './glob.ts'

function matches(pattern: string, text: string): boolean {
  const glob = Glob.parse(pattern)
  assert.ok(glob instanceof Glob)
  return glob.matches(text)
}

// First, because functions that V8 has compiled before are not counted in detail.
test('the work grows with the sum of both lengths, not with their product', () => {
  const part = 'a'.repeat(1_000)
  for (const pattern of [`*${part}b`, `*${part}b*`, `*${'[a]'.repeat(500)}b*`]) {
    const work = countWork(() => assert.equal(matches(pattern, part.repeat(10)), false))
    assert.ok(work < 1_000_000, `${work}`)
  }
})

test('patterns are those of Redis', () => {
  const cases: readonly (readonly [string, string, boolean])[] = [
    ['user:*:name', 'user:7:name', true],
    ['user:*:name', 'user:7:names', false],
    ['h[a-c]t', 'hbt', true],
    ['h[c-a]t', 'hbt', true],
    ['h[^a-c]t', 'hbt', false],
    [String.raw`[\]]`, ']', true],
    ['[ab', 'b', true],
    [String.raw`a\*`, 'a*', true],
    [String.raw`a\*`, 'ab', false],
    ['a\\', 'a\\', true],
    ['a?', 'a', false],
    ['a*a', 'a', false],
    ['', '', true],
    [`${'a*'.repeat(2_000)}b`, 'a'.repeat(4_000), false],
  ]
  for (const [pattern, text, isMatch] of cases) assert.equal(matches(pattern, text), isMatch, pattern)
})

test('long parts between stars are found where a regular expression finds them', () => {
  const random = new SeededRandom(1)
  const draw = (tokens: readonly string[], count: number): string =>
    Array.from({ length: count }, () => tokens[Math.floor(random.unit() * tokens.length)]).join('')
  const results = new Set<boolean>()
  for (let round = 0; round < 60; round++) {
    const part =
      round % 2 === 0 ? draw(['a', 'b'], 11) : draw(['a', 'b', '?', '?', '?', '[ab]', '?', '[^c]'], 40)
    const text = draw(['a', 'b'], 2_000)
    const isMatch = new RegExp(part.replaceAll('?', '.')).test(text)
    assert.equal(matches(`*${part}*`, text), isMatch, `round ${round}`)
    results.add(isMatch)
  }
  assert.equal(results.size, 2)
})

test('a pattern whose search could take long is refused', () => {
  for (const pattern of ['?'.repeat(5_000), `*${'a'.repeat(2_000)}?*`])
    assert.deepEqual(Glob.parse(pattern), { error: 'ERR The pattern has too many wildcards' })
})
