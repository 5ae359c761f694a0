import assert from 'node:assert/strict'
import test from 'node:test'
import { slotOf } from '../../crdt/index.ts'
import { commonSlot, Request } from './request.ts'

const parse = (line: string): Request => new Request(line.split(' '))

test('a request has the kind, access and keys of its command, in any letter case', () => {
  const cases = {
    'GET a': 'GET data read a',
    'mSeT a 1 b 2': 'MSET data write a b',
    'eval source 1 a b': 'EVAL script any a',
    'EVALSHA_RO hash 0 a': 'EVALSHA_RO script read',
    'blmove a b left right 0': 'BLMOVE blocking any a b',
    'XREAD BLOCK 5 STREAMS a $': 'XREAD blocking read a',
    'PUBLISH a b': 'PUBLISH publish any',
    'ping a': 'PING session any',
    'constructor a': 'CONSTRUCTOR unknown any',
  }
  for (const [line, expected] of Object.entries(cases)) {
    const { command, routingKeys } = parse(line)
    assert.equal([command.name, command.kind, command.access, ...routingKeys].join(' '), expected)
  }
})

test('only a well-formed blocking request has a timeout', () => {
  const lines = ['BLPOP a 0', 'BZPOPMIN a 1.5', 'XREAD BLOCK 5 STREAMS a $', 'XREAD STREAMS a $', 'BLPOP a x']
  assert.deepEqual(
    lines.map((line) => parse(line).blockMs),
    [0, 1_500, 5, undefined, undefined],
  )
})

test('keys have a common slot only if all of them are in it', () => {
  assert.equal(commonSlot([]), 'none')
  assert.equal(commonSlot(['a', '{a}1']), slotOf('a'))
  assert.equal(commonSlot(['a', '{a}1', 'b']), 'several')
})
