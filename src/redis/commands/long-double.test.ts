import assert from 'node:assert/strict'
import test from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'

test('INCRBYFLOAT and HINCRBYFLOAT have the digits of Redis on x86', () => {
  const cases: readonly (readonly [string, string, string | RegExp])[] = [
    ['0.1', '0.2', '0.3'],
    ['9007199254740993', '2', '9007199254740995'],
    ['1000', '.1', '1000.09999999999999998'],
    ['5.0e3', '-2.0e2', '4800'],
    ['0', '-1e-30', '0'],
    ['0', '1e25', '10000000000000000000000000'],
    ['1e4932', '1e4932', /would produce NaN or Infinity/],
    ['1', '1e999999999', /not a valid float/],
    ['1', '.', /not a valid float/],
  ]
  for (const [before, amount, sum] of cases) {
    const member = new Member()
    member.run('SET', 'k', before)
    member.run('HSET', 'h', 'f', before)
    for (const reply of [
      member.run('INCRBYFLOAT', 'k', amount),
      member.run('HINCRBYFLOAT', 'h', 'f', amount),
    ]) {
      if (typeof sum === 'string') assert.equal(reply, `$${sum.length} ${sum}`)
      else assert.match(reply, sum)
    }
  }
})

test('on one node, ZINCRBY rounds after each addition', () => {
  const member = new Member()
  member.run('ZADD', 'z', '1e17', 'm')
  member.run('ZINCRBY', 'z', '-1e17', 'm')
  assert.equal(member.run('ZINCRBY', 'z', '1', 'm'), '$1 1')
})
