import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { compilePattern, TopicMatches } from './topic-pattern.ts'

test('random patterns match the same names as in JavaScript', () => {
  const random = new SeededRandom(1)
  const parts = [
    'a',
    'b',
    '.',
    '[ab]',
    '[^a]',
    '[a-c-]',
    '(a|b)',
    '(?:ab|)',
    '(a*b)',
    '\\.',
    '\\w',
    '-',
    '^',
    '$',
    '|',
  ]
  const repetitions = ['', '', '', '*', '+', '?', '{2}', '{1,}', '{0,2}', '*?']
  let matches = 0
  for (let i = 0; i < 3000; i++) {
    const pattern = Array.from({ length: random.between(1, 6) }, () => {
      const part = random.pick(parts)
      return '^$|'.includes(part) ? part : part + random.pick(repetitions)
    }).join('')
    const expected = new RegExp(`^(?:${pattern})$`)
    const isMatch = compilePattern(pattern)
    for (let j = 0; j < 10; j++) {
      const name = Array.from({ length: random.between(0, 6) }, () =>
        random.pick(['a', 'a', 'b', 'c', '.', '-']),
      ).join('')
      assert.equal(isMatch(name), expected.test(name), `${pattern} and "${name}"`)
      if (isMatch(name)) matches++
    }
  }
  assert.ok(matches > 3000, `${matches} matches`)
})

test('a pattern that takes forever in JavaScript takes no time', () => {
  assert.equal(compilePattern('(a|a)*(a*)*(.*)*b')('a'.repeat(249)), false)
})

test('patterns that RE2 itself refuses still match', () => {
  const nested = compilePattern('([a-z]{1,64}\\.){2,20}')
  const names = [1, 2, 20, 21].map((count) => 'ab.'.repeat(count))
  assert.deepEqual(names.map(nested), [false, true, true, false])
  assert.ok(compilePattern('\\é{02}')('éé'))
  assert.ok(compilePattern('[a\\_-.]+')('a_-.'))
})

test('the steps are also limited within one long name', () => {
  assert.throws(() => compilePattern('.*a.{1000}b')('a'.repeat(16_000)), /too many steps/)
})

test('the steps of a usual pattern do not grow with the names, and those of a costly one are limited', () => {
  const random = new SeededRandom(1)
  const names = Array.from({ length: 500 }, () =>
    Array.from({ length: 60 }, () => random.pick(['a', 'b'])).join(''),
  )
  assert.equal(names.filter(compilePattern('[a-z]+(-.*)?', 100)).length, names.length)
  const topics = new Map(names.map((name) => [name, { id: name, partitionCount: 1 }]))
  assert.match(new TopicMatches().problemOf('.*a.{40}', topics) ?? '', /too many steps/)
})

test('an unsupported pattern is refused with its reason', () => {
  const reasons = ['(a', 'a)', '*', 'a**', '\\b', '(?i)a', '[a', 'a{5,2}', '[b-a]', '((|){1000}){1000}'].map(
    (pattern) => {
      try {
        compilePattern(pattern)
        return 'accepted'
      } catch (error) {
        return error instanceof Error
          ? error.message.replace(/^this regular expression is not supported: (error parsing regexp: )?/, '')
          : error
      }
    },
  )
  assert.deepEqual(reasons, [
    'a group has no end',
    'a group has no beginning',
    'missing argument to repetition operator: `*`',
    'invalid nested repetition operator: `**`',
    '\\b is unknown',
    'a group begins with (?',
    'missing closing ]: `[a`',
    'the count of a repetition is out of range',
    'invalid character class range: `b-a`',
    'its repetitions make it too large',
  ])
})
