import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JsonSchema } from './json-schema.ts'
import { timedMatching } from './patterns.ts'

test('a pattern that backtracks without end is stopped and named', () => {
  const timed = timedMatching(20)
  const endless = ['^(a+)+$', '^(a|a){99}$', '^(a*){50}$', `^${'a*'.repeat(30)}$`, `^${'(a|a)'.repeat(99)}$`]
  for (const pattern of endless)
    assert.throws(() => timed((matches) => matches(pattern, `${'a'.repeat(99)}!`)), {
      code: 'invalid-argument',
      message: /took more than 20 ms, and had reached the pattern "\^/,
    })
})

test('a simple pattern needs no watchdog', () => {
  let checks = 0
  const isMatch = timedMatching()((matches) => {
    checks++
    return matches('^[a-z(+)]+@\\w+\\.[a-z]{2}$', 'ada@example.uk')
  })
  assert.deepEqual({ isMatch, checks }, { isMatch: true, checks: 1 })
})

test('a watched pattern gives the answers of JavaScript', () => {
  const encode = new JsonSchema({ type: 'JSON', text: '{"pattern": "^(?!x)(\\\\p{L}+-)+\\\\1$"}' }).encoder()
  assert.equal(Buffer.from(encode('a-é-é-')).toString(), '"a-é-é-"')
  assert.throws(() => encode('a-é-'), /expected the pattern/)
})
